//! The `ConfigMap` from which `mainstay prepare` reads its order, and which old data it may delete.

use kube::{Client, api::Patch};
use mainstay_resources::{Confirmation, RESYNC_ORDERS, ResyncOrder};
use serde_json::{Value, json};

use super::{
    Failed, Outcome, Verb,
    call::patching,
    objects::{self, MANAGER, collection, text},
};

/// So many confirmations stay. Nothing shows when a pod has read its own, and without it old data only stay longer.
const MOST_CONFIRMATIONS: usize = 1_000;

/// Those of one namespace, as they were read. The operator and users write them, so each write is a compare-and-swap.
pub struct Orders<'a> {
    client: &'a Client,
    namespace: &'a str,
    map: Value,
}

impl<'a> Orders<'a> {
    pub async fn read(client: &'a Client, namespace: &'a str) -> Result<Self, Failed> {
        let maps = collection(namespace, "configmaps");
        let map = objects::get(client, "read the orders for resyncs", &maps, RESYNC_ORDERS).await?;
        Ok(Self { client, namespace, map: map.unwrap_or_default() })
    }

    pub fn find(&self, pod: &str) -> Option<ResyncOrder> {
        serde_json::from_str(text(&self.map["data"][pod])).ok()
    }

    fn has(&self, pod: &str, id: &str) -> bool {
        self.find(pod).is_some_and(|order| order.id == id)
    }

    pub fn find_confirmation(&self, id: &str) -> Option<Confirmation> {
        serde_json::from_str(text(&self.map["data"][Confirmation::key(id)])).ok()
    }

    /// Old data that are ordered back lose their confirmation.
    pub async fn give(&self, pod: &str, order: &ResyncOrder) -> Outcome {
        let mut data = json!({pod: json!(order).to_string()});
        if let Some(id) = &order.put_back {
            data[Confirmation::key(id)] = Value::Null;
        }
        self.write(data).await
    }

    /// Removes an order, if the pod still has it, and confirms it in the same write.
    pub async fn end(&self, pod: &str, id: &str, confirmation: Option<Confirmation>) -> Outcome {
        if !self.has(pod, id) {
            return Outcome::Done;
        }
        let mut data = confirmation.map_or_default(|confirmation| self.to_confirm(id, confirmation));
        data[pod] = Value::Null;
        self.write(data).await
    }

    pub async fn confirm(&self, id: &str, confirmation: Confirmation) -> Outcome {
        self.write(self.to_confirm(id, confirmation)).await
    }

    fn to_confirm(&self, id: &str, confirmation: Confirmation) -> Value {
        let due = |value| Some(serde_json::from_str::<Confirmation>(text(value)).ok()?.delete_after);
        let entries = self.map["data"].as_object().into_iter().flatten();
        let mut known: Vec<_> = entries.filter_map(|(key, value)| Some((due(value)?, key))).collect();
        known.sort();
        let oldest = known.into_iter().rev().skip(MOST_CONFIRMATIONS);
        let mut data: Value = oldest.map(|(_, key)| (key.clone(), Value::Null)).collect();
        data[Confirmation::key(id)] = json!(confirmation).to_string().into();
        data
    }

    async fn write(&self, data: Value) -> Outcome {
        let (maps, change) = (collection(self.namespace, "configmaps"), json!({"data": data}));
        if let Some(version) = self.map["metadata"]["resourceVersion"].as_str() {
            return objects::merge(self.client, &maps, RESYNC_ORDERS, version, change).await;
        }
        let send = |manager, patch| {
            objects::send(self.client, Verb::Write, maps.patch(RESYNC_ORDERS, &patching(manager), &patch))
        };
        // RBAC can limit a creation to one name only if it is a server-side apply.
        let empty = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": RESYNC_ORDERS}});
        match send("mainstay", Patch::Apply(empty)).await {
            Outcome::Done => send(MANAGER, Patch::Merge(change)).await,
            outcome => outcome,
        }
    }
}
