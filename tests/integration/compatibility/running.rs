//! What a running operator serves and sends, with the fleet of `mainstay demo` in virtual time.

use std::collections::BTreeSet;

use http::StatusCode;
use mainstay_apiserver::Object;
use mainstay_demo::{
    FLEET,
    virtual_time::{Replica, VirtualCluster},
};
use mainstay_operator::dashboard::Details;
use mainstay_test_support::wait::until;
use serde_json::{Value, json};

use super::{
    json::assert_fields,
    metrics,
    stored::{assert_nothing_lost, rewritten},
};

struct Demo {
    cluster: VirtualCluster,
    operator: Replica,
}

impl Demo {
    async fn start() -> Self {
        let cluster = VirtualCluster::new(1).expect("a cluster");
        cluster.create_all(FLEET).expect("the fleet");
        let demo = Self { operator: cluster.start_operator("mainstay-0").expect("an operator"), cluster };
        until("all targets are healthy", || {
            let is_healthy =
                |counts: &Value| counts["healthy"].as_u64() > Some(0) && counts["healthy"] == counts["targets"];
            demo.list("nodehealthpolicies").iter().all(|policy| is_healthy(&policy["status"]["counts"]))
        })
        .await;
        demo
    }

    fn list(&self, plural: &str) -> Vec<Object> {
        self.cluster.api.list("mainstay.dev", "v1alpha1", plural)
    }

    async fn get(&self, path: &str) -> String {
        let (status, body) = self.operator.get(path).await.expect("an answer");
        assert_eq!(status, StatusCode::OK, "{path}: {body}");
        body
    }

    async fn get_json(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(path).await).expect("JSON")
    }

    async fn heal_a_hung_node(&self) {
        assert!(self.cluster.machines.hang("full-nodes-1"));
        let is_healed = || self.list("noderemediations").iter().any(|of| of["status"]["phase"] == "Succeeded");
        until("the node is healed", is_healed).await;
    }

    /// Waits until an alert about the stalled network `cosmos` is in this state.
    async fn wait_for_stall_alert(&self, state: &str) {
        until(&format!("the alert about the stall is {state}"), || {
            self.cluster.notices().iter().map(|notice| &notice.body).any(|body| {
                text(&body["dedupeKey"]).ends_with("/Stalled")
                    && body["labels"]["network"] == "cosmos"
                    && body["state"] == state
            })
        })
        .await;
    }

    /// The status of a condition of the network `cosmos`.
    fn network_condition(&self, kind: &str) -> Option<String> {
        let network = self.list("networks").into_iter().find(|of| of["metadata"]["name"] == "cosmos")?;
        let condition = network["status"]["conditions"].as_array()?.iter().find(|of| of["type"] == kind)?;
        Some(text(&condition["status"]).to_owned())
    }
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

#[tokio::test(start_paused = true)]
async fn stalled_chain_has_no_condition_that_flux_takes_for_a_failure() {
    let demo = Demo::start().await;
    for (halted, status) in [(false, "False"), (true, "True"), (false, "False")] {
        demo.cluster.machines.halt(halted);
        until(status, || demo.network_condition("ChainStalled").as_deref() == Some(status)).await;
        assert_eq!(demo.network_condition("Stalled"), None);
    }
}

#[tokio::test(start_paused = true)]
async fn each_kind_keeps_its_conditions_and_a_restart_its_events() {
    let demo = Demo::start().await;
    demo.heal_a_hung_node().await;
    let events = || demo.cluster.api.list("events.k8s.io", "v1", "events");
    until("the end is reported", || events().iter().any(|event| event["reason"] == "Succeeded")).await;
    let mut lines = BTreeSet::new();
    for object in ["networks", "nodehealthpolicies", "failovergroups"].into_iter().flat_map(|kind| demo.list(kind))
    {
        for condition in object["status"]["conditions"].as_array().expect("conditions") {
            lines.insert(format!("{} condition {}", text(&object["kind"]), text(&condition["type"])));
        }
    }
    for event in events() {
        let [kind, reason, action] = [&event["regarding"]["kind"], &event["reason"], &event["action"]].map(text);
        lines.insert(format!("{kind} event {} {reason} {action}", text(&event["type"])));
    }
    insta::assert_snapshot!("conditions-and-events", Vec::from_iter(lines).join("\n"));
}

#[tokio::test(start_paused = true)]
async fn webhook_body_keeps_its_fields_and_labels() {
    let demo = Demo::start().await;
    demo.heal_a_hung_node().await;
    demo.cluster.machines.halt(true);
    demo.wait_for_stall_alert("firing").await;
    demo.cluster.machines.halt(false);
    demo.wait_for_stall_alert("resolved").await;
    assert_fields("webhook", demo.cluster.notices().iter().map(|notice| &notice.body));
}

#[tokio::test(start_paused = true)]
async fn routes_keep_their_fields() {
    let demo = Demo::start().await;
    assert!(demo.cluster.machines.hang("full-nodes-1"));
    until("a step is decided", || !demo.list("noderemediations").is_empty()).await;
    let mut details = Vec::new();
    for pod in demo.cluster.api.list("", "v1", "pods") {
        let selects = |policy: &Object| policy["metadata"]["name"] == pod["metadata"]["labels"]["app"];
        let policy = demo.list("nodehealthpolicies").into_iter().find(selects).expect("a policy");
        let [policy, pod] = [&policy, &pod].map(|object| text(&object["metadata"]["uid"]));
        details.push(demo.get_json(&format!("/details/{policy}/{pod}")).await);
    }
    details.push(details_after_hours());
    assert_fields("details", &details);
    assert_fields("api-paths", [&demo.get_json("/api/paths").await]);
}

/// The details that take hours of observation, as the route serves them.
fn details_after_hours() -> Value {
    let released = json!({
        "blocks": ["proposed", "signed", "missedAlone", "missedWithMany"],
        "forecasts": [["the disk is full", {"earliest": 1, "expected": 2, "latest": 3}]],
        "anomalies": [["2026-01-01T00:00:00Z", "peers was 1 instead of about 8"]],
    });
    let served = rewritten::<Details>(&released);
    assert_nothing_lost(&released, &served);
    served
}

/// The documented metrics are made from a table: they have to be those that the operator serves.
#[tokio::test(start_paused = true)]
async fn served_metrics_have_the_documented_labels() {
    let demo = Demo::start().await;
    demo.heal_a_hung_node().await;
    let (served, documented) = (demo.get("/metrics").await, metrics::of_operator());
    let series = |page: &str| -> BTreeSet<String> {
        let samples = page.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
        // Every second piece is the value of a label.
        samples.map(|(series, _)| series.split('"').step_by(2).collect()).collect()
    };
    assert!(
        series(&served).contains("mainstay_target_health{network=,namespace=,policy=,pod=,health=}"),
        "{served}"
    );
    assert_eq!(series(&served).difference(&series(&documented)).collect::<Vec<_>>(), [""; 0]);
    // These are announced even without a sample.
    for (name, _) in mainstay_operator::controller::FLEET_GAUGES {
        assert!(metrics::names(&served).contains(name), "{name} is not served");
    }
    assert!(metrics::names(&served).is_subset(&metrics::names(&documented)), "{served}");
}
