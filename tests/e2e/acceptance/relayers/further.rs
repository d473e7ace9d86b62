//! These run only by name, because they wait for up to half an hour.

use std::{process::Command, thread::sleep, time::Duration};

use mainstay_test_support::cluster::{
    control::{block, get, now, run, state, wait_at_most, wait_for},
    scenario::PRESET_PATIENCE,
};
use serde_json::{Value, json};

use super::{
    assert_dropped_packet_is_cleared,
    fleet::{Fleet, SHORT_TRUST, Setup},
    make_hermes_drop_a_packet, report_time,
    wallet::Wallet,
};
use crate::acceptance::{chains::DESTINATION, scenario::finish};

const MINUTE: Duration = Duration::from_secs(60);

fn wait_for_page(fleet: &Fleet, words: &str, most: Duration) -> Value {
    let fits = |page: &Value| page["state"] == "firing" && page.to_string().contains(words);
    let find = || fleet.sink.received("page").into_iter().rfind(fits);
    let page = wait_at_most(&format!("a page with {words:?}"), most, find).expect("a page");
    println!("{page:#}");
    page
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn dropped_packet_is_cleared_on_a_busy_channel() {
    assert_dropped_packet_is_cleared("hermes-busy", Setup::WithoutClearing, true);
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn dropped_packet_is_cleared_without_metrics() {
    assert_dropped_packet_is_cleared("hermes-no-metrics", Setup::WithoutClearingAndMetrics, false);
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn restart_delivers_a_packet_whose_clearing_is_refused() {
    let (fleet, sync) = Fleet::start("hermes-refuses", Setup::WithoutClearing);
    let (scenario, relayer) = (&fleet.scenario, fleet.relayer_pod());
    block(&scenario.namespace, &relayer, "--dport", "3000", true).expect("a packet filter");
    let sent_at = make_hermes_drop_a_packet(&fleet);
    fleet.transfers.wait_for_arrivals(0);
    report_time("the clearing is refused", sent_at, 300);
    scenario.wait_for_success("hermes", "restart");
    sync.stop();
    finish(scenario, &fleet.sink, &[&relayer], 0);
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn hermes_relays_through_another_node_after_a_deletion() {
    let (fleet, sync) = Fleet::start("hermes-deleted", Setup::WithOwnNodes);
    let (scenario, connected, flow) = (&fleet.scenario, fleet.relayer_pod(), fleet.transfers.start_flow());
    let (deleted, deleted_at) = (fleet.find_upstream(), now());
    scenario.kubectl(&["delete", "pod", &deleted, "--wait=false"]);
    fleet.transfers.wait_for_arrivals(2);
    report_time("its node is deleted", deleted_at, 45);
    scenario.wait_for_success("hermes", "restart");
    fleet.transfers.assert_each_arrives_once(1 + flow.stop());
    sync.stop();
    finish(scenario, &fleet.sink, &[&connected], 0);
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn empty_wallet_is_paged_and_gets_no_restart() {
    let (fleet, sync) = Fleet::start("hermes-wallet", Setup::Plain);
    fleet.wallet.drain(DESTINATION, "relayer", &fleet.account);
    let emptied_at = now();
    fleet.transfers.send();
    wait_for_page(&fleet, &format!("account {} has 7 stake", fleet.account), PRESET_PATIENCE);
    report_time("the page for an empty wallet", emptied_at, 120);
    sleep(12 * MINUTE);
    let messages: Vec<_> = ["page", "warning", "info"].iter().flat_map(|of| fleet.sink.received(of)).collect();
    assert!(messages.iter().all(|message| message["state"] != "resolved"), "{messages:#?}");
    assert!(!json!(messages).to_string().contains("works again"), "{messages:#?}");
    assert_eq!((fleet.transfers.count_arrivals(), fleet.scenario.removals()), (1, Vec::new()));

    Wallet::fund(DESTINATION, &fleet.account);
    fleet.transfers.assert_each_arrives_once(2);
    wait_for("the end of the page", || fleet.sink.is_over());
    sync.stop();
    finish(&fleet.scenario, &fleet.sink, &[], 1);
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn client_is_paged_before_its_expiry_and_an_expired_one_at_once() {
    let (fleet, sync) = Fleet::start("hermes-client", Setup::WithShortTrust);
    let scenario = &fleet.scenario;
    wait_for_page(&fleet, "which expires in", SHORT_TRUST);
    sleep(SHORT_TRUST / 4 + MINUTE);

    // A policy that is new to it.
    scenario.kubectl(&["delete", "nhp", "hermes"]);
    let policies = fleet.discovered.replace("Observe", "Enforce").replacen("{name: hermes,", "{name: again,", 1);
    mainstay_test_support::cluster::control::apply(&policies).expect("a policy");
    let applied_at = now();
    let page = wait_for_page(&fleet, "/again.", PRESET_PATIENCE);
    assert!(page["text"].as_str().is_some_and(|text| text.contains("which has expired")));
    report_time("the page for an expired client", applied_at, 45);
    sync.stop();
    finish(scenario, &fleet.sink, &[], 2);
}

#[test]
#[ignore = "needs `make acceptance NAME=relayers`"]
fn idle_relayer_gets_the_printed_standby_and_no_step_page_or_warning() {
    let (fleet, sync) = Fleet::start("hermes-idle", Setup::WithoutStandby);
    let scenario = &fleet.scenario;
    for command in fleet.discovered.lines().filter_map(|line| line.strip_prefix("  #   kubectl")) {
        let mut shell = Command::new("bash");
        shell
            .args(["-eo", "pipefail", "-c", &format!("kubectl {command}")])
            .env("KUBECONFIG", state().join("kubeconfig"));
        run(&mut shell, None).expect("a printed command");
    }
    let read_policy = || get(&["-n", &scenario.namespace, "nhp", "hermes"]);
    assert_eq!(fleet.replicas(), "1 0");
    assert_eq!(read_policy()["spec"]["remediation"]["standby"]["secondary"], "hermes-standby");

    for _ in 0..30 {
        sleep(MINUTE);
        let status = &read_policy()["status"];
        assert_eq!((&status["counts"]["healthy"], &status["targets"][0]), (&json!(1), &Value::Null), "{status:#}");
    }
    assert_eq!((scenario.journal("hermes"), fleet.sink.received("warning")), (Vec::new(), Vec::new()));
    sync.stop();
    finish(scenario, &fleet.sink, &[], 0);
}
