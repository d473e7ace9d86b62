//! A pod waits as long as its restart would cost, and a short wait needs proof.

use mainstay_demo::drill::Report;

use super::{run, run_keeping_the_promises};

/// Each has the family of its network, and the fields of its workload.
type Subject = (&'static str, &'static str);
const CLIENT: Subject = ("EthereumConsensus", "role: Validator, client: lighthouse");
const HERMES: Subject = ("CometBFT", "role: Relayer");
const HYPERLANE: Subject = ("EthereumExecution", "role: Relayer");
const CHAINLINK: Subject = ("EthereumExecution", "role: Oracle");
const WEB3SIGNER: Subject = ("EthereumConsensus", "role: Signer");
const VALIDATOR: Subject = ("CometBFT", "role: Validator");
const HANG: &str = "events: [{fault: hung, endedBy: [restart]}], expect: repair, for: 6m";

fn describe((family, workload): Subject, more: &str, rest: &str) -> String {
    format!(
        "network: {{family: {family}, references: 2}}, workloads: [{{name: pods, {workload}, {more}}}], {rest}"
    )
}

fn run_on(subject: Subject, more: &str, rest: &str) -> Report {
    run_keeping_the_promises(&describe(subject, more, rest))
}

#[track_caller]
fn assert_restarted_within(report: &Report, seconds: std::ops::Range<u64>) {
    assert!(report.times.restart.is_some_and(|at| seconds.contains(&at)), "{report:#?}");
}

#[test]
fn hung_pod_with_a_cheap_restart_works_again_sooner_than_with_a_liveness_probe() {
    for subject in [CLIENT, HERMES, HYPERLANE, CHAINLINK, WEB3SIGNER] {
        let report = run_on(subject, "", HANG);
        assert!(report.times.recovery.is_some_and(|at| at <= 45) && report.pages.is_empty(), "{report:#?}");
    }
}

#[test]
fn hung_validator_signs_again_within_90_seconds_whenever_its_hang_begins() {
    for at in 1..=5 {
        let report = run_on(VALIDATOR, "", &HANG.replace("hung,", &format!("hung, at: {at}s,")));
        assert!(report.times.recovery.is_some_and(|at| (75..=90).contains(&at)), "{report:#?}");
    }
}

#[test]
fn lone_node_is_not_restarted_for_a_compaction_of_55_seconds() {
    for family in ["CometBFT", "Substrate"] {
        let node = (family, "role: FullNode");
        let report = run_on(node, "", "events: [{fault: hung, lasts: 55s, every: 603s}], expect: wait, for: 40m");
        assert_eq!(report.restarts, 0, "{report:#?}");
        assert_restarted_within(&run_on(node, "", HANG), 60..75);
    }
}

#[test]
fn packets_that_were_late_before_a_hang_do_not_lengthen_its_wait() {
    let events = "{fault: backlog, lasts: 110s}, {fault: hung, at: 150s, endedBy: [restart]}";
    let report = run_on(HERMES, "", &format!("events: [{events}], expect: repair, for: 7m"));
    assert!(super::times_of(&report, "Mainstay restarts")[0] <= 150 + 30, "{report:#?}");
}

#[test]
fn validator_is_not_restarted_if_the_chain_pauses_around_the_end_of_its_compaction() {
    for (at, lasts) in (335..=359).step_by(3).flat_map(|at| [(at, 15), (at, 30), (at, 50), (at, 90)]) {
        let events = format!(
            "events: [{{fault: hung, at: 300s, lasts: 45s}}, {{fault: chainHalt, at: {at}s, lasts: {lasts}s}}], \
             expect: wait, for: 9m"
        );
        let report = run(&describe(VALIDATOR, "", &events));
        assert_eq!(report.restarts, 0, "a pause of {lasts} s at {at} s: {report:#?}");
    }
}

#[test]
fn validator_that_returns_from_a_compaction_without_signing_is_restarted() {
    let events = "events: [{fault: hung, at: 300s, lasts: 45s}, {fault: missesDuties, at: 340s, endedBy: [restart]}, \
                  {fault: chainHalt, at: 352s, lasts: 30s}], expect: repair, for: 10m";
    assert_restarted_within(&run(&describe(VALIDATOR, "", events)), 90..190);
}

#[test]
fn costly_restart_and_a_written_wait_keep_three_minutes() {
    let written =
        "policy: {rules: [{name: preset/silent, signal: reachable, below: 1, for: 3m, clear: {for: 10s}}]}";
    for (subject, more) in [
        (CLIENT, "args: [--enable-doppelganger-protection]"),
        (CLIENT, "sidecars: [ethereum/client-go]"),
        (("EthereumExecution", "role: FullNode"), ""),
        (("CometBFT", "role: FullNode"), "pods: 2"),
        (HERMES, written),
    ] {
        // A hung geth uses all of its five minutes to end.
        assert_restarted_within(&run_on(subject, more, &HANG.replace("6m", "10m")), 180..200);
    }
}

