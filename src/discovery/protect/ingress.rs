//! Who may connect to the members. The signer's port shows which member signs, and so which one to attack.

use serde_json::{Value, json};

use super::{
    Choices, Software,
    group::{Group, list_selecting},
};
use crate::{
    container::list_ports,
    objects::{name_of, restricts_ingress},
};

const PEER_PORT: u16 = 26656;

/// Copies of the validator's `NetworkPolicies`, and the group's own.
pub(super) fn describe(group: &Group<'_>, choices: &Choices) -> Vec<(&'static str, Value)> {
    let shared = group.name_shared_objects();
    let describe = |name: &str, mut spec: Value| {
        spec["podSelector"] = group.selector();
        group.validator.describe("NetworkPolicy", name, json!({"spec": spec}))
    };
    let copies = group.list_left_behind("NetworkPolicy").map(|former| {
        let name = format!("{}-{shared}", name_of(former));
        ("The members are as closed as the former validator.", describe(&name, former["spec"].clone()))
    });
    let select = |namespace: &String| json!({"matchLabels": {"kubernetes.io/metadata.name": namespace}});
    let own_pods = json!({"matchLabels": {"app.kubernetes.io/name": "mainstay"}});
    let own = choices
        .own_namespaces
        .iter()
        .map(|name| json!({"namespaceSelector": select(name), "podSelector": own_pods}));
    let allowed = choices.allowed_namespaces.iter().map(|name| json!({"namespaceSelector": select(name)}));
    // Never empty, which would mean everyone.
    let from: Vec<_> = [json!({"podSelector": group.selector()})].into_iter().chain(own).chain(allowed).collect();
    let mut rules = vec![json!({"from": from})];
    rules.extend(find_open_peer_port(group).map(|port| json!({"ports": [{"protocol": "TCP", "port": port}]})));
    let own = describe(&shared, json!({"policyTypes": ["Ingress"], "ingress": rules}));
    copies.chain([("Others must not see which member signs.", own)]).collect()
}

/// Policies add up, so a rule for everyone would undo one that keeps the validator behind its sentries.
fn find_open_peer_port(group: &Group<'_>) -> Option<u16> {
    let validator = group.validator;
    let is_closed = list_selecting(validator, "NetworkPolicy").any(restricts_ingress);
    let declared =
        list_ports(validator.container()).find(|(name, _)| name.as_ref().is_some_and(|name| name.contains("p2p")));
    (validator.software == Software::CometBft && !is_closed).then(|| declared.map_or(PEER_PORT, |(_, port)| port))
}

pub(super) fn list_notes(group: &Group<'_>, choices: &Choices) -> Vec<String> {
    let peers = find_open_peer_port(group).map_or_default(|port| format!(", and everyone to port {port}"));
    let mut notes = vec![format!(
        "NetworkPolicy {} admits Mainstay from namespace {}{peers}: name any other namespace, such as that of Prometheus, with --allow-from",
        group.name_shared_objects(),
        choices.own_namespaces.join(" and ")
    )];
    if group.validator.list("NetworkPolicy").next().is_some() {
        notes.push("your NetworkPolicies have to let the members reach their peers and the API server".into());
    }
    notes
}
