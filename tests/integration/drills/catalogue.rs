//! The drills that are built in.

use std::{collections::BTreeSet, env, fs};

use mainstay_demo::{
    DemoError,
    drill::{self, Drill, Report},
};
use mainstay_test_support::repository;
use serde_json::json;

#[test]
fn catalogue_is_valid_and_has_no_name_twice() {
    let drills = drill::catalogue().unwrap();
    let names: BTreeSet<_> = drills.iter().map(|drill| &drill.name).collect();
    assert_eq!(names.len(), drills.len());
    assert!(drills.iter().filter(|drill| drill.source.is_some()).count() > 60, "the incidents are not built in");
}

/// The name, the outcome, the broken promises and the missed goals.
fn describe(report: &Report) -> String {
    let promises: BTreeSet<_> =
        report.broken_promises.iter().map(|broken| json!(broken.promise).to_string()).collect();
    let goals = report.missed_goals.iter().map(|goal| format!("(missed: {goal})"));
    let words = [report.name.clone(), json!(report.outcome).to_string()].into_iter().chain(promises).chain(goals);
    words.collect::<Vec<_>>().join(" ").replace('"', "")
}

#[test]
#[ignore = "simulates days"]
fn every_drill_ends_as_recorded() {
    compare_with_record(&drill::catalogue().unwrap(), "outcomes.txt");
}

#[test]
#[ignore = "simulates days"]
fn every_incident_ends_as_recorded_with_all_repairs() {
    let incidents = drill::catalogue().unwrap().into_iter().filter(|drill| drill.source.is_some());
    compare_with_record(
        &incidents.map(|drill| drill.with_repairs()).collect::<Vec<_>>(),
        "outcomes-with-repairs.txt",
    );
}

fn compare_with_record(drills: &[Drill], file: &str) {
    let mut today = BTreeSet::new();
    let note = |_, report: Result<Report, DemoError>| report.map(|report| today.extend([describe(&report)]));
    drill::run_all(drills, 1, note).unwrap();
    let path = repository(&format!("tests/integration/drills/{file}"));
    if env::var_os("UPDATE_DRILLS").is_some() {
        fs::write(&path, today.iter().map(|line| line.clone() + "\n").collect::<String>()).unwrap();
    }
    let recorded: BTreeSet<_> = fs::read_to_string(path).unwrap().lines().map(str::to_owned).collect();
    let (gone, new): (Vec<_>, Vec<_>) =
        (recorded.difference(&today).collect(), today.difference(&recorded).collect());
    assert!(
        today == recorded,
        "recorded: {gone:#?}\ntoday: {new:#?}\nIf that is right, record it with UPDATE_DRILLS=1"
    );
}
