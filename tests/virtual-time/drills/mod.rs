//! Drills: the outcomes, the catalogue, and the promises on random fleets.

#![allow(clippy::unwrap_used)]

mod catalogue;
mod described_chains;
mod duties;
mod first_alerts;
mod hard_faults;
mod history;
mod keyless_clients;
mod known_failures;
mod many_at_once;
mod messy_faults;
mod noise;
mod one_process;
mod oracles;
mod outcomes;
mod pairs;
mod partners;
mod random_drill;
mod random_fleets;
mod random_messy;
mod random_partners;
mod random_repairs;
mod random_signers;
mod real_faults;
mod relapses;
mod relayers;
mod repairs;
mod restarts_of_mainstay;
mod rollups;
mod scenarios;
mod shared_partners;
mod signers;
mod slow_blocks;
mod slow_nodes;
mod slow_starts;
mod sound_data;
mod trials;
mod upgrades;
mod useless_data;
mod waits;
mod written_limits;

use std::{
    collections::BTreeMap,
    io::{self, Write},
};

use mainstay_demo::{DemoError, drill};

/// The number in an environment variable.
fn number(variable: &str, usual: u64) -> u64 {
    std::env::var(variable)
        .map_or(usual, |text| text.parse().unwrap_or_else(|_| panic!("{variable} is no number")))
}

/// `fields` are those after `name` and `about`.
fn run(fields: &str) -> drill::Report {
    drill::run(&drill::parse("test", &format!("{{name: test, about: test, {fields}}}")).unwrap()[0], 1).unwrap()
}

/// On all cores. The reports are in the order of the drills.
fn run_all(title: &str, drills: &[drill::Drill]) -> Vec<drill::Report> {
    let mut reports = BTreeMap::new();
    let note = |index, report: Result<_, DemoError>| {
        let report = report?;
        let breaches = known_failures::list_breaches(&report);
        if !breaches.is_empty() && std::env::var_os("RUNS").is_some() {
            writeln!(io::stderr(), "{}: {breaches:?}", report.name)?;
        }
        reports.insert(index, report);
        if reports.len().is_multiple_of(50) {
            // Unlike `eprintln!`, this is shown while the test runs.
            writeln!(io::stderr(), "{title}: {} of {} drills", reports.len(), drills.len())?;
        }
        Ok::<_, DemoError>(())
    };
    drill::run_all(drills, 1, note).unwrap();
    reports.into_values().collect()
}

/// The seconds at which the timeline has these words.
fn times_of(report: &drill::Report, words: &str) -> Vec<u64> {
    report.timeline.iter().filter(|entry| entry.text.contains(words)).map(|entry| entry.at).collect()
}

fn run_keeping_the_promises(fields: &str) -> drill::Report {
    let report = run(fields);
    assert!(report.broken_promises.is_empty() && report.missed_goals.is_empty(), "{report:#?}");
    report
}
