//! The last release and this one take over from each other in the middle of a remediation, a page and a failover.
//!
//! `MAINSTAY_RELEASED` is its binary.

use std::{
    collections::BTreeMap,
    env,
    net::SocketAddr,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use axum::{
    Router,
    http::{StatusCode, Uri},
};
use mainstay_demo::serve_node;
use mainstay_signing::{Phase, Record};
use mainstay_test_support::{
    requests::{create, delete_by_force, get, patch, wait_for_object},
    wait::until,
};
use serde_json::{Value, json};
use tokio::{net::TcpListener, time::sleep};

use crate::api_server::fixtures::{
    installation::{free_lease, install, install_emergency_stop},
    manifests::{self, merge},
    operator::Flags,
    orders::INIT,
    pods::{self, ALERTING_POLICY, run_pod, run_pods_with_alerts, set_ready},
    server::ApiServer,
    signing_group::SigningGroup,
    webhook::Webhook,
};

const PODS: &str = "/api/v1/namespaces/default/pods";
const ALERTS: &str = "/api/v1/namespaces/mainstay-system/configmaps/mainstay-alerts";
const LEDGER: &str = "/apis/mainstay.dev/v1alpha1/networkledgers/hub";
const POLICY: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/nodehealthpolicies/full";
const REMEDIATIONS: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/noderemediations";

#[tokio::test]
#[ignore = "needs `make suite NAME=upgrade`"]
async fn open_page_keeps_its_key_across_an_upgrade_and_a_rollback() {
    let server = ApiServer::real().await;
    let admin = &server.client;
    install(admin).await;
    install_emergency_stop(admin).await;
    let alerts = json!({"name": "mainstay-alerts", "namespace": "mainstay-system"});
    create(admin, &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": alerts})).await;
    create(admin, &manifests::network()).await;
    let (pods, webhook) = (run_pods_with_alerts(admin, "hub", &["oncall"]).await, Webhook::start(&server).await);
    let (binary, config) = (released_binary(), json!({"sinks": {"oncall": {"webhook": {"url": webhook.url}}}}));
    let [released, this] = versions(&binary, false).map(|flags| Flags { config: Some(&config), ..flags });
    let list_pages = |state: &str| {
        let pages = webhook.bodies().into_iter().filter(|of| of["severity"] == "page" && of["state"] == state);
        pages.map(|page| page["dedupeKey"].to_string()).collect::<Vec<_>>()
    };
    let mut operator = server.start_operator_with(released);
    for (index, next) in [this, released].into_iter().enumerate() {
        wait_for_object(admin, "all pods are healthy", ALERTING_POLICY, |policy| {
            policy["status"]["counts"]["healthy"] == 3
        })
        .await;
        let before = list_pages("firing").len();
        set_ready(admin, &pods[index], false).await;
        until("the page", || list_pages("firing").len() > before).await;
        let key = list_pages("firing").remove(before);
        let is_stored = |map: &Value| map.to_string().contains(key.trim_matches('"'));
        wait_for_object(admin, "the page is stored", ALERTS, is_stored).await;

        drop(operator);
        free_lease(admin).await;
        operator = server.start_operator_with(next);
        // Longer than the next version needs to judge the pod by itself.
        sleep(Duration::from_secs(45)).await;
        assert!(!list_pages("resolved").contains(&key), "{:#?}", webhook.bodies());
        set_ready(admin, &pods[index], true).await;
        until("the end of the page", || list_pages("resolved").contains(&key)).await;
        let sent = list_pages("firing").split_off(before);
        assert_eq!(sent, [key], "{:#?}", webhook.bodies());
    }
}

/// The flags of a released version, and those of this one.
fn versions(released: &std::path::Path, failover: bool) -> [Flags<'_>; 2] {
    [Some(released), None].map(|program| Flags { failover, program, ..Flags::default() })
}

pub fn released_binary() -> PathBuf {
    env::var_os("MAINSTAY_RELEASED").expect("set MAINSTAY_RELEASED to the binary of the last release").into()
}

/// What no version may change in objects of these kinds: specs, labels, and the status of a finished remediation or order.
async fn immutable_parts(server: &ApiServer, plurals: &[&str]) -> BTreeMap<String, Value> {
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

#[tokio::test]
#[ignore = "needs `make suite NAME=upgrade`"]
async fn failover_continues_across_an_upgrade_and_a_rollback() {
    let binary = released_binary();
    let [released, this] = versions(&binary, true);
    let group = SigningGroup::start().await;
    let kinds = ["networks", "failovergroups", "signingidentities", "signingorders"];
    let mut operator = group.server.start_operator_with(released);
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    for (version, member, epoch) in [(this, "b", 2), (released, "a", 3), (this, "b", 4)] {
        group.order(&["failover", "--to", member, "--no-wait"]).await;
        let begun = |record: &Record| {
            let moves = matches!(record.phase, Phase::Revoking { .. } | Phase::Fenced(_));
            moves || record.term.epoch.0 == epoch
        };
        group.wait_for_record("the failover has begun", begun).await;
        drop(operator);
        let before = immutable_parts(&group.server, &kinds).await;
        free_lease(&group.server.client).await;
        operator = group.server.start_operator_with(version);
        group.wait_until_signing(member, epoch).await;
        assert_kept(&before, &immutable_parts(&group.server, &kinds).await);
    }
    group.chain.assert_no_double_signing();
    let sid = group.identity().await;
    assert_eq!(sid["status"]["epoch"], 4, "{sid}");
    drop(operator);
}

/// A pod of the `StatefulSet`, as its controller creates it and a kubelet starts it.
/// Its RPC forwards to `healthy` until the returned flag is set, and fails from then on.
async fn run_full_node(server: &ApiServer, index: usize, set: &str, healthy: SocketAddr) -> Arc<AtomicBool> {
    let failed = Arc::new(AtomicBool::new(false));
    let (has_failed, client) = (Arc::clone(&failed), reqwest::Client::builder().no_proxy().build().unwrap());
    let forward = async move |uri: Uri| {
        if has_failed.load(Ordering::SeqCst) {
            return (StatusCode::SERVICE_UNAVAILABLE, String::new());
        }
        let answer = client.get(format!("http://{healthy}{uri}")).send().await.unwrap();
        (answer.status(), answer.text().await.unwrap())
    };
    let node = server.serve(Router::new().fallback(forward)).await;
    let mut pod = pods::pod("default", &format!("full-{index}"), "full", node);
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "full", "uid": set, "controller": true});
    let metadata = json!({"ownerReferences": [owner], "labels": {"controller-revision-hash": "full-1"}});
    merge(
        &mut pod,
        &json!({"metadata": metadata, "spec": {"nodeName": "machine", "terminationGracePeriodSeconds": 1}}),
    );
    run_pod(&server.client, &pod, node).await;
    failed
}

/// Creates a `StatefulSet` of three full nodes, and a policy whose times suit real time. Returns the uid of the set.
async fn create_fleet(server: &ApiServer) -> String {
    let admin = &server.client;
    let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
    let machine = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "machine"}, "status": ready});
    create(admin, &machine).await;
    install_emergency_stop(admin).await;
    let labels = json!({"app": "full"});
    let set = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "full", "namespace": "default"},
        "spec": {"replicas": 3, "serviceName": "full", "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels}, "spec": {"containers": [{"name": "node", "image": "node"}]}}}});
    let set = create(admin, &set).await["metadata"]["uid"].as_str().unwrap().to_owned();
    let status = json!({"status": {"observedGeneration": 1, "replicas": 3, "updatedReplicas": 3,
        "currentRevision": "full-1", "updateRevision": "full-1"}});
    patch(&server.client, "/apis/apps/v1/namespaces/default/statefulsets/full/status", &status).await;
    let mut network = manifests::network();
    network["spec"]["chainId"] = json!("demo-1");
    create(&server.client, &network).await;
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "full", "namespace": "default"},
        "spec": {"network": "hub", "role": "FullNode", "selector": {"matchLabels": labels}, "mode": "Enforce",
            "rules": [{"name": "unready", "signal": "ready", "below": 1, "for": "1s"}],
            "remediation": {"restart": {"within": "5m"}},
            "guard": {"warmUp": "1s", "progress": {"within": "1s"}, "budget": [{"actions": 9, "per": "1h"}]},
            "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}});
    create(&server.client, &policy).await;
    set
}

