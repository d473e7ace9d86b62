//! The schema version of the installed CRDs.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::{Api, Client, ResourceExt, core::PartialObjectMeta};
use mainstay_resources::{SCHEMA, SCHEMA_ANNOTATION};

use super::{
    Outcome, Verb,
    clients::{DEADLINE, deadline},
};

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

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Schema {
    Current,
    /// Newer: a later version is or was installed, and may have written objects that this build cannot read.
    Later,
    Older(String),
    /// Not installed, or not to be read.
    Missing(String),
    /// The API server has not answered, which says nothing about them.
    Unknown(String),
}

pub async fn read_schema(client: &Client) -> Schema {
    let api: Api<PartialObjectMeta<CustomResourceDefinition>> = Api::all(client.clone());
    let mut newest = SCHEMA;
    for name in NAMES {
        let found = match deadline(DEADLINE, api.get(name)).await {
            Ok(found) => found,
            Err(error) => {
                let is_answer = matches!(Outcome::of(Verb::Read, &error), Outcome::Gone | Outcome::Refused(_));
                let why = format!("CustomResourceDefinition {name}: {error}");
                return if is_answer { Schema::Missing(why) } else { Schema::Unknown(why) };
            }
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
        read_schema(&client).await
    }

    #[tokio::test]
    async fn schema_check_distinguishes_newer_and_older() {
        assert_eq!(found(None).await, Schema::Current);
        assert_eq!(found(Some(SCHEMA + 1)).await, Schema::Later);
        assert!(matches!(found(Some(SCHEMA - 1)).await, Schema::Older(_)));
    }
}
