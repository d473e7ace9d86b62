//! Reads and writes objects as JSON, for kinds of which Mainstay needs a few fields.

use kube::{
    Client,
    api::{DeleteParams, GetParams, Patch},
    core::{Request, params::Preconditions},
};
pub(super) use mainstay_core::client::text;
use mainstay_core::signal::Server;
use mainstay_resources::Size;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use super::{
    Failed, Outcome, Verb,
    call::{attempt, find, patching, unsent},
};

pub(super) const MANAGER: &str = "mainstay-repair";

/// The path of a namespaced collection of the core API.
pub(super) fn collection(namespace: &str, plural: &str) -> Request {
    Request::new(format!("/api/v1/namespaces/{namespace}/{plural}"))
}

/// The same for the API of workloads.
pub(super) fn workloads(namespace: &str, plural: &str) -> Request {
    Request::new(format!("/apis/apps/v1/namespaces/{namespace}/{plural}"))
}

/// `None` if it does not exist.
pub(super) async fn get(
    client: &Client,
    doing: &'static str,
    of: &Request,
    name: &str,
) -> Result<Option<Value>, Failed> {
    find(doing, client.request(of.get(name, &GetParams::default()).map_err(unsent(doing))?)).await
}

type Built = Result<http::Request<Vec<u8>>, kube::core::request::Error>;

pub(super) async fn send(actuator: &Client, verb: Verb, request: Built) -> Outcome {
    send_expecting::<IgnoredAny>(actuator, verb, request).await
}

/// The outcome is unknown unless the answer is a `T`.
pub(super) async fn send_expecting<T: DeserializeOwned>(actuator: &Client, verb: Verb, request: Built) -> Outcome {
    match request {
        Ok(request) => attempt(verb, actuator.request::<T>(request)).await,
        Err(error) => Outcome::Refused(error.to_string()),
    }
}

/// Merges `change` into an object, if that has not changed since it was read.
pub(super) async fn merge(
    actuator: &Client,
    of: &Request,
    name: &str,
    version: &str,
    mut change: Value,
) -> Outcome {
    change["metadata"]["resourceVersion"] = json!(version);
    send(actuator, Verb::Write, of.patch(name, &patching(MANAGER), &Patch::Merge(change))).await
}

/// Deletes the object with this uid, and no other of its name. One that is gone counts as deleted.
pub(super) async fn delete(actuator: &Client, of: &Request, name: &str, uid: &str, grace: Option<u32>) -> Outcome {
    let preconditions = Some(Preconditions { uid: Some(uid.to_owned()), resource_version: None });
    let params = DeleteParams { preconditions, grace_period_seconds: grace, ..DeleteParams::default() };
    match send(actuator, Verb::Delete, of.delete(name, &params)).await {
        Outcome::Gone => Outcome::Done,
        outcome => outcome,
    }
}

pub(super) fn size(value: &Value) -> Option<Size> {
    value.as_str()?.parse().ok()
}

pub(super) fn time(value: &Value) -> Option<Server> {
    value.as_str()?.parse::<jiff::Timestamp>().ok().map(|at| Server(at.as_millisecond()))
}

pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
