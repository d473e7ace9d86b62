//! One request to the API server: with a deadline, and with a classified answer.

use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client, Resource,
    api::{Patch, PatchParams, PostParams},
    core::{ApiResource, DynamicObject, ObjectList},
};
use serde_json::{Value, json};

use super::{Failed, Outcome, Verb};
use crate::cluster::clients::{CallError, DEADLINE, deadline};

/// Sends a request. `doing` completes "failed to …".
pub(super) async fn call<T>(
    doing: &'static str,
    verb: Verb,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, Failed> {
    deadline(DEADLINE, request).await.map_err(|error| Failed::of(doing, verb, &error))
}

/// Sends a change of which only the outcome matters.
pub(super) async fn attempt<T>(verb: Verb, request: impl Future<Output = Result<T, kube::Error>>) -> Outcome {
    deadline(DEADLINE, request).await.map_or_else(|error| Outcome::of(verb, &error), |_| Outcome::Done)
}

/// Whether Mainstay lacks the permission.
pub(super) fn is_forbidden(error: &CallError) -> bool {
    matches!(error, CallError::Kube(kube::Error::Api(status)) if status.code == 403)
}

/// Reads an object; `None` if it does not exist.
pub(super) async fn find<T>(
    doing: &'static str,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<Option<T>, Failed> {
    match call(doing, Verb::Read, request).await {
        Ok(found) => Ok(Some(found)),
        Err(Failed { outcome: Outcome::Gone, .. }) => Ok(None),
        Err(failed) => Err(failed),
    }
}

/// Reads a list of which every item is needed: an error if there are more than the `limit` of the request.
pub(super) async fn list<T: Clone>(
    doing: &'static str,
    limit: u32,
    request: impl Future<Output = Result<ObjectList<T>, kube::Error>>,
) -> Result<Vec<T>, Failed> {
    let ObjectList { items, metadata, .. } = call(doing, Verb::Read, request).await?;
    if metadata.continue_.is_some_and(|more| !more.is_empty()) {
        return Err(Failed { doing, outcome: Outcome::Refused(format!("there are more than {limit}")) });
    }
    Ok(items)
}

/// The objects of a kind with all their fields, also those that this version does not know. `None`: of the whole cluster.
pub(super) fn untyped<K: Resource<DynamicType = ()>>(
    client: &Client,
    namespace: Option<&str>,
) -> Api<DynamicObject> {
    let (client, kind) = (client.clone(), ApiResource::erase::<K>(&()));
    match namespace {
        Some(namespace) => Api::namespaced_with(client, namespace, &kind),
        None => Api::all_with(client, &kind),
    }
}

pub(super) fn unsent<E: Into<kube::core::request::Error>>(doing: &'static str) -> impl FnOnce(E) -> Failed {
    move |error| Failed::of(doing, Verb::Read, &kube::Error::BuildRequest(error.into()).into())
}

/// Merges `metadata` into a pod's, if the pod has not changed since it was read.
pub(super) async fn patch_pod(
    actuator: &Client,
    manager: &str,
    (namespace, name): (&str, &str),
    (uid, version): (&str, &str),
    mut metadata: Value,
) -> Outcome {
    // Preconditions in a merge patch: 409 if they differ from the object's.
    (metadata["uid"], metadata["resourceVersion"]) = (json!(uid), json!(version));
    let patch = Patch::Merge(json!({"metadata": metadata}));
    let pods: Api<Pod> = Api::namespaced(actuator.clone(), namespace);
    attempt(Verb::Write, pods.patch_metadata(name, &patching(manager), &patch)).await
}

pub(super) fn patching(manager: &str) -> PatchParams {
    PatchParams { field_manager: Some(manager.into()), ..PatchParams::default() }
}

pub(super) fn posting(manager: &str) -> PostParams {
    PostParams { field_manager: Some(manager.into()), ..PostParams::default() }
}
