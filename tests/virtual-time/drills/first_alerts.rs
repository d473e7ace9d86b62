//! The first alert of a drill says, without the docs, what is broken, why, and whether to get up.

use mainstay_core::signal::{SIGNALS, Signal};
use mainstay_demo::drill;

const NOW: &str = "act now: ";
const LATER: &str = "it can wait for working hours: ";

/// The drill, and words of the effect, of the cause, and of what to do.
const EXPECTED: [(&str, [&str; 3]); 10] = [
    ("machine-lost", ["nodes-1 is down", "machine lost: its Kubernetes node", LATER]),
    ("disk-fills-without-grow", ["1 of 2 pods", "disk full", LATER]),
    ("gaia-store-version-missing", ["It gets no new connections", "damaged data", LATER]),
    ("memory-kills-without-the-step", ["nodes-1 is down", "out of memory", LATER]),
    ("botanix-unannounced-release", ["does not agree with the chain", "2 of 2 others have", NOW]),
    ("hung-all", ["nodes-0, nodes-1 and nodes-2 do not answer", "hung process", NOW]),
    ("halt", ["has stalled at height", "the chain itself has halted", LATER]),
    ("validator-logs-an-invalid-signature", ["blocks missed", "the shares of its cosigners", NOW]),
    ("hyperlane-only-rpc-down", ["does not relay", "failing upstream", NOW]),
    ("release-stalls-the-first-pod", ["blocks behind", "since its image changed", NOW]),
];

#[test]
#[ignore = "simulates hours"]
fn first_alert_has_the_effect_the_cause_and_whether_to_get_up() {
    let catalogue = drill::catalogue().unwrap();
    for (name, [effect, cause, advice]) in EXPECTED {
        let report = drill::run(catalogue.iter().find(|drill| drill.name == name).unwrap(), 1).unwrap();
        let text = &report.pages[0].text;
        let parts = [("Effect", effect), ("Cause", cause), ("Done", ""), ("Next", ""), ("What to do", advice)];
        assert!(text.lines().count() >= parts.len(), "{name}: {text}");
        for (line, (heading, words)) in text.lines().zip(parts) {
            assert!(line.starts_with(heading) && line.contains(words), "{name} lacks {heading}: {words}\n{text}");
        }
        let fields = SIGNALS.iter().map(Signal::name).filter(|name| name.contains('_'));
        for field in fields.chain(["preset/", "(below ", "(above ", "guard."]) {
            assert!(!text.contains(field), "{name} has {field}: {text}");
        }
    }
}

/// Of a fault that no restart ends.
fn read_first_page(role: &str, fault: &str, cause: &str) -> String {
    let report = super::run(&format!(
        "network: {{family: CometBFT, references: 2}}, workloads: [{{name: pod, role: {role}}}],
         events: [{{fault: {fault}}}], expect: alert, causes: [{cause}], for: 20m"
    ));
    report.pages[0].text.clone()
}

#[test]
fn page_about_the_data_of_a_validator_names_its_signing_state() {
    let crash = "{crashLoop: {message: 'panic: wrong Block.Header.AppHash'}}";
    for (fault, cause) in [("stalled", "Stalled"), (crash, "WrongState")] {
        let text = read_first_page("Validator", fault, cause);
        assert!(text.contains("priv_validator_state.json") && !text.contains("resync it"), "{text}");
    }
}

#[test]
fn relayer_is_not_told_to_restore_a_snapshot() {
    let crash = "{crashLoop: {message: 'database disk image is malformed'}}";
    let text = read_first_page("Relayer", crash, "DataCorrupt");
    assert!(text.contains("damaged data") && !text.contains("snapshot") && !text.contains("signing"), "{text}");
}

#[test]
fn validator_without_voting_power_is_not_told_to_restore_its_key() {
    let text = read_first_page("Validator", "losesKey", "Key");
    assert!(text.contains("may be jailed") && text.contains("unjail") && !text.contains("restore"), "{text}");
}
