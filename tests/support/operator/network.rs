//! Reads and changes the `Network` of a fleet.

use crate::{
    fleet::Fleet,
    requests::{condition, patch, path_of},
    wait::eventually,
};
use serde_json::{Value, json};

/// Merges into its spec.
pub async fn edit_network(fleet: &Fleet, spec: Value) {
    let path = path_of(&fleet.list("networks")[0]);
    patch(&fleet.cluster.client().expect("a client"), &path, &json!({"spec": spec})).await;
}

pub fn network_condition(fleet: &Fleet, kind: &str) -> String {
    condition(&fleet.list("networks")[0], kind)
}

pub async fn wait_for_network_condition(fleet: &Fleet, kind: &str, words: &str) {
    eventually(&format!("{kind} contains {words:?}"), async || {
        let found = network_condition(fleet, kind);
        if found.contains(words) { Ok(()) } else { Err(found) }
    })
    .await;
}

/// The RPC of a running pod, for references and endpoints.
pub fn rpc_url(fleet: &Fleet, name: &str) -> String {
    let pod = fleet.pods().into_iter().find(|pod| pod["metadata"]["name"] == name).expect("the pod exists");
    format!("http://{}:26657", pod["status"]["podIP"].as_str().expect("the pod runs"))
}
