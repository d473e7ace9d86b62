//! `check` and `explain` with files and folders.

use std::{fs, os::unix::fs::symlink};

use serde_json::json;
use tempfile::TempDir;

use super::runner::Cli;

const NETWORK: &str = r#"{"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": "sol"},
    "spec": {"family": "Solana", "chainId": "x", "allowedNamespaces": ["chain"]}}"#;
const POLICY: &str = "apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: nodes, namespace: chain}
spec: {network: sol, role: FullNode, selector: {matchLabels: {app: node}}}
";

/// A folder with these files, and its path.
fn write_folder(files: &[(&str, &str)]) -> (TempDir, String) {
    let folder = TempDir::new().unwrap();
    for (name, text) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let path = folder.path().display().to_string();
    (folder, path)
}

#[tokio::test]
async fn folder_is_read_once_in_order_and_without_other_files() {
    let files = ["z.yaml", "a/deep/b.YML", "a/c.Json", "notes.txt", ".git/x.yaml"].map(|name| (name, "a: ["));
    let (folder, path) = write_folder(&files);
    symlink(folder.path(), folder.path().join("a/loop")).unwrap();
    let output = Cli::without_cluster().run_line(&format!("check {path} -R -f {path}/z.yaml -o json")).await;
    let found = output.parse_json()["findings"]
        .as_array()
        .unwrap()
        .iter()
        .map(|of| of["file"].clone())
        .collect::<Vec<_>>();
    assert_eq!(found, ["a/c.Json", "a/deep/b.YML", "z.yaml"].map(|name| json!(format!("{path}/{name}"))));
    assert_eq!(output.code, Some(1));
}

#[tokio::test]
async fn folder_without_manifests_is_an_error() {
    let (_folder, path) = write_folder(&[("README.md", "")]);
    for command in ["check", "explain", "explain -f"] {
        let output = Cli::without_cluster().run_line(&format!("{command} {path}")).await;
        output.assert_complains(2, "has no .yaml, .yml or .json file");
    }
}

#[tokio::test]
async fn policy_finds_its_network_in_another_file() {
    let (_folder, path) = write_folder(&[("policy.yaml", POLICY), ("networks/sol.json", NETWORK)]);
    let cli = Cli::without_cluster();
    for paths in [
        path.clone(),
        format!("{path}/policy.yaml {path}/networks"),
        format!("-f {path}/networks -f {path}/policy.yaml"),
    ] {
        let output = cli.run_line(&format!("explain {paths} -o json")).await;
        assert!(
            output.parse_json()["spec"]["telemetry"][0]["solana"].is_object() && output.stderr.is_empty(),
            "{output:?}"
        );
    }
    cli.run_line(&format!("explain {path}/policy.yaml")).await.assert_complains(0, "has no Network sol");
    fs::write(format!("{path}/policy.yaml"), POLICY.replace("namespace: chain", "namespace: other")).unwrap();
    cli.run_line(&format!("check {path}")).await.assert_prints(0, "allowedNamespaces");
}

#[tokio::test]
async fn several_policies_are_a_list_in_json_and_documents_in_yaml() {
    let second = POLICY.replace("nodes", "more").replace("app: node", "app: more");
    let (_folder, path) = write_folder(&[("a.yaml", POLICY), ("b.yaml", &second), ("c.json", NETWORK)]);
    let cli = Cli::without_cluster();
    let list = cli.run_line(&format!("explain {path} -o json")).await.parse_json();
    assert_eq!((&list["kind"], &list["items"][1]["metadata"]["name"]), (&json!("List"), &json!("more")));
    let yaml = cli.run_line(&format!("explain {path} -o yaml")).await.stdout;
    let documents: Vec<serde_json::Value> =
        yaml.split("---\n").map(|text| serde_yaml::from_str(text).unwrap()).collect();
    assert_eq!(json!(documents), list["items"]);
}

#[tokio::test]
async fn duplicate_key_has_advice_for_users() {
    let (_folder, path) = write_folder(&[("a.yaml", "kind: A\nkind: B\n")]);
    let cli = Cli::without_cluster();
    let output = cli.run_line(&format!("check {path}")).await;
    output.assert_prints(1, "a.yaml:2: not YAML: the key `kind` occurs twice: remove one");
    let output = cli.run_line(&format!("explain {path} -o json")).await;
    assert_eq!(output.assert_complains(1, "occurs twice").stdout, "", "stdout is for data");
}

#[tokio::test]
async fn colour_is_only_on_request_in_a_pipe_and_never_from_a_file() {
    let (_folder, path) = write_folder(&[("a.yaml", &POLICY.replace("role:", "\"\\e[35m\": 1, role:"))]);
    let mut cli = Cli::without_cluster();
    for flags in ["", "--color auto", "--color never", "--color always -o json"] {
        let output = cli.run_line(&format!("check {path} {flags}")).await;
        assert!(output.code == Some(1) && !output.stdout.contains('\u{1b}'), "{output:?}");
    }
    cli.variables = &[("NO_COLOR", "1")];
    let output = cli.run_line(&format!("check {path} --color always")).await;
    output.assert_prints(1, "\u{1b}[31m").assert_prints(1, "\u{1b}[0m\n").assert_prints(1, "[35m");
    assert!(!output.stdout.contains("\u{1b}[35m"), "{output:?}");
}
