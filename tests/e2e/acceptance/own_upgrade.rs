//! An upgrade of Mainstay in the middle of two incidents. It runs alone, because all scenarios share the installation.

use std::{collections::BTreeSet, thread, time::Duration};

use mainstay_test_support::{
    cluster::control::{get, helm, now, wait_at_most, wait_for, wait_for_rollout},
    repository,
};
use serde_json::json;

use super::{
    scenario::{enforce, finish, start},
    validators::{read_key, wait_until_signing},
};

/// The preset restarts a hung validator after 50 s, and an upgrade may add a minute (milliseconds).
const RESTARTED_WITHIN: i64 = 110_000;

fn list_pods(system: &str) -> BTreeSet<String> {
    let pods = get(&["-n", system, "pods"]);
    pods["items"].as_array().expect("pods").iter().map(|pod| pod["metadata"]["uid"].to_string()).collect()
}

#[test]
#[ignore = "needs `make acceptance`"]
fn upgrade_of_both_pods_delays_a_repair_by_at_most_a_minute_and_repeats_no_page() {
    let (scenario, sink) = start("own-upgrade", 1, 2);
    let (system, key) = (scenario.system.as_str(), read_key(&scenario, "val-0"));
    enforce(&scenario, "val", json!({}));
    enforce(&scenario, "full", json!({"remediation": {"page": {}}}));
    scenario.hang("full-0");
    wait_at_most("a page", Duration::from_secs(420), || sink.received("page").pop()).expect("a page");
    scenario.wait_for_warm_up("val-0", 5);
    wait_until_signing(&key, true);
    let (pages, old_pods) = (sink.received("page"), list_pods(system));
    assert_eq!(old_pods.len(), 2);

    let (_, hung_at) = scenario.hang("val-0");
    wait_for("the validator to be suspect", || scenario.target("val", "val-0"));
    let (chart, change) = (repository("charts/mainstay"), format!("podAnnotations.upgraded=at-{}", now()));
    helm(&["upgrade", "mainstay", &chart.to_string_lossy(), "-n", system, "--reuse-values", "--set", &change])
        .expect("an upgrade");
    wait_for_rollout(system).expect("new pods");
    wait_for("the end of the old pods", || list_pods(system).is_disjoint(&old_pods).then_some(()));
    let upgraded_at = now();

    scenario.wait_for_success("val-0", "restart");
    wait_until_signing(&key, true);
    let restarted_at = scenario.removals()[0].1;
    eprintln!(
        "upgraded {} ms after the hang, restarted after {} ms",
        upgraded_at - hung_at,
        restarted_at - hung_at
    );
    assert!(restarted_at > upgraded_at, "the old pods have restarted it, so nothing was shown");
    assert!(restarted_at - hung_at <= RESTARTED_WITHIN, "restarted after {} ms", restarted_at - hung_at);
    // The first polls of the new leader, and its first read of the log, are long over then.
    thread::sleep(Duration::from_secs(30));
    assert_eq!(sink.received("page"), pages);
    finish(&scenario, &sink, &["val-0"], 1);
}
