//! Names that alert routes, dashboards and scripts match: guards, conditions, reasons, Events, and the labels of alerts.

use std::{collections::BTreeSet, fs, path::Path};

use mainstay_core::plan::Guard;

use crate::compatibility::pinned::pinned;

const SOURCES: [&str; 11] = [
    "controller/failover/alerts.rs",
    "controller/failover/key_use.rs",
    "controller/failover/status.rs",
    "controller/report/alert_texts.rs",
    "controller/report/alerts.rs",
    "controller/report/network.rs",
    "controller/report/policy.rs",
    "controller/report/remediation.rs",
    "controller/report/unreadable.rs",
    "core/failover/status.rs",
    "core/remediation/transitions.rs",
];

#[test]
fn reported_names_stay() {
    let mut lines: BTreeSet<String> = Guard::ALL.iter().map(|guard| format!("guard {}", guard.name())).collect();
    for source in SOURCES {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(source);
        let text = fs::read_to_string(path).expect("a source file");
        let text = text.split("#[cfg(test)]").next().unwrap_or_default();
        // Every second piece is the content of a string.
        let pieces: Vec<&str> = text.split('"').collect();
        for three in pieces.windows(3).step_by(2) {
            let (name, after) = (three[1], three[2]);
            let is_word = name.len() > 2 && name.bytes().all(|byte| byte.is_ascii_alphanumeric());
            if is_word && name.starts_with(|first: char| first.is_ascii_uppercase()) {
                lines.insert(format!("reported {name}"));
            } else if is_word && (after.starts_with(".into(), ") || after.starts_with(", &")) {
                lines.insert(format!("alert label {name}"));
            }
        }
    }
    pinned("reported", &lines);
}
