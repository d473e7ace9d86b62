//! Names every workload that gets no policy, with the reason, so that a node which was missed is noticed.

use std::collections::BTreeMap;

use mainstay_core::client::text;
use serde_json::Value;

use super::{
    Inventory, Workload,
    container::Container,
    objects::{name_of, namespace_of},
};

/// The likeliest to matter first.
pub(crate) fn describe_left_out<'a>(
    inventory: &Inventory,
    workloads: impl Iterator<Item = &'a Workload>,
) -> Vec<(String, Vec<String>)> {
    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for workload in workloads {
        by_reason.entry(explain(workload)).or_default().push(format!("{}/{}", workload.namespace, workload.name));
    }
    for object in inventory.list_objects().filter(|object| may_have_pods(object)) {
        let reason = format!(
            "the pods of a {} are not in its manifest: run discover on the cluster",
            text(&object["kind"])
        );
        by_reason.entry((1, reason)).or_default().push(format!("{}/{}", namespace_of(object), name_of(object)));
    }
    for network in
        inventory.list("Network", "").iter().filter(|network| crate::described::has_invalid_client(network))
    {
        let reason = "the client of this Network is invalid: `mainstay check` says why";
        by_reason.entry((0, reason.into())).or_default().push(name_of(network).into());
    }
    by_reason.into_iter().map(|((_, reason), names)| (reason, names)).collect()
}

/// Whether it looks like a resource from which an operator creates pods.
fn may_have_pods(object: &Value) -> bool {
    let kind = text(&object["kind"]);
    let has_field =
        ["image", "replicas", "podTemplate", "client"].iter().any(|field| !object["spec"][field].is_null());
    kind != "ReplicaSet"
        && !text(&object["apiVersion"]).starts_with("mainstay.dev/")
        && (has_field || ["Node", "NodeSet", "Validator"].iter().any(|end| kind.ends_with(end)))
        && object["apiVersion"] != "v1"
}

/// The rank of the reason, and its words.
fn explain(workload: &Workload) -> (u8, String) {
    let containers = || workload.containers.iter();
    let mut clients = containers().filter_map(|container| container.client).map(|(client, _)| client);
    if let Some((name, remark)) = clients.find_map(|client| Some((&client.name, client.remark.as_ref()?))) {
        return (0, format!("{name}: {remark}"));
    }
    let has_rpc = containers()
        .flat_map(|container| &container.ports)
        .any(|(name, _)| name.as_ref().is_some_and(|name| name.contains("rpc")));
    let (rank, reason) = if containers()
        .any(|container| container.signing.is_some() || container.is_named_like_a_signer())
    {
        (0, "it may hold keys, and Mainstay does not know its software")
    } else if containers().all(Container::is_no_node) {
        (4, "by its name, it is a helper and no node")
    } else if has_rpc && workload.pods.is_empty() {
        (1, "its software is not known: run discover on the cluster, which asks its port")
    } else if has_rpc || containers().any(Container::has_peer_port) {
        (
            1,
            "it looks like a node, of no family that Mainstay knows: describe it in a Network's client, as docs/signals/own-chain.md shows",
        )
    } else {
        // Nodes keep data.
        (2 + u8::from(workload.kind != "StatefulSet"), "not recognised; if it is a node, name its API port `rpc`")
    };
    (rank, reason.into())
}
