//! Restarts that do not repair a node.

use std::{thread, time::Duration};

use mainstay_test_support::cluster::{
    rig::{apply, get, remediations, wait},
    stage::{LATER, SILENT, Stage},
};

use crate::cluster::sink::Sink;

/// A pod that never answers. Without a CPU request, it takes over 20 s to start beside other scenarios.
fn deaf(namespace: &str) -> String {
    format!(
        "apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: deaf, namespace: {namespace}}}
spec:
  replicas: 1
  serviceName: deaf
  selector: {{matchLabels: {{app: deaf}}}}
  template:
    metadata: {{labels: {{app: deaf}}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - {{name: node, image: mainstay.test/pause:1, imagePullPolicy: Never, ports: [{{name: rpc, containerPort: 26657}}],
         resources: {{requests: {{cpu: 50m}}}}}}"
    )
}

// W12: a restart that does not help.
#[test]
#[ignore = "needs the local cluster: make e2e"]
fn useless_restart_backs_off_and_alerts_once() {
    let sink = Sink::listen();
    let stage = Stage::with("hopeless", &["--full-nodes", "1"], &["--set-json", &sink.values()]);
    stage.policy("full-nodes", "FullNode", "full", "Observe", "{}");
    stage.healthy("full-nodes", 1);
    apply(&deaf(&stage.namespace)).expect("an unresponsive node");
    let escalation =
        "{restart: {within: 25s, attempts: 3, cooldown: 30s, backoff: {factor: 2, max: 1h}}, page: {}}";
    let guard = "{warmUp: 1s, budget: [{actions: 10, per: 1h}]}";
    stage.policy_on("deaf", "FullNode", "Enforce", "{app: deaf}", SILENT, escalation, guard);
    let pages = || sink.received("page");
    wait("a page", LATER, || (!pages().is_empty()).then_some(())).expect("a page");

    let removed: Vec<_> = stage.removals().into_iter().map(|(_, at)| at).collect();
    assert_eq!(removed.len(), 3, "exactly the configured attempts: {removed:?}");
    // The cooldowns of 30 s and 60 s count from one concurrency lock to the next. Each removal follows shortly after it.
    let cooldowns = [removed[1] - removed[0], removed[2] - removed[1]];
    assert!(cooldowns[0] >= 28_000 && cooldowns[1] >= 58_000, "they grow across pods: {cooldowns:?}");
    let restarts: Vec<_> = remediations(&stage.namespace)
        .into_iter()
        .filter(|found| !found["spec"]["action"]["restart"].is_null())
        .collect();
    assert_eq!(restarts.len(), 3);
    assert!(restarts.iter().all(|found| found["status"]["phase"] == "Failed"), "{restarts:?}");

    // No further restart, and no second page.
    thread::sleep(Duration::from_secs(75));
    assert_eq!(stage.removals().len(), 3);
    let keys: std::collections::BTreeSet<_> =
        pages().iter().map(|notice| notice["dedupeKey"].to_string()).collect();
    assert_eq!(keys.len(), 1, "one page: {:?}", pages());
    let record = get(&["networkledger", &stage.namespace])["spec"]["slots"][0].clone();
    assert_eq!((record["slot"].as_str(), record["restarts"].as_i64()), (Some("deaf-0"), Some(3)), "{record}");
    assert_eq!(record["paged"], true);
    assert_eq!(stage.seats(), 0);
}
