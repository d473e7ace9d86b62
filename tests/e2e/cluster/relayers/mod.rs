//! A real Hermes between two chains of wasmd, with the preset's rules and waits. Transfers flow all the time, and all manifests
//! are applied by force again and again.

mod fleet;
mod transfers;

use mainstay_test_support::cluster::control::{apply_by_force, audit, block, component_pid, now, pid, wait_for};
use serde_json::{Value, json};

use super::failover::frozen::Frozen;
use fleet::Fleet;

#[test]
#[ignore = "needs Hermes, wasmd and the local cluster of two nodes"]
fn hung_hermes_is_restarted_within_200_seconds() {
    let (fleet, transfers, sync) = Fleet::start("hermes-hung", "node1");
    let (scenario, hung) = (&fleet.scenario, fleet.relayer_pod());

    let (_, hung_at) = scenario.hang(&hung);
    let resumed_after = transfers.wait_for_new_arrivals() - hung_at;
    scenario.wait_for_success("hermes", "restart");

    let [(pod, removed_at)] = &scenario.removals()[..] else { panic!("not exactly one removal") };
    let after = removed_at - hung_at;
    println!("Hermes was restarted after {after} ms, and relayed after {resumed_after} ms");
    assert!(*pod == hung && after <= 200_000 && after < resumed_after, "{pod}");
    transfers.assert_each_arrives_once();
    sync.stop();
    assert_eq!((fleet.replicas().as_str(), fleet.sink.received("page")), ("1 0", Vec::new()));
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}

#[test]
#[ignore = "needs Hermes, wasmd and the local cluster of two nodes"]
fn hermes_relays_through_another_node_within_a_minute_of_a_stall() {
    let (fleet, transfers, sync) = Fleet::start("hermes-upstream", "node1");
    let (scenario, connected) = (&fleet.scenario, fleet.relayer_pod());

    let stalled_at = scenario.stall("full-0");
    let resumed_after = transfers.wait_for_new_arrivals() - stalled_at;
    println!("Hermes relayed through another node after {resumed_after} ms");
    assert!(resumed_after <= 60_000);
    scenario.wait_for_success("hermes", "restart");
    scenario.wait_for_success("full-0", "restart");

    let removed: Vec<_> = scenario.removals().into_iter().map(|(pod, _)| pod).collect();
    assert_eq!(removed, [&connected, "full-0"]);
    assert_eq!(
        scenario.kubectl(&["get", "pods", "-l", "mainstay.dev/serving=true", "-o", "name"]),
        "pod/full-1\n"
    );
    transfers.assert_each_arrives_once();
    sync.stop();
    assert_eq!((fleet.replicas().as_str(), fleet.sink.received("page")), ("1 0", Vec::new()));
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}

#[test]
#[ignore = "needs Hermes, wasmd and the local cluster of two nodes"]
fn standby_relays_when_the_machine_is_lost_and_replicas_in_git_are_paged() {
    let (mut fleet, transfers, sync) = Fleet::start("hermes-standby", "node2");
    let (scenario, lost) = (&fleet.scenario, fleet.relayer_pod());

    let (hermes, lost_at) = (pid(&scenario.namespace, &lost).expect("a process"), now());
    block(&scenario.namespace, &lost, "--dport", "1:65535", true).expect("a packet filter");
    let _machine = [hermes, component_pid("kubelet-2")].map(Frozen::process);
    let resumed_after = transfers.wait_for_new_arrivals() - lost_at;
    println!("the standby relayed after {resumed_after} ms");
    assert!(resumed_after <= 240_000);
    scenario.wait_for_success("hermes", "standby");
    transfers.assert_each_arrives_once();
    sync.stop();
    apply_by_force(&scenario.namespace, &fleet.manifests);
    assert_eq!((fleet.replicas().as_str(), scenario.removals()), ("0 1", Vec::new()));

    let is_paged =
        || fleet.sink.received("page").iter().any(|page| page.to_string().contains("ignoreDifferences"));
    assert!(!is_paged());
    for workload in fleet.manifests.iter_mut().filter(|of| of["kind"] == "Deployment") {
        workload["spec"]["replicas"] = json!(u8::from(workload["metadata"]["name"] == "hermes"));
    }
    apply_by_force(&scenario.namespace, &fleet.manifests);
    wait_for("a page with the setting for Argo CD", || is_paged().then_some(()));
    let is_write = |line: &&Value| line["objectRef"]["resource"] == "deployments" && line["verb"] != "get";
    let requests = audit(&scenario.system);
    let written: Vec<_> = requests.iter().filter(is_write).map(|line| &line["objectRef"]["subresource"]).collect();
    assert_eq!(written, ["scale", "scale"], "one failover, and no fight");
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
