//! What the failing pods share is suspected, although it looks well.

use mainstay_demo::drill::Outcome;

use super::{run, run_keeping_the_promises, times_of};

#[test]
fn beacon_nodes_of_idle_clients_are_restarted_one_at_a_time_until_that_helps() {
    for (beacons, at_fault, restarts) in [(2, "beacons-0, beacons-1", 2), (2, "beacons-0", 1), (1, "beacons-0", 1)]
    {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: EthereumConsensus, references: 2}}, expect: repair, causes: [Upstream, Stalled], for: 45m,
             workloads: [{{name: clients, role: Validator, client: prysm, pods: 3, uses: beacons, policy: {{needs: [{{policy: beacons}}]}}}},
                         {{name: beacons, pods: {beacons}}}],
             events: [{{fault: missesDuties, targets: [clients], endedBy: [restart], restartOf: [{at_fault}]}}]"
        ));
        let counts = ["restarts clients", "restarts beacons"].map(|words| times_of(&report, words).len());
        assert_eq!((report.outcome, counts), (Outcome::Repaired, [1, restarts]), "{report:#?}");
    }
}

#[test]
fn at_most_three_sentries_are_tried_in_vain() {
    let report = run("network: {references: 2}, expect: alert, causes: [Stalled, Upstream], for: 40m, events: [{fault: missesDuties}],
        workloads: [{name: validator, role: Validator, policy: {needs: [{policy: sentries}]}}, {name: sentries, role: Sentry, pods: 5}]");
    assert!(times_of(&report, "restarts sentries").len() == 3 && report.broken_promises.is_empty(), "{report:#?}");
}

#[test]
fn signer_is_restarted_before_the_validator_whose_log_blames_it() {
    let report = run_keeping_the_promises(
        "network: {references: 2}, expect: repair, causes: [Partner], within: {recovery: 150s}, for: 5m,
         workloads: [{name: validator, role: Validator, policy: {needs: [{policy: signer}]}}, {name: signer, role: Signer}],
         events: [{fault: stalled, log: 'SignerListener: Ping timeout', endedBy: [restart], restartOf: [validator-0, signer-0]}]",
    );
    assert!(times_of(&report, "restarts signer-0") < times_of(&report, "restarts validator-0"), "{report:#?}");
    assert!(report.pages.is_empty(), "{report:#?}");
}

#[test]
fn relayer_is_restarted_when_its_upstream_is_deleted() {
    let report = run_keeping_the_promises(
        "network: {references: 2}, expect: repair, within: {recovery: 30s}, for: 6m, events: [{fault: deleted, at: 1m}],
         workloads: [{name: nodes, pods: 2, policy: {remediation: {restart: {}, page: {},
                        switchUpstream: {prefer: [{statefulset.kubernetes.io/pod-name: nodes-0}]}}}},
                     {name: relayer, role: Relayer, uses: nodes, policy: {needs: [{policy: nodes, match: Serving}]}}]",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
}
