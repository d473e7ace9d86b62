//! Three teams that the network does not allow: one with many policies and pods, one whose nodes would vote, and one whose
//! node claims to sign with another team's key. Nothing changes for the others.

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use axum::{Json, Router};
use mainstay_test_support::{
    requests::{create, get, path_of, wait_for_condition},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{GROUP, NAMESPACE, NETWORK},
    installation::create_namespace,
    operator::Flags,
    orders::INIT,
    pods::{self, ALERTING_POLICY, run_pod, run_pods_with_alerts, set_ready},
    process::resident_mebibytes,
    signing_group::SigningGroup,
    webhook::Webhook,
};

const POLICIES: usize = 50;
const PODS: usize = 100;

fn policy(namespace: &str, name: &str, role: &str, labels: &Value) -> Value {
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"network": "demo", "role": role, "selector": {"matchLabels": labels}, "mode": "Observe",
            "notify": ["team"], "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}})
}

/// Creates a namespace with these numbers of pods and policies. Returns the path of the last policy.
async fn create_tenant(
    group: &SigningGroup,
    namespace: &str,
    role: &str,
    (pod_count, policies): (usize, usize),
    node: SocketAddr,
) -> String {
    let (admin, mut last) = (&group.server.client, String::new());
    create_namespace(admin, namespace).await;
    for index in 0..pod_count {
        run_pod(admin, &pods::pod(namespace, &format!("node-{index}"), "node", node), node).await;
    }
    for index in 0..policies {
        last =
            path_of(&create(admin, &policy(namespace, &format!("p{index}"), role, &json!({"app": "node"}))).await);
    }
    last
}

/// Whether the second allowed team has two healthy targets and an unhealthy one.
async fn one_is_unhealthy(group: &SigningGroup) -> bool {
    let counts = get(&group.server.client, ALERTING_POLICY).await.unwrap()["status"]["counts"].take();
    counts["targets"] == 3 && counts["healthy"] == 2 && counts["unhealthy"] == 1
}

/// The pod and the state of the alerts so far; an active alert may be repeated.
fn alerts(webhook: &Webhook) -> BTreeSet<String> {
    let bodies = webhook.bodies();
    let pages = bodies.iter().filter(|body| body["severity"] == "page");
    let text = |body: &Value| {
        let about = body["labels"]["pod"].as_str().or(body["title"].as_str());
        format!("{} {}", about.unwrap(), body["state"].as_str().unwrap())
    };
    pages.map(text).collect()
}

/// Waits for an alert, and for the health that goes with it.
async fn wait_for_alert(group: &SigningGroup, webhook: &Webhook, wanted: &str) {
    eventually(wanted, async || {
        let sent = alerts(webhook);
        if sent.contains(wanted) && one_is_unhealthy(group).await { Ok(()) } else { Err(format!("{sent:?}")) }
    })
    .await;
}

#[tokio::test]
async fn teams_that_a_network_does_not_allow_change_nothing_for_others() {
    let mut group = SigningGroup::start().await;
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    let admin = group.server.client.clone();
    // A second allowed team, with an active alert. The other teams name its sink too; the group does not.
    group.patch(NETWORK, &json!({"spec": {"allowedNamespaces": [NAMESPACE, "default"]}})).await;
    let allowed_pods = run_pods_with_alerts(&admin, "demo", &["team"]).await;
    set_ready(&admin, &allowed_pods[0], false).await;
    let webhook = Webhook::start(&group.server).await;
    let config = json!({"sinks": {"team": {"webhook": {"url": webhook.url}}}});
    let operator =
        group.server.start_operator_with(Flags { failover: true, config: Some(&config), ..Flags::default() });
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.wait_for_condition("DuplicateKey", "False OnlyHere").await;
    wait_for_alert(&group, &webhook, "signer-0 firing").await;

    // Their nodes report a height of this chain, which would be the only vote.
    let asked = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&asked);
    let answer = async move || {
        counted.fetch_add(1, Ordering::SeqCst);
        let sync = json!({"latest_block_height": "1000", "latest_block_hash": "AB", "catching_up": false,
            "latest_block_time": "2026-01-01T00:00:00Z"});
        Json(json!({"result": {"node_info": {"network": "demo-1"}, "sync_info": sync}}))
    };
    let node = group.server.serve(Router::new().fallback(answer)).await;
    let tenants = [
        ("crowd", "FullNode", (PODS, POLICIES), node),
        ("voter", "FullNode", (1, 1), node),
        // Its node reports the key of the group.
        ("copier", "Validator", (1, 1), group.node.address),
    ];
    for (namespace, role, size, node) in tenants {
        let policy = create_tenant(&group, namespace, role, size, node).await;
        let why = format!("network demo does not allow namespace {namespace}");
        wait_for_condition(&admin, &policy, "Ready", "False NotAllowed", &why).await;
    }
    // Longer than the interval at which signers are asked for their keys.
    group.server.observe_for(Duration::from_secs(20)).await;
    assert_eq!(asked.load(Ordering::SeqCst), 0, "no pod of theirs is polled");
    group.wait_for_condition("DuplicateKey", "False OnlyHere").await;
    group.wait_for_condition("Ready", "True Held").await;
    let network = get(&admin, NETWORK).await.unwrap();
    assert!(network["status"]["referenceHead"].is_null(), "{network}");
    if let Some(resident) = operator.pid().map(resident_mebibytes) {
        assert!(resident < 128, "{resident} MiB");
    }

    assert!(one_is_unhealthy(&group).await, "{:?}", get(&admin, ALERTING_POLICY).await);
    assert_eq!(alerts(&webhook), BTreeSet::from(["signer-0 firing".to_owned()]));
    // Alerts still end and begin.
    set_ready(&admin, &allowed_pods[0], true).await;
    set_ready(&admin, &allowed_pods[1], false).await;

    // The failover of the group still works.
    group.lose_member("a").await;
    group.wait_until_signing("b", 2).await;
    group.chain.assert_no_double_signing();
    wait_for_alert(&group, &webhook, "signer-0 resolved").await;
    wait_for_alert(&group, &webhook, "signer-1 firing").await;
}
