//! A stalled chain, and nodes that all fail at once.

use std::{thread, time::Duration};

use mainstay_test_support::cluster::{
    rig::{block, get, signal, wait},
    stage::{SOON, Stage},
};

use crate::cluster::sink::Sink;

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn halted_chain_causes_one_alert_and_no_restart() {
    let sink = Sink::listen();
    let stage = Stage::with("halt", &[], &["--set-json", &sink.values()]);
    stage.full_nodes("{minHealthy: 1, warmUp: 5s}");
    stage.policy("validators", "Validator", "validator", "Enforce", "{minHealthy: 1, warmUp: 5s}");
    stage.healthy("validators", 4);
    let stopped = [stage.hang("val-0"), stage.hang("val-1")];
    let stalled = |wanted: &str| {
        let network = get(&["network", &stage.namespace]);
        let conditions = network["status"]["conditions"].as_array().cloned().unwrap_or_default();
        conditions.iter().any(|found| found["type"] == "ChainStalled" && found["status"] == wanted).then_some(())
    };
    wait("the network to be stalled", SOON, || stalled("True")).unwrap();
    stage.blocked_by("validators", "val-0", "NetworkStalled");
    thread::sleep(Duration::from_secs(20));
    assert_eq!(stage.removals(), Vec::new(), "no node is restarted while the chain is stalled");
    for (pid, _) in stopped {
        signal(pid, "CONT").unwrap();
    }
    wait("the network to resume", SOON, || stalled("False")).unwrap();
    stage.healthy("validators", 4);
    assert_eq!(stage.removals(), Vec::new());

    wait("the alert to be resolved", SOON, || sink.is_over()).unwrap();
    let pages = sink.received("page");
    assert_eq!(sink.alerts().len(), 1, "one alert: {pages:?}");
    assert_eq!(pages[0]["state"], "firing");
    assert!(pages[0]["title"].as_str().unwrap().contains("has stalled"), "{pages:?}");

    // Evidence from the stall does not count afterwards, and a node that hangs now is restarted.
    stage.hang("full-1");
    stage.healed("full-1");
    assert_eq!(stage.removals().len(), 1);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn failure_of_all_nodes_causes_one_alert_and_no_restart() {
    let sink = Sink::listen();
    let stage = Stage::with("blind", &[], &["--set-json", &sink.values()]);
    stage.full_nodes("{minHealthy: 0, maxConcurrent: 3, warmUp: 5s}");
    let stopped = [stage.hang("full-0"), stage.hang("full-1"), stage.hang("full-2")];
    stage.blocked_by("full-nodes", "full-0", "TelemetryLost");
    wait("a page", SOON, || (!sink.received("page").is_empty()).then_some(())).unwrap();
    assert_eq!(stage.removals(), Vec::new(), "no restart if all targets fail at once");
    for (pid, _) in stopped {
        signal(pid, "CONT").unwrap();
    }
    stage.healthy("full-nodes", 3);
    wait("the page to be resolved", SOON, || sink.is_over()).unwrap();
    assert_eq!(sink.alerts().len(), 1, "one page: {:?}", sink.received("page"));
    assert_eq!(stage.removals(), Vec::new());
}

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn network_cut_causes_no_restart_and_monitoring_resumes() {
    let sink = Sink::listen();
    let stage = Stage::with("cut", &[], &["--set-json", &sink.values()]);
    stage.full_nodes("{minHealthy: 0, maxConcurrent: 3, warmUp: 5s}");
    let all = ["full-0", "full-1", "full-2", "val-0", "val-1", "val-2", "val-3"];
    for pod in all {
        block(&stage.namespace, pod, "--dport", "26657", true).expect("iptables");
    }
    wait("a page", SOON, || (!sink.received("page").is_empty()).then_some(())).unwrap();
    thread::sleep(Duration::from_secs(20));
    assert_eq!(stage.removals(), Vec::new(), "no restart without telemetry");
    for pod in all {
        block(&stage.namespace, pod, "--dport", "26657", false).expect("iptables");
    }
    stage.healthy("full-nodes", 3);
    wait("the page to be resolved", SOON, || sink.is_over()).unwrap();
    assert_eq!(sink.alerts().len(), 2, "one alert of each policy: {:?}", sink.received("page"));
    stage.hang("full-1");
    stage.healed("full-1");
    assert_eq!(stage.removals().len(), 1, "a node that hangs now is restarted");
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}
