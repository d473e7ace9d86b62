//! Validators and relayers are judged by their work, although they answer well.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, run_keeping_the_promises};

#[test]
fn validator_that_misses_blocks_is_restarted_within_75_seconds_without_references() {
    for (pods, block_time) in [(1, "6s"), (1, "400ms"), (2, "2s")] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: CometBFT, blockTime: {block_time}}}, workloads: [{{name: signers, role: Validator, pods: {pods}}}],
             events: [{{fault: missesDuties, targets: [signers-0], endedBy: [restart]}}], expect: repair,
             within: {{restart: 75s}}, for: 4m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    }
}

#[test]
fn misses_of_a_hung_validator_are_read_from_its_sentry() {
    let report = run_keeping_the_promises(
        "workloads: [{name: signer, role: Validator}, {name: sentry, role: Sentry}],
         events: [{fault: hung, targets: [signer-0], endedBy: [restart]}], expect: repair, within: {restart: 75s}, for: 4m",
    );
    assert_eq!(report.outcome, Outcome::Repaired, "{report:#?}");
}

#[test]
fn validator_is_not_restarted_for_a_compaction_of_45_seconds() {
    for block_time in ["6s", "1s"] {
        // The period lets the pause begin at other moments of a block and of a poll.
        let report = run_keeping_the_promises(&format!(
            "network: {{family: CometBFT, blockTime: {block_time}, references: 2}}, workloads: [{{name: signer, role: Validator}}],
             events: [{{fault: hung, lasts: 45s, every: 307s}}], expect: wait, for: 30m"
        ));
        assert_eq!(report.restarts, 0, "{report:#?}");
    }
}

#[test]
fn validator_is_not_restarted_for_the_blocks_of_its_start_or_its_sync() {
    for fault in ["starting", "syncing"] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: CometBFT, references: 2}}, workloads: [{{name: signer, role: Validator}}],
             events: [{{fault: {fault}, lasts: 8m}}], expect: wait, for: 13m"
        ));
        assert_eq!(report.restarts, 0, "{report:#?}");
    }
}

#[test]
fn restart_that_brings_back_no_work_is_no_success_and_is_paged() {
    for (workload, fault, cause) in [
        ("role: Validator", "missesDuties", "Stalled"),
        ("role: Relayer", "backlog", "Stalled"),
        ("role: Relayer, new: true", "stalled", "Upstream"),
    ] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: CometBFT, references: 2}}, workloads: [{{name: worker, {workload}}}],
             events: [{{fault: {fault}, endedBy: [patch]}}], expect: alert, causes: [{cause}], for: 30m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
    }
}

fn run_validator_clients(workload: &str, event: &str, rest: &str) -> Report {
    run_keeping_the_promises(&format!(
        "network: {{family: EthereumConsensus, references: 2}}, workloads: [{{name: keys, role: Validator, {workload}}}],
         events: [{event}], {rest}"
    ))
}

#[test]
fn validator_client_that_stops_attesting_is_restarted_after_two_epochs() {
    for client in ["client: lighthouse", "client: prysm", "client: teku"] {
        let event = "{fault: missesDuties, endedBy: [restart]}";
        let report = run_validator_clients(client, event, "expect: repair, within: {restart: 14m}, for: 30m");
        assert_eq!(
            (report.outcome, report.restarts, report.pages.len()),
            (Outcome::Repaired, 1, 0),
            "{report:#?}"
        );
    }
}

#[test]
fn restart_of_a_validator_client_is_no_success_without_an_attestation_and_spares_the_others() {
    let event = "{fault: missesDuties, targets: [keys], endedBy: [patch]}";
    let report =
        run_validator_clients("client: teku, pods: 3", event, "expect: alert, causes: [Stalled], for: 80m");
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
}

#[test]
fn validator_client_without_a_beacon_node_is_paged_and_not_restarted() {
    let event = "{fault: {stalled: {peers: 0}}, endedBy: [upstream]}";
    let rest = "expect: alert, causes: [Upstream], within: {page: 130s}, for: 20m";
    let report = run_validator_clients("client: lighthouse", event, rest);
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn longest_pause_between_the_duties_of_one_key_is_no_fault() {
    let report = run_validator_clients("client: prysm", "{fault: rollout, at: 30m}", "expect: wait, for: 60m");
    assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
}

#[test]
fn watched_beacon_node_replaces_references_for_a_validator_client() {
    let report = run_keeping_the_promises(
        "network: {family: EthereumConsensus}, workloads: [{name: keys, role: Validator, client: teku}, {name: beacon}],
         events: [{fault: missesDuties, endedBy: [restart]}], expect: repair, within: {restart: 14m}, for: 16m",
    );
    assert_eq!(report.outcome, Outcome::Repaired, "{report:#?}");
}

#[test]
fn validator_of_a_slow_chain_is_not_restarted_for_one_or_two_misses() {
    for (block_time, lasts) in [("60s", "60s"), ("60s", "120s"), ("50s", "50s")] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: CometBFT, blockTime: {block_time}, references: 1}}, workloads: [{{name: signer, role: Validator}}],
             events: [{{fault: missesDuties, lasts: {lasts}}}], expect: wait, causes: [Stalled], for: 10m"
        ));
        assert_eq!(report.restarts, 0, "{report:#?}");
    }
}

