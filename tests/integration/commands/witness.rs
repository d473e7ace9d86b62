//! `mainstay witness` with its files. `operator::witnesses` tests what several parties conclude.

use std::{fs, process::Stdio};

use axum::{Router, routing::get};
use mainstay_test_support::wait::until;
use serde_json::json;
use tokio::{net::TcpListener, process::Command};

use super::runner::PROGRAM;

#[tokio::test]
async fn witness_creates_its_key_and_publishes_signed_statements() {
    let folder = tempfile::tempdir().unwrap();
    let witness = |arguments: &[&str]| {
        let mut command = Command::new(PROGRAM);
        command.args(["witness", "--key", "party.key"]).args(arguments).current_dir(folder.path());
        command.kill_on_drop(true);
        command
    };
    let printed = witness(&["--print-key"]).output().await.unwrap();
    let key = String::from_utf8(printed.stdout).unwrap().trim().to_owned();
    assert!(printed.status.success() && key.len() == 64, "{key}");

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, Router::new().route("/heartbeat", get(async || "ok"))).await });
    let party = |name: &str, key: &str| json!({"name": name, "url": format!("{url}/{name}"), "keys": [key]});
    let parties = [party("own", &key), party("second", &"2".repeat(64)), party("third", &"3".repeat(64))];
    let network = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": "cosmos"},
        "spec": {"family": "CometBFT", "chainId": "demo-1", "allowedNamespaces": ["default"],
            "witnesses": {"parties": parties, "heartbeats": [format!("{url}/heartbeat")]}}});
    fs::write(folder.path().join("network.json"), network.to_string()).unwrap();

    let mut running = witness(&["network.json", "--publish", "own.jsonl"]).stdout(Stdio::null()).spawn().unwrap();
    until("a statement about the heartbeat is published", || {
        assert_eq!(running.try_wait().unwrap(), None, "the witness has ended");
        let published = fs::read_to_string(folder.path().join("own.jsonl")).unwrap_or_default();
        published.lines().any(|line| line.contains("/heartbeat") && line.contains("\"signature\""))
    })
    .await;
}
