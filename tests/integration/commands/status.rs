//! `mainstay status` as data, in colour, and with `--watch`.

use std::{process::Stdio, time::Duration};

use mainstay_apiserver::{Effect, Fault};
use mainstay_test_support::wait::PATIENCE;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    time::{sleep, timeout},
};

use super::fleet::{HUNG, ObservedFleet};

#[tokio::test(start_paused = true)]
async fn status_has_what_needs_attention_as_data_and_in_colour() {
    let ObservedFleet { cli, operator, fleet: _fleet } = ObservedFleet::start(1).await;
    operator.kill();
    let output = cli.run_line("status -n default -A -o json").await;
    let status = output.parse_json();
    assert_eq!(
        (output.code, &status["ok"], &status["networks"][0]["targets"]["healthy"]),
        (Some(1), &json!(false), &json!(2))
    );
    let hung = status["attention"].as_array().unwrap().iter().find(|of| of["name"] == HUNG).unwrap();
    assert_eq!((&hung["state"], &hung["action"]["state"]), (&json!("Unhealthy"), &json!("blocked")));
    cli.run_line("status -n default -o yaml").await.assert_prints(1, "\ntargets: 0\n");
    assert_eq!(cli.run_line("-n default status -o json").await.parse_json()["networks"], json!([]));
    cli.run_line("status --color always").await.assert_prints(1, "\u{1b}[31mfull-nodes-1  Unhealthy");
    cli.run_line("status").await.assert_prints(1, "\nfull-nodes-1  Unhealthy");
}

#[tokio::test(start_paused = true)]
async fn watch_prints_only_changes_and_survives_failed_reads() {
    let ObservedFleet { cli, operator, fleet } = ObservedFleet::start(1).await;
    operator.kill();
    let mut command = cli.command(&["status", "-w", "-o", "json"]);
    let mut watch = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut statuses = BufReader::new(watch.stdout.take().unwrap()).lines();
    let mut complaints = BufReader::new(watch.stderr.take().unwrap()).lines();
    let mut read_status = async || -> Value {
        serde_json::from_str(&timeout(PATIENCE, statuses.next_line()).await.unwrap().unwrap().unwrap()).unwrap()
    };
    let mut wait_for_complaint = async |words: &str| {
        while !timeout(PATIENCE, complaints.next_line()).await.unwrap().unwrap().unwrap().contains(words) {}
    };
    assert_eq!(read_status().await["networks"].as_array().unwrap().len(), 1);

    let effect = Effect::Refused(500, None);
    let fault = Fault { method: "", path: "nodehealthpolicies".into(), after: 0, times: u32::MAX, effect };
    fleet.cluster.api.faults().inject(fault);
    wait_for_complaint("trying again").await;
    fleet.cluster.api.faults().clear();
    wait_for_complaint("can be read again").await;
    // Time for a read that finds nothing new.
    sleep(Duration::from_secs(3)).await;
    fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": "new"},
        "spec": {"family": "CometBFT", "chainId": "new-1", "allowedNamespaces": ["chain"]}}));
    assert_eq!(read_status().await["networks"].as_array().unwrap().len(), 2);
}
