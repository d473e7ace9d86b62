//! Validators that are judged by counters, members of quorums, and signers without a port.

use mainstay_demo::drill::Outcome;

use super::{run_keeping_the_promises as run, times_of};

const COUNTED: [&str; 4] =
    ["family: Substrate", "client: {name: near}", "client: {name: sui}", "client: {name: aptos}"];

#[test]
fn validator_whose_counter_stands_is_restarted() {
    for network in COUNTED {
        run(&format!("network: {{{network}}}, workloads: [{{name: validator, role: Validator}}], events: [{{fault: missesDuties, endedBy: [restart]}}],
expect: repair, within: {{restart: 75s}}, for: 4m"));
    }
}

#[test]
fn validator_whose_counter_rises_is_not_restarted_for_its_slow_api() {
    let report =
        run("network: {family: Substrate, references: 1}, workloads: [{name: validator, role: Validator}],
events: [{fault: {slow: {latency: 4s}}}], expect: alert, causes: [Hung], for: 6m");
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn validator_that_leaves_the_active_set_is_paged_unless_the_set_rotates() {
    for (network, pages) in [(COUNTED[0], 0), (COUNTED[3], 1)] {
        let report = run(&format!(
            "network: {{{network}}}, workloads: [{{name: validator, role: Validator}}], events: [{{fault: losesKey}}], expect: alert, causes: [Key], for: 170s"
        ));
        assert_eq!((report.restarts, report.pages.len()), (0, pages), "{report:#?}");
    }
}

#[test]
fn validator_whose_counters_cannot_be_read_stays_healthy_with_an_alert() {
    let report = run("network: {family: Substrate}, workloads: [{name: validator, role: Validator}], expect: wait, for: 24m, events: [
{fault: {policyChanged: {spec: {telemetry: [{name: work, work: {port: 1}}]}}}}, {fault: {slow: {latency: 1ms}}}]");
    assert_eq!(
        (report.outcome, times_of(&report, "signatures cannot be checked").len()),
        (Outcome::Waited, 1),
        "{report:#?}"
    );
}

#[test]
fn member_that_takes_part_is_restarted_only_if_the_threshold_holds_without_it() {
    let leaks = "rules: [{name: late, signal: rpc_latency, above: 1s, for: 1m}]";
    for (client, guard, members, restarts) in [
        ("horcrux", "quorum: {threshold: 2, members: 3}", "pods: 3, threshold: 2", 1),
        ("horcrux", "quorum: {threshold: 3, members: 3}", "pods: 3, threshold: 3", 0),
        ("horcrux", "", "pods: 3, threshold: 2", 0),
        ("horcrux", "quorum: {threshold: 2, members: 3}", "pods: 2, outside: 1, threshold: 2", 0),
        ("charon", "", "outside: 3, threshold: 3", 1),
        ("charon", "", "outside: 2, threshold: 3", 0),
    ] {
        let report = run(&format!("network: {{references: 1}}, workloads: [{{name: signers, role: Signer, {members}, policy: {{client: {{name: {client}}}, guard: {{{guard}}}, {leaks}}}}}],
events: [{{fault: {{slow: {{latency: 1500ms}}}}, endedBy: [restart]}}], expect: wait, for: 2m"));
        assert_eq!(
            (report.restarts, times_of(&report, "blocked by Quorum").is_empty()),
            (restarts, restarts == 1),
            "{client} {members}: {report:#?}"
        );
    }
}

#[test]
fn members_that_wait_for_a_quorum_are_left_alone_and_hung_ones_are_restarted() {
    let report = run("network: {references: 1}, workloads: [{name: signers, role: Signer, pods: 3, threshold: 2, policy: {client: {name: horcrux}}}],
events: [{fault: hung, targets: [signers-1, signers-2], endedBy: [restart]}], expect: repair, causes: [Hung, Stalled], for: 6m");
    assert_eq!((report.restarts, times_of(&report, "signers-0 works").len()), (2, 1), "{report:#?}");
    assert!(times_of(&report, "restarts signers-0").is_empty(), "{report:#?}");
}

#[test]
fn hung_signer_without_a_port_is_restarted_and_its_validator_is_left_alone() {
    for (references, within) in [(1, "75s"), (0, "100s")] {
        let report = run(&format!("network: {{references: {references}}}, workloads: [{{name: tmkms, role: Signer}}, {{name: validator, role: Validator, uses: tmkms, policy: {{needs: [{{policy: tmkms}}]}}}}],
            events: [{{fault: hung, endedBy: [restart]}}], expect: repair, within: {{restart: {within}}}, for: 5m"));
        assert_eq!(
            (report.restarts, times_of(&report, "restarts tmkms-0").len(), report.pages.len()),
            (1, 1, 0),
            "{report:#?}"
        );
    }
}

/// A new process of Mainstay has seen no counter rise, and those of SSV do so once in an epoch.
#[test]
fn silent_member_is_protected_while_it_is_unknown_whether_the_others_sign() {
    let report = run("network: {family: EthereumConsensus, references: 1}, expect: alert, causes: [Hung], for: 10m,
        workloads: [{name: signers, role: Signer, pods: 3, threshold: 3, policy: {client: {name: ssv}, guard: {quorum: {threshold: 3, members: 3}}}}],
        events: [{fault: {slow: {latency: 4s}}, endedBy: [restart]}, {at: 10s, fault: operatorDown, lasts: 20s}]");
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn client_whose_slashing_protection_refuses_is_paged_and_not_restarted() {
    let fleet = "network: {family: EthereumConsensus, references: 2}, expect: alert, causes: [Key], for: 50m";
    for (client, more) in [
        ("lighthouse", "}"),
        ("lighthouse", "}, {fault: operatorDown, at: 25m, lasts: 5s}"),
        ("prysm", r#", log: 'level=error msg="Failed attestation slashing protection check"'}"#),
        ("teku", ", log: 'ERROR - Refusing to sign attestation:  source epoch (195) is unsafe'}"),
    ] {
        let report = super::run(&format!(
            "{fleet}, workloads: [{{name: client, role: Validator, client: {client}}}],
             events: [{{fault: refusesToSign, at: 14m{more}]"
        ));
        assert!(report.restarts == 0 && report.is_expected, "{report:#?}");
        // A new process of Mainstay needs two epochs to see that a client does not attest.
        assert!(!report.failed || more.contains("operatorDown"), "{report:#?}");
        assert!(report.pages[0].text.contains("slashing protection refuses to sign"), "{report:#?}");
    }
}

#[test]
fn refusing_client_that_hangs_is_not_restarted_by_a_new_process() {
    let report = super::run(
        "network: {family: EthereumConsensus, references: 2}, expect: alert, causes: [Key, Hung], for: 42m,
         workloads: [{name: client, role: Validator, client: lighthouse}],
         events: [{fault: refusesToSign, at: 14m}, {fault: hung, at: 32m}, {fault: operatorDown, at: 33m, lasts: 5s}]",
    );
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn member_that_waits_for_its_quorum_gets_no_trial_of_its_own() {
    let report = run("network: {family: EthereumConsensus, references: 2}, expect: alert, causes: [Hung, Stalled], for: 20m,
        workloads: [{name: member, role: Validator, client: lighthouse, pods: 4, threshold: 3,
                     policy: {guard: {quorum: {members: 4, threshold: 3}}}}],
        events: [{fault: hung, targets: [member-0]}, {fault: missesDuties, at: 5m, targets: [member-1], endedBy: [restart]}]");
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn signer_that_looks_well_is_tried_soon_and_again_if_that_has_helped() {
    let fault = "fault: missesDuties, targets: [validator-0], endedBy: [restart], restartOf: [signer-0]";
    let report = run(&format!(
        "network: {{references: 2}}, expect: repair, for: 25m, events: [{{{fault}}}, {{{fault}, at: 20m}}],
         workloads: [{{name: validator, role: Validator, policy: {{needs: [{{policy: signer}}]}}}}, {{name: signer, role: Signer}}]"
    ));
    assert!(matches!(times_of(&report, "restarts signer-0")[..], [0..240, 1200..1440]), "{report:#?}");
    assert!(report.pages.is_empty(), "{report:#?}");
}
