//! The same on Ethereum and Solana. One node answers for both, and the test sets its slot.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
};

use axum::{Json, Router, http::Uri};
use mainstay_test_support::requests::create;
use serde_json::{Value, json};

use super::{OLD_POD, Paging, adopt, watch_old_validator};
use crate::api_server::fixtures::{
    example::{Example, GROUP, NAMESPACE, NETWORK, failover_values},
    orders::INIT,
};

/// The key of 32 zeros.
const SOLANA_IDENTITY: &str = "11111111111111111111111111111111";

#[derive(Default)]
struct Node {
    slot: AtomicU64,
    last_vote: AtomicU64,
    is_slashed: AtomicBool,
}

impl Node {
    fn set(&self, slot: u64, last_vote: u64) {
        self.last_vote.store(last_vote, SeqCst);
        self.slot.store(slot, SeqCst);
    }

    fn answer(&self, uri: &Uri, body: &str) -> Value {
        let (slot, last_vote) = (self.slot.load(SeqCst), self.last_vote.load(SeqCst));
        let call: Value = serde_json::from_str(body).unwrap_or_default();
        let validator = |pair: &str| {
            let record = json!({"pubkey": pair.strip_prefix("id="), "slashed": self.is_slashed.load(SeqCst)});
            json!({"index": "7", "status": "active_ongoing", "validator": record})
        };
        let content = match call["method"].as_str().or(uri.path().rsplit('/').next()).unwrap() {
            "getGenesisHash" => json!("demo-1"),
            "getIdentity" => json!({"identity": SOLANA_IDENTITY}),
            "getSlot" => json!(slot),
            "getVoteAccounts" => json!({"current": [{"nodePubkey": "other", "lastVote": slot}],
                "delinquent": [{"nodePubkey": SOLANA_IDENTITY, "lastVote": last_vote}]}),
            "syncing" => json!({"head_slot": slot.to_string(), "is_syncing": false}),
            "spec" => json!({"CONFIG_NAME": "demo-1", "SECONDS_PER_SLOT": "12", "SLOTS_PER_EPOCH": "32"}),
            "genesis" => json!({"genesis_time": "1700000000", "genesis_validators_root": "0x01"}),
            "validators" => uri.query().unwrap().split('&').map(validator).collect(),
            epoch => {
                json!([{"index": "7", "is_live": epoch.parse().is_ok_and(|epoch: u64| epoch <= last_vote / 32)}])
            }
        };
        json!({"result": content, "data": content})
    }
}

/// The example's group on another family, with the node as its reference. The key signs at slot 1,000.
async fn install(family: &str, handover: &str, key: &str) -> (Example, Arc<Node>, SocketAddr) {
    let (example, node) = (Example::install_for_operator(&failover_values()).await, Arc::new(Node::default()));
    node.set(1_000, 1_000);
    let served = Arc::clone(&node);
    let answer = async move |uri: Uri, body: String| Json(served.answer(&uri, &body));
    let address = example.server.serve(Router::new().fallback(answer)).await;
    let (admin, api, name) = (&example.server.client, "mainstay.dev/v1alpha1", format!("demo-1.{key}"));
    example.delete_by_force(NETWORK).await;
    let spec = json!({"family": family, "chainId": "demo-1", "allowedNamespaces": [NAMESPACE],
        "references": [{"name": "node", "url": format!("http://{address}")}]});
    create(admin, &json!({"apiVersion": api, "kind": "Network", "metadata": {"name": "demo"}, "spec": spec}))
        .await;
    let spec = json!({"network": "demo", "namespace": NAMESPACE, "group": "val"});
    create(
        admin,
        &json!({"apiVersion": api, "kind": "SigningIdentity", "metadata": {"name": name}, "spec": spec}),
    )
    .await;
    example.patch(GROUP, &json!({"spec": {"identity": name, "handover": {"gate": null, handover: {}}}})).await;
    example.create_pod("a").await;
    example.set_pod_phase("a", "Running").await;
    (example, node, address)
}

fn client_with(key: &str) -> Value {
    json!({"scrape": {"port": "api", "reads": "EthereumValidator"}, "validators": [format!("0x{key}")]})
}

async fn assert_found_watched_or_not(family: &str, handover: &str, key: &str, source: Value) {
    let (example, node, address) = install(family, handover, key).await;
    watch_old_validator(&example, "Validator", source, address).await;
    let paging = Paging::start(&example).await;
    example.assert_refused(&INIT, "the pod old/val-0").await;
    example.delete_by_force(OLD_POD).await;
    example.wait_for_condition("DuplicateKey", "Unknown NotTold").await;

    adopt(&example, 1_000, &[]).await;
    example.wait_for_condition("Ready", "False CheckingKey").await;
    node.set(1_030, 1_030);
    paging.wait_for_page("has signed since the head").await;
    adopt(&example, 1_030, &["--term", "1"]).await;
    example.wait_for_condition("Ready", "False CheckingKey").await;
    node.set(1_180, 1_030);
    example.wait_for_condition("Ready", "False NotClaimed").await;
}

#[tokio::test]
async fn old_ethereum_client_prevents_the_first_term() {
    assert_found_watched_or_not(
        "EthereumConsensus",
        "keymanager",
        &"ab".repeat(48),
        client_with(&"ab".repeat(48)),
    )
    .await;
}

#[tokio::test]
async fn old_solana_validator_prevents_the_first_term() {
    assert_found_watched_or_not("Solana", "solanaIdentity", &"00".repeat(32), json!({"solana": {"port": "api"}}))
        .await;
}

#[tokio::test]
async fn added_ethereum_key_that_is_live_delays_the_next_term() {
    let key = "ab".repeat(48);
    let (example, node, _) = install("EthereumConsensus", "keymanager", &key).await;
    let _paging = Paging::start(&example).await;
    adopt(&example, 1_000, &["--skip-chain-check"]).await;
    example.wait_for_condition("Ready", "False NotClaimed").await;
    let path = format!("/apis/mainstay.dev/v1alpha1/signingidentities/demo-1.{key}");
    example.patch(&path, &json!({"spec": {"additionalKeys": ["cd".repeat(48)]}})).await;
    example.begin_order(&["failover", "--to", "a"]).await;
    example.wait_for_message("Ready", "False DuplicateKey", "a key that was added has signed").await;
    node.set(1_100, 1_000);
    example.wait_for_message("Ready", "False NotClaimed", "signing term 3").await;
}

#[tokio::test]
async fn slashed_key_of_a_group_or_of_a_validator_client_pages() {
    let (example, node, address) = install("EthereumConsensus", "keymanager", &"ab".repeat(48)).await;
    watch_old_validator(&example, "Validator", client_with(&"cd".repeat(48)), address).await;
    node.is_slashed.store(true, SeqCst);
    let paging = Paging::start(&example).await;
    for key in ["0xabab", "0xcdcd"] {
        paging.wait_for_page(&format!("the chain has slashed the key {key}")).await;
    }
}