#[test]
fn start_that_was_slow_raises_the_wait_also_after_a_restart_of_mainstay() {
    for more in ["", "{fault: operatorDown, at: 6m, lasts: 5s},"] {
        let events = format!(
            "events: [{{fault: rollout}}, {more} {{fault: hung, at: 10m, endedBy: [restart]}}], expect: repair, for: 20m"
        );
        let report = run(&describe(HERMES, "startsIn: 100s", &events));
        assert_restarted_within(&report, 690..720);
    }
}

#[test]
fn slow_or_busy_metrics_port_restarts_no_pod_whose_work_shows() {
    for subject in [CLIENT, HERMES, HYPERLANE, CHAINLINK] {
        let report = run_on(subject, "", "events: [{fault: {slow: {latency: 6s}}}], expect: wait, for: 15m");
        assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
    }
}

#[test]
fn closed_port_and_lost_packets_get_no_short_wait() {
    for fault in ["closed", "machineLost"] {
        let report = run(&describe(
            HERMES,
            "",
            &format!("events: [{{fault: {fault}, lasts: 100s}}], expect: wait, for: 5m"),
        ));
        assert_eq!(report.restarts, 0, "{report:#?}");
    }
}

#[test]
fn client_that_stops_attesting_waits_by_the_number_of_its_keys() {
    let stops = "events: [{fault: missesDuties, at: 7m, endedBy: [restart]}], expect: repair, for: 40m";
    for client in ["lighthouse", "prysm", "teku"] {
        for (keys, seconds) in [(100, 80..120), (32, 130..180)] {
            let workload = format!("client: {client}, keys: {keys}");
            assert_restarted_within(
                &run_on(("EthereumConsensus", "role: Validator"), &workload, &stops.replace("at: 7m, ", "")),
                seconds,
            );
        }
    }
    let as_one = run_on(CLIENT, "", stops).times.restart;
    let protected = run_on(CLIENT, "keys: 100, args: [--enable-doppelganger-protection]", stops).times.restart;
    assert!(as_one > Some(380) && protected > Some(750), "{as_one:?} {protected:?}");
}

#[test]
fn relayer_without_events_works_again_within_90_seconds() {
    let report = run_on(HERMES, "", "events: [{fault: stalled, endedBy: [restart]}], expect: repair, for: 6m");
    assert!(report.times.recovery.is_some_and(|at| at <= 90), "{report:#?}");
}

#[test]
fn pause_of_their_node_or_their_chain_restarts_neither_relayer_nor_client_nor_oracle() {
    for (subject, more) in [(HERMES, ""), (CHAINLINK, ""), (CLIENT, "keys: 1000")] {
        let pause = if subject == CLIENT { "missesDuties" } else { "stalled" };
        let report = run(&describe(
            subject,
            more,
            &format!("events: [{{fault: {pause}, lasts: 45s, every: 307s}}], expect: wait, for: 30m"),
        ));
        assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
        let report = run(&describe(
            subject,
            more,
            "events: [{fault: chainHalt, lasts: 9m}], expect: wait, causes: [ChainHalted], for: 15m",
        ));
        assert_eq!(report.restarts, 0, "{report:#?}");
    }
}

#[test]
fn chainlink_node_without_heads_is_restarted() {
    let report = run_on(CHAINLINK, "", "events: [{fault: stalled, endedBy: [restart]}], expect: repair, for: 10m");
    assert_restarted_within(&report, 200..280);
}

#[test]
fn halt_does_not_hide_the_wrong_state_of_a_validator() {
    let events =
        "events: [{fault: wrongState}, {fault: chainHalt}], expect: alert, causes: [WrongState], for: 10m";
    let report = run_on(VALIDATOR, "", events);
    assert!(!report.failed && report.restarts == 0, "{report:#?}");
}

#[test]
fn slow_signer_is_not_taken_for_a_hung_one() {
    let slow = |length| format!("events: [{{fault: {{slow: {{latency: 4s}}}}, {length}}}], expect: wait, for: 6m");
    assert_eq!(run(&describe(WEB3SIGNER, "", &slow("lasts: 40s"))).restarts, 0);
    assert_restarted_within(&run(&describe(WEB3SIGNER, "", &slow("endedBy: [restart]"))), 180..200);
}

#[test]
fn slow_api_server_only_delays_a_restart() {
    let events = "events: [{fault: {apiSlow: {latency: 2s}}}, {fault: hung, at: 30s, endedBy: [restart]}], expect: repair, for: 6m";
    for subject in [VALIDATOR, HERMES] {
        assert_restarted_within(&run(&describe(subject, "", events)), 20..130);
    }
}

#[test]
fn spare_node_that_is_down_does_not_excuse_a_client_that_has_worked_without_it() {
    let report = run(
        "network: {family: EthereumConsensus, references: 2}, expect: alert, causes: [Unknown], for: 8m, \
         workloads: [{name: client, role: Validator, client: lighthouse, keys: 100, uses: nodes}, {name: nodes, pods: 3}], \
         events: [{fault: crashLoop, targets: [nodes-1]}, {fault: stalled, targets: [client], at: 2m, endedBy: [restart]}]",
    );
    assert_restarted_within(&report, 200..300);
}
