//! Wrong answers of references do not change the health of a correct node.

use std::sync::Mutex;

use mainstay_core::health::HealthState;
use serde_json::{Value, json};

use crate::chains::{
    ethereum::{answers, anvil, network, quick},
    faulty_proxy::start_faulty_proxy,
    monitor::Monitor,
    process::free_port,
};

/// With these references, a correct anvil becomes Healthy, and stays so for 15 rounds.
async fn stays_healthy(node: u16, references: Value, what: &str) {
    let policy = quick(json!([
        {"name": "preset/stalled", "signal": "head", "stalled": {}, "for": "3s"},
        {"name": "preset/behind", "signal": "head_lag", "above": 5, "for": "3s"},
        {"name": "preset/lagging", "signal": "head_lag", "above": 3, "for": "2s", "severity": "Warning"},
    ]));
    let mut monitor = Monitor::new(&network("31337", references), &policy, &[("node-0", &[("rpc", node)])]);
    monitor.until("a health state", |monitor| monitor.kind("node-0") == HealthState::Healthy).await;
    for _ in 0..15 {
        monitor.rounds(1).await;
        let health = monitor.health("node-0");
        assert_eq!(health.kind, HealthState::Healthy, "{what}: {health:?}");
        assert!(health.findings.is_empty(), "{what}: {health:?}");
    }
    assert!(monitor.proposed.is_empty(), "{what}: {:?}", monitor.proposed);
}

fn url(name: &str, address: impl std::fmt::Display) -> Value {
    json!({"name": name, "url": format!("http://{address}")})
}

/// Raises the block number of an answer by a million.
fn far_ahead(question: &str, honest: String) -> String {
    let Ok(mut answer) = serde_json::from_str::<Value>(&honest) else { return honest };
    if question == "eth_getBlockByNumber"
        && let Some(text) = answer["result"]["number"].as_str()
    {
        let number = u64::from_str_radix(text.trim_start_matches("0x"), 16).unwrap();
        answer["result"]["number"] = json!(format!("{:#x}", number + 1_000_000));
    }
    answer.to_string()
}

#[ignore = "needs anvil"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn false_frozen_or_foreign_references_change_no_health_state() {
    let dir = tempfile::tempdir().unwrap();
    let (node, foreign) = (free_port(), free_port());
    let more = ["--chain-id", "31337"];
    let _nodes = [anvil(node, &more, dir.path()), anvil(foreign, &["--chain-id", "5"], dir.path())];
    answers(node).await;
    answers(foreign).await;
    let base = format!("http://127.0.0.1:{node}");
    let good = || format!("127.0.0.1:{node}");

    let ahead = start_faulty_proxy(base.clone(), far_ahead).await;
    stays_healthy(node, json!([url("ahead", ahead)]), "the only reference is a million ahead").await;
    let with_honest = json!([url("good", good()), url("other", good()), url("ahead", ahead)]);
    stays_healthy(node, with_honest, "one of three is a million ahead").await;

    let first = Mutex::new(None::<String>);
    let frozen = start_faulty_proxy(base.clone(), move |question, honest| {
        if question != "eth_getBlockByNumber" {
            return honest;
        }
        first.lock().unwrap().get_or_insert(honest).clone()
    })
    .await;
    stays_healthy(node, json!([url("frozen", frozen)]), "the only reference is frozen").await;
    stays_healthy(node, json!([url("good", good()), url("frozen", frozen)]), "one of two is frozen").await;

    let other = format!("127.0.0.1:{foreign}");
    stays_healthy(node, json!([url("foreign", &other), url("good", good())]), "a reference of another chain")
        .await;
    let garbage = start_faulty_proxy(base.clone(), |_, _| "<html>502</html>".into()).await;
    stays_healthy(node, json!([url("garbage", garbage), url("good", good())]), "a reference of garbage").await;
    // A reference with other hashes than the chain is left out of the quorum, and the node stays healthy.
    let forked = start_faulty_proxy(base, |question, honest| {
        let Ok(mut answer) = serde_json::from_str::<Value>(&honest) else { return honest };
        if question == "eth_getBlockByNumber" && answer["result"].is_object() {
            answer["result"]["hash"] = json!(format!("0x{}", "e".repeat(64)));
        }
        answer.to_string()
    })
    .await;
    let three = json!([url("good", good()), url("other", good()), url("forked", forked)]);
    stays_healthy(node, three, "a reference on a fork").await;
}
