use serde_json::json;

use super::{Cause, Signal};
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

/// A validator that has signed, and has had no voting power for five minutes.
fn lose_voting_power(reported: &[(Signal, u64)]) -> Bench {
    let mut bench = Bench::of(1, &json!({"role": "Validator"}));
    bench.values = vec![(Signal::Signing, 1)];
    bench.run(60, |_| Well);
    bench.values = [&[(Signal::Signing, 0)], reported].concat();
    bench.run(300, |_| Well);
    bench
}

#[test]
fn jailed_validator_is_called_jailed_also_with_a_new_pod() {
    let mut bench = lose_voting_power(&[(Signal::Jailed, 1), (Signal::MissedRatio, 1)]);
    for _ in 0..2 {
        let (outage, advice) = (bench.outage(), bench.advise());
        assert_eq!(outage.effect.describe(1), "is jailed");
        assert!(outage.diagnosis.evidence.contains("is jailed"), "{}", outage.diagnosis);
        assert!(advice.starts_with("find out why it was jailed") && advice.contains("then unjail"), "{advice}");
        bench.pods[0] = bench.new_pod(0);
        bench.run(600, |_| Well);
    }
}

#[test]
fn tombstoned_validator_is_not_to_be_unjailed() {
    let bench = lose_voting_power(&[(Signal::Jailed, 1), (Signal::Tombstoned, 1)]);
    assert_eq!(bench.outage().effect.describe(1), "is slashed for a double signature");
    assert!(bench.advise().starts_with("it is tombstoned, and cannot be unjailed"), "{}", bench.advise());
}

#[test]
fn lost_voting_power_may_be_a_jail_unless_the_chain_says_otherwise() {
    for (reported, may_be_jailed) in [(&[][..], true), (&[(Signal::Jailed, 0)], false)] {
        let bench = lose_voting_power(reported);
        let (evidence, advice) = (&bench.outage().diagnosis.evidence, bench.advise());
        assert_eq!(evidence.contains("may be jailed, which Mainstay cannot read"), may_be_jailed, "{evidence}");
        assert_eq!(advice.contains("then unjail"), may_be_jailed, "{advice}");
        assert!(!advice.contains("restore"), "{advice}");
    }
}

#[test]
fn stalled_full_node_that_has_had_voting_power_is_to_keep_its_signing_state() {
    for power in [0, 1] {
        let mut bench = Bench::full_nodes(2);
        bench.values = vec![(Signal::Signing, power)];
        bench.run(10, |_| Well);
        bench.values.clear();
        bench.run(400, |_| Stuck(10_026));
        let advice = bench.advise();
        assert!(advice.contains("restore its data"), "{advice}");
        assert_eq!(advice.contains("priv_validator_state.json"), power > 0, "{advice}");
    }
}
