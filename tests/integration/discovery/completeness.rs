//! What `discover` prints beside the policies, and what it says about all that it leaves out.

use mainstay_discovery::{Inventory, Options, Reference, ServiceChanges, examine_without_ports, propose};
use serde_json::{Value, json};

use super::{
    guess,
    guesses::{container, join, stateful_set},
    summarise,
};

const LABEL: &str = "mainstay.dev/in-rotation";

fn describe_geth() -> Value {
    let mut set = stateful_set(
        "geth",
        &json!([container(
            "ethereum/client-go",
            "geth --hoodi --http.addr=0.0.0.0",
            &[("rpc", 8545), ("engine", 8551)]
        )]),
    );
    (set["spec"]["replicas"], set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"]) =
        (json!(2), json!(300));
    set
}

fn describe_beacon_node(engine: &str) -> Value {
    let mut set = stateful_set(
        "beacon",
        &json!([container(
            "sigp/lighthouse",
            &format!("lighthouse bn --execution-endpoint={engine}"),
            &[("http", 5052)]
        )]),
    );
    set["spec"]["replicas"] = json!(2);
    set
}

#[test]
fn full_nodes_get_the_label_and_a_service_and_keep_their_grace() {
    let mut geth = describe_geth();
    assert!(guess(&join(&[geth.clone()])).to_list()["items"][2].is_null(), "only Mainstay would give the label");
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": geth["metadata"],
        "spec": {"selector": {"app": "geth", LABEL: "true"}}});
    assert!(guess(&join(&[geth.clone(), service])).format_yaml().contains("a rollout empties its Service"));
    geth["spec"]["template"]["metadata"]["labels"][LABEL] = json!("true");
    let mut disowning = geth.clone();
    disowning["spec"]["selector"]["matchLabels"][LABEL] = json!("true");
    let printed = guess(&join(&[disowning])).format_yaml();
    assert!(printed.contains("would disown a pod") && !printed.contains("kind: Service"), "{printed}");
    let proposal = guess(&join(&[geth]));
    let items = &proposal.to_list()["items"];
    assert_eq!(items[1]["spec"]["remediation"], Value::Null, "the preset re-routes it");
    assert_eq!(items[2]["spec"]["selector"], json!({"app": "geth", LABEL: "true"}));
    assert!(proposal.format_table().contains("restart, re-route"));
}

#[test]
fn partner_is_found_through_an_init_container_or_named_as_missing() {
    let mut beacon = describe_beacon_node("$CHOSEN");
    assert!(
        guess(&join(&[describe_geth(), beacon.clone()]))
            .format_yaml()
            .contains("# its execution client was not found")
    );
    beacon["spec"]["template"]["spec"]["initContainers"] =
        json!([container("busybox", "choose http://geth-0.geth:8551 http://geth-1.geth:8551", &[])]);
    assert!(summarise(&guess(&join(&[describe_geth(), beacon])))[0].ends_with("needs geth:SameOrdinal"));
}

#[test]
fn every_workload_without_a_policy_is_named_and_those_with_keys_first() {
    let mut objects: Vec<_> = (0..30)
        .map(|number| stateful_set(&format!("db-{number}x"), &json!([container("postgres", "postgres", &[])])))
        .collect();
    objects
        .extend(["nginx", "remote-signer"].map(|name| stateful_set(name, &json!([container(name, name, &[])]))));
    objects.push(json!({"apiVersion": "chains.example.org/v1", "kind": "Chain", "metadata": {"name": "operated"}, "spec": {"replicas": 1}}));
    let table = guess(&join(&objects)).format_table();
    assert!(objects.iter().all(|object| table.contains(object["metadata"]["name"].as_str().unwrap())), "{table}");
    assert!(table.contains("Left out:\n  chain/remote-signer"), "{table}");
}

#[test]
fn references_go_to_their_network_and_have_no_key() {
    let inventory = Inventory::of(vec![describe_geth()], "chain");
    let list = |texts: &[&str]| {
        let references = texts.iter().map(|text| Reference::parse(text)).collect::<Result<_, _>>()?;
        let proposal = propose(
            &inventory,
            inventory.workloads.iter().map(examine_without_ports).collect(),
            &Options { references, ..Options::default() },
        )?;
        Ok::<_, String>(proposal.to_list()["items"][0]["spec"]["references"].as_array().unwrap().len())
    };
    assert_eq!(
        list(&["https://a.test", "hoodi=https://a.test/", "560048=https://a.test/ethereum-hoodi-archive-node"]),
        Ok(2)
    );
    assert!(list(&["sepolia=https://a.test"]).unwrap_err().contains("[hoodi]"));
    for url in [
        "https://a.test/v2/Xq7vT2mK9pLw4RzB8nYc",
        "https://a.test/Xq7dE5gH7jK9m",
        "https://a.test/?key=Xq7",
        "https://me:Xq7@a.test",
    ] {
        let error = list(&[url]).unwrap_err();
        assert!(error.contains("config.credentials") && !error.contains("Xq7"), "{error}");
    }
}

