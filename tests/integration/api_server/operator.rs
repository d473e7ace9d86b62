//! The operator process with objects that it cannot read, and with definitions older than itself.

use std::time::{Duration, Instant};

use kube::{
    Api,
    api::DynamicObject,
    core::{ApiResource, GroupVersionKind},
};
use mainstay_core::signal::Server;
use serde_json::{Value, json};

use crate::api_server::{apiserver::ApiServer, online::install_definitions, refusals};

/// Long, because a new lease is not taken for 15 s, and the machine may be busy.
const SOON: Duration = Duration::from_secs(90);

/// Creates and changes objects by the plural of their kind.
pub struct Cluster<'a>(pub &'a ApiServer);

impl Cluster<'_> {
    fn path(kind: &str, namespace: &str) -> String {
        match kind {
            "networks" => "/apis/mainstay.dev/v1alpha1/networks".into(),
            "nodehealthpolicies" | "noderemediations" => {
                format!("/apis/mainstay.dev/v1alpha1/namespaces/{namespace}/{kind}")
            }
            _ => format!("/api/v1/namespaces/{namespace}/{kind}"),
        }
    }

    async fn send(&self, method: &str, path: &str, format: &str, body: &Value) -> Value {
        let request = http::Request::builder().method(method).uri(path).header("content-type", format);
        let request = request.body(serde_json::to_vec(body).unwrap()).unwrap();
        self.0.client.request::<Value>(request).await.unwrap_or_else(|error| panic!("{method} {path}: {error}"))
    }

    pub async fn create(&self, kind: &str, object: &Value) {
        let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
        self.send("POST", &Self::path(kind, namespace), "application/json", object).await;
    }

    pub async fn merge(&self, path: &str, change: &Value) {
        self.send("PATCH", path, "application/merge-patch+json", change).await;
    }

    /// The condition of an object, as `status reason: message`.
    pub async fn condition(&self, kind: &str, name: &str, condition: &str) -> String {
        let path = format!("{}/{name}", Self::path(kind, "default"));
        let request = http::Request::get(&path).body(Vec::new()).unwrap();
        let object = self.0.client.request::<Value>(request).await.unwrap();
        let all = object["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let found = all.iter().find(|found| found["type"] == condition);
        found.map_or_else(String::new, |found| {
            let part = |name: &str| found[name].as_str().unwrap_or_default().to_owned();
            format!("{} {}: {}", part("status"), part("reason"), part("message"))
        })
    }

    /// Waits until a condition begins like this, and returns it whole.
    pub async fn until(&self, kind: &str, name: &str, condition: &str, wanted: &str) -> String {
        let begun = Instant::now();
        loop {
            let found = self.condition(kind, name, condition).await;
            if found.starts_with(wanted) {
                return found;
            }
            let late = || format!("{kind} {name}: {condition} is {found:?} and not {wanted:?}\n{}", self.0.log());
            assert!(begun.elapsed() < SOON, "{}", late());
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }

    /// Creates the definitions, and the namespace of the operator's lease.
    pub async fn prepare(&self) {
        install_definitions(&self.0.client).await;
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "mainstay-system"}});
        self.send("POST", "/api/v1/namespaces", "application/json", &namespace).await;
    }

    /// Lets a kind have any spec, as a later version of its definition might.
    async fn loosen(&self, kind: &str) {
        let crd = ApiResource::from_gvk(&GroupVersionKind::gvk(
            "apiextensions.k8s.io",
            "v1",
            "CustomResourceDefinition",
        ));
        let api: Api<DynamicObject> = Api::all_with(self.0.client.clone(), &crd);
        let name = format!("{kind}.mainstay.dev");
        let mut object = api.get(&name).await.unwrap();
        let spec = "/spec/versions/0/schema/openAPIV3Schema/properties/spec";
        *object.data.pointer_mut(spec).unwrap() =
            json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
        api.replace(&name, &kube::api::PostParams::default(), &object).await.unwrap();
    }

    async fn annotate(&self, kind: &str, schema: &str) {
        let path = format!("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{kind}.mainstay.dev");
        self.merge(&path, &json!({"metadata": {"annotations": {"mainstay.dev/schema": schema}}})).await;
    }
}

pub fn policy(name: &str, change: &Value) -> Value {
    let mut policy = refusals::policy();
    policy["metadata"]["name"] = name.into();
    for (field, value) in change.as_object().unwrap() {
        policy["spec"][field] = value.clone();
    }
    policy
}

