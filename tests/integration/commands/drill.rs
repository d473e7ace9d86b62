//! `mainstay drill`: its exit codes, its outputs, and the user's own policy.

use std::{
    fs,
    process::{Command, Stdio},
};

use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

use crate::commands::runner::{Cli, PROGRAM};

const DRILLS: &str = "
{name: hung, about: a, workloads: [{name: nodes, pods: 3}], events: [{fault: hung, endedBy: [restart]}], expect: repair, for: 6m}
---
{name: other-family, about: b, network: {family: Solana}, workloads: [{name: node}], events: [{fault: hung}], expect: wait}
";

const POLICY: &str = "
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: mine}
spec: {family: EthereumExecution, chainId: '10', blockTime: 2s, allowedNamespaces: [mine]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: impatient, namespace: mine}
spec:
  network: mine
  role: FullNode
  mode: Observe
  selector: {matchLabels: {app: geth}}
  telemetry:
  - {name: rpc, execution: {port: http, path: /rpc}}
  - {name: disk, httpJson: {port: 80, path: /disk}, signals: [{signal: disk_used_ratio, pointer: /used}]}
  rules:
  - {name: preset/silent, signal: reachable, below: 1, for: 20s}
  - {name: full, signal: disk_used_ratio, above: '0.9', for: 1m}
  remediation: {restart: {}}
";

/// The exit code, stdout and stderr.
fn drill(arguments: &[&str]) -> (i32, String, String) {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("drills.yaml"), DRILLS).unwrap();
    fs::write(folder.path().join("policy.yaml"), POLICY).unwrap();
    let unwatched = "{name: unseen, about: a, workloads: [{name: n, watched: false}], events: [{fault: hung}], expect: wait, for: 5s}";
    fs::write(folder.path().join("unwatched.yaml"), unwatched).unwrap();
    let full =
        "{name: full, about: a, workloads: [{name: n, pods: 2}], expect: alert, causes: [DiskFull], for: 1m,
        events: [{fault: {crashLoop: {message: no space left on device}}}]}";
    fs::write(folder.path().join("full-disk.yaml"), full).unwrap();
    let output = Command::new(PROGRAM).arg("drill").args(arguments).current_dir(folder.path()).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn own_policy_replaces_the_preset_without_what_is_not_simulated() {
    let (code, stdout, stderr) = drill(&["drills.yaml", "--policy", "policy.yaml", "-o", "json"]);
    assert_eq!(code, 0, "{stdout}{stderr}");
    let report = &serde_json::from_str::<Value>(&stdout).unwrap()["drills"][0];
    assert_eq!(report["outcome"], "repaired");
    assert!(report["times"]["restart"].as_u64().unwrap() < 60, "{report}");
    for note in ["the source disk of the policy impatient", "the rule full", "skipped 1 of 2 drills"] {
        assert!(stderr.contains(note), "{stderr}");
    }
}

#[test]
fn failed_drill_exits_with_1_and_an_unknown_one_with_2() {
    let (code, stdout, _) = drill(&["unwatched.yaml"]);
    assert!(
        code == 1 && stdout.contains("fault of n-0: hung") && stdout.ends_with("1 silent; 1 of 1 failed\n"),
        "{stdout}"
    );
    let (code, _, stderr) = drill(&["typo"]);
    assert!(code == 2 && stderr.contains("mainstay drill --list"), "{stderr}");
}

#[test]
fn cause_that_only_the_log_has_is_lost_with_the_default_rights() {
    let (code, stdout, _) = drill(&["full-disk.yaml"]);
    assert!(code == 0 && stdout.contains("page (DiskFull)"), "{stdout}");
    let (code, stdout, _) = drill(&["full-disk.yaml", "--default-rights"]);
    assert!(code == 1 && !stdout.contains("DiskFull"), "{stdout}");
}

#[tokio::test]
async fn dashboard_of_a_drill_has_a_switched_upstream_and_its_restarted_client_as_one_incident() {
    let mut command = Cli::without_cluster().command(&["drill", "relayer-upstream-stalls", "--dashboard=0"]);
    let mut drill = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let (mut typed, mut printed) =
        (drill.stdin.take().unwrap(), BufReader::new(drill.stdout.take().unwrap()).lines());
    let mut read = async |prefix: &str| loop {
        if let Some(rest) = printed.next_line().await.unwrap().expect(prefix).strip_prefix(prefix) {
            break rest.to_owned();
        }
    };
    let url = read("In a browser: ").await + "/api/";
    mainstay_net::tls::install();
    for (step, pause, lasting) in [("50s\n", "paused at 50s", 1), ("10m\n", "paused at 650s", 0)] {
        typed.write_all(step.as_bytes()).await.unwrap();
        read(pause).await;
        let page: Value = serde_json::from_str(&reqwest::get(&url).await.unwrap().text().await.unwrap()).unwrap();
        assert_eq!(page["attention"].as_array().unwrap().len(), lasting, "{page:#}");
        let [incident] = &page["incidents"].as_array().unwrap()[..] else { panic!("{page:#}") };
        let steps = incident["steps"].as_array().unwrap().iter().map(|step| &step["step"]);
        assert_eq!(steps.take(3).collect::<Vec<_>>(), ["reroute", "switchUpstream", "restart"]);
    }
    drop(typed);
    assert!(drill.wait().await.unwrap().success());
}
