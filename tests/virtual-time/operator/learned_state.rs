//! What is learned, across a restart of the operator.

use mainstay_analysis::foresight::Foresight;
use mainstay_core::policy::Key;
use mainstay_demo::virtual_time::{Replica, options};
use mainstay_operator::{config::Config, controller::Options};
use mainstay_test_support::{
    fleet::{Fleet, policy, stateful_set},
    requests::{patch, path_of},
    wait::until,
};
use serde_json::{Value, json};

/// What is saved for the policy of the relayer.
fn saved(fleet: &Fleet) -> Vec<u8> {
    let maps = fleet.cluster.api.list("", "v1", "configmaps");
    let entry = maps.iter().find_map(|map| map["binaryData"].get("chain_hermes").cloned());
    serde_json::from_value::<k8s_openapi::ByteString>(entry.unwrap_or(Value::Null)).unwrap_or_default().0
}

fn start_operator(fleet: &Fleet, name: &str) -> Replica {
    let options = Options { learned_config_maps: 1, ..options(name) };
    fleet.cluster.start_operator_with(options, Config::default(), 0).expect("an operator")
}

#[tokio::test(start_paused = true)]
async fn next_operator_continues_from_the_saved_state() {
    let (fleet, mut relayers) = (Fleet::new(1), policy("hermes", "Relayer"));
    relayers["spec"]["telemetry"] = json!([{"name": "metrics", "scrape": {"port": "rpc"}}]);
    for object in [stateful_set("hermes", 1), stateful_set("full-nodes", 1), relayers.clone()] {
        fleet.create(object);
    }
    let is_saved = |words: &str| String::from_utf8_lossy(&saved(&fleet)).contains(words);
    let first = start_operator(&fleet, "first");
    until("the relayer's wallet is saved", || is_saved("wallet_balance")).await;
    assert!(Foresight::default().restore(Key::default(), &saved(&fleet)));
    first.kill();

    // The next operator never sees the relayer's pod, and knows its wallet only from the saved state.
    let other_pods = json!({"spec": {"mode": "Observe", "selector": {"matchLabels": {"app": "full-nodes"}}}});
    patch(&fleet.cluster.client().unwrap(), &path_of(&relayers), &other_pods).await;
    let _second = start_operator(&fleet, "second");
    until("the other pod is saved", || is_saved("full-nodes-0")).await;
    assert!(is_saved("wallet_balance"));
}
