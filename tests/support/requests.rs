//! Requests to an API server, real or in memory, with objects as JSON.

use kube::Client;
use serde_json::{Value, json};

use crate::wait::eventually;

pub const JSON: &str = "application/json";
pub const MERGE: &str = "application/merge-patch+json";

pub async fn send(client: &Client, method: &str, path: &str, format: &str, body: &Value) -> Result<Value, String> {
    let request = http::Request::builder().method(method).uri(path).header("content-type", format);
    let request = request.body(serde_json::to_vec(body).unwrap()).unwrap();
    client.request::<Value>(request).await.map_err(|error| error.to_string())
}

pub async fn get(client: &Client, path: &str) -> Result<Value, String> {
    let request = http::Request::get(path).body(Vec::new()).unwrap();
    client.request(request).await.map_err(|error| error.to_string())
}

/// The API path at which an object is created.
pub fn collection(object: &Value) -> String {
    let (version, kind) =
        (object["apiVersion"].as_str().unwrap(), object["kind"].as_str().unwrap().to_lowercase());
    let api = if version.contains('/') { "/apis" } else { "/api" };
    let plural = kind.strip_suffix('y').map_or(format!("{kind}s"), |stem| format!("{stem}ies"));
    match object["metadata"]["namespace"].as_str() {
        Some(namespace) => format!("{api}/{version}/namespaces/{namespace}/{plural}"),
        None => format!("{api}/{version}/{plural}"),
    }
}

/// The API path of an object.
pub fn path_of(object: &Value) -> String {
    format!("{}/{}", collection(object), object["metadata"]["name"].as_str().unwrap())
}

/// Creates an object in a dry run, with the strict validation of kubectl.
pub async fn dry_run(client: &Client, object: &Value) -> Result<Value, String> {
    let path = format!("{}?dryRun=All&fieldValidation=Strict", collection(object));
    send(client, "POST", &path, JSON, object).await
}

pub async fn create(client: &Client, object: &Value) -> Value {
    let path = format!("{}?fieldValidation=Strict", collection(object));
    send(client, "POST", &path, JSON, object).await.unwrap_or_else(|error| panic!("{object}: {error}"))
}

pub async fn patch(client: &Client, path: &str, change: &Value) -> Value {
    send(client, "PATCH", path, MERGE, change).await.unwrap_or_else(|error| panic!("PATCH {path}: {error}"))
}

/// Deletes without a grace period: the processes of a pod may still run.
pub async fn delete_by_force(client: &Client, path: &str) {
    let deleted = send(client, "DELETE", path, JSON, &json!({"gracePeriodSeconds": 0})).await;
    deleted.unwrap_or_else(|error| panic!("DELETE {path}: {error}"));
}

/// A condition of an object as `STATUS REASON: MESSAGE`; empty if the object lacks it.
pub fn condition(object: &Value, kind: &str) -> String {
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    conditions.find(|found| found["type"] == kind).map_or_else(String::new, |found| {
        let part = |name: &str| found[name].as_str().unwrap_or_default();
        format!("{} {}: {}", part("status"), part("reason"), part("message"))
    })
}

/// Waits until a [`condition`] has `state` (`STATUS` or `STATUS REASON`) and contains `words`. Returns it.
pub async fn wait_for_condition(client: &Client, path: &str, kind: &str, state: &str, words: &str) -> String {
    eventually(&format!("{kind} of {path} is {state} with {words:?}"), async || {
        let found = condition(&get(client, path).await?, kind);
        let has_state = found.strip_prefix(state).is_some_and(|rest| rest.starts_with([' ', ':']));
        if has_state && found.contains(words) { Ok(found) } else { Err(format!("it is {found:?}")) }
    })
    .await
}

/// Waits until the object or list at `path` is as wanted, and returns it.
pub async fn wait_for_object(client: &Client, what: &str, path: &str, wanted: impl Fn(&Value) -> bool) -> Value {
    eventually(what, async || {
        let object = get(client, path).await?;
        if wanted(&object) { Ok(object) } else { Err(object.to_string()) }
    })
    .await
}

/// Repeats a dry run until it is rejected with these words: admission policies and roles take effect with a delay.
pub async fn wait_for_rejection(words: &str, mut attempt: impl AsyncFnMut() -> Result<Value, String>) -> String {
    eventually(&format!("the request is rejected with {words:?}"), async || match attempt().await {
        Err(error) if error.contains(words) => Ok(error),
        Err(error) => Err(error),
        Ok(_) => Err("it is accepted".to_owned()),
    })
    .await
}
