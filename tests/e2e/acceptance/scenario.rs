//! How every scenario begins and ends.

use std::{fs::File, io::Write, path::PathBuf};

use mainstay_test_support::cluster::{
    control::{all_healthy, get, kubectl, remediations, state, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::chains::{Chain, HUB, start_nodes};
use crate::cluster::sink::Sink;

// `install.sh` has set these up.
const SYSTEM: &str = "mainstay-system";
const HEALTHY: &str = "healthy";
const SINK_PORT: u16 = 19_093;
pub const PROMETHEUS_PORT: u16 = 19_090;
/// Keeps all other pods off the Kubernetes node that a scenario loses.
pub const TAINT: &str = "mainstay.test/will-be-lost";

/// An empty namespace, and what Mainstay sends about it.
pub fn start_empty(name: &str) -> (Scenario, Sink) {
    let scenario = Scenario::under(SYSTEM, name);
    let sink = Sink::share(SINK_PORT, &scenario.namespace);
    (scenario, sink)
}

/// With the pods `val-N` and `full-N` on the shared chain of `CometBFT`, and a Network.
pub fn start(name: &str, validators: usize, full_nodes: usize) -> (Scenario, Sink) {
    let (mut scenario, sink) = start_empty(name);
    join(&mut scenario, HUB, validators, full_nodes);
    (scenario, sink)
}

pub fn join(scenario: &mut Scenario, chain: Chain, validators: usize, full_nodes: usize) {
    chain.start_once();
    start_nodes(&scenario.namespace, chain.kind, validators, full_nodes, &["--join", chain.name]);
    scenario.chain_id = chain.name.into();
    scenario.apply(vec![chain.describe_network(&scenario.namespace, &scenario.namespace)]);
}

/// Gives the `StatefulSet` `val` or `full` a policy of that name with the preset and these fields, and waits for its health.
pub fn enforce(scenario: &Scenario, set: &str, mut fields: Value) {
    fields["notify"] = json!(["test"]);
    let role = if set == "val" { "Validator" } else { "FullNode" };
    scenario.apply(vec![scenario.preset_policy(set, role, &json!({"set": set}), fields)]);
    let pods = get(&["-n", &scenario.namespace, "statefulset", set])["spec"]["replicas"].as_u64();
    scenario.wait_until_healthy(set, pods.expect("replicas"));
}

/// The scenario before may have lost it.
pub fn wait_for_second_machine() {
    kubectl(&["wait", "--for=condition=Ready", "node/node2", "--timeout=120s"]).expect("a kubelet");
}

/// It has a line for each step that a scenario which has passed has seen.
pub fn find_step_log() -> PathBuf {
    state().join("steps.log")
}

/// Checks that Mainstay has removed exactly these pods, in this order, has paged this often, was denied nothing, and has left
/// the healthy chain alone.
#[track_caller]
pub fn finish(scenario: &Scenario, sink: &Sink, removed: &[&str], pages: usize) {
    let mut removals: Vec<_> = scenario.removals().into_iter().map(|(pod, _)| pod).collect();
    let all = remediations(&scenario.namespace);
    // A swap of volumes also removes the pod of its job, which has the name of the remediation.
    removals.retain(|pod| {
        all.iter().all(|remediation| !pod.starts_with(remediation["metadata"]["name"].as_str().expect("a name")))
    });
    assert_eq!(removals, removed);
    assert_eq!(sink.alerts().len(), pages, "{:#?}", sink.received("page"));
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    check_healthy_chain(sink);

    let succeeded = all.iter().filter(|remediation| remediation["status"]["phase"] == "Succeeded");
    let steps =
        succeeded.flat_map(|remediation| remediation["spec"]["action"].as_object().expect("an action").keys());
    let steps = steps.map(String::as_str).chain((pages > 0).then_some("page"));
    let lines: String = steps.flat_map(|step| [step, "\n"]).collect();
    let mut log = File::options().create(true).append(true).open(find_step_log()).expect("a file");
    log.write_all(lines.as_bytes()).expect("room for the steps");
}

/// Since the installation.
pub fn check_healthy_chain(sink: &Sink) {
    for (name, pods) in [("val", 1), ("full", 2)] {
        let policy = get(&["-n", HEALTHY, "nhp", name]);
        assert_eq!(policy["status"]["protection"][2], json!({"step": "page", "happens": true}));
        // The status also has the pages of times without a scenario, when no sink listens.
        assert_eq!(policy["status"]["pagedIncidents"][0], Value::Null);
        wait_for("the healthy chain to count as healthy", || all_healthy(HEALTHY, name, pods));
    }
    assert_eq!(get(&["-n", HEALTHY, "nrem"])["items"], json!([]), "steps on the healthy chain");
    assert_eq!(sink.about(HEALTHY).received("page"), Vec::<Value>::new(), "pages about the healthy chain");
}