#[test]
fn validator_that_misses_blocks_while_it_syncs_is_paged_as_behind() {
    let report = run_keeping_the_promises(
        "network: {family: CometBFT, references: 1}, workloads: [{name: signer, role: Validator}],
         events: [{fault: syncing, lasts: 30m}], expect: alert, causes: [Behind], for: 4m",
    );
    assert_eq!(report.outcome, Outcome::AlertedWithCause, "{report:#?}");
}

fn run_solana(references: u32, others: &str, event: &str, rest: &str) -> Report {
    run_keeping_the_promises(&format!(
        "network: {{family: Solana, references: {references}}}, workloads: [{{name: voter, role: Validator}}, {others}],
         events: [{event}], {rest}"
    ))
}

#[test]
fn solana_validator_that_stops_voting_alone_is_restarted_within_two_minutes() {
    for (references, others, fault) in
        [(2, "", "missesDuties"), (0, "", "missesDuties"), (0, "{name: rpc}", "hung")]
    {
        let event = format!("{{fault: {fault}, endedBy: [restart]}}");
        let report = run_solana(references, others, &event, "expect: repair, within: {restart: 100s}, for: 6m");
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    }
}

#[test]
fn restart_of_a_solana_validator_is_no_success_without_a_vote() {
    let report =
        run_solana(1, "", "{fault: missesDuties, endedBy: [patch]}", "expect: alert, causes: [Stalled], for: 15m");
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
}

#[test]
fn solana_validator_that_stops_with_much_of_the_stake_is_paged_and_not_restarted() {
    let others = "{name: others, role: Validator, watched: false}";
    let event = "{fault: missesDuties, targets: [voter, others], lasts: 6m}";
    let report = run_solana(1, others, event, "expect: wait, causes: [Unknown], for: 8m");
    assert_eq!((report.outcome, report.restarts), (Outcome::Waited, 0), "{report:#?}");
    assert!(report.pages[0].text.contains("5% of the stake"), "{report:#?}");
}

#[test]
fn solana_validator_is_left_alone_in_a_pause_of_a_minute() {
    let report = run_solana(2, "", "{fault: hung, lasts: 1m}", "expect: wait, for: 5m");
    assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
}

#[test]
fn validator_that_signs_is_paged_and_not_restarted_for_a_slow_rpc() {
    for family in ["Solana", "CometBFT"] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: {family}, references: 2}}, workloads: [{{name: signer, role: Validator}}],
             events: [{{fault: {{slow: {{latency: 4s}}}}}}], expect: alert, causes: [Hung], for: 20m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
    }
}

#[test]
fn validator_with_a_slow_rpc_is_not_restarted_while_no_reference_shows_its_votes_for_a_moment() {
    for (family, lasts) in [("Solana", "24s"), ("Solana", "40s"), ("CometBFT", "40s")] {
        let report = run(&format!(
            "network: {{family: {family}, references: 3}}, workloads: [{{name: signer, role: Validator}}],
             events: [{{fault: stalled, targets: [reference-1, reference-2]}},
               {{fault: {{errors: {{http: 429}}}}, targets: [reference-0], at: 23s, lasts: {lasts}, every: 60s}},
               {{fault: {{slow: {{latency: 3s}}}}, targets: [signer-0], at: 130s}}],
             expect: alert, causes: [Hung], for: 20m"
        ));
        assert_eq!((report.restarts, report.pages.is_empty()), (0, false), "{report:#?}");
    }
}

