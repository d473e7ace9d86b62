//! `mainstay simulate`.

use std::{fs, process::Command};

use tempfile::TempDir;

use super::runner::PROGRAM;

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
