//! The released version and this one take over from each other in the middle of a remediation and of a failover:
//! `make upgrade` builds the released program.

use std::{
    collections::BTreeMap,
    env,
    time::{Duration, Instant},
};

use mainstay_demo::serve_node;
use mainstay_signing::Phase;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::api_server::{
    apiserver::{ApiServer, Operator},
    group::{Group, SOON},
    operator::Cluster,
    refusals,
    stage::{JSON, NAMESPACE, create, get, send},
    validator::address,
};

const INIT: [&str; 6] = ["init", "val", "-n", NAMESPACE, "--assert", "the key was made today"];
const PODS: &str = "/api/v1/namespaces/default/pods";
const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/mainstay-system/leases/mainstay";
const LEDGER: &str = "/apis/mainstay.dev/v1alpha1/networkledgers/hub";
const POLICY: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/nodehealthpolicies/full";
const REMEDIATIONS: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/noderemediations";

/// The released program, and this one.
fn programs() -> [String; 2] {
    [env::var("MAINSTAY_RELEASED").expect("make upgrade sets it"), env!("CARGO_BIN_EXE_mainstay").into()]
}

/// What no version may change in objects of these kinds: specs, labels, and the status of a finished remediation or order.
async fn settled(server: &ApiServer, plurals: &[&str]) -> BTreeMap<String, Value> {
    let mut parts = BTreeMap::new();
    for plural in plurals {
        let list = get(&server.client, &format!("/apis/mainstay.dev/v1alpha1/{plural}")).await.unwrap();
        for object in list["items"].as_array().unwrap() {
            let (metadata, status) = (&object["metadata"], &object["status"]);
            let name = format!("{plural} {}", metadata["uid"]);
            parts.insert(format!("{name} spec"), object["spec"].clone());
            parts.insert(format!("{name} labels"), metadata["labels"].clone());
            if status["phase"] == "Succeeded" || status["outcome"] == "Done" {
                parts.insert(format!("{name} status"), status.clone());
            }
        }
    }
    parts
}

fn assert_kept(before: &BTreeMap<String, Value>, after: &BTreeMap<String, Value>) {
    for (name, part) in before {
        assert_eq!(after.get(name), Some(part), "{name}");
    }
}

/// The entries of the ledger, which every version writes as a whole.
async fn ledger_entries(server: &ApiServer) -> BTreeMap<String, Value> {
    let ledger = get(&server.client, LEDGER).await.unwrap();
    let entries = |list: &'static str| {
        let entries = ledger["spec"][list].as_array().unwrap().iter();
        entries.map(move |entry| (format!("{list} {}", entry["slot"]), entry.clone()))
    };
    entries("actions").chain(entries("slots")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released program: make upgrade"]
async fn failover_continues_across_an_upgrade_and_a_rollback() {
    let [released, this] = programs();
    let group = Group::new().await;
    let kinds = ["networks", "failovergroups", "signingidentities", "signingorders"];
    let groups = ["--failover", "--node-off"];
    let mut operator = group.stage.server.operator_of(&released, &groups);
    group.ordered(&INIT).await;
    group.signs("a", 1).await;
    for (program, member, epoch) in [(&this, "b", 2), (&released, "a", 3), (&this, "b", 4)] {
        group.ordered(&["failover", "val", "-n", NAMESPACE, "--to", member, "--no-wait"]).await;
        let begun = |record: &mainstay_signing::Record| {
            let moves = matches!(record.phase, Phase::Revoking { .. } | Phase::Fenced(_));
            (moves || record.term.epoch.0 == epoch).then_some(())
        };
        group.until("failover", begun).await;
        drop(operator);
        let before = settled(&group.stage.server, &kinds).await;
        group.free_the_lease().await;
        operator = group.stage.server.operator_of(program, &groups);
        group.signs(member, epoch).await;
        assert_kept(&before, &settled(&group.stage.server, &kinds).await);
    }
    group.chain.has_no_conflict();
    let sid = group.stage.identity().await;
    assert_eq!(sid["status"]["epoch"], 4, "{sid}");
    drop(operator);
}

/// A pod of the `StatefulSet`, as its controller creates it and a kubelet starts it.
async fn pod(cluster: &Cluster<'_>, index: usize, set: &str, port: u16) {
    let name = format!("full-{index}");
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "full", "uid": set, "controller": true});
    let object = json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "default", "ownerReferences": [owner],
            "labels": {"app": "full", "controller-revision-hash": "full-1"}},
        "spec": {"nodeName": "machine", "terminationGracePeriodSeconds": 1, "containers": [
            {"name": "node", "image": "node", "ports": [{"name": "rpc", "containerPort": port}]}]}});
    cluster.create("pods", &object).await;
    let ip = address().to_string();
    let status = json!({"status": {"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}],
        "startTime": "2026-01-01T00:00:00Z", "conditions": [{"type": "Ready", "status": "True"}]}});
    cluster.merge(&format!("{PODS}/{name}/status"), &status).await;
}

