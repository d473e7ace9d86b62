//! Hermes is restarted, re-routed and failed over while transfers flow, and all manifests are applied by force again and again.

pub mod fleet;
mod further;
mod transfers;
mod wallet;

use mainstay_test_support::cluster::{
    control::{apply_by_force, block, component_pid, now, pid, refuse_to, wait_at_most, wait_for},
    scenario::PRESET_PATIENCE,
};
use serde_json::{Value, json};

use super::{
    chains::SOURCE,
    repeated::Repeated,
    scenario::{finish, wait_for_second_machine},
};
use crate::cluster::failover::frozen::Frozen;
use fleet::{Fleet, Setup};

/// Only the suite `relayers` has the machine to itself, and so asserts times.
fn report_time(what: &str, since: i64, most_seconds: i64) {
    let seconds = (now() - since) / 1_000;
    println!("{what}: {seconds} s");
    assert!(seconds <= most_seconds || std::env::var_os("TIMES").is_none(), "{what}: over {most_seconds} s");
}

/// Hermes gets the event, fails to ask for the packet by gRPC, and does not try again. Returns when it was sent.
fn make_hermes_drop_a_packet(fleet: &Fleet) -> i64 {
    let (namespace, relayer) = (&fleet.scenario.namespace, fleet.relayer_pod());
    // Hermes 1.10 clears only channels that had a packet within 100 blocks.
    fleet.transfers.send();
    fleet.transfers.assert_each_arrives_once(2);
    refuse_to(namespace, &relayer, "9090", true).expect("a packet filter");
    fleet.transfers.send();
    let sent_at = now();
    SOURCE.wait_for_blocks(5);
    refuse_to(namespace, &relayer, "9090", false).expect("no packet filter");
    sent_at
}

fn assert_dropped_packet_is_cleared(name: &str, setup: Setup, is_busy: bool) {
    let (fleet, sync) = Fleet::start(name, setup);
    let sent_at = make_hermes_drop_a_packet(&fleet);
    let flow = is_busy.then(|| fleet.transfers.start_flow());
    let has_arrived =
        || fleet.transfers.list_commitments()?.iter().all(|packet| packet["sequence"] != "3").then_some(());
    wait_at_most("the dropped packet", PRESET_PATIENCE, has_arrived).expect("a delivery");
    report_time(&format!("{name}: the dropped packet is acknowledged"), sent_at, 120);
    fleet.scenario.wait_for_success("hermes", "clearPackets");

    fleet.transfers.assert_each_arrives_once(3 + flow.map_or(0, Repeated::stop));
    sync.stop();
    finish(&fleet.scenario, &fleet.sink, &[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn hung_hermes_is_restarted() {
    let (fleet, sync) = Fleet::start("hermes-hung", Setup::Plain);
    let (scenario, hung, flow) = (&fleet.scenario, fleet.relayer_pod(), fleet.transfers.start_flow());

    scenario.hang(&hung);
    fleet.transfers.wait_for_arrivals(2);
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

    let stalled = fleet.find_upstream();
    let stalled_at = scenario.stall(&stalled);
    // The node may still get the block that is being made.
    SOURCE.wait_for_blocks(1);
    fleet.transfers.wait_for_arrivals(1);
    report_time("its node stalls", stalled_at, 45);
    fleet.transfers.wait_for_arrivals(2);
    assert_eq!(scenario.removals().len(), 1, "it relays before its node is restarted");
    scenario.wait_for_success("hermes", "restart");
    scenario.wait_for_success(&stalled, "restart");

    assert_ne!(fleet.find_upstream(), stalled);
    fleet.transfers.assert_each_arrives_once(1 + flow.stop());
    sync.stop();
    assert_eq!(fleet.replicas(), "1 0");
    finish(scenario, &fleet.sink, &[&connected, &stalled], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn packet_that_hermes_has_dropped_is_cleared() {
    assert_dropped_packet_is_cleared("hermes-packets", Setup::WithoutClearing, false);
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
    let lost_at = now();
    fleet.transfers.wait_for_arrivals(1);
    report_time("its machine is lost", lost_at, 90);
    fleet.transfers.wait_for_arrivals(2);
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
