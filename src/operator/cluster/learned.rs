//! The `ConfigMap`s in which the operator keeps what it has learned. The chart creates them.

use std::collections::BTreeMap;

use k8s_openapi::{ByteString, api::core::v1::ConfigMap};
use kube::{Api, Client, api::Patch};
use serde_json::json;

use super::{
    Failed, Verb,
    call::{call, find, patching},
};

/// Of the 1 MiB that the API server allows.
pub const CAPACITY: usize = 1_000_000;

pub type Entries = BTreeMap<String, ByteString>;

pub async fn read(client: &Client, namespace: &str, name: &str) -> Result<Entries, Failed> {
    let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    Ok(find("read the learned state", maps.get(name)).await?.and_then(|map| map.binary_data).unwrap_or_default())
}

/// Replaces the entries that were written before.
pub async fn write(client: &Client, namespace: &str, name: &str, entries: &Entries) -> Result<(), Failed> {
    let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "binaryData": entries});
    let (params, patch) = (patching("mainstay-learned").force(), Patch::Apply(map));
    call("save the learned state", Verb::Write, maps.patch_metadata(name, &params, &patch)).await.map(drop)
}
