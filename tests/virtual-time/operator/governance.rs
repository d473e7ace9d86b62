//! What the operator makes of a chain's governance. `tests/e2e/chains` reads the same answers from wasmd.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use axum::{Json, Router, http::Uri};
use jiff::{Timestamp, ToSpan};
use mainstay_test_support::fleet::{Fleet, policy, stateful_set};
use serde_json::{Value, json};

use super::network::{edit_network, network_condition, rpc_url, wait_for_network_condition};

fn answer(path: &str, window: u64, vote_ends: Timestamp) -> Value {
    let proposal = |id| json!({"id": id, "title": "T", "voting_end_time": vote_ends});
    match path.trim_start_matches("/cosmos/") {
        "base/tendermint/v1beta1/node_info" => json!({"default_node_info": {"network": "demo-1"}}),
        "slashing/v1beta1/params" => {
            json!({"params": {"signed_blocks_window": window.to_string(), "min_signed_per_window": "0.5"}})
        }
        "upgrade/v1beta1/current_plan" => json!({"plan": {"name": "v2", "height": "4300"}}),
        "gov/v1/proposals" => json!({"proposals": [proposal("1"), proposal("2")]}),
        "gov/v1/proposals/1/votes/us" => json!({"vote": {"options": [{"option": "VOTE_OPTION_NO_WITH_VETO"}]}}),
        path if path.ends_with("typo") => json!({"code": 2, "message": "decoding bech32 failed"}),
        _ => json!({"code": 3, "message": "voter: us not found for proposal: 2"}),
    }
}

#[tokio::test(start_paused = true)]
async fn votes_images_and_changed_parameters_are_reported_and_a_policy_adapts() {
    let (fleet, mut validators) = (Fleet::new(1), policy("validators", "Validator"));
    validators["spec"]["adaptToSlashing"] = json!(true);
    fleet.create(stateful_set("validators", 4));
    fleet.create(validators);
    fleet.add("full-nodes", "FullNode", 1);
    let _operator = fleet.cluster.start_operator("mainstay").unwrap();
    fleet.wait_until_healthy(5).await;

    let (window, vote_ends) = (Arc::new(AtomicU64::new(10_000)), fleet.cluster.now() + 630.minutes());
    let served = Arc::clone(&window);
    let rest = async move |uri: Uri| Json(answer(uri.path(), served.load(Relaxed), vote_ends));
    fleet.cluster.serve("rest.test", Router::new().fallback(rest));
    let wanted = |image| json!({"voters": ["us", "typo"], "images": [{"upgrade": "v2", "image": image}]});
    let references = json!([{"name": "a", "url": rpc_url(&fleet, "full-nodes-0"), "rest": "http://rest.test"}]);
    edit_network(&fleet, json!({"references": references, "governance": wanted("next")})).await;
    let wait_for = async |kind, words| wait_for_network_condition(&fleet, kind, words).await;
    wait_for("VoteMissing", "us voted no with veto, the vote of typo cannot be read").await;
    wait_for("VoteMissing", "proposal 2 \"T\" ends in 10 h, us has not voted").await;
    wait_for("GovernanceUnknown", "failed to read the vote of typo on proposal 1").await;
    wait_for("UpgradeUnprepared", "in 5 h: 0 of 5 nodes are ready").await;
    wait_for("Slashing", "chain/validators takes up to 3 min to detect and 10 min to repair, which is in time")
        .await;
    assert_eq!(network_condition(&fleet, "SlashingChanged"), "");

    edit_network(&fleet, json!({"governance": {"voters": ["us"], "images": wanted("next")["images"]}})).await;
    wait_for("Proposals", "proposal 1 \"T\" ends in 10 h, us voted no with veto").await;

    edit_network(&fleet, json!({"blockTime": "2m"})).await;
    tokio::time::sleep(std::time::Duration::from_secs(90)).await;
    assert!(network_condition(&fleet, "UpgradeUnprepared").contains("in 5 h"), "the block time is measured");
    edit_network(&fleet, json!({"blockTime": "6s"})).await;

    // A validator is now jailed after 306 s, a quarter of which is left for the detection.
    window.store(100, Relaxed);
    edit_network(&fleet, json!({"governance": wanted("simulated")})).await;
    wait_for("UpgradePlanned", "5 of 5 nodes").await;
    wait_for("SlashingChanged", "from window=10000,min-signed=50% to window=100,min-signed=50%").await;
    assert!(network_condition(&fleet, "SlashingChanged").contains("chain/validators takes up to 76 s"));
    wait_for("Slashing", "chain/validators takes up to 76 s to detect and 10 min to repair, which is too slow")
        .await;
}
