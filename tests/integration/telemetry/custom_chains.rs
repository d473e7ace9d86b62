//! Chains that only a policy describes.

use serde_json::json;

use crate::telemetry::{
    client_variants::{compiled, polled, shown},
    fake_node::{Reaction, Server, answer, ok},
};

#[tokio::test]
async fn values_are_converted_as_the_policy_says() {
    for (value, signal, conversion, expected) in [
        (json!(1500), "round_age", "unit: Milliseconds", "1.5"),
        (json!("85"), "disk_used_ratio", "unit: Percent", "0.85"),
        (json!("0x15af1d78b58c40000"), "wallet_balance", "decimals: 18", "25"),
        (json!(1_564_660_340), "block_time_skew", "unit: Timestamp", "5.318"),
        (json!("1564660340318000000"), "block_time_skew", "unit: Timestamp", "5"),
        (json!(0), "block_time_skew", "unit: Timestamp", "unusable answer: /v: not a time"),
        (json!("synced"), "syncing", "notEquals: synced", "0"),
        (json!({"current": 4}), "syncing", "notEquals: 'false'", "1"),
        (json!(false), "syncing", "equals: 'false'", "1"),
        (json!(null), "syncing", "notEquals: synced", "unusable answer: /v: not a text, number or flag"),
        (
            json!({"is": "down"}),
            "client_ready",
            "notEquals: down",
            "unusable answer: /v: not a text, number or flag",
        ),
        (json!(1.0), "jailed", "equals: '1'", "1"),
    ] {
        let server = Server::start(move |_| Reaction::Send(ok(json!({"v": value}).to_string()))).await;
        let source =
            format!("httpJson: {{port: 1, path: /}}, signals: [{{signal: {signal}, pointer: /v, {conversion}}}]");
        assert_eq!(shown(&polled(&source, &server, "x").await, signal), expected, "{conversion}");
    }
}

#[test]
fn invalid_descriptions_are_refused_with_a_correction() {
    for (request, signal, help) in [
        ("method: m", "pointer: /height", "begin with /result"),
        ("method: m, params: latest", "pointer: /result", "a JSON list"),
        ("params: '[]'", "pointer: /h", "needs a method"),
        ("chainId: mainnet", "pointer: /h", "where the chain id is"),
        ("", "pointer: /h, unit: Timestamp", "does not give the unit"),
        ("", "pointer: /h, unit: Length, equals: x", "at most one"),
    ] {
        let source = format!("httpJson: {{port: 1, path: /, {request}}}, signals: [{{signal: head, {signal}}}]");
        assert!(compiled(&source).unwrap_err().help.contains(help), "{source}");
    }
}

/// The fields are those of NEAR's RPC documentation, protocol version 73.
#[tokio::test]
async fn probe_reads_the_example_and_fails_on_what_does_not_fit() {
    for (chain, peers, code, expected) in [
        ("mainnet", json!({"result": {"active_peers": [{}, {}, {}]}}), 0, "peers 3"),
        ("testnet", json!({"result": {"active_peers": []}}), 1, "belongs to chain testnet"),
        ("mainnet", json!({"result": {}}), 1, "/result/active_peers: not in the document"),
        ("mainnet", json!({"error": {"code": -32601}}), 1, "no method network_info"),
    ] {
        let sync =
            json!({"latest_block_height": 187, "syncing": false, "latest_block_time": "2025-02-12T22:10:10.53Z"});
        let status = json!({"result": {"chain_id": chain, "sync_info": sync}});
        let server = Server::start(move |method| {
            Reaction::Send(ok(if method == "status" { &status } else { &peers }.to_string()))
        })
        .await;
        let mut probe = tokio::process::Command::new(env!("CARGO_BIN_EXE_mainstay"));
        let output = probe
            .args(["probe", "--timeout", "60", "--spec", "examples/near/near.yaml", &server.url("")])
            .output()
            .await
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(output.status.code() == Some(code) && text.contains(expected), "{output:?}");
    }
}

#[tokio::test]
async fn broken_node_does_not_look_healthy() {
    let health = "httpJson: {port: 1, path: /}, signals: [{signal: client_ready, pointer: /up}]";
    let call = "httpJson: {port: 1, path: /, method: m}, signals: [{signal: head, pointer: /result}]";
    let renamed = "scrape: {port: 1}, signals: [{signal: head, metric: height}]";
    let peers =
        "substrate_sub_libp2p_peers_count{chain=\"x\"} 0\nsubstrate_sub_libp2p_peers_count{chain=\"relay\"} 41\n";
    for (source, status, body, signal, expected) in [
        (health, 503, r#"{"up":false}"#, "client_ready", "0"),
        (
            health,
            503,
            r#"{"message":"no upstream"}"#,
            "reachable",
            r#"unusable answer: HTTP 503: {"message":"no upstream"}"#,
        ),
        (call, 200, r#"{"result":0,"error":"db closed"}"#, "head", "unusable answer: RPC error: db closed"),
        (renamed, 200, "block_height 7\n", "head", "unusable answer: its metric is not on the page"),
        ("scrape: {port: 1, reads: Substrate}", 200, peers, "peers", "0"),
    ] {
        let server = Server::start(move |_| Reaction::Send(answer(status, body))).await;
        assert_eq!(shown(&polled(source, &server, "x").await, signal), expected, "{body}");
    }
}
