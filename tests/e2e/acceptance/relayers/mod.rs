//! Hermes is restarted, re-routed and failed over while transfers flow, and all manifests are applied by force again and again.

pub mod fleet;
mod transfers;
mod wallet;

use mainstay_test_support::cluster::control::{apply_by_force, block, component_pid, pid, refuse_to, wait_for};
use serde_json::{Value, json};

use super::{
    chains::SOURCE,
    scenario::{finish, wait_for_second_machine},
};
use crate::cluster::failover::frozen::Frozen;
use fleet::{Fleet, Setup};

#[test]
#[ignore = "needs `make acceptance`"]
fn hung_hermes_is_restarted() {
    let (fleet, sync) = Fleet::start("hermes-hung", Setup::Plain);
    let (scenario, hung, flow) = (&fleet.scenario, fleet.relayer_pod(), fleet.transfers.start_flow());

    scenario.hang(&hung);
    fleet.transfers.wait_for_new_arrivals();
    scenario.wait_for_success("hermes", "restart");

    fleet.transfers.assert_each_arrives_once(1 + flow.stop());
    sync.stop();
    assert_eq!(fleet.replicas(), "1 0");
    finish(scenario, &fleet.sink, &[&hung], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn hermes_relays_through_another_node_after_a_stall() {
    let (fleet, sync) = Fleet::start("hermes-upstream", Setup::WithOwnNodes);
    let (scenario, connected, flow) = (&fleet.scenario, fleet.relayer_pod(), fleet.transfers.start_flow());

    scenario.stall("full-0");
    fleet.transfers.wait_for_new_arrivals();
    assert_eq!(scenario.removals().len(), 1, "it relays before its node is restarted");
    scenario.wait_for_success("hermes", "restart");
    scenario.wait_for_success("full-0", "restart");

    assert_eq!(
        scenario.kubectl(&["get", "pods", "-l", "mainstay.dev/serving=true", "-o", "name"]),
        "pod/full-1\n"
    );
    fleet.transfers.assert_each_arrives_once(1 + flow.stop());
    sync.stop();
    assert_eq!(fleet.replicas(), "1 0");
    finish(scenario, &fleet.sink, &[&connected, "full-0"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn packet_that_hermes_has_dropped_is_cleared() {
    let (fleet, sync) = Fleet::start("hermes-packets", Setup::WithoutClearing);
    let (scenario, relayer) = (&fleet.scenario, fleet.relayer_pod());

    // Hermes 1.10 clears only channels that had a packet within 100 blocks. Mainstay ignores a backlog just after an arrival.
    fleet.transfers.send();
    SOURCE.wait_for_blocks(30);
    // It gets the event, fails to ask for the packet by gRPC, and does not try again.
    refuse_to(&scenario.namespace, &relayer, "9090", true).expect("a packet filter");
    fleet.transfers.send();
    SOURCE.wait_for_blocks(5);
    refuse_to(&scenario.namespace, &relayer, "9090", false).expect("no packet filter");
    scenario.wait_for_success("hermes", "clearPackets");

    fleet.transfers.assert_each_arrives_once(3);
    sync.stop();
    finish(scenario, &fleet.sink, &[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn standby_relays_when_the_machine_is_lost_and_replicas_in_git_are_paged() {
    wait_for_second_machine();
    let (mut fleet, sync) = Fleet::start("hermes-standby", Setup::OnSecondMachine);
    let (scenario, lost, flow) = (&fleet.scenario, fleet.relayer_pod(), fleet.transfers.start_flow());

    let hermes = pid(&scenario.namespace, &lost).expect("a process");
    block(&scenario.namespace, &lost, "--dport", "1:65535", true).expect("a packet filter");
    let _machine = [hermes, component_pid("kubelet-2")].map(Frozen::process);
    fleet.transfers.wait_for_new_arrivals();
    scenario.wait_for_success("hermes", "standby");
    fleet.transfers.assert_each_arrives_once(1 + flow.stop());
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
    let requests = scenario.requests();
    let written: Vec<_> = requests.iter().filter(is_write).map(|line| &line["objectRef"]["subresource"]).collect();
    assert_eq!(written, ["scale", "scale"], "one failover, and no fight");
    finish(scenario, &fleet.sink, &[], 1);
}
