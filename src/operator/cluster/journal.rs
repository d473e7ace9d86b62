//! Stores remediations in the cluster, before an action and after every change.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{
    Api, Client, ResourceExt,
    api::{DeleteParams, Patch},
    core::params::Preconditions,
};
use mainstay_core::signal::Server;
use mainstay_resources::{FINALIZER, NodeRemediation, NodeRemediationStatus};
use serde_json::{Value, json};

use super::{
    Failed, Outcome, Verb,
    call::{call, find, patching, posting},
};
use crate::cluster::clients::{CallError, DEADLINE, deadline};

/// The field manager.
const MANAGER: &str = "mainstay-remediation";

/// The result of creating a remediation.
#[derive(Clone, Debug, PartialEq)]
pub enum Created {
    New(NodeRemediation),
    /// An object of that name already existed: another replica's, or our own from before a crash or a lost answer.
    Exists(NodeRemediation),
}

/// Creates a remediation under its deterministic name, with our finalizer. After an unknown outcome, the same call shows
/// whether it was created.
pub async fn create(actuator: &Client, object: &NodeRemediation) -> Result<Created, Failed> {
    const DOING: &str = "create a remediation";
    let (api, name) = (api(actuator, &object.metadata), object.name_any());
    let mut object = object.clone();
    object.metadata.finalizers = Some(vec![FINALIZER.into()]);
    match deadline(DEADLINE, api.create(&posting(MANAGER), &object)).await {
        Ok(created) => Ok(Created::New(created)),
        Err(CallError::Kube(kube::Error::Api(status))) if status.is_already_exists() => {
            call(DOING, Verb::Read, api.get(&name)).await.map(Created::Exists)
        }
        Err(error) => Err(Failed::of(DOING, Verb::Write, &error)),
    }
}

/// Reads a remediation; `None` if it does not exist.
pub async fn get(actuator: &Client, namespace: &str, name: &str) -> Result<Option<NodeRemediation>, Failed> {
    let api: Api<NodeRemediation> = Api::namespaced(actuator.clone(), namespace);
    find("read a remediation", api.get(name)).await
}

/// Writes the status of a remediation if it has not changed since `object` was read, and returns the stored object. A
/// conflicting change is `Moved`.
pub async fn write_status(
    actuator: &Client,
    object: &NodeRemediation,
    status: NodeRemediationStatus,
) -> Result<NodeRemediation, Failed> {
    let mut next = object.clone();
    next.status = Some(status);
    let (api, name) = (api(actuator, &object.metadata), object.name_any());
    call("write the status of a remediation", Verb::Write, api.replace_status(&name, &posting(MANAGER), &next))
        .await
}

/// Adds our finalizer to a remediation that someone else created, if it has not changed since it was read.
pub async fn hold(actuator: &Client, object: &NodeRemediation) -> Result<NodeRemediation, Failed> {
    let metadata = &object.metadata;
    let held: Vec<_> = metadata.finalizers.iter().flatten().map(String::as_str).chain([FINALIZER]).collect();
    let (params, patch) = (patching(MANAGER), Patch::Merge(set_finalizers(metadata, &held)));
    let (api, name) = (api(actuator, metadata), object.name_any());
    call("add the finalizer to a remediation", Verb::Write, api.patch(&name, &params, &patch)).await
}

/// Removes our finalizer from a remediation, if it has not changed since it was read. Succeeds if it no longer exists.
pub async fn let_go(actuator: &Client, metadata: &ObjectMeta) -> Result<(), Failed> {
    if !holds(metadata) {
        return Ok(());
    }
    let others: Vec<_> =
        metadata.finalizers.iter().flatten().map(String::as_str).filter(|other| *other != FINALIZER).collect();
    merge(actuator, "remove the finalizer of a remediation", metadata, set_finalizers(metadata, &others)).await
}

/// In a merge patch, uid and resourceVersion are preconditions: 409 if they differ from the object's.
fn set_finalizers(read: &ObjectMeta, finalizers: &[&str]) -> Value {
    json!({"metadata": {"uid": read.uid, "resourceVersion": read.resource_version, "finalizers": finalizers}})
}

