//! The `ConfigMap` from which `mainstay prepare` reads its order.

use kube::{Client, api::Patch};
use mainstay_resources::{RESYNC_ORDERS, ResyncOrder};
use serde_json::{Value, json};

use super::{
    Failed, Outcome, Verb,
    call::patching,
    objects::{self, MANAGER, collection, text},
};

async fn get(client: &Client, namespace: &str) -> Result<Option<Value>, Failed> {
    objects::get(client, "read the orders for resyncs", &collection(namespace, "configmaps"), RESYNC_ORDERS).await
}

/// Whether a pod has the order with this id.
pub async fn has_order(client: &Client, namespace: &str, pod: &str, id: &str) -> Result<bool, Failed> {
    let map = get(client, namespace).await?.unwrap_or_default();
    Ok(serde_json::from_str::<ResyncOrder>(text(&map["data"][pod])).is_ok_and(|order| order.id == id))
}

/// Sets or removes the order of one pod.
pub async fn write_order(actuator: &Client, namespace: &str, pod: &str, order: Option<&ResyncOrder>) -> Outcome {
    let maps = collection(namespace, "configmaps");
    let change = json!({"data": {pod: order.map(|order| json!(order).to_string())}});
    let write = || {
        objects::send(actuator, Verb::Write, maps.patch(RESYNC_ORDERS, &patching(MANAGER), &Patch::Merge(&change)))
    };
    match write().await {
        Outcome::Gone => {
            // RBAC can limit a creation to one name only if it is a server-side apply.
            let empty = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": RESYNC_ORDERS}});
            let request = maps.patch(RESYNC_ORDERS, &patching("mainstay"), &Patch::Apply(empty));
            match objects::send(actuator, Verb::Write, request).await {
                Outcome::Done => write().await,
                outcome => outcome,
            }
        }
        outcome => outcome,
    }
}
