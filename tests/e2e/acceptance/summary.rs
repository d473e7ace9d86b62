//! These run last, and judge all that has happened on the cluster.

use std::fs;

use mainstay_core::plan::Step;
use mainstay_test_support::cluster::control::get;

use super::scenario::{check_healthy_chain, find_step_log, start_empty};

#[test]
#[ignore = "needs `make acceptance`"]
fn healthy_chain_has_seen_no_step_and_no_page_and_mainstay_has_not_crashed() {
    let (scenario, sink) = start_empty("summary");
    check_healthy_chain(&sink);
    for pod in get(&["-n", &scenario.system, "pods"])["items"].as_array().expect("pods") {
        assert_eq!(pod["status"]["containerStatuses"][0]["restartCount"], 0, "{}", pod["status"]);
    }
}

#[test]
#[ignore = "needs `make acceptance`"]
fn every_step_has_succeeded_in_a_scenario() {
    let log = fs::read_to_string(find_step_log()).unwrap_or_default();
    let missing = Step::ALL.map(Step::name).into_iter().filter(|step| log.lines().all(|seen| seen != *step));
    assert_eq!(missing.collect::<Vec<_>>(), [""; 0], "no scenario with these steps has passed on this cluster");
}
