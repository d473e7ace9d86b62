//! The fields of every command's JSON output, and their types.

use std::{collections::BTreeSet, fmt::Write, fs};

use axum::{Router, routing::get};
use mainstay_test_support::repository;
use serde_json::Value;
use tokio::net::TcpListener;

use super::mainstay;

/// Compares the fields of `documents` with the snapshot of this name.
pub fn assert_fields<'a>(name: &str, documents: impl IntoIterator<Item = &'a Value>) {
    let mut lines = BTreeSet::new();
    for document in documents {
        fields("", document, &mut lines);
    }
    // A field that was only seen to be null may have a value.
    let has_value = |path: &str| {
        lines.iter().filter_map(|line| line.strip_prefix(path)).any(|rest| rest.starts_with([':', '.', '[']))
    };
    let shown: Vec<_> = lines.iter().map(String::as_str).filter(|line| !has_value(line)).collect();
    insta::assert_snapshot!(name, shown.join("\n"));
}

/// A line for each value: its path, and its type unless it is null or empty.
fn fields(path: &str, value: &Value, lines: &mut BTreeSet<String>) {
    let line = match value {
        Value::Object(map) => {
            map.iter().for_each(|(name, value)| fields(&format!("{path}.{name}"), value, lines));
            path.to_owned()
        }
        Value::Array(list) => {
            for value in list {
                fields(&format!("{path}[]"), value, lines);
            }
            format!("{path}[]")
        }
        Value::Null => path.to_owned(),
        Value::Bool(_) => format!("{path}: boolean"),
        Value::Number(_) => format!("{path}: number"),
        Value::String(_) => format!("{path}: string"),
    };
    lines.insert(line);
}

fn output(arguments: &[&str]) -> Value {
    serde_json::from_str(&mainstay(arguments.iter().chain(&["--output", "json"]))).expect("JSON")
}

#[test]
fn replay_keeps_its_fields() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("remediation.json");
    let mut replayed = Vec::new();
    for object in super::stored::kept("042b77b", "noderemediations") {
        if object["spec"]["decision"] != "" {
            fs::write(&file, object.to_string()).expect("a file");
            replayed.push(output(&["replay", file.to_str().expect("a path")]));
        }
    }
    assert_fields("replay", &replayed);
}

#[test]
fn simulate_keeps_its_fields() {
    let mut simulated = output(&["simulate", "examples/quickstart.yaml", "--scenario", "wedged", "--for", "1h"]);
    // Which guards block depends on the presets.
    for target in simulated["targets"].as_array_mut().expect("targets") {
        let blocked = target["heldMilliseconds"].as_object_mut().expect("times by guard");
        *blocked = blocked.values().map(|time| ("GUARD".to_owned(), time.clone())).collect();
    }
    assert_fields("simulate", [&simulated]);
}

#[test]
fn slashing_replay_keeps_its_fields() {
    let recorded = fs::read_to_string(repository("tests/kept/042b77b/signatures.csv")).expect("a recording");
    let lines: Vec<_> = recorded.lines().collect();
    let folder = tempfile::tempdir().expect("a folder");
    let with_gap = folder.path().join("signatures.csv");
    fs::write(&with_gap, [&lines[..60], &lines[190..]].concat().join("\n")).expect("a file");
    let replayed =
        output(&["simulate", with_gap.to_str().expect("a path"), "--slashing", "window=40,min-signed=0.5"]);
    assert_fields("simulate-slashing", [&replayed]);
}

#[test]
fn report_keeps_its_fields() {
    let (journal, recording) = ("examples/report/journal.json", "reachable=examples/report/reachable.csv");
    let month = output(&["report", "--journal", journal, "--recording", recording, "--month", "2026-11"]);
    assert_fields("report", [&month]);
    let remediation = month["incidents"][0]["steps"][0]["remediation"].as_str().expect("a remediation");
    assert_fields("report-incident", [&output(&["report", "--journal", journal, "--incident", remediation])]);
}

#[test]
fn anomalies_keep_their_fields() {
    let mut recording = "time,target,signal,value\n".to_owned();
    for minute in 0..600 {
        let time = jiff::Timestamp::from_second(1_790_000_000 + 60 * minute).expect("a time");
        let _ =
            writeln!(recording, "{time},node-0,mempool,{}", if minute < 590 { 10 + minute % 3 } else { 5_000 });
    }
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("mempool.csv");
    fs::write(&file, recording).expect("a file");
    assert_fields("anomalies", [&output(&["anomalies", file.to_str().expect("a path")])]);
}

#[tokio::test]
async fn probe_keeps_its_fields() {
    let node = Router::new().route("/status", get(async || include_str!("../telemetry/cometbft/status.json")));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(async { axum::serve(listener, node).await });
    let probe = move || output(&["probe", "CometBFT", &url, "--timeout", "60"]);
    let probed = tokio::task::spawn_blocking(probe).await.expect("a probe");
    assert_fields("probe", [&probed]);
}
