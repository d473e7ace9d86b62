//! Nodes and references that quote a key. It must reach no object, Event, notice, web page, metric or log.
//! `tests/integration/telemetry/secrets.rs` tries each field of each family.

#![allow(clippy::unwrap_used)]

use std::{fs, sync::Arc};

use axum::{Json, Router, response::IntoResponse};
use http::{StatusCode, Uri};
use jiff::ToSpan;
use mainstay_test_support::secrets::{FORMS, Key, list_errors};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, Scenario, text};

const PODS: usize = 6;

/// A node that works, with `text` in all that it is free to choose.
fn answer(path: &str, chain: &str, text: &str, scenario_began: jiff::Timestamp) -> Value {
    let proposal = |id| json!({"id": id, "title": text, "voting_end_time": scenario_began + 10.hours()});
    match path.trim_start_matches("/cosmos/") {
        "/status" => json!({"result": {"node_info": {"network": chain, "version": text},
            "sync_info": {"latest_block_height": "5", "latest_block_hash": text, "latest_block_time": scenario_began, "catching_up": false},
            "validator_info": {"address": text, "voting_power": "1", "pub_key": {"value": text}}}}),
        "base/tendermint/v1beta1/node_info" => json!({"default_node_info": {"network": chain}}),
        "upgrade/v1beta1/current_plan" => json!({"plan": {"name": text, "height": "4300"}}),
        "gov/v1/proposals" => json!({"proposals": [proposal("1"), proposal("2")]}),
        "gov/v1/proposals/1/votes/us" => {
            json!({"vote": {"options": [{"option": format!("VOTE_OPTION_ {text}")}]}})
        }
        _ => json!({"code": 2, "message": text, "error": text}),
    }
}

/// All that Mainstay has written, sent and served while every pod and reference quoted the key.
async fn collect_output(family: &str, key: &Key, seed: u64) -> String {
    let (mut scenario, mut random) = (Scenario::empty(), fastrand::Rng::with_seed(seed));
    let in_header = json!({"name": "own", "port": 26657, "requests": [
        {"path": "/", "inHeaders": true, "chainId": "/x-chain", "signals": [{"signal": "head", "pointer": "/x-chain"}]}]});
    let references: Vec<_> = (0..PODS)
        .map(|at| json!({"name": format!("r{at}"), "url": format!("http://r{at}.test"), "rest": format!("http://r{at}.test")}))
        .collect();
    scenario.delete("/apis/mainstay.dev/v1alpha1/networks/cosmos").await;
    scenario.fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": "cosmos"},
        "spec": {"family": family, "chainId": "demo-1", "allowedNamespaces": ["chain"], "references": references,
            "client": (family == "Other").then_some(in_header), "governance": (family == "CometBFT").then(|| json!({"voters": ["us"]}))}}));
    scenario.add_full_nodes(PODS, &json!({"remediation": {"page": {}}}));
    sleep(MINUTE).await;
    let (cluster, began) = (&scenario.fleet.cluster, scenario.fleet.cluster.now());
    for (at, pod) in scenario.fleet.pods().iter().enumerate() {
        let quoted = key.spell(at + random.usize(..FORMS));
        let error = random.choice(list_errors(&quoted)).unwrap();
        let routes = Router::new().fallback(async move |uri: Uri| {
            let header = [("x-chain", quoted.clone())];
            match at {
                0 => (header, Json(answer(uri.path(), "demo-1", &quoted, began))).into_response(),
                1 => (header, Json(answer(uri.path(), &quoted, &quoted, began))).into_response(),
                _ => (StatusCode::from_u16(error.0).unwrap(), header, error.1).into_response(),
            }
        });
        cluster.serve(text(&pod["status"]["podIP"]), routes.clone());
        cluster.serve(&format!("r{at}.test"), routes);
    }
    scenario.start_operator();
    sleep(15 * MINUTE).await;
    assert!(!scenario.pages().is_empty(), "{family}: {}", scenario.describe());
    let written =
        scenario.api_requests().into_iter().map(|request| String::from_utf8_lossy(&request.body).into_owned());
    let mut output = written.collect::<String>() + &format!("{:?}", scenario.fleet.cluster.notices());
    let targets = (0..PODS).map(|at| format!("/targets/chain/{FULL_NODES}/{FULL_NODES}-{at}"));
    for path in ["/", "/networks/cosmos", "/incidents", "/policies"].map(String::from).into_iter().chain(targets) {
        output += &scenario.operators[0].get(&path).await.unwrap().1;
    }
    output + &scenario.operators[0].get("/metrics").await.unwrap().1
}

#[tokio::test(start_paused = true)]
async fn key_that_nodes_and_references_quote_reaches_no_status_event_page_or_log() {
    let log = NamedTempFile::new().unwrap();
    let subscriber =
        tracing_subscriber::fmt().with_env_filter("debug,tower=off").with_writer(Arc::new(log.reopen().unwrap()));
    // While there is only one dispatcher, the thread of another test decides which events are wanted.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::default());
    let _logging = tracing::subscriber::set_default(subscriber.finish());
    let families =
        ["CometBFT", "CometBFT", "EthereumExecution", "EthereumConsensus", "Solana", "Substrate", "Other"];
    for (family, seed) in families.into_iter().zip(1..) {
        let key = Key::new(seed);
        let (output, logged) = (collect_output(family, &key, seed).await, fs::read_to_string(&log).unwrap());
        key.assert_absent(&output, family);
        key.assert_absent(&logged, "the log");
        assert!(output.contains("***"), "{family}: no text of a node was shown");
        assert!(logged.contains("mainstay_operator"), "the log was not captured");
    }
}