/// Geth with a Service and a policy in this mode. So many of its two pods have the label.
fn list_running_geth(mode: &str, labelled: usize) -> Vec<Value> {
    let mut policy = guess(&join(&[describe_geth()])).to_list()["items"][1].take();
    policy["spec"]["mode"] = json!(mode);
    let service = json!({"kind": "Service", "metadata": {"name": "geth"},
        "spec": {"selector": {"app": "geth"}, "ports": [{"name": "rpc", "port": 8545}, {"name": "engine", "port": 8551}]}});
    let pods = (0..2).map(|ordinal| {
        let labels = if ordinal < labelled { json!({"app": "geth", LABEL: "true"}) } else { json!({"app": "geth"}) };
        json!({"kind": "Pod", "spec": describe_geth()["spec"]["template"]["spec"], "metadata": {"name": format!("geth-{ordinal}"),
            "labels": labels, "ownerReferences": [{"kind": "StatefulSet", "name": "geth", "controller": true}]}})
    });
    pods.chain([describe_geth(), policy, service]).collect()
}

fn find_changes(objects: Vec<Value>, as_patches: bool) -> ServiceChanges {
    let inventory = Inventory::of(objects, "chain");
    ServiceChanges::find(&inventory, inventory.workloads.iter().map(examine_without_ports).collect(), as_patches)
}

/// What `discover` prints in a cluster with or without mutating admission policies.
fn list_printed(objects: Vec<Value>, admission_version: Option<&'static str>) -> Vec<Value> {
    let mut inventory = Inventory::of(objects, "chain");
    inventory.admission_version = admission_version;
    let examined = inventory.workloads.iter().map(examine_without_ports).collect();
    serde_json::from_value(propose(&inventory, examined, &Options::default()).unwrap().to_list()["items"].take())
        .unwrap()
}

#[test]
fn existing_service_is_changed_only_when_it_keeps_its_pods() {
    let admission = list_printed(list_running_geth("Enforce", 2), Some("v1"));
    let find = |mode: &str, labelled: usize, others: &[Value]| {
        let changes = find_changes([&list_running_geth(mode, labelled), others].concat(), false);
        assert_eq!(changes.services.len() + changes.notes.len(), 1);
        (changes.services.len(), changes.awaits_labels)
    };
    assert_eq!(find("Enforce", 2, &admission), (1, false));
    assert_eq!(find("Enforce", 2, &[]), (0, false), "its next pods would get the label only from Mainstay");
    assert_eq!(find("Enforce", 1, &admission), (0, true));
    assert_eq!(find("Observe", 2, &admission), (0, false));
    assert_eq!(
        find("Enforce", 2, &[admission, vec![describe_beacon_node("http://geth:8551")]].concat()),
        (0, false)
    );
}

#[test]
fn patches_label_the_template_only_where_no_admission_policy_labels_new_pods() {
    let list_targets = |objects| {
        let patches = find_changes(objects, true).patches;
        patches.iter().map(|patch| patch["target"]["kind"].clone()).collect::<Vec<_>>()
    };
    let running = list_running_geth("Enforce", 2);
    assert_eq!(list_targets(running.clone()), ["StatefulSet", "Service"]);
    assert_eq!(list_targets([list_printed(running.clone(), Some("v1")), running].concat()), ["Service"]);
    assert_eq!(list_targets(list_running_geth("Enforce", 1)), [""; 0], "the Service would lose a pod at once");
}

#[test]
fn new_service_is_printed_only_with_a_source_of_the_label_other_than_mainstay() {
    let list_kinds =
        |geth, version| list_printed(vec![geth], version).iter().map(|of| of["kind"].clone()).collect::<Vec<_>>();
    let (policy, binding) = ("MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding");
    assert_eq!(list_kinds(describe_geth(), None), ["Network", "NodeHealthPolicy"]);
    assert_eq!(
        list_kinds(describe_geth(), Some("v1beta1")),
        ["Network", policy, binding, "NodeHealthPolicy", "Service"]
    );
    let mut labelled = describe_geth();
    labelled["spec"]["template"]["metadata"]["labels"][LABEL] = json!("true");
    assert_eq!(list_kinds(labelled, Some("v1")), ["Network", "NodeHealthPolicy", "Service"]);
}

#[test]
fn numbers_in_quotes_give_the_same_result() {
    let plain = join(&[describe_geth()]);
    let quoted = ["2", "300", "8545"].iter().fold(plain.clone(), |manifest, number| {
        assert!(manifest.contains(&format!("\":{number}")), "{manifest}");
        manifest.replace(&format!("\":{number}"), &format!("\":\"{number}\""))
    });
    assert_eq!(guess(&quoted).format_yaml(), guess(&plain).format_yaml());
}

#[test]
fn pods_that_have_the_label_in_their_template_would_be_rerouted() {
    let mut geth = describe_geth();
    geth["spec"]["template"]["metadata"]["labels"][LABEL] = json!("true");
    let table = guess(&join(&[geth])).format_table();
    assert!(table.contains("restart, re-route") && !table.contains("overloaded"), "{table}");
}