// P11: unreadable objects. P04: a stored object that would be rejected today.
#[tokio::test]
async fn what_cannot_be_read_is_invalid_alone() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    cluster.loosen("nodehealthpolicies").await;
    cluster.loosen("networks").await;
    cluster.create("networks", &refusals::network()).await;
    let mut odd = refusals::network();
    odd["metadata"]["name"] = "odd".into();
    odd["spec"]["chainId"] = json!(["not", "a", "name"]);
    // The definition takes effect with a delay.
    tokio::time::sleep(Duration::from_secs(3)).await;
    cluster.create("networks", &odd).await;
    let good: Vec<_> = (0..10).map(|n| format!("good-{n}")).collect();
    for name in &good[..5] {
        cluster.create("nodehealthpolicies", &policy(name, &json!({}))).await;
    }
    let unreadable = [
        ("wrong-type", json!({"guard": {"maxConcurrent": "many"}}), "maxConcurrent"),
        ("unknown-value", json!({"mode": "Sometimes"}), "Sometimes"),
        ("unknown-field", json!({"guard": {"quorum": 3}}), "guard.quorum"),
    ];
    for (name, change, _) in &unreadable {
        cluster.create("nodehealthpolicies", &policy(name, change)).await;
    }

    let _operator = server.operator();
    for (name, _, says) in &unreadable {
        let invalid = cluster.until("nodehealthpolicies", name, "Invalid", "True").await;
        assert!(invalid.contains(says), "{name}: {invalid}");
        cluster.until("nodehealthpolicies", name, "Ready", "False Invalid").await;
    }
    let invalid = cluster.until("networks", "odd", "Invalid", "True").await;
    assert!(invalid.contains("chainId"), "{invalid}");
    // An unreadable object may also arrive in an open watch.
    cluster.create("nodehealthpolicies", &policy("late", &json!({"role": 7}))).await;
    for name in &good[5..] {
        cluster.create("nodehealthpolicies", &policy(name, &json!({}))).await;
    }
    cluster.until("nodehealthpolicies", "late", "Invalid", "True").await;
    for name in &good {
        cluster.until("nodehealthpolicies", name, "Ready", "True").await;
        assert!(cluster.condition("nodehealthpolicies", name, "Invalid").await.starts_with("False"), "{name}");
    }

    // Corrected objects are used, and those that become invalid are not.
    let at = |name: &str| format!("{}/{name}", Cluster::path("nodehealthpolicies", "default"));
    cluster.merge(&at("unknown-field"), &json!({"spec": {"guard": {"quorum": null}}})).await;
    cluster.merge(&at("good-3"), &json!({"spec": {"mode": "Sometimes"}})).await;
    cluster.until("nodehealthpolicies", "unknown-field", "Ready", "True").await;
    cluster.until("nodehealthpolicies", "good-3", "Invalid", "True").await;
    let versions = |name: &'static str| {
        let path = at(name);
        let client = server.client.clone();
        async move {
            let request = http::Request::get(&path).body(Vec::new()).unwrap();
            client.request::<Value>(request).await.unwrap()["metadata"]["resourceVersion"].clone()
        }
    };
    // The status is written only once.
    let before = versions("wrong-type").await;
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert_eq!(versions("wrong-type").await, before);
}

