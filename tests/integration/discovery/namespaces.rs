//! Each namespace gets Networks of its own, also beside those that exist.

use mainstay_discovery::{Inventory, Options, Proposal, Reference, examine_without_ports, propose};
use serde_json::{Value, json};

use super::guesses::{container, stateful_set};

fn describe_nodes(namespace: &str, name: &str) -> Value {
    let mut node = container("ghcr.io/cosmos/gaia", "gaiad start --chain-id hub-4", &[("rpc", 26657)]);
    node["env"] = json!([{"name": "CHAIN_ID", "value": "hub-4"}]);
    let mut set = stateful_set(name, &json!([node]));
    set["metadata"]["namespace"] = json!(namespace);
    set
}

fn describe_network(name: &str, namespaces: &[&str]) -> Value {
    json!({"kind": "Network", "metadata": {"name": name},
        "spec": {"family": "CometBFT", "chainId": "hub-4", "allowedNamespaces": namespaces}})
}

fn discover(objects: &[Value], options: &Options) -> Proposal {
    let inventory = Inventory::of(objects.to_vec(), "default");
    propose(&inventory, inventory.workloads.iter().map(examine_without_ports).collect(), options).unwrap()
}

fn list(proposal: &Proposal, kind: &str, describe: fn(&Value) -> Value) -> Value {
    proposal.to_list()["items"].as_array().unwrap().iter().filter(|of| of["kind"] == kind).map(describe).collect()
}

/// The printed Networks with their namespaces, and the Network of each policy.
fn summarise(objects: &[Value], includes_existing: bool) -> Value {
    let proposal = discover(objects, &Options { includes_existing, ..Options::default() });
    json!([
        list(&proposal, "Network", |of| json!([of["metadata"]["name"], of["spec"]["allowedNamespaces"]])),
        list(&proposal, "NodeHealthPolicy", |of| of["spec"]["network"].clone()),
    ])
}

#[test]
fn network_is_named_after_its_namespace_only_if_another_has_the_chain() {
    let [dev, prod] = ["dev", "prod"].map(|namespace| describe_nodes(namespace, "fullnode"));
    assert_eq!(summarise(std::slice::from_ref(&prod), false), json!([[["hub-4", ["prod"]]], ["hub-4"]]));
    assert_eq!(
        summarise(&[dev, prod], false),
        json!([[["hub-4-dev", ["dev"]], ["hub-4-prod", ["prod"]]], ["hub-4-dev", "hub-4-prod"]])
    );
}

#[test]
fn second_run_neither_joins_nor_replaces_the_network_of_another_namespace() {
    let [dev, prod] = ["dev", "prod"].map(|namespace| describe_nodes(namespace, "fullnode"));
    let (of_dev, of_prod) = (json!(["hub-4-dev", ["dev"]]), json!(["hub-4", ["prod"]]));
    let objects = [describe_network("hub-4", &["prod"]), dev, prod];
    for includes_existing in [false, true] {
        assert_eq!(summarise(&objects[..2], includes_existing), json!([[of_dev], ["hub-4-dev"]]));
    }
    assert_eq!(summarise(&objects, false), json!([[of_dev], ["hub-4-dev", "hub-4"]]));
    let applied = [&objects[..], &[describe_network("hub-4-dev", &["dev"])]].concat();
    assert_eq!(summarise(&applied, false), json!([[], ["hub-4-dev", "hub-4"]]));
    assert_eq!(summarise(&applied, true), json!([[of_dev, of_prod], ["hub-4-dev", "hub-4"]]));
}

#[test]
fn network_that_its_owner_has_shared_stays_shared() {
    let namespaces = ["a", "b", "unseen"];
    let objects =
        [describe_network("hub-4", &namespaces), describe_nodes("a", "fullnode"), describe_nodes("b", "fullnode")];
    assert_eq!(summarise(&objects, false), json!([[], ["hub-4", "hub-4"]]));
    assert_eq!(summarise(&objects, true), json!([[["hub-4", namespaces]], ["hub-4", "hub-4"]]));
}

#[test]
fn reference_goes_to_all_networks_of_a_chain_or_to_the_named_one() {
    let objects = ["dev", "prod"].map(|namespace| describe_nodes(namespace, "fullnode"));
    for (prefix, counts) in [("", [1, 1]), ("hub-4=", [1, 1]), ("hub-4-prod=", [0, 1])] {
        let references = vec![Reference::parse(&format!("{prefix}https://rpc.example.org")).unwrap()];
        let proposal = discover(&objects, &Options { references, ..Options::default() });
        let count = |of: &Value| json!(of["spec"]["references"].as_array().map_or(0, Vec::len));
        assert_eq!(list(&proposal, "Network", count), json!(counts), "{prefix}");
    }
}

#[test]
fn node_of_another_namespace_is_only_suggested_as_the_reference_of_a_lone_validator() {
    for (namespace, is_suggested) in [("public", true), ("keys", false)] {
        let service = json!({"kind": "Service", "metadata": {"name": "rpc", "namespace": namespace},
            "spec": {"selector": {"app": "fullnode"}, "ports": [{"port": 80, "targetPort": "rpc"}]}});
        let objects = [describe_nodes(namespace, "fullnode"), service, describe_nodes("keys", "validator")];
        let proposal = discover(&objects, &Options::default());
        assert!(!proposal.to_list().to_string().contains("http://"));
        assert_eq!(proposal.format_yaml().contains(&format!("http://rpc.{namespace}.svc:80")), is_suggested);
    }
}
