//! Three teams that the network does not allow: one with many policies and pods, one whose nodes would vote, and one whose
//! node claims to sign with another team's key. Nothing changes for the others.

use std::{
    collections::BTreeSet,
    fs,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use mainstay_demo::serve_node;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::api_server::{
    alerts::{Heard, create_signers, listen, set_ready},
    group::{GROUP, Group, SOON},
    operator::Cluster,
    stage::{NAMESPACE, create, get},
    validator::address,
};

const INIT: [&str; 6] = ["init", "val", "-n", NAMESPACE, "--assert", "the key was made today"];
const NETWORK: &str = "/apis/mainstay.dev/v1alpha1/networks/demo";
const SIGNERS: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/nodehealthpolicies/signers";
const POLICIES: usize = 50;
const PODS: usize = 100;

fn policy(namespace: &str, name: &str, role: &str, labels: &Value) -> Value {
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"network": "demo", "role": role, "selector": {"matchLabels": labels}, "mode": "Observe",
            "notify": ["team"], "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}})
}

async fn pod(group: &Group, namespace: &str, name: &str, port: u16) {
    let object = json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": namespace, "labels": {"app": "node"}},
        "spec": {"nodeName": "none", "containers": [
            {"name": "node", "image": "node", "ports": [{"name": "rpc", "containerPort": port}]}]}});
    create(&group.stage.server.client, &object).await;
    let ip = address().to_string();
    let status = json!({"status": {"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}]}});
    group.patch(&format!("/api/v1/namespaces/{namespace}/pods/{name}/status"), &status).await;
}

/// Resident memory in MiB.
fn resident(pid: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.split_whitespace().next().unwrap().parse::<u64>().unwrap() / 1024
}

/// Waits until a policy is not evaluated, and returns why.
async fn excluded(group: &Group, namespace: &str, name: &str) -> String {
    let path = format!("/apis/mainstay.dev/v1alpha1/namespaces/{namespace}/nodehealthpolicies/{name}");
    let begun = Instant::now();
    loop {
        let object = get(&group.stage.server.client, &path).await.unwrap();
        let conditions = object["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let found = conditions.iter().find(|of| of["type"] == "Ready" && of["reason"] == "NotAllowed");
        if let Some(found) = found {
            return found["message"].as_str().unwrap().to_owned();
        }
        assert!(begun.elapsed() < SOON, "{object}\n{}", group.stage.server.log());
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Whether the second allowed team has two healthy targets and an unhealthy one.
async fn one_is_unhealthy(group: &Group) -> bool {
    let counts = get(&group.stage.server.client, SIGNERS).await.unwrap()["status"]["counts"].take();
    counts["targets"] == 3 && counts["healthy"] == 2 && counts["unhealthy"] == 1
}

/// The pod and the state of the alerts so far; an active alert may be repeated.
fn alerts(heard: &Heard) -> BTreeSet<String> {
    let heard = heard.lock().unwrap();
    let pages = heard.iter().filter(|body| body["severity"] == "page");
    let text = |body: &Value| {
        let about = body["labels"]["pod"].as_str().or(body["title"].as_str());
        format!("{} {}", about.unwrap(), body["state"].as_str().unwrap())
    };
    pages.map(text).collect()
}

/// Waits for an alert, and for the health that goes with it.
async fn until_alert(group: &Group, heard: &Heard, wanted: &str) {
    let begun = Instant::now();
    while !alerts(heard).contains(wanted) || !one_is_unhealthy(group).await {
        assert!(begun.elapsed() < SOON, "no {wanted}: {heard:?}\n{}", group.stage.server.log());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn teams_that_a_network_does_not_allow_change_nothing_for_others() {
    let mut group = Group::new().await;
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    let admin = group.stage.server.client.clone();
    // A second allowed team, with an active alert. The strangers name its sink too; the group does not.
    let cluster = Cluster(&group.stage.server);
    group.patch(NETWORK, &json!({"spec": {"allowedNamespaces": [NAMESPACE, "default"]}})).await;
    create_signers(&cluster, "demo", &["team"]).await;
    set_ready(&cluster, "signer-0", false).await;
    let (url, heard) = listen().await;
    let config = json!({"sinks": {"team": {"webhook": {"url": url}}}});
    let operator = group.stage.server.operator_of_groups_with(&config);
    group.ordered(&INIT).await;
    group.signs("a", 1).await;
    group.says("DuplicateKey", "False OnlyHere").await;
    until_alert(&group, &heard, "signer-0 firing").await;
    let before = resident(operator.pid());

    // Counts the probes of the strangers' pods.
    let listener = TcpListener::bind((address(), 0)).await.unwrap();
    let (port, asked) = (listener.local_addr().unwrap().port(), Arc::new(AtomicUsize::new(0)));
    let counted = Arc::clone(&asked);
    tokio::spawn(async move {
        while listener.accept().await.is_ok() {
            counted.fetch_add(1, Ordering::SeqCst);
        }
    });
    for namespace in ["crowd", "voter", "copier"] {
        let object = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}});
        create(&admin, &object).await;
    }
    for index in 0..PODS {
        pod(&group, "crowd", &format!("node-{index}"), port).await;
    }
    for index in 0..POLICIES {
        create(&admin, &policy("crowd", &format!("p{index}"), "FullNode", &json!({"app": "node"}))).await;
    }
    // Its node reports a height of this chain, and would be the only vote.
    let listener = TcpListener::bind((address(), 0)).await.unwrap();
    pod(&group, "voter", "node", listener.local_addr().unwrap().port()).await;
    tokio::spawn(serve_node(listener));
    create(&admin, &policy("voter", "p", "FullNode", &json!({"app": "node"}))).await;
    // Its node reports the key of the group.
    pod(&group, "copier", "node", group.node.port).await;
    create(&admin, &policy("copier", "p", "Validator", &json!({"app": "node"}))).await;

    for (namespace, name) in [("crowd", "p49"), ("voter", "p"), ("copier", "p")] {
        let why = excluded(&group, namespace, name).await;
        assert!(why.contains(&format!("network demo does not allow namespace {namespace}")), "{why}");
    }
    // Longer than the interval at which signers are asked for their keys.
    tokio::time::sleep(Duration::from_secs(20)).await;
    assert_eq!(asked.load(Ordering::SeqCst), 0, "no pod of theirs is polled");
    group.says("DuplicateKey", "False OnlyHere").await;
    group.says("Ready", "True Held").await;
    let network = get(&admin, NETWORK).await.unwrap();
    assert!(network["status"]["referenceHead"].is_null(), "{network}");
    let after = resident(operator.pid());
    assert!(after < 128, "{before} MiB before, {after} MiB after");

    assert!(one_is_unhealthy(&group).await, "{:?}", get(&admin, SIGNERS).await);
    assert_eq!(alerts(&heard), BTreeSet::from(["signer-0 firing".to_owned()]));
    // Alerts still end and begin.
    set_ready(&cluster, "signer-0", true).await;
    set_ready(&cluster, "signer-1", false).await;

    // The failover of the group still works.
    group.kill("a");
    group.delete_by_force("a").await;
    group.signs("b", 2).await;
    group.chain.has_no_conflict();
    until_alert(&group, &heard, "signer-0 resolved").await;
    until_alert(&group, &heard, "signer-1 firing").await;
}
