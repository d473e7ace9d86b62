//! Checks the schema version of the installed CRDs. With CRDs older than this build, Mainstay only observes.

use std::{
    sync::{
        Arc,
        atomic::Ordering::{Relaxed, Release},
    },
    time::Duration,
};

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::{Api, Client, ResourceExt, core::PartialObjectMeta};
use tokio_util::sync::CancellationToken;

use crate::{
    api::{SCHEMA, SCHEMA_ANNOTATION},
    cluster::{
        approvals,
        clients::{DEADLINE, deadline},
    },
    server::Gate,
};

use super::{context::Context, policy, remediation, rotation};

/// The required CRDs.
const NAMES: [&str; 8] = [
    "networks.mainstay.dev",
    "networkledgers.mainstay.dev",
    "nodehealthpolicies.mainstay.dev",
    "noderemediations.mainstay.dev",
    "remediationapprovals.mainstay.dev",
    "failovergroups.mainstay.dev",
    "signingidentities.mainstay.dev",
    "signingorders.mainstay.dev",
];

/// Interval between schema checks and cleanups.
const EVERY: Duration = Duration::from_secs(60);
/// The interval after a failed check. It is short, because no action is taken until a check succeeds.
const RETRY: Duration = Duration::from_secs(4);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Schema {
    Current,
    /// Newer: a later version is or was installed, and may have written objects that this build cannot read.
    Later,
    Older(String),
    /// Not installed or not readable.
    Missing(String),
}

/// Reads the schema version of the installed CRDs.
pub async fn ask(client: &Client) -> Schema {
    let api: Api<PartialObjectMeta<CustomResourceDefinition>> = Api::all(client.clone());
    let mut newest = SCHEMA;
    for name in NAMES {
        let found = match deadline(DEADLINE, api.get(name)).await {
            Ok(found) => found,
            Err(error) => return Schema::Missing(format!("CustomResourceDefinition {name}: {error}")),
        };
        let version = found.annotations().get(SCHEMA_ANNOTATION).and_then(|version| version.parse::<u32>().ok());
        if version.is_none_or(|version| version < SCHEMA) {
            let version = version.map_or("none".to_owned(), |version| version.to_string());
            return Schema::Older(format!("{name} has schema {version}, this operator needs {SCHEMA}"));
        }
        newest = newest.max(version.unwrap_or_default());
    }
    if newest > SCHEMA { Schema::Later } else { Schema::Current }
}

/// Periodically checks the schema and the admission policy for approvals; the leader also cleans up.
pub async fn follow(ctx: Arc<Context>, gate: Gate, stop: CancellationToken) {
    loop {
        let found = ask(&ctx.clients.reader).await;
        // Stored first: no action is taken before `schema_current` is set.
        ctx.known.schema_later.store(found == Schema::Later, Relaxed);
        ctx.known.schema_current.store(matches!(found, Schema::Current | Schema::Later), Release);
        let every = match found {
            Schema::Current | Schema::Later => {
                gate.ready();
                EVERY
            }
            Schema::Older(what) => {
                tracing::warn!(what, "the CRDs are older than this operator: it only observes");
                gate.ready();
                EVERY
            }
            Schema::Missing(what) => {
                gate.waiting(what);
                RETRY
            }
        };
        ctx.known.approvals_guarded.store(
            approvals::guarded(&ctx.clients.reader, &ctx.installation.approval_policy).await.is_some(),
            Relaxed,
        );
        if ctx.leads() {
            policy::sweep(&ctx).await;
            remediation::unreadable::sweep(&ctx).await;
            rotation::sweep(&ctx).await;
        }
        if stop.run_until_cancelled(tokio::time::sleep(every)).await.is_none() {
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    /// The result when all CRDs but one have this build's schema.
    async fn found(odd: Option<u32>) -> Schema {
        let definition = |schema: u32| {
            let annotations = json!({SCHEMA_ANNOTATION: schema.to_string()});
            Answer::json(200, json!({"metadata": {"name": "x", "annotations": annotations}}))
        };
        let all = (1..NAMES.len()).map(|_| definition(SCHEMA));
        let (client, _) = Fake::answering(std::iter::once(definition(odd.unwrap_or(SCHEMA))).chain(all));
        ask(&client).await
    }

    #[tokio::test]
    async fn schema_check_distinguishes_newer_and_older() {
        assert_eq!(found(None).await, Schema::Current);
        assert_eq!(found(Some(SCHEMA + 1)).await, Schema::Later);
        assert!(matches!(found(Some(SCHEMA - 1)).await, Schema::Older(_)));
    }
}