// P15: a schema older than the operator process. C07: two versions at once.
#[tokio::test]
async fn an_operator_that_meets_older_definitions_only_observes() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    cluster.annotate("nodehealthpolicies", "0").await;
    cluster.create("networks", &refusals::network()).await;
    let rules = json!([{"name": "not-ready", "signal": "ready", "below": 1, "for": "1s"}]);
    cluster.create("nodehealthpolicies", &policy("rpc", &json!({"mode": "Enforce", "rules": rules}))).await;
    let stop = json!({"apiVersion": "v1", "kind": "ConfigMap",
        "metadata": {"name": "mainstay-stop", "namespace": "mainstay-system"}});
    cluster.create("configmaps", &stop).await;
    // The test writes the status that a kubelet would write.
    let pod = json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "rpc-0", "namespace": "default", "labels": {"app": "gaiad"}},
        "spec": {"nodeName": "none", "containers": [{"name": "gaiad", "image": "gaiad"}]}});
    cluster.create("pods", &pod).await;
    let status = json!({"status": {"phase": "Running", "podIP": "127.0.0.1", "podIPs": [{"ip": "127.0.0.1"}],
        "conditions": [{"type": "Ready", "status": "False"}],
        "containerStatuses": [{"name": "gaiad", "image": "gaiad", "imageID": "", "ready": false, "restartCount": 0,
            "started": true, "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}}}]}});
    cluster.merge("/api/v1/namespaces/default/pods/rpc-0/status", &status).await;

    let _operator = server.operator();
    let guard = |wanted: bool| {
        let client = server.client.clone();
        async move {
            let begun = Instant::now();
            loop {
                let path = format!("{}/rpc", Cluster::path("nodehealthpolicies", "default"));
                let request = http::Request::get(&path).body(Vec::new()).unwrap();
                let target = client.request::<Value>(request).await.unwrap()["status"]["targets"][0].clone();
                if target["verdict"] == "Unhealthy" && (target["guard"] == "OldSchema") == wanted {
                    return target;
                }
                assert!(begun.elapsed() < 2 * SOON, "{target}");
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        }
    };
    let held = guard(true).await;
    assert!(held["guardMessage"].as_str().unwrap().contains("upgrade the chart"), "{held}");
    server.logs("it only observes").await;
    cluster.annotate("nodehealthpolicies", &mainstay_resources::SCHEMA.to_string()).await;
    guard(false).await;
}

/// A remediation that this version cannot read blocks neither the others nor the uninstallation.
#[tokio::test]
async fn an_uninstall_lets_go_of_what_it_cannot_read() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    cluster.loosen("noderemediations").await;
    // The definition takes effect with a delay.
    tokio::time::sleep(Duration::from_secs(3)).await;
    let mut names = Vec::new();
    for (name, broken) in [("odd", true), ("plain", false)] {
        let mut object = refusals::remediation();
        object["metadata"]["name"] = name.into();
        object["metadata"]["finalizers"] = json!(["mainstay.dev/remediation"]);
        if broken {
            object["spec"]["attempt"] = json!("first");
        }
        cluster.create("noderemediations", &object).await;
        names.push(name);
    }
    let ended = mainstay::cli::retire::retire(&server.client, "default/mainstay", &[], Server(0)).await.unwrap();
    assert_eq!(ended, 2);
    for name in names {
        let path = format!("{}/{name}", Cluster::path("noderemediations", "default"));
        let request = http::Request::get(&path).body(Vec::new()).unwrap();
        let object = server.client.request::<Value>(request).await.unwrap();
        assert!(object["metadata"]["finalizers"].as_array().is_none_or(Vec::is_empty), "{object}");
    }
}

/// A remediation that a later version began and did not end, with a field that this one does not know.
#[tokio::test]
async fn what_a_later_version_left_behind_ends_at_its_deadline() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    cluster.loosen("noderemediations").await;
    cluster.create("networks", &refusals::network()).await;
    cluster.create("nodehealthpolicies", &refusals::policy()).await;
    // The definition takes effect with a delay.
    tokio::time::sleep(Duration::from_secs(3)).await;
    let mut object = refusals::remediation();
    object["spec"]["snapshot"] = json!("before");
    object["metadata"]["finalizers"] = json!(["mainstay.dev/remediation"]);
    cluster.create("noderemediations", &object).await;
    let path = "/apis/mainstay.dev/v1alpha1/namespaces/default/noderemediations/rpc-0-a";
    let status = json!({"status": {"phase": "Verifying", "deadline": 1_000_000}});
    cluster.merge(&format!("{path}/status"), &status).await;
    let request = || http::Request::get(path).body(Vec::new()).unwrap();
    let uid = server.client.request::<Value>(request()).await.unwrap()["metadata"]["uid"].clone();
    let mut ledger = refusals::ledger();
    let policy = json!({"namespace": "default", "name": "rpc", "uid": "u"});
    ledger["spec"] = json!({"installation": "mainstay-system/mainstay", "seats": [{"slot": "rpc-0", "since": 1,
        "deadline": 9_999_999_999_999_i64, "previousAt": 0, "policy": policy,
        "remediation": {"namespace": "default", "name": "rpc-0-a", "uid": uid}}]});
    let ledgers = "/apis/mainstay.dev/v1alpha1/networkledgers";
    cluster.send("POST", ledgers, "application/json", &ledger).await;

    let _operator = server.operator();
    let begun = Instant::now();
    loop {
        let object = server.client.request::<Value>(request()).await.unwrap();
        if object["metadata"]["finalizers"].as_array().is_none_or(Vec::is_empty) {
            assert_eq!(
                (&object["status"]["phase"], &object["status"]["reason"]),
                (&json!("Failed"), &json!("LaterVersion"))
            );
            assert_eq!(object["spec"]["snapshot"], "before", "its other fields are kept");
            break;
        }
        assert!(begun.elapsed() < SOON, "{object}\n{}", server.log());
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    let request = http::Request::get(format!("{ledgers}/hub")).body(Vec::new()).unwrap();
    let ledger = server.client.request::<Value>(request).await.unwrap();
    assert!(ledger["spec"]["seats"].as_array().is_none_or(Vec::is_empty), "{ledger}");
}