async fn until(server: &ApiServer, what: &str, path: &str, wanted: impl Fn(&Value) -> bool) -> Value {
    let begun = Instant::now();
    loop {
        let found = get(&server.client, path).await.unwrap_or_default();
        if wanted(&found) {
            return found;
        }
        if begun.elapsed() > SOON {
            let policy = get(&server.client, POLICY).await.unwrap_or_default();
            panic!("no {what}: {found}\n{}\n{}", policy["status"], server.log());
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

fn replace(server: &ApiServer, operator: Operator, program: &str) -> Operator {
    drop(operator);
    server.operator_of(program, &[])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released program: make upgrade"]
async fn remediation_continues_across_an_upgrade_and_a_rollback() {
    let [released, this] = programs();
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    let admin = &server.client;
    let listener = TcpListener::bind((address(), 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(serve_node(listener));
    let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
    let machine = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "machine"}, "status": ready});
    send(admin, "POST", "/api/v1/nodes", JSON, &machine).await.unwrap();
    let stop = json!({"apiVersion": "v1", "kind": "ConfigMap",
        "metadata": {"name": "mainstay-stop", "namespace": "mainstay-system"}});
    create(admin, &stop).await;
    let labels = json!({"app": "full"});
    let set = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "full", "namespace": "default"},
        "spec": {"replicas": 3, "serviceName": "full", "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels}, "spec": {"containers": [{"name": "node", "image": "node"}]}}}});
    let set = create(admin, &set).await["metadata"]["uid"].as_str().unwrap().to_owned();
    let status = json!({"status": {"observedGeneration": 1, "replicas": 3, "updatedReplicas": 3,
        "currentRevision": "full-1", "updateRevision": "full-1"}});
    cluster.merge("/apis/apps/v1/namespaces/default/statefulsets/full/status", &status).await;
    let mut network = refusals::network();
    network["spec"]["chainId"] = json!("demo-1");
    cluster.create("networks", &network).await;
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "full", "namespace": "default"},
        "spec": {"network": "hub", "role": "FullNode", "selector": {"matchLabels": labels}, "mode": "Enforce",
            "rules": [{"name": "unready", "signal": "ready", "below": 1, "for": "1s"}],
            "remediation": {"restart": {"within": "5m"}},
            "guard": {"warmUp": "1s", "progress": {"within": "1s"}, "budget": [{"actions": 9, "per": "1h"}]},
            "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}});
    cluster.create("nodehealthpolicies", &policy).await;
    for index in 0..3 {
        pod(&cluster, index, &set, port).await;
    }
    let healthy = |object: &Value| object["status"]["counts"]["healthy"] == 3;
    let kinds = ["networks", "nodehealthpolicies", "noderemediations"];
    let (created, mut entries) = (settled(&server, &kinds).await, BTreeMap::new());
    let mut operator = server.operator_of(&released, &[]);
    for (index, program) in [&this, &released, &this].into_iter().enumerate() {
        until(&server, "health", POLICY, healthy).await;
        let name = format!("full-{index}");
        let path = format!("{PODS}/{name}");
        let unready = json!({"status": {"conditions": [{"type": "Ready", "status": "False"}]}});
        cluster.merge(&format!("{path}/status"), &unready).await;
        let old = until(&server, "eviction", &path, |pod| pod["metadata"]["deletionTimestamp"].is_string()).await;
        let before = settled(&server, &kinds).await;
        // The other version takes over while the replacement does not exist yet.
        operator = replace(&server, operator, program);
        cluster.merge(LEASES, &json!({"spec": null})).await;
        send(admin, "DELETE", &path, JSON, &json!({"gracePeriodSeconds": 0})).await.unwrap();
        pod(&cluster, index, &set, port).await;
        let ended = |list: &Value| {
            let of = list["items"].as_array().into_iter().flatten();
            let mut of = of.filter(|of| of["spec"]["target"]["uid"] == old["metadata"]["uid"]);
            of.any(|of| of["status"]["phase"] == "Succeeded" && of["metadata"]["finalizers"].is_null())
        };
        until(&server, "end", REMEDIATIONS, ended).await;
        assert_kept(&before, &settled(&server, &kinds).await);
        let written = ledger_entries(&server).await;
        assert_kept(&entries, &written);
        entries = written;
    }
    // A second restart of any pod would happen soon.
    tokio::time::sleep(Duration::from_secs(10)).await;
    let pods = get(admin, PODS).await.unwrap();
    assert!(pods["items"].as_array().unwrap().iter().all(|pod| pod["metadata"]["deletionTimestamp"].is_null()));
    let list = get(admin, REMEDIATIONS).await.unwrap();
    assert_eq!(list["items"].as_array().unwrap().len(), 3, "{list}");
    let ledger = get(admin, LEDGER).await.unwrap();
    let (seats, actions) = (&ledger["spec"]["seats"], ledger["spec"]["actions"].as_array().unwrap());
    assert!(seats.as_array().is_none_or(Vec::is_empty) && actions.len() == 3, "{ledger}");
    assert_kept(&created, &settled(&server, &kinds).await);
    drop(operator);
}
