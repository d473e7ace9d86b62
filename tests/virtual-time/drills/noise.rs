//! A healthy fleet pays nothing for the presets' speed.

use mainstay_demo::drill;
use serde_json::json;

use super::{number, run};

#[test]
#[ignore = "simulates a month"]
fn ordinary_noise_causes_no_restart_no_page_and_rerouting_only_for_long_pauses() {
    let hours = number("HOURS", 720);
    // Each pod has its own kind of noise: two kinds in a row would be a pause of more than 10 s.
    let text = format!(
        "
name: noise
about: Late answers, single timeouts, pauses, slow blocks, compactions and rollouts.
workloads: [{{name: nodes, pods: 3, startsIn: 30s}}]
events:
- {{fault: {{slow: {{latency: 1500ms}}}}, targets: [nodes-0], requests: 2}}
- {{fault: hung, targets: [nodes-0], lasts: 3s, every: 421s}}
- {{fault: hung, targets: [nodes-1], at: 1m, lasts: 10s, every: 307s}}
- {{fault: hung, targets: [nodes-2], at: 10m, lasts: 1m, every: 6h}}
- {{fault: chainHalt, at: 3m, lasts: 30s, every: 1381s}}
- {{fault: rollout, at: 40m, every: 72h}}
expect: wait
for: {hours}h
"
    );
    let report = json!(drill::run(&drill::parse("noise", &text).unwrap()[0], 1).unwrap());
    assert_eq!(
        json!([report["outcome"], report["restarts"], report["pages"]]),
        json!(["waited", 0, []]),
        "{report:#}"
    );
    // Each compaction of a minute is one re-routing, so the shorter pauses have caused none.
    assert_eq!(report["reroutings"], hours.div_ceil(6), "{report:#}");
}

/// The family of a network, the fields of a workload, and whether it has a database.
type Subject = (&'static str, &'static str, bool);

const COMETBFT_VALIDATOR: Subject = ("CometBFT", "role: Validator", true);
const SUBSTRATE_VALIDATOR: Subject = ("Substrate", "role: Validator", true);
const VALIDATOR_CLIENT: Subject = ("EthereumConsensus", "role: Validator, client: lighthouse, keys: 100", false);
const SIGNER: Subject = ("EthereumConsensus", "role: Signer", false);
const RELAYER: Subject = ("CometBFT", "role: Relayer", false);
const ORACLE: Subject = ("EthereumExecution", "role: Oracle", false);

/// With single timeouts, pauses of 10 s, slow blocks, rollouts, and compactions where there is a database.
fn assert_noise_is_quiet((family, workload, has_database): Subject, hours: u64) {
    // Two kinds in a row would be a longer pause, so all periods are multiples of the shortest.
    let compaction = if has_database { "{fault: hung, at: 150s, lasts: 45s, every: 21490s}," } else { "" };
    let text = format!(
        "{{name: noise, about: Noise., network: {{family: {family}, references: 2}}, workloads: [{{name: pods, {workload}}}],
        events: [{{fault: hung, lasts: 10s, every: 307s}}, {{fault: hung, at: 80s, lasts: 3s, every: 614s}}, {compaction}
            {{fault: {{slow: {{latency: 1500ms}}}}, requests: 2}}, {{fault: chainHalt, at: 9m, lasts: 30s, every: 1381s}},
            {{fault: rollout, at: 40m, every: 72h}}], expect: wait, for: {hours}h}}"
    );
    let report = drill::run(&drill::parse("noise", &text).unwrap()[0], 1).unwrap();
    assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
}

/// One test for each, so that each result shows when it is there.
macro_rules! month_of_noise {
    ($($name:ident: $subject:expr,)+) => {$(
        #[test]
        #[ignore = "simulates a month"]
        fn $name() {
            assert_noise_is_quiet($subject, number("HOURS", 720));
        }
    )+};
}

month_of_noise! {
    month_of_noise_restarts_and_pages_no_cometbft_validator: COMETBFT_VALIDATOR,
    month_of_noise_restarts_and_pages_no_substrate_validator: SUBSTRATE_VALIDATOR,
    month_of_noise_restarts_and_pages_no_validator_client: VALIDATOR_CLIENT,
    month_of_noise_restarts_and_pages_no_signer: SIGNER,
    month_of_noise_restarts_and_pages_no_relayer: RELAYER,
    month_of_noise_restarts_and_pages_no_oracle: ORACLE,
}

#[test]
fn hour_of_noise_restarts_and_pages_no_validator_signer_relayer_or_oracle() {
    for subject in [COMETBFT_VALIDATOR, SUBSTRATE_VALIDATOR, VALIDATOR_CLIENT, SIGNER, RELAYER, ORACLE] {
        assert_noise_is_quiet(subject, 1);
    }
}

#[test]
fn pod_is_not_rerouted_for_the_start_that_it_has_just_ended() {
    for starts_in in ["30s", "90s"] {
        let report = run(&format!(
            "workloads: [{{name: nodes, pods: 3, startsIn: {starts_in}}}], events: [{{fault: rollout}}], expect: wait, for: 6m"
        ));
        assert_eq!((report.reroutings, report.restarts, report.pages.len()), (0, 0, 0), "{report:#?}");
    }
}
