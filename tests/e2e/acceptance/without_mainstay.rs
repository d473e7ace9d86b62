//! Clients keep their pods when Mainstay is stopped or uninstalled. It runs last and alone, and installs Mainstay again.

use std::{fs, path::Path, process::Command, time::Duration};

use mainstay_test_support::{
    cluster::{
        control::{apply, get, helm, kubectl, state, uninstall, wait_for, wait_for_rollout},
        scenario::Scenario,
    },
    repository,
};
use serde_json::json;

use super::{
    chains::start_nodes, one_process::Outage, readme::follow_readme, repeated::Repeated, scenario::start_empty,
};

const LABEL: &str = "mainstay.dev/in-rotation";

/// What it prints, also if it fails.
fn run_mainstay(scenario: &Scenario, args: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
    let output = command
        .args(args)
        .args(["-n", &scenario.namespace])
        .env("KUBECONFIG", state().join("kubeconfig"))
        .output();
    String::from_utf8(output.expect("the command").stdout).expect("text")
}

fn count_endpoints(namespace: &str, service: &str) -> usize {
    let slices = get(&["-n", namespace, "endpointslices", "-l", &format!("kubernetes.io/service-name={service}")]);
    let endpoints =
        slices["items"].as_array().into_iter().flatten().filter_map(|slice| slice["endpoints"].as_array());
    endpoints.flatten().filter(|endpoint| endpoint["conditions"]["ready"] == true).count()
}

fn roll(scenario: &Scenario) {
    scenario.kubectl(&["rollout", "restart", "statefulset/full"]);
    scenario.kubectl(&["rollout", "status", "statefulset/full", "--timeout=300s"]);
    wait_for("both new pods to serve", || (count_endpoints(&scenario.namespace, "rpc") == 2).then_some(()));
}

/// As Argo CD and Flux do.
fn apply_folder_by_force(scenario: &Scenario, git: &Path) {
    scenario.kubectl(&["apply", "--server-side", "--force-conflicts", "-k", &git.to_string_lossy()]);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn clients_have_endpoints_through_rollouts_while_mainstay_is_stopped_and_after_its_uninstall() {
    let (scenario, _sink) = start_empty("without-mainstay");
    let (namespace, system) = (scenario.namespace.clone(), scenario.system.as_str());
    start_nodes(&namespace, "cometbft", 1, 2, &[]);
    let git = tempfile::tempdir().expect("a folder");
    let write = |file: &str, text: String| fs::write(git.path().join(file), text).expect("a file");
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "rpc"},
        "spec": {"selector": {"set": "full"}, "ports": [{"name": "rpc", "port": 26657}]}});
    write("service.json", service.to_string());
    write("kustomization.yaml", "resources: [service.json]".into());
    apply_folder_by_force(&scenario, git.path());
    wait_for("endpoints", || (count_endpoints(&namespace, "rpc") == 2).then_some(()));
    let clients =
        Repeated::start(Duration::from_millis(500), move || assert_ne!(count_endpoints(&namespace, "rpc"), 0));

    let discovered = follow_readme(&scenario, &[]);
    fs::create_dir(git.path().join("mainstay")).expect("a folder");
    write("mainstay/kustomization.yaml", run_mainstay(&scenario, &["discover", "--patches"]));
    write("kustomization.yaml", "{resources: [service.json], components: [mainstay]}".into());
    apply_folder_by_force(&scenario, git.path());
    assert_eq!(get(&["-n", &scenario.namespace, "service", "rpc"])["spec"]["selector"][LABEL], "true");

    let outage = Outage::begin();
    roll(&scenario);
    let says_first =
        |words: &str| run_mainstay(&scenario, &["status"]).lines().next()?.contains(words).then_some(());
    wait_for("the warning of `status`", || says_first("has no leader"));
    drop(outage);
    wait_for_rollout(system).expect("Mainstay");

    // As in an installation from before the admission policy.
    let binding = format!("mutatingadmissionpolicybinding/mainstay-in-rotation.{}.full", scenario.namespace);
    kubectl(&["delete", &binding]).expect("a binding");
    let values = git.path().join("values.json");
    fs::write(&values, helm(&["get", "values", "mainstay", "-n", system, "-o", "json"]).expect("values"))
        .expect("a file");
    uninstall(system).expect_err("a refusal");
    let log = kubectl(&["-n", system, "logs", "job/mainstay-retire"]).expect("a log");
    assert!(log.contains(&format!("new pods join the Service {}/", scenario.namespace)), "{log}");
    let bindings =
        discovered.split("---\n").filter(|document| document.contains("MutatingAdmissionPolicyBinding"));
    apply(&bindings.collect::<Vec<_>>().join("---\n")).expect("the binding");

    uninstall(system).expect("an uninstall");
    roll(&scenario);
    wait_for("the warning of `status`", || says_first("has no leader"));
    clients.stop();

    scenario.kubectl(&["label", "pods", "-l", "set=full", &format!("{LABEL}-")]);
    let status = run_mainstay(&scenario, &["status"]);
    assert!(status.contains("/rpc is empty") && status.contains("The warning above needs you now"), "{status}");

    let (chart, values) = (repository("charts/mainstay"), values.to_string_lossy());
    helm(&["install", "mainstay", &chart.to_string_lossy(), "-n", system, "-f", &values])
        .expect("an installation");
    wait_for_rollout(system).expect("Mainstay");
}
