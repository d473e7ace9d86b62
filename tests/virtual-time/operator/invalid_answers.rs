//! Nodes that answer with something that is not their status.

use std::convert::Infallible;

use axum::{
    Router,
    body::{Body, Bytes},
};
use futures::{StreamExt, stream};
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{MINUTE, REACTION, RULE_FOR, SECOND, Scenario, WARM_UP, text};

type Answer = fn() -> Body;

/// Each is sent with HTTP 200.
const ANSWERS: [(&str, Answer); 6] = [
    ("an HTML page", || "<html><body>502 Bad Gateway</body></html>".into()),
    ("an error", || r#"{"jsonrpc":"2.0","id":-1,"error":{"code":-32603,"message":"Internal error"}}"#.into()),
    ("missing fields", || r#"{"jsonrpc":"2.0","id":-1,"result":{"sync_info":{}}}"#.into()),
    ("nested brackets", || "[".repeat(100_000).into()),
    ("1 GiB", || {
        let chunk = Ok::<_, Infallible>(Bytes::from(vec![b' '; 1 << 16]));
        Body::from_stream(stream::repeat(chunk).take(1 << 14))
    }),
    ("one byte per second", || {
        Body::from_stream(stream::repeat(" ").then(|byte| async move {
            sleep(SECOND).await;
            Ok::<_, Infallible>(byte)
        }))
    }),
];
/// The presets poll every 5 s.
const POLLS_PER_MINUTE: u64 = 12;

/// The numbers of polls with the results `unknown` and `answered`.
async fn count_polls(scenario: &Scenario) -> [u64; 2] {
    let (_, metrics) = scenario.operators[0].get("/metrics").await.expect("metrics");
    ["unknown", "answered"].map(|result| {
        let lines =
            metrics.lines().filter(|line| line.starts_with("mainstay_polls_total") && line.contains(result));
        lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
    })
}

#[tokio::test(start_paused = true)]
async fn invalid_answers_of_a_node_affect_only_its_own_health() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    scenario.fleet.add("faulty", "FullNode", ANSWERS.len());
    for (index, (_, answer)) in ANSWERS.into_iter().enumerate() {
        let address = || scenario.pod(&format!("faulty-{index}"))["status"]["podIP"].as_str().map(str::to_owned);
        let address = scenario.wait_for("an address", address).await;
        scenario.fleet.cluster.serve(&address, Router::new().fallback(move || async move { answer() }));
    }
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;
    sleep(WARM_UP.saturating_sub(RULE_FOR)).await;

    let before = count_polls(&scenario).await;
    sleep(MINUTE).await;
    let after = count_polls(&scenario).await;
    for ((before, after), nodes) in before.into_iter().zip(after).zip([6, 3]) {
        assert!(
            (after - before).abs_diff(nodes * POLLS_PER_MINUTE) <= nodes,
            "{nodes} nodes: {before} to {after}"
        );
    }

    let hung_at = scenario.elapsed();
    scenario.hang("full-nodes-1");
    scenario.wait_until_restarted("full-nodes-1").await;
    scenario.assert_removed(&["full-nodes-1"]);
    assert!(scenario.removals()[0].at < hung_at + RULE_FOR + REACTION);
    assert_eq!(scenario.get("nodehealthpolicies", "faulty")["status"]["counts"]["unknown"], 6);
    for (index, (kind, _)) in ANSWERS.into_iter().enumerate() {
        let target = scenario.target("faulty", &format!("faulty-{index}"));
        assert!(target["verdict"] == "Unknown" && !text(&target["evidence"]).is_empty(), "{kind}: {target}");
    }
    assert!(!scenario.operators[0].has_ended());
    scenario.finish();
}
