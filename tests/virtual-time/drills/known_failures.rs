//! `known-failures.txt` has what Mainstay still gets wrong. A failure that it lacks fails its test, and so does a line that
//! is no longer true. Its lines stand in paragraphs, each below a comment with their reason.

use std::{collections::BTreeSet, env, fs};

use mainstay_demo::drill::Report;
use mainstay_test_support::repository;
use serde_json::json;

const FILE: &str = "tests/virtual-time/drills/known-failures.txt";

/// The broken promises, wrong pages and missed goals.
pub fn list_breaches(report: &Report) -> Vec<String> {
    let promises = report.broken_promises.iter().map(|broken| json!(broken.promise).as_str().unwrap().to_owned());
    let pages = report.pages.iter().filter_map(|page| Some(page.fault?.to_string()));
    promises.chain(pages).chain(report.missed_goals.iter().map(|goal| format!("no {goal}"))).collect()
}

/// The same, and an outcome that is not the expected one. The record of outcomes has which, so that one can give way to a milder one.
pub fn list_failures(report: &Report) -> Vec<String> {
    list_breaches(report).into_iter().chain((!report.is_expected).then(|| "outcome".into())).collect()
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Changes {
    pub new: Vec<String>,
    /// `UPDATE_DRILLS=1` removes these from the list.
    pub repaired: Vec<String>,
}

/// A line has the set-up, the drill, and one way in which it fails. Lines of drills that have not run stay as they are.
fn compare(known: &str, setup: &str, today: &[(&str, Vec<String>)]) -> Changes {
    let mut changes = Changes::default();
    for (drill, failures) in today {
        let prefix = format!("{setup} {drill}: ");
        let listed: BTreeSet<_> = known.lines().filter_map(|line| line.strip_prefix(&prefix)).collect();
        let found: BTreeSet<_> = failures.iter().map(String::as_str).collect();
        changes.new.extend(found.difference(&listed).map(|failure| format!("{prefix}{failure}")));
        changes.repaired.extend(listed.difference(&found).map(|failure| format!("{prefix}{failure}")));
    }
    changes
}

pub fn find_changes(setup: &str, reports: &[Report], list: impl Fn(&Report) -> Vec<String>) -> Changes {
    // Several tests may update it at once.
    let lock = fs::File::open(repository(FILE)).unwrap();
    lock.lock().unwrap();
    let known = fs::read_to_string(repository(FILE)).unwrap();
    let today: Vec<_> = reports.iter().map(|report| (report.name.as_str(), list(report))).collect();
    let mut changes = compare(&known, setup, &today);
    if env::var_os("UPDATE_DRILLS").is_some() {
        fs::write(repository(FILE), remove_lines(&known, &changes.repaired)).unwrap();
        changes.repaired.clear();
    }
    changes
}

/// A reason goes with the last of its lines.
fn remove_lines(known: &str, repaired: &[String]) -> String {
    let paragraphs = known.split("\n\n").filter_map(|paragraph| {
        let left: Vec<_> = paragraph.lines().filter(|line| repaired.iter().all(|gone| gone != line)).collect();
        left.iter().any(|line| !line.starts_with('#')).then(|| left.join("\n") + "\n")
    });
    paragraphs.collect::<Vec<_>>().join("\n")
}

impl Changes {
    #[track_caller]
    pub fn assert_none(&self) {
        assert!(
            self.new.is_empty(),
            "new failures: repair them, or add them to {FILE} with their reason:\n{}",
            self.new.join("\n")
        );
        assert!(
            self.repaired.is_empty(),
            "repaired; record that with UPDATE_DRILLS=1:\n{}",
            self.repaired.join("\n")
        );
    }
}

#[test]
fn known_failure_excuses_no_other_drill_setup_or_kind() {
    let known = "presets a: H1\npresets b: H2\nrepairs a: H2\npresets not-run: H1\n";
    let changes = compare(known, "presets", &[("a", vec!["H1".into(), "H2".into()]), ("b", Vec::new())]);
    assert_eq!(changes, Changes { new: vec!["presets a: H2".into()], repaired: vec!["presets b: H2".into()] });
}

#[test]
fn update_removes_a_reason_with_its_last_line() {
    let known = "# one\npresets a: H1\n\n# two\npresets b: H1\npresets c: H1\n";
    assert_eq!(remove_lines(known, &["presets a: H1".into(), "presets b: H1".into()]), "# two\npresets c: H1\n");
}

#[test]
fn every_known_failure_has_a_reason() {
    for paragraph in fs::read_to_string(repository(FILE)).unwrap().split("\n\n") {
        assert!(paragraph.starts_with("# "), "write the reason above these lines of {FILE}:\n{paragraph}");
    }
}
