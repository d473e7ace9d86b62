//! `mainstay simulate`.

use std::{fmt::Write as _, fs, process::Command};

use tempfile::TempDir;

use super::runner::{Cli, PROGRAM};

const LONE_NETWORK: &str = "
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: gaia}
spec: {family: CometBFT, chainId: gaia-1, allowedNamespaces: [chain]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: nodes, namespace: chain}
spec: {network: gaia, role: FullNode, mode: Enforce, selector: {matchLabels: {app: gaia}}}
";

#[test]
fn simulate_says_what_the_policy_could_not_do() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("policy.yaml");
    fs::write(&file, LONE_NETWORK).unwrap();
    let arguments = ["simulate", file.to_str().unwrap(), "--scenario", "hung", "--for", "10m"];
    let output = Command::new(PROGRAM).args(arguments).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{stderr}");
    for limitation in ["no sink receives notices or alerts", "Network/gaia has no references"] {
        assert!(stderr.contains(limitation), "{stderr}");
    }
}

#[tokio::test]
async fn recording_is_shown_with_its_dates() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().display();
    fs::write(folder.path().join("policy.yaml"), LONE_NETWORK).unwrap();
    let mut csv = "time,target,signal,value\n".to_owned();
    for minute in 0..130 {
        writeln!(csv, "{},gaia-0,head,{}", 1_767_571_200 + 60 * minute, 1_000 + 10 * minute).unwrap();
    }
    fs::write(folder.path().join("heads.csv"), csv).unwrap();
    let line = format!("simulate {path} --recording {path}/heads.csv --svg {path}/heads.svg");
    let output = Cli::without_cluster().run_line(&line).await;
    output.assert_prints(0, "\n1 target from 2026-01-05T00:00:00Z for 2 h ").assert_prints(0, "\n2026-01-05T00:0");
    assert!(fs::read_to_string(folder.path().join("heads.svg")).unwrap().contains(">01-05 00:00<"));
}