/// Those answers show a rising head, which is no sync.
#[test]
fn validator_that_hangs_again_after_a_few_answers_is_restarted_as_soon_as_any_other() {
    let slow = "{fault: {slow: {latency: 5s}}, at: 1s, lasts: 5m}";
    let misses = "{fault: missesDuties, at: 255s, endedBy: [restart]}, {fault: hung, at: 255s, lasts: 40s}";
    // A drill counts from its first fault.
    for (family, before, hangs_after, within) in
        [("CometBFT", slow, 304, 75), ("Solana", slow, 304, 120), ("CometBFT", misses, 50, 80)]
    {
        run_keeping_the_promises(&format!(
            "network: {{family: {family}, references: 3}}, workloads: [{{name: signer, role: Validator}}],
             events: [{before}, {{fault: hung, at: 305s, endedBy: [restart]}}],
             expect: repair, causes: [Hung], within: {{restart: {}s}}, for: 30m",
            hangs_after + within
        ));
    }
}

const DECLARES_A_KEY: &str =
    "telemetry: [{name: rpc, scrape: {port: 5064, reads: EthereumValidator}, validators: ['0']}]";

#[test]
fn restart_of_a_needed_node_waits_for_the_proposal_of_a_validator_that_signs() {
    // The last column: the seconds from the fault to the proposal. The one key of the client attests during the fault.
    for (family, client, policy, at, proposal) in [
        ("CometBFT", "", "", "20s", 220),
        ("Solana", "", "", "0s", 322),
        ("EthereumConsensus", "client: teku,", DECLARES_A_KEY, "870s", 234),
    ] {
        let restart = |guard: &str| {
            let report = run_keeping_the_promises(&format!(
                "network: {{family: {family}, references: 2}},
                 workloads: [{{name: nodes, pods: 2}},
                   {{name: signer, role: Validator, {client} policy: {{needs: [{{policy: nodes}}], guard: {{{guard}}}, {policy}}}}}],
                 events: [{{fault: hung, at: {at}, endedBy: [restart]}}], expect: repair, for: 30m"
            ));
            report.times.restart.unwrap()
        };
        let (without, with) = (restart("duties: {waitAtMost: 1ms}"), restart(""));
        assert!(
            without < proposal && (proposal..proposal + 25).contains(&with),
            "{family}: {without} s and {with} s"
        );
    }
}

#[test]
fn declared_keys_do_not_delay_the_repair_of_a_validator_client() {
    for (fault, within) in [("missesDuties", "14m"), ("hung", "200s")] {
        let report = run_validator_clients(
            &format!("client: teku, policy: {{{DECLARES_A_KEY}}}"),
            &format!("{{fault: {fault}, endedBy: [restart]}}"),
            &format!("expect: repair, within: {{restart: {within}}}, for: 30m"),
        );
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    }
}

#[test]
fn validator_that_misses_most_blocks_in_short_runs_is_restarted_and_paged() {
    for (every, is_paged) in [("18s", true), ("72s", false)] {
        let report = super::run(&format!(
            "network: {{family: CometBFT, references: 2}}, workloads: [{{name: validator, role: Validator}}],
             events: [{{fault: missesDuties, lasts: 12s, every: {every}}}], expect: wait, for: 16m"
        ));
        assert_eq!((report.times.page.is_some(), report.restarts), (is_paged, is_paged.into()), "{report:#?}");
    }
}

#[test]
fn validator_that_signs_only_now_and_then_is_restarted_once_and_paged() {
    for (network, lasts, every) in [
        ("family: CometBFT, blockTime: 6s", "40s", "60s"),
        ("family: CometBFT, blockTime: 6s", "6s", "12s"),
        ("family: CometBFT, blockTime: 1s", "30s", "42s"),
        ("family: Solana", "40s", "60s"),
    ] {
        let report = run(&format!(
            "network: {{{network}, references: 1}}, workloads: [{{name: signer, role: Validator}}],
             events: [{{fault: missesDuties, lasts: {lasts}, every: {every}}}], expect: alert, causes: [Stalled], for: 15m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
        assert!(report.pages[0].at <= report.times.restart.unwrap() + 180, "{report:#?}");
    }
}

#[test]
fn validator_that_follows_the_chain_and_does_not_sign_is_paged_two_minutes_after_its_restart() {
    let report = run_keeping_the_promises(
        "network: {family: CometBFT, references: 2}, workloads: [{name: signer, role: Validator}],
         events: [{fault: missesDuties}], expect: alert, causes: [Stalled], within: {page: 210s}, for: 5m",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
}

#[test]
fn validators_that_stop_later_do_not_delay_the_restart_of_the_first() {
    let report = super::run(
        "network: {references: 1}, expect: repair, causes: [Stalled], for: 100s,
         workloads: [{name: own, role: Validator}, {name: others, role: Validator, pods: 20, watched: false}],
         events: [{fault: missesDuties, endedBy: [restart]}, {fault: missesDuties, targets: [others], at: 35s}]",
    );
    assert!(report.times.restart.is_some_and(|seconds| seconds <= 75), "{report:#?}");
}
