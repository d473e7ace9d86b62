//! Remediations and signing orders that this version cannot read, because a later one wrote them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{
    Client,
    api::{DynamicObject, Patch},
};
use mainstay_core::signal::Server;
use mainstay_resources::{NodeRemediation, OrderOutcome, Phase, SigningOrder};
use serde_json::{Value, json};

use super::{
    Failed, Verb,
    call::{call, find, patching, posting, untyped},
    outcome::bounded,
};

/// The parts of a remediation that every version has.
#[derive(Clone, Debug, PartialEq)]
pub struct Unreadable {
    object: DynamicObject,
    pub network: String,
    /// Uid of the policy.
    pub policy: String,
    pub slot: String,
    pub phase: Option<Phase>,
    /// When its phase should have ended.
    pub deadline: Option<Server>,
}

impl Unreadable {
    pub const fn metadata(&self) -> &ObjectMeta {
        &self.object.metadata
    }
}

/// Reads a remediation as far as possible; `None` if it does not exist.
pub async fn read(actuator: &Client, namespace: &str, name: &str) -> Result<Option<Unreadable>, Failed> {
    let found =
        find("read a remediation", untyped::<NodeRemediation>(actuator, Some(namespace)).get(name)).await?;
    Ok(found.map(|object| {
        let text = |at: &str| object.data.pointer(at).and_then(Value::as_str).unwrap_or_default().to_owned();
        let phase = object.data.pointer("/status/phase").cloned();
        Unreadable {
            network: text("/spec/network"),
            policy: text("/spec/policy/uid"),
            slot: text("/spec/target/slot"),
            phase: phase.map_or(Some(Phase::Pending), |phase| serde_json::from_value(phase).ok()),
            deadline: object.data.pointer("/status/deadline").and_then(Value::as_i64).map(Server),
            object,
        }
    }))
}

/// Writes that a remediation has failed, if it has not changed since it was read. All of its other fields stay as they are.
pub async fn fail(actuator: &Client, found: &Unreadable, message: &str) -> Result<ObjectMeta, Failed> {
    let ObjectMeta { namespace, name, .. } = &found.object.metadata;
    let mut next = found.object.clone();
    let ended = [("phase", json!(Phase::Failed)), ("reason", json!("LaterVersion")), ("message", json!(message))];
    for (field, value) in ended {
        next.data["status"][field] = value;
    }
    let api = untyped::<NodeRemediation>(actuator, namespace.as_deref());
    let params = posting("mainstay-remediation");
    let write = api.replace_status(name.as_deref().unwrap_or_default(), &params, &next);
    Ok(call("end a remediation of a later version", Verb::Write, write).await?.metadata)
}

/// The parts of an unfinished signing order that every version has.
#[derive(Clone, Debug, PartialEq)]
pub struct OpenOrder {
    pub metadata: ObjectMeta,
    pub identity: String,
    pub accepted: bool,
}

/// Reads an order as far as possible; `None` if it is finished or does not exist.
pub async fn open_order(actuator: &Client, namespace: &str, name: &str) -> Result<Option<OpenOrder>, Failed> {
    let found = find("read a signing order", untyped::<SigningOrder>(actuator, Some(namespace)).get(name)).await?;
    Ok(found.and_then(|DynamicObject { metadata, data, .. }| {
        let outcome = &data["status"]["outcome"];
        let accepted = *outcome == json!(OrderOutcome::Accepted);
        let identity = data["spec"]["identity"].as_str().unwrap_or_default().to_owned();
        (accepted || outcome.is_null()).then_some(OpenOrder { metadata, identity, accepted })
    }))
}

/// Refuses an order, if it has not changed since it was read.
pub async fn refuse_order(actuator: &Client, order: &OpenOrder, reason: &str) -> Result<(), Failed> {
    let ObjectMeta { namespace, name, resource_version, .. } = &order.metadata;
    // Server-side apply would remove the other status fields of the later version.
    let patch = Patch::Merge(json!({
        "metadata": {"resourceVersion": resource_version},
        "status": {"outcome": OrderOutcome::Refused, "reason": bounded(reason)},
    }));
    let api = untyped::<SigningOrder>(actuator, namespace.as_deref());
    let params = patching("mainstay-failover");
    let write = api.patch_status(name.as_deref().unwrap_or_default(), &params, &patch);
    call("refuse a signing order of a later version", Verb::Write, write).await.map(drop)
}