#[tokio::test]
#[ignore = "needs `make suite NAME=upgrade`"]
async fn remediation_continues_across_an_upgrade_and_a_rollback() {
    let binary = released_binary();
    let [released, this] = versions(&binary, false);
    let server = ApiServer::real().await;
    let admin = &server.client;
    install(admin).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let node = listener.local_addr().unwrap();
    tokio::spawn(serve_node(listener));
    let (set, mut failed) = (create_fleet(&server).await, Vec::new());
    for index in 0..3 {
        failed.push(run_full_node(&server, index, &set, node).await);
    }
    let healthy = |object: &Value| object["status"]["counts"]["healthy"] == 3;
    let kinds = ["networks", "nodehealthpolicies", "noderemediations"];
    let (created, mut entries) = (immutable_parts(&server, &kinds).await, BTreeMap::new());
    let mut operator = server.start_operator_with(released);
    for (index, version) in [this, released, this].into_iter().enumerate() {
        wait_for_object(admin, "all pods are healthy", POLICY, healthy).await;
        let name = format!("full-{index}");
        let path = format!("{PODS}/{name}");
        // An unready pod is not restarted while its node makes progress.
        failed[index].store(true, Ordering::SeqCst);
        set_ready(admin, &path, false).await;
        let old = wait_for_object(admin, "the pod is evicted", &path, |pod| {
            pod["metadata"]["deletionTimestamp"].is_string()
        })
        .await;
        let before = immutable_parts(&server, &kinds).await;
        // The other version takes over while the replacement does not exist yet.
        drop(operator);
        free_lease(admin).await;
        operator = server.start_operator_with(version);
        delete_by_force(admin, &path).await;
        run_full_node(&server, index, &set, node).await;
        let ended = |list: &Value| {
            let of = list["items"].as_array().into_iter().flatten();
            let mut of = of.filter(|of| of["spec"]["target"]["uid"] == old["metadata"]["uid"]);
            of.any(|of| of["status"]["phase"] == "Succeeded" && of["metadata"]["finalizers"].is_null())
        };
        wait_for_object(admin, "the remediation has succeeded", REMEDIATIONS, ended).await;
        assert_kept(&before, &immutable_parts(&server, &kinds).await);
        let written = ledger_entries(&server).await;
        assert_kept(&entries, &written);
        entries = written;
    }
    // No pod is restarted a second time.
    wait_for_object(admin, "all pods are healthy", POLICY, healthy).await;
    let is_unlocked = |ledger: &Value| ledger["spec"]["seats"][0].is_null();
    wait_for_object(admin, "no concurrency lock is held", LEDGER, is_unlocked).await;
    server.observe_for(Duration::from_secs(2)).await;
    let pods = get(admin, PODS).await.unwrap();
    assert!(pods["items"].as_array().unwrap().iter().all(|pod| pod["metadata"]["deletionTimestamp"].is_null()));
    let list = get(admin, REMEDIATIONS).await.unwrap();
    // A poll that was under way when the node failed shows progress, for which a remediation may be withdrawn.
    let phases = list["items"].as_array().unwrap().iter().map(|remediation| &remediation["status"]["phase"]);
    assert_eq!(phases.filter(|phase| **phase != "Withdrawn").collect::<Vec<_>>(), ["Succeeded"; 3], "{list}");
    let ledger = get(admin, LEDGER).await.unwrap();
    let (seats, actions) = (&ledger["spec"]["seats"], ledger["spec"]["actions"].as_array().unwrap());
    assert!(seats.as_array().is_none_or(Vec::is_empty) && actions.len() == 3, "{ledger}");
    assert_kept(&created, &immutable_parts(&server, &kinds).await);
    drop(operator);
}
