//! Re-routing with a readiness gate: what one patch changes, what admission control lets Mainstay's service account change,
//! and how soon a new pod receives traffic.

use std::time::Duration;

use kube::Client;
use mainstay_core::{pod::Switch, signal::Server};
use mainstay_operator::cluster::{self, RotationOrder};
use mainstay_test_support::requests::{MERGE, create, get, send, wait_for_object, wait_for_rejection};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::api_server::fixtures::{
    example::DENIED,
    installation::{install, install_admission_policies},
    server::ApiServer,
};

const GATE: &str = "mainstay.dev/in-rotation";
const STRATEGIC: &str = "application/strategic-merge-patch+json";
/// Within this time, the leading operator opens the gate of a new pod.
const OPENS_WITHIN: Duration = Duration::from_secs(2);

fn path(name: &str) -> String {
    format!("/api/v1/namespaces/default/pods/{name}")
}

async fn pod(client: &Client, name: &str) -> Value {
    get(client, &path(name)).await.unwrap()
}

/// Creates a pod with the readiness gate, and the status that a kubelet would write.
async fn create_gated_pod(client: &Client, name: &str, labels: &Value) {
    let object = json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "default", "labels": labels, "annotations": {"of": "its owner"}},
        "spec": {"nodeName": "none", "readinessGates": [{"conditionType": GATE}],
            "containers": [{"name": "gaiad", "image": "gaiad"}]}});
    create(client, &object).await;
    let status = json!({"status": {"phase": "Running", "podIP": "10.0.0.9", "podIPs": [{"ip": "10.0.0.9"}],
        "conditions": [{"type": "ContainersReady", "status": "True"}, {"type": "Ready", "status": "False"}],
        "containerStatuses": [{"name": "gaiad", "image": "gaiad", "imageID": "", "ready": true, "restartCount": 0,
            "started": true, "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}}}]}});
    send(client, "PATCH", &format!("{}/status", path(name)), MERGE, &status).await.unwrap();
}

fn gate_condition(pod: &Value) -> Value {
    let all = pod["status"]["conditions"].as_array().cloned().unwrap_or_default();
    all.into_iter().find(|condition| condition["type"] == GATE).unwrap_or_default()
}

/// The status of a pod without our condition.
fn other_status(pod: &Value) -> Value {
    let mut status = pod["status"].clone();
    status["conditions"].as_array_mut().unwrap().retain(|condition| condition["type"] != GATE);
    status
}

fn order(pod: &Value, serves: bool) -> RotationOrder {
    let text = |field: &str| pod["metadata"][field].as_str().unwrap().to_owned();
    RotationOrder {
        namespace: "default".into(),
        pod: text("name"),
        uid: text("uid"),
        resource_version: text("resourceVersion"),
        switch: Switch::Gate,
        serves,
        policy: "p1".into(),
        now: Server(1_800_000_000_000),
    }
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn operator_may_change_only_its_own_condition_of_a_pod() {
    let server = ApiServer::real().await;
    let (admin, own) = (&server.client, server.operator_client());
    install_admission_policies(&server, &json!({"rotation": {"readinessGate": true}}), &["-rotation"]).await;
    create_gated_pod(admin, "full-0", &json!({"app": "full"})).await;
    let status_of = format!("{}/status", path("full-0"));
    let address = json!({"status": {"podIP": "10.0.0.66", "podIPs": [{"ip": "10.0.0.66"}]}});
    wait_for_rejection(DENIED, async || {
        send(&own, "PATCH", &format!("{status_of}?dryRun=All"), MERGE, &address).await
    })
    .await;

    let before = pod(admin, "full-0").await;
    assert_eq!(cluster::rotate(&own, &order(&before, false)).await.to_string(), "done");
    let out = pod(admin, "full-0").await;
    assert_eq!(
        gate_condition(&out),
        json!({"type": GATE, "status": "False", "reason": "OutOfRotation", "lastProbeTime": null,
            "message": "turned by policy p1 at 1800000000000", "lastTransitionTime": "2027-01-15T08:00:00Z"})
    );
    assert_eq!(other_status(&out), other_status(&before), "the rest of the status is unchanged");
    assert_eq!((&out["spec"], &out["metadata"]["labels"]), (&before["spec"], &before["metadata"]["labels"]));

    // A decision about another version of the pod, or about another pod, is not carried out.
    assert_eq!(cluster::rotate(&own, &order(&before, true)).await.label(), "moved");
    let other = RotationOrder { uid: "0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10".into(), ..order(&out, true) };
    assert_eq!(cluster::rotate(&own, &other).await.label(), "refused");
    assert_eq!(pod(admin, "full-0").await, out);

    let ours = |status: &str| json!({"type": GATE, "status": status});
    let containers = json!({"type": "ContainersReady", "status": "True"});
    for (what, format, change) in [
        ("an address", MERGE, address),
        ("a removed field", MERGE, json!({"status": {"phase": null}})),
        ("the status of containers", MERGE, json!({"status": {"containerStatuses": []}})),
        ("another condition", STRATEGIC, json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}})),
        (
            "a new condition",
            STRATEGIC,
            json!({"status": {"conditions": [{"type": "example.org/x", "status": "True"}]}}),
        ),
        ("a removed condition", MERGE, json!({"status": {"conditions": [containers, ours("True")]}})),
        ("both", STRATEGIC, json!({"status": {"phase": "Failed", "conditions": [ours("True")]}})),
        (
            "a label",
            STRATEGIC,
            json!({"metadata": {"labels": {"app": "x"}}, "status": {"conditions": [ours("True")]}}),
        ),
        ("a label of the same name", MERGE, json!({"metadata": {"labels": {GATE: "false"}}})),
        ("an annotation", MERGE, json!({"metadata": {"annotations": {"of": "us"}}})),
        ("a finalizer", MERGE, json!({"metadata": {"finalizers": ["example.org/x"]}})),
    ] {
        let error = send(&own, "PATCH", &status_of, format, &change).await.expect_err(what);
        assert!(error.contains("Mainstay can change only"), "{what}: {error}");
    }
    assert_eq!(pod(admin, "full-0").await, out);

    assert_eq!(cluster::bring_all_back(&own, &["default".into()], Server(7)).await.unwrap(), 1);
    let back = pod(admin, "full-0").await;
    assert_eq!(
        (&gate_condition(&back)["status"], &gate_condition(&back)["reason"]),
        (&json!("True"), &json!("InRotation"))
    );
    assert_eq!(other_status(&back), other_status(&before));
    // Re-routing by label still works, and the policy does not restrict other accounts.
    let label = RotationOrder { switch: Switch::Label, ..order(&back, false) };
    assert_eq!(cluster::rotate(&own, &label).await.to_string(), "done");
    let failed = json!({"status": {"phase": "Failed"}});
    send(admin, "PATCH", &status_of, MERGE, &failed).await.expect("other accounts may change the status");
}

#[tokio::test]
async fn gate_of_a_new_pod_opens_at_once_unless_another_party_closed_it() {
    let server = ApiServer::start().await;
    let client = &server.client;
    install(client).await;
    create_gated_pod(client, "early", &json!({})).await;
    create_gated_pod(client, "ignored", &json!({"mainstay.dev/ignore": "true"})).await;
    create_gated_pod(client, "theirs", &json!({})).await;
    let closed = json!({"status": {"conditions": [{"type": GATE, "status": "False", "reason": "Maintenance"}]}});
    send(client, "PATCH", &format!("{}/status", path("theirs")), STRATEGIC, &closed).await.unwrap();

    // There is no policy, no network and no readable emergency stop: opening the gate does not depend on them.
    let _operator = server.start_operator();
    let wait_until_open = async |name: &str| {
        let (began, is_open) = (Instant::now(), |pod: &Value| gate_condition(pod)["status"] == "True");
        wait_for_object(client, "the gate is open", &path(name), is_open).await;
        assert!(!server.is_virtual() || began.elapsed() < OPENS_WITHIN, "{name}: after {:?}", began.elapsed());
    };
    wait_until_open("early").await;
    create_gated_pod(client, "late", &json!({})).await;
    wait_until_open("late").await;

    // If the condition is removed, the gate opens again.
    let late = pod(client, "late").await;
    let without = json!({"status": {"conditions": other_status(&late)["conditions"]}});
    send(client, "PATCH", &format!("{}/status", path("late")), MERGE, &without).await.unwrap();
    wait_until_open("late").await;
    assert_eq!(gate_condition(&pod(client, "ignored").await), Value::Null);
    assert_eq!(gate_condition(&pod(client, "theirs").await)["reason"], "Maintenance");
}
