//! `mainstay drill`: the format, the outcomes, the catalogue, and the four promises on random fleets.

#![allow(clippy::unwrap_used)]

mod binary;
mod catalogue;
mod command;
mod duties;
mod first_alerts;
mod format;
mod hard_faults;
mod noise;
mod oracles;
mod outcomes;
mod pairs;
mod partners;
mod random_drill;
mod random_fleets;
mod random_partners;
mod random_repairs;
mod relayers;
mod repairs;
mod rollups;
mod scenarios;
mod slow_nodes;
mod sound_data;
mod upgrades;

use mainstay_demo::drill;

/// The number in an environment variable.
fn number(variable: &str, usual: u64) -> u64 {
    std::env::var(variable)
        .map_or(usual, |text| text.parse().unwrap_or_else(|_| panic!("{variable} is no number")))
}

/// `fields` are those after `name` and `about`.
fn run(fields: &str) -> drill::Report {
    drill::run(&drill::parse("test", &format!("{{name: test, about: test, {fields}}}")).unwrap()[0], 1).unwrap()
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
