//! Commands at an API server that is busy, throttles or does not respond: they give up, and say what to do.

use std::time::Duration;

use futures::future::join_all;
use mainstay_apiserver::{ApiServer, Effect, Fault};
use mainstay_test_support::wait::PATIENCE;
use serde_json::json;

use super::runner::{Cli, listen};

const BUSY: Effect = Effect::Refused(503, None);
const THROTTLED: Effect = Effect::Refused(429, Some(1));
const SILENT: Effect = Effect::Late(PATIENCE.saturating_add(Duration::from_secs(1)));

fn fault(after: u32, times: u32, effect: Effect) -> Fault {
    Fault { method: "", path: String::new(), after, times, effect }
}

/// The binary at a server with these faults, and with the emergency stop of the installation `ops/mainstay`.
async fn cli_with(faults: &[Fault]) -> Cli {
    let server = ApiServer::default();
    server.create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "ops"}})).unwrap();
    let metadata = json!({"name": "mainstay-stop", "namespace": "ops"});
    server.create(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})).unwrap();
    for fault in faults {
        server.faults().inject(fault.clone());
    }
    let mut cli = Cli::new(&listen(server).await, "token");
    cli.installation = "ops/mainstay";
    cli
}

/// In an emergency, API servers are often busy.
#[tokio::test]
async fn stop_at_an_unavailable_api_server_gives_up_and_names_kubectl() {
    let cases = [
        (BUSY, "503 Service Unavailable"),
        (THROTTLED, "429 Too Many Requests: Too Many Requests"),
        (SILENT, "no answer from http://127.0.0.1:"),
    ];
    join_all(cases.map(async |(effect, reason)| {
        let output = cli_with(&[fault(0, u32::MAX, effect)]).await.run(&["stop", "--why", "chain halt"]).await;
        let errors = &output.stderr;
        assert_eq!(output.code, Some(2), "{reason}: {errors}");
        assert!(errors.starts_with("mainstay: waiting for the API server http://127.0.0.1:"), "{errors}");
        assert!(errors.contains(&format!("ops/mainstay: NOT stopped: {reason}")), "{errors}");
        let by_hand =
            "kubectl annotate --field-manager=mainstay-stop configmap mainstay-stop -n ops --overwrite mainstay.dev/stop='chain halt'";
        assert!(errors.contains(by_hand), "{errors}");
    }))
    .await;
}

/// The message cannot name the installations, because the list is missing.
#[tokio::test]
async fn stop_names_kubectl_if_installations_cannot_be_listed() {
    let output = cli_with(&[fault(0, u32::MAX, SILENT)]).await.run(&["stop", "-A", "--why", "x"]).await;
    let by_hand = "kubectl annotate --field-manager=mainstay-stop configmap -l app.kubernetes.io/name=mainstay -A --overwrite mainstay.dev/stop='x'";
    assert!(output.code == Some(2) && output.stderr.contains(by_hand), "{output:?}");
}

#[tokio::test]
async fn stop_succeeds_when_the_api_server_recovers() {
    let output = cli_with(&[fault(0, 1, THROTTLED), fault(1, 1, BUSY)]).await.run(&["stop", "--why", "x"]).await;
    assert!(output.code == Some(0) && output.stdout.starts_with("ops/mainstay: stopped"), "{output:?}");
}

#[tokio::test]
async fn every_command_gives_up_at_a_silent_api_server() {
    let commands: [&[&str]; 9] = [
        &["resume"],
        &["approve", "x"],
        &["request", "restart", "pod-0", "--policy", "x"],
        &["explain", "nhp/x"],
        &["init", "group", "--assert", "new"],
        &["adopt", "group", "--assert", "stopped", "--head", "1"],
        &["failover", "group"],
        &["release", "group", "--pod", "u", "--assert", "off"],
        &["retire"],
    ];
    let cli = cli_with(&[fault(0, u32::MAX, SILENT)]).await;
    for (command, output) in commands.iter().zip(join_all(commands.map(|command| cli.run(command))).await) {
        assert!(output.code == Some(2) && output.stderr.contains("within 10 s"), "{command:?}: {output:?}");
    }
}
