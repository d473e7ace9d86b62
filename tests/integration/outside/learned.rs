//! What is learned, across a restart of the operator.

use mainstay_analysis::foresight::Foresight;
use mainstay_core::fleet::Key;
use serde_json::{Value, json};

use crate::outside::rig::Rig;

/// What is saved for the policy of the relayer.
fn saved(rig: &Rig) -> Vec<u8> {
    let maps = rig.0.server.list("", "v1", "configmaps");
    let entry = maps.iter().find_map(|map| map["binaryData"].get("demo_hermes").cloned());
    serde_json::from_value::<k8s_openapi::ByteString>(entry.unwrap_or(Value::Null)).unwrap_or_default().0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn next_process_continues_from_the_saved_state() {
    let mut rig = Rig::start().await;
    let text = |rig: &Rig| String::from_utf8_lossy(&saved(rig)).into_owned();
    rig.until("wallet_balance", text).await;
    assert!(Foresight::default().restore(Key::default(), &saved(&rig)));
    // The next process never sees the relayer's pod, and knows its wallet only from the saved state.
    let others = json!({"mode": "Observe", "selector": {"matchLabels": {"app": "geth"}}});
    rig.edit("namespaces/demo/nodehealthpolicies/hermes", others).await;
    rig.0.restart().await.unwrap();
    rig.until("geth-0", text).await;
    assert!(text(&rig).contains("wallet_balance"));
}
