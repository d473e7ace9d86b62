//! The command itself: with files, and through the port forwards of the API server in memory.

use std::{fs, path::Path, process::Output};

use mainstay_demo::Stage;
use mainstay_resources::crds;
use mainstay_test_support::repository;
use tokio::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_mainstay");

async fn run(kubeconfig: &Path, arguments: &[&str]) -> (Option<i32>, String, String) {
    let Output { status, stdout, stderr } =
        Command::new(PROGRAM).args(arguments).env("KUBECONFIG", kubeconfig).output().await.unwrap();
    (status.code(), String::from_utf8(stdout).unwrap(), String::from_utf8(stderr).unwrap())
}

#[tokio::test]
async fn output_for_all_fleets_passes_check_without_a_cluster() {
    let (folder, fleets) = (tempfile::tempdir().unwrap(), repository("tests/integration/discovery/fleets"));
    let (missing, file) = (folder.path().join("missing"), folder.path().join("found.yaml"));
    let (code, found, table) = run(&missing, &["discover", "-n", "chain", "-f", fleets.to_str().unwrap()]).await;
    assert_eq!((code, found.matches("kind: NodeHealthPolicy").count()), (Some(0), 20), "{table}");
    fs::write(&file, found).unwrap();
    let (code, findings, _) = run(&missing, &["check", file.to_str().unwrap()]).await;
    assert!(code == Some(0) && !findings.contains("select the same pods"), "{findings}");

    let geth = &super::read_objects(&super::read_fleet("ethpandaops-geth"))[0];
    let list = serde_json::json!({"kind": "StatefulSetList", "items": [{"metadata": geth["metadata"], "spec": geth["spec"]}]});
    for text in [format!("[{geth}]"), list.to_string(), format!("{{}}\n{geth:#}")] {
        fs::write(&file, &text).unwrap();
        assert_eq!(run(&missing, &["discover", file.to_str().unwrap()]).await.0, Some(0), "{text}");
    }
    // Some charts render a key twice.
    fs::write(&file, "kind: Service\nmetadata: {name: a, name: a}").unwrap();
    assert_eq!(run(&missing, &["discover", file.to_str().unwrap()]).await.0, Some(1));
    fs::write(&file, "kind: [").unwrap();
    let (code, found, error) = run(&missing, &["discover", file.to_str().unwrap()]).await;
    assert!(code == Some(2) && found.is_empty() && error.contains("found.yaml"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pods_are_asked_through_the_api_server_and_existing_policies_stay() {
    let mut stage = Stage::set(PROGRAM.into(), crds::all(), None).await.unwrap();
    stage.healthy().await.unwrap();
    let (code, found, table) = run(&stage.kubeconfig(), &["discover"]).await;
    assert_eq!((code, found.as_str()), (Some(0), ""), "{table}");

    let (_, found, table) = run(&stage.kubeconfig(), &["discover", "--include-existing"]).await;
    let words = |start| {
        table
            .lines()
            .map(|row| row.split_whitespace().collect::<Vec<_>>().join(" "))
            .any(|row| row.starts_with(start))
    };
    for row in [
        "demo full-nodes 5 CometBFT demo-1 FullNode rpc answer",
        "demo validators 4 CometBFT demo-1 Validator rpc answer",
        "demo geth 2 execution client evm-1337 FullNode rpc answer",
        "demo hermes 1 Hermes demo-1 Relayer metrics answer",
    ] {
        assert!(words(row), "{row}:\n{table}");
    }
    assert!(
        found.contains("  chainId: demo-1\n  blockTime: 1s\n")
            && found.contains("  chainId: \"1337\"\n  blockTime: 2s\n"),
        "{found}"
    );
}
