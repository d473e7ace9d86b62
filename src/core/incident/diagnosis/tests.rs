use super::Cause;
use crate::incident::testing::{
    Answer::{self, Behind, NotAsked, OtherChain, Silent, Stuck, Well},
    Bench,
};

#[test]
fn answers_show_their_cause() {
    for (answer, cause, evidence) in [
        (Silent, Cause::Hung, "it answered before, and no longer does"),
        (Answer::Error, Cause::Failing, "it answers with errors: HTTP 500"),
        (OtherChain, Cause::Configuration, "it belongs to another chain: testnet"),
        (Stuck(10_024), Cause::Stalled, "its head is stuck at 10,024"),
        (Behind(100), Cause::Behind, "it is 100 blocks behind"),
    ] {
        let mut bench = Bench::full_nodes(2);
        bench.run(400, |_| answer);
        let found = bench.diagnosis();
        assert!(found.cause == cause && found.evidence.starts_with(evidence), "{answer:?}: {found}");
    }
}

#[test]
fn crash_names_the_known_line_and_its_meaning() {
    for (reason, message, expected) in [
        (
            "Error",
            "secret\npanic: version does not exist",
            "DataCorrupt: its container ended with \"version does not exist\": its store lacks a version that it needs",
        ),
        ("OOMKilled", "", "OutOfMemory: its container ended: it ran out of memory"),
        ("Error", "secret", "Unknown: a container crashes again and again: Error (exit 1)"),
    ] {
        let mut bench = Bench::full_nodes(2);
        bench.crash(reason, message);
        bench.run(10, |_| Silent);
        assert_eq!(bench.diagnosis().to_string(), expected);
    }
}

#[test]
fn crash_that_the_kubelet_reports_after_a_failed_poll_is_no_hang() {
    let mut bench = Bench::full_nodes(2);
    bench.run(5, |_| Silent);
    assert_eq!(bench.diagnosis().cause, Cause::Hung);
    bench.crash("Error", "");
    bench.run(600, |_| Silent);
    let paged = bench.outage().diagnosis.to_string();
    assert_eq!(paged, "Unknown: a container crashes again and again: Error (exit 1)");
}

#[test]
fn exit_explains_nothing_once_the_node_has_answered_again() {
    let mut bench = Bench::full_nodes(2);
    bench.crash("OOMKilled", "");
    bench.pods[0].waiting_reason.clear();
    bench.run(300, |_| Silent);
    assert_eq!(bench.diagnosis().cause, Cause::OutOfMemory);
    bench.run(100, |_| Well);
    bench.run(10, |_| Silent);
    assert_eq!(bench.diagnosis().cause, Cause::Hung);
}

#[test]
fn pod_that_does_not_run_says_why() {
    for (waiting, cause) in [("ContainerCreating", Cause::Starting), ("ImagePullBackOff", Cause::Configuration)] {
        let mut bench = Bench::full_nodes(2);
        bench.pods[0] = bench.new_pod(0);
        bench.pods[0].waiting_reason = waiting.into();
        bench.run(10, |_| NotAsked);
        assert_eq!(bench.diagnosis().cause, cause, "{waiting}");
    }
}

#[test]
fn lost_machine_explains_the_silence() {
    let mut bench = Bench::full_nodes(2);
    bench.lost_machine = true;
    bench.run(60, |_| Silent);
    assert_eq!(bench.diagnosis().to_string(), "MachineLost: its Kubernetes node machine-0 is not ready");
}

#[test]
fn port_on_which_no_pod_has_answered_is_a_matter_of_configuration() {
    let mut bench = Bench::full_nodes(0);
    bench.pods.push(bench.new_pod(0));
    bench.run(100, |_| Silent);
    assert_eq!(bench.diagnosis().cause, Cause::Starting);
    bench.run(300, |_| Silent);
    assert_eq!(bench.diagnosis().cause, Cause::Configuration);
}