/// Writes a time into an annotation.
pub async fn note_time(actuator: &Client, object: &NodeRemediation, key: &str, at: Server) -> Result<(), Failed> {
    let at = at.timestamp();
    let patch = json!({"metadata": {"uid": object.metadata.uid, "annotations": {key: at}}});
    merge(actuator, "annotate a remediation", &object.metadata, patch).await
}

/// Changes the metadata of a remediation. Succeeds if it no longer exists.
async fn merge(actuator: &Client, doing: &'static str, of: &ObjectMeta, patch: Value) -> Result<(), Failed> {
    let (api, name) = (api(actuator, of), of.name.as_deref().unwrap_or_default());
    gone_is_done(
        call(doing, Verb::Write, api.patch_metadata(name, &patching(MANAGER), &Patch::Merge(patch))).await,
    )
}

/// Whether a remediation has our finalizer.
pub fn is_held(object: &NodeRemediation) -> bool {
    holds(&object.metadata)
}

/// Whether this metadata has our finalizer.
pub fn holds(metadata: &ObjectMeta) -> bool {
    metadata.finalizers.iter().flatten().any(|finalizer| finalizer == FINALIZER)
}

/// Deletes a remediation, if it has not changed since that was decided.
pub async fn delete(actuator: &Client, object: &NodeRemediation) -> Result<(), Failed> {
    let preconditions = Preconditions { uid: object.uid(), resource_version: object.resource_version() };
    let params = DeleteParams::default().preconditions(preconditions);
    let (api, name) = (api(actuator, &object.metadata), object.name_any());
    gone_is_done(call("delete a remediation", Verb::Delete, api.delete(&name, &params)).await)
}

fn gone_is_done<T>(answer: Result<T, Failed>) -> Result<(), Failed> {
    match answer {
        Ok(_) | Err(Failed { outcome: Outcome::Gone, .. }) => Ok(()),
        Err(failed) => Err(failed),
    }
}

