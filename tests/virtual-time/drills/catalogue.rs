//! The drills that are built in.

use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    path::PathBuf,
};

use mainstay_demo::drill::{self, Drill, Report};
use mainstay_test_support::repository;

use super::{
    known_failures::{find_changes, list_failures},
    run_all,
};

#[test]
fn catalogue_is_valid_and_has_no_name_twice() {
    let drills = drill::catalogue().unwrap();
    let names: BTreeSet<_> = drills.iter().map(|drill| &drill.name).collect();
    assert_eq!(names.len(), drills.len());
    assert!(drills.iter().filter(|drill| drill.source.is_some()).count() > 60, "the incidents are not built in");
}

#[test]
fn every_drill_without_a_source_ends_as_recorded() {
    let drills: Vec<_> = drill::catalogue().unwrap().into_iter().filter(|drill| drill.source.is_none()).collect();
    compare_with_record("presets", &drills);
}

#[test]
fn every_incident_ends_as_recorded_with_logs() {
    compare_with_record("logs", &list_incidents());
}

#[test]
#[ignore = "simulates days"]
fn every_incident_ends_as_recorded_with_all_repairs() {
    compare_with_record(
        "repairs",
        &list_incidents().iter().map(|drill| drill.with_repairs().with_comparison()).collect::<Vec<_>>(),
    );
}

#[test]
#[ignore = "simulates days"]
fn every_incident_ends_as_recorded_with_the_default_rights() {
    compare_with_record(
        "default-rights",
        &list_incidents().iter().map(Drill::with_default_rights).collect::<Vec<_>>(),
    );
}

#[test]
#[ignore = "simulates days"]
fn every_incident_ends_as_recorded_with_all_repairs_and_a_spare() {
    let drills: Vec<_> =
        list_incidents().iter().map(|drill| drill.with_spare().with_repairs().with_comparison()).collect();
    compare_outcomes("spare", &drills);
}

#[test]
fn readme_and_measurements_have_the_recorded_counts() {
    let [readme, measurements, failures] =
        ["README.md", "docs/measurements.md", "tests/virtual-time/drills/known-failures.txt"]
            .map(|file| fs::read_to_string(repository(file)).unwrap());
    let incidents = list_incidents();
    for (setup, page, title) in [
        ("logs", &readme, "the presets"),
        ("repairs", &readme, "all steps"),
        ("default-rights", &measurements, "without logs"),
        ("spare", &measurements, "a spare"),
    ] {
        let recorded = read_record(setup);
        let count = |counts: &dyn Fn(&str) -> bool| {
            incidents.iter().filter(|drill| counts(&drill.name)).count().to_string()
        };
        let outcomes = Report::OUTCOMES.map(|outcome| count(&|name| recorded[name] == outcome)).join(" | ");
        let failed = if setup == "spare" {
            "-".into()
        } else {
            count(&|name| failures.contains(&format!("{setup} {name}: ")))
        };
        let row = format!("| {outcomes} | {failed} |");
        assert!(
            page.lines().any(|line| line.contains(title) && line.ends_with(&row)),
            "the table of incidents lacks {title} {row}"
        );
    }
}

fn list_incidents() -> Vec<Drill> {
    drill::catalogue().unwrap().into_iter().filter(|drill| drill.source.is_some()).collect()
}

fn find_record(setup: &str) -> PathBuf {
    repository(&format!("tests/virtual-time/drills/outcomes/{setup}.txt"))
}

fn read_record(setup: &str) -> BTreeMap<String, String> {
    let text = fs::read_to_string(find_record(setup)).unwrap();
    text.lines()
        .map(|line| line.split_once(": ").unwrap())
        .map(|(name, outcome)| (name.into(), outcome.into()))
        .collect()
}

/// `UPDATE_DRILLS=1` records new drills and better outcomes, and never a worse one.
fn compare_outcomes(setup: &str, drills: &[Drill]) -> Vec<Report> {
    let (reports, recorded) = (run_all(setup, drills), read_record(setup));
    let minutes = |seconds: fn(&Report) -> Option<u64>| reports.iter().filter_map(seconds).sum::<u64>() / 60;
    eprintln!(
        "{setup}: {} end with service; {} minutes without it, and {} with probes alone",
        reports.iter().filter(|report| report.service.is_back).count(),
        minutes(|report| Some(report.service.lost)),
        minutes(|report| report.service.lost_with_probes_alone)
    );
    let today: BTreeMap<_, _> =
        reports.iter().map(|report| (report.name.clone(), report.describe_outcome())).collect();
    let rank = |outcome: &str| Report::OUTCOMES.iter().position(|known| *known == outcome);
    let worse = recorded.iter().map(|(name, before)| (name, before, today.get(name)));
    let worse: Vec<_> = worse.filter(|(_, before, now)| now.is_none_or(|now| rank(now) > rank(before))).collect();
    assert!(worse.is_empty(), "gone, or worse than recorded: {worse:#?}");
    if env::var_os("UPDATE_DRILLS").is_some() {
        let lines = today.iter().flat_map(|(name, outcome)| [name, ": ", outcome, "\n"]);
        fs::write(find_record(setup), lines.collect::<String>()).unwrap();
    } else {
        let better: Vec<_> =
            today.iter().filter(|(name, now)| recorded.get(*name).is_none_or(|before| before != *now)).collect();
        assert!(better.is_empty(), "new or better; record that with UPDATE_DRILLS=1: {better:#?}");
    }
    reports
}

fn compare_with_record(setup: &str, drills: &[Drill]) {
    find_changes(setup, &compare_outcomes(setup, drills), list_failures).assert_none();
}
