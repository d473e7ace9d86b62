//! Faults that need a person are paged once, and the page names what is at fault.

use std::fs;

use mainstay_test_support::cluster::{
    control::{get, signal, state, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{
    chains::{describe_network, start_nodes},
    scenario::{enforce, finish, start, start_empty},
    validators::{read_key, stop_signing},
};
use crate::cluster::sink::Sink;

fn wait_for_page(sink: &Sink) -> Value {
    wait_for("a page", || sink.received("page").into_iter().next())
}

fn kill(scenario: &Scenario, pod: &str) {
    signal(scenario.hang(pod).0, "KILL").expect("a signal");
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_that_has_lost_its_key_is_paged_until_its_owner_accepts_that() {
    let (scenario, sink) = start("lost-key", 1, 0);
    let key = read_key(&scenario, "val-0");
    enforce(&scenario, "val", json!({}));
    let expected =
        || get(&["-n", &scenario.namespace, "nhp", "val"])["status"]["expectedDuties"][0]["key"].clone();
    wait_for("its key in the status", || (expected() == key).then_some(()));

    // CometBFT makes a new key, and follows the chain.
    let file = state().join("chains").join(&scenario.namespace).join("val-0/config/priv_validator_key.json");
    let content = fs::read(&file).expect("a key");
    stop_signing(&key, || {
        fs::remove_file(&file).expect("a key");
        kill(&scenario, "val-0");
    });
    // The key in this file is taken out of the validator set at the end, and an unknown one would halt the shared chain.
    wait_for("its new key", || (read_key(&scenario, "val-0") != key).then_some(()));
    fs::write(&file, content).expect("its first key");
    let page = wait_for_page(&sink);
    assert_eq!(
        json!([page["cause"], page["labels"]["pod"], page["canWait"]]),
        json!(["Key", "val-0", false]),
        "{page}"
    );

    scenario.kubectl(&["annotate", "pod", "val-0", "mainstay.dev/expect-duties=false"]);
    scenario.wait_until_healthy("val", 1);
    wait_for("the end of the page", || sink.is_over());
    finish(&scenario, &sink, &[], 1);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn hung_validator_that_halts_its_chain_is_named_and_restarted() {
    let (scenario, sink) = start_empty("own-halt");
    start_nodes(&scenario.namespace, "cometbft", 1, 2, &[]);
    scenario.apply(vec![describe_network(&scenario.namespace, &scenario.namespace, &scenario.namespace)]);
    enforce(&scenario, "val", json!({}));
    enforce(&scenario, "full", json!({}));
    scenario.wait_for_warm_up("val-0", 2);

    scenario.hang("val-0");
    let page = wait_for_page(&sink);
    assert!(page["cause"] == "Hung" && page["title"].to_string().contains("/val-0"), "{page}");
    scenario.wait_for_success("val-0", "restart");
    scenario.wait_until_healthy("full", 2);
    wait_for("the end of the page", || sink.is_over());
    finish(&scenario, &sink, &["val-0"], 1);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn crash_loops_are_paged_once_and_keep_their_cause_with_new_pods() {
    let (scenario, sink) = start("crash-loops", 0, 3);
    enforce(&scenario, "full", json!({}));
    for pod in ["full-1", "full-2"] {
        let home = state().join("chains").join(&scenario.namespace).join(pod);
        fs::write(home.join("config/config.toml"), "[no toml").expect("a configuration");
        kill(&scenario, pod);
    }
    let first = wait_for_page(&sink);
    assert!(first["title"].to_string().contains("full-1 and full-2"), "{first}");

    scenario.kubectl(&["delete", "pod", "full-2"]);
    wait_for("four crashes of the new pod", || {
        let pod = get(&["-n", &scenario.namespace, "pod", "full-2"]);
        (pod["status"]["containerStatuses"][0]["restartCount"].as_u64() >= Some(4)).then_some(())
    });
    assert_eq!(sink.received("page"), std::slice::from_ref(&first));
    let status = &get(&["-n", &scenario.namespace, "nhp", "full"])["status"];
    assert_eq!(
        json!([status["incidents"][0]["id"], status["incidents"][0]["cause"]]),
        json!([first["incident"], first["cause"]])
    );
    finish(&scenario, &sink, &[], 1);
}
