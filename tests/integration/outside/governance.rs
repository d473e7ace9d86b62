//! What the operator makes of a chain's governance. `tests/chains` reads the same answers from wasmd.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use axum::{Json, Router, http::Uri};
use jiff::{Timestamp, ToSpan};
use serde_json::{Value, json};

use crate::outside::rig::{Rig, serve};

fn answer(path: &str, window: u64) -> Value {
    let proposal = |id| json!({"id": id, "title": "T", "voting_end_time": Timestamp::now() + 630.minutes()});
    match path.trim_start_matches("/cosmos/") {
        "base/tendermint/v1beta1/node_info" => json!({"default_node_info": {"network": "demo-1"}}),
        "slashing/v1beta1/params" => {
            json!({"params": {"signed_blocks_window": window.to_string(), "min_signed_per_window": "0.5"}})
        }
        "upgrade/v1beta1/current_plan" => json!({"plan": {"name": "v2", "height": "21000"}}),
        "gov/v1/proposals" => json!({"proposals": [proposal("1"), proposal("2")]}),
        "gov/v1/proposals/1/votes/us" => json!({"vote": {"options": [{"option": "VOTE_OPTION_NO_WITH_VETO"}]}}),
        path if path.ends_with("typo") => json!({"code": 2, "message": "decoding bech32 failed"}),
        _ => json!({"code": 3, "message": "voter: us not found for proposal: 2"}),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn votes_images_and_changed_parameters_are_reported_and_a_policy_adapts() {
    let (mut rig, window) = (Rig::start().await, Arc::new(AtomicU64::new(10_000)));
    let served = Arc::clone(&window);
    let rest =
        serve(Router::new().fallback(async move |uri: Uri| Json(answer(uri.path(), served.load(Relaxed))))).await;
    let wanted = |image| json!({"voters": ["us", "typo"], "images": [{"upgrade": "v2", "image": image}]});
    let references = json!([{"name": "a", "url": rig.node("full-nodes-0"), "rest": rest}]);
    rig.edit("namespaces/demo/nodehealthpolicies/validators", json!({"adaptToSlashing": true})).await;
    rig.edit("networks/cosmos", json!({"references": references, "governance": wanted("next")})).await;
    rig.shows("Proposals", "proposal 1 \"T\" ends in 10 h, us voted no with veto").await;
    rig.shows("VoteMissing", "proposal 2 \"T\" ends in 10 h, us has not voted").await;
    rig.shows("GovernanceUnknown", "failed to read the vote of typo on proposal 1").await;
    rig.shows("UpgradeUnprepared", "in 5 h at the network's blockTime: 0 of 11 nodes have its image").await;
    assert_eq!(rig.condition("SlashingChanged"), "");

    window.store(400, Relaxed);
    rig.edit("networks/cosmos", json!({"governance": wanted("simulated")})).await;
    rig.shows("UpgradePlanned", "11 of 11 nodes").await;
    rig.shows("SlashingChanged", "from window=10000,min-signed=50% to window=400,min-signed=50%").await;
    assert!(rig.condition("SlashingChanged").contains("demo/validators takes up to 50 s"));
    rig.shows("Slashing", "demo/validators takes up to 50 s to detect and 30 s to repair, which is in time").await;
    rig.shows("Slashing", "60 s to repair, which is too slow").await;
}