fn api(actuator: &Client, of: &ObjectMeta) -> Api<NodeRemediation> {
    Api::namespaced(actuator.clone(), of.namespace.as_deref().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fake::{Answer, Fake};
    use mainstay_resources::Phase;

    fn stored() -> Value {
        json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
            "metadata": {"namespace": "cosmos", "name": "val-0-abc", "uid": "r1", "resourceVersion": "7",
                "finalizers": ["mainstay.dev/remediation", "example.org/other"]},
            "spec": {
                "network": "hub", "attempt": 1, "action": {"page": {}},
                "policy": {"name": "hub", "uid": "p", "generation": 1},
                "target": {"slot": "val-0", "pod": "val-0", "uid": "u1"},
            },
        })
    }

    fn remediation() -> NodeRemediation {
        serde_json::from_value(stored()).unwrap()
    }

    #[tokio::test]
    async fn new_remediation_has_the_finalizer() {
        let (client, fake) = Fake::answering([Answer::json(201, stored())]);
        let mut object = remediation();
        object.metadata.finalizers = None;
        assert_eq!(create(&client, &object).await, Ok(Created::New(remediation())));
        let request = &fake.requests()[0];
        assert_eq!(request.line(), "POST /apis/mainstay.dev/v1alpha1/namespaces/cosmos/noderemediations");
        assert_eq!(request.query(), "fieldManager=mainstay-remediation");
        assert_eq!(request.body["metadata"]["finalizers"], json!([FINALIZER]));
    }

    #[tokio::test]
    async fn existing_remediation_is_read() {
        let (client, fake) = Fake::answering([Answer::status(409, "AlreadyExists"), Answer::json(200, stored())]);
        assert_eq!(create(&client, &remediation()).await, Ok(Created::Exists(remediation())));
        assert!(fake.requests()[1].line().starts_with("GET "));
        let (client, _) = Fake::answering([Answer::status(409, "AlreadyExists"), Answer::status(404, "NotFound")]);
        assert_eq!(create(&client, &remediation()).await.unwrap_err().outcome, Outcome::Gone);
    }

    #[tokio::test(start_paused = true)]
    async fn unclear_creation_is_an_unknown_outcome() {
        for answer in [Answer::Hang, Answer::Reset, Answer::status(503, "ServiceUnavailable")] {
            let (client, fake) = Fake::answering([answer]);
            assert_eq!(create(&client, &remediation()).await.unwrap_err().outcome.label(), "unknown");
            assert_eq!(fake.requests().len(), 1);
        }
    }

    #[tokio::test]
    async fn status_is_written_with_the_version_that_was_read() {
        let (client, fake) = Fake::answering([Answer::json(200, stored()), Answer::status(409, "Conflict")]);
        let status = NodeRemediationStatus { phase: Phase::Acting, ..NodeRemediationStatus::default() };
        write_status(&client, &remediation(), status.clone()).await.unwrap();
        let request = &fake.requests()[0];
        let path = "/apis/mainstay.dev/v1alpha1/namespaces/cosmos/noderemediations/val-0-abc/status";
        assert_eq!(request.line(), format!("PUT {path}"));
        assert_eq!(request.body["metadata"]["resourceVersion"], "7");
        assert_eq!(request.body["status"]["phase"], "Acting");
        let failed = write_status(&client, &remediation(), status).await.unwrap_err();
        assert_eq!(failed.outcome.label(), "moved");
    }

    #[tokio::test]
    async fn finalizer_is_added_to_existing_finalizers() {
        let (client, fake) = Fake::answering([Answer::json(200, stored())]);
        let mut object = remediation();
        object.metadata.finalizers = Some(vec!["example.org/other".into()]);
        assert_eq!(hold(&client, &object).await, Ok(remediation()));
        let expected =
            json!({"uid": "r1", "resourceVersion": "7", "finalizers": ["example.org/other", FINALIZER]});
        assert_eq!(fake.requests()[0].body["metadata"], expected);
    }

    #[tokio::test]
    async fn only_our_own_finalizer_is_removed() {
        let meta = json!({"metadata": {"name": "val-0-abc"}});
        let (client, fake) = Fake::answering([Answer::json(200, meta), Answer::status(404, "NotFound")]);
        let_go(&client, &remediation().metadata).await.unwrap();
        let expected = json!({"uid": "r1", "resourceVersion": "7", "finalizers": ["example.org/other"]});
        assert_eq!(fake.requests()[0].body["metadata"], expected);
        assert_eq!(fake.requests()[0].content_type, "application/merge-patch+json");
        let_go(&client, &remediation().metadata).await.unwrap();
        let mut free = remediation();
        free.metadata.finalizers = None;
        let_go(&client, &free.metadata).await.unwrap();
        assert_eq!(fake.requests().len(), 2);
    }

    #[tokio::test]
    async fn deletion_has_preconditions() {
        let gone = Answer::status(404, "NotFound");
        let (client, fake) = Fake::answering([Answer::json(200, stored()), gone, Answer::status(409, "Conflict")]);
        delete(&client, &remediation()).await.unwrap();
        delete(&client, &remediation()).await.unwrap();
        assert_eq!(delete(&client, &remediation()).await.unwrap_err().outcome.label(), "moved");
        assert_eq!(fake.requests()[0].body, json!({"preconditions": {"uid": "r1", "resourceVersion": "7"}}));
    }

    #[tokio::test]
    async fn deleted_remediation_is_read_as_none() {
        let (client, _) = Fake::answering([
            Answer::json(200, stored()),
            Answer::status(404, "NotFound"),
            Answer::status(500, "InternalError"),
        ]);
        assert_eq!(get(&client, "cosmos", "val-0-abc").await, Ok(Some(remediation())));
        assert_eq!(get(&client, "cosmos", "val-0-abc").await, Ok(None));
        let failed = get(&client, "cosmos", "val-0-abc").await.unwrap_err();
        assert_eq!(
            failed.to_string(),
            "failed to read a remediation: outcome unknown: the request may have been applied: 500: message of 500"
        );
    }
}
