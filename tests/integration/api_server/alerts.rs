//! The operator process with Debian's Alertmanager, as a cluster of two replicas.

use std::{
    path::Path,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use axum::{Json, Router, extract::State, routing::post};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::api_server::{
    apiserver::{ApiServer, Process, free_ports, spawn},
    operator::Cluster,
    refusals,
};

/// Longer than both intervals of the configuration below.
const PEERS_AGREE: Duration = Duration::from_secs(12);

/// The body of each notification that was sent.
pub type Heard = Arc<Mutex<Vec<Value>>>;

/// Starts a webhook receiver, and returns its address.
pub async fn listen() -> (String, Heard) {
    let heard = Heard::default();
    let take = |State(heard): State<Heard>, Json(body): Json<Value>| async move {
        heard.lock().unwrap().push(body);
    };
    let router = Router::new().route("/", post(take)).with_state(Arc::clone(&heard));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    (url, heard)
}

/// One of two replicas.
struct Alertmanager<'a> {
    directory: &'a Path,
    name: &'static str,
    web: u16,
    gossip: u16,
    peer: u16,
}

impl Alertmanager<'_> {
    fn start(&self) -> Process {
        let (data, config) = (self.directory.join(self.name), self.directory.join("config.yml"));
        // Its data is lost, as in a pod without a volume.
        let _ = std::fs::remove_dir_all(&data);
        let arguments = [
            format!("--config.file={}", config.display()),
            format!("--storage.path={}", data.display()),
            format!("--web.listen-address=127.0.0.1:{}", self.web),
            format!("--cluster.listen-address=127.0.0.1:{}", self.gossip),
            format!("--cluster.advertise-address=127.0.0.1:{}", self.gossip),
            format!("--cluster.peer=127.0.0.1:{}", self.peer),
            "--cluster.settle-timeout=5s".to_owned(),
            // How long the second replica waits for the first one's notification: less than the group interval, as by
            // default.
            "--cluster.peer-timeout=3s".to_owned(),
        ];
        let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
        spawn(self.directory, self.directory, "prometheus-alertmanager", &arguments)
    }

    /// The number of Mainstay's alerts that it has.
    async fn alerts(&self) -> Option<usize> {
        let url = format!("http://127.0.0.1:{}/api/v2/alerts", self.web);
        let answer = reqwest::get(&url).await.ok()?.json::<Vec<Value>>().await.ok()?;
        Some(answer.iter().filter(|alert| alert["labels"]["alertname"] == "MainstayPage").count())
    }

    /// Replicas that have not found each other yet both notify.
    async fn until_clustered(&self) {
        let (url, begun) = (format!("http://127.0.0.1:{}/api/v2/status", self.web), Instant::now());
        loop {
            let status: Value = reqwest::get(&url).await.unwrap().json().await.unwrap();
            let cluster = &status["cluster"];
            if cluster["status"] == "ready" && cluster["peers"].as_array().is_some_and(|peers| peers.len() == 2) {
                return;
            }
            assert!(begun.elapsed() < Duration::from_secs(60), "{} did not find its peer: {cluster}", self.name);
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }

    async fn until(&self, wanted: usize, within: Duration, server: &ApiServer) -> Duration {
        let begun = Instant::now();
        while self.alerts().await != Some(wanted) {
            assert!(begun.elapsed() < within, "{} never had {wanted} alerts\n{}", self.name, server.log());
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        begun.elapsed()
    }
}

fn pod(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "default", "labels": {"app": "gaiad"}},
        "spec": {"nodeName": "none", "containers": [{"name": "gaiad", "image": "gaiad"}]}})
}

/// Writes the status that a kubelet would write.
pub async fn set_ready(cluster: &Cluster<'_>, name: &str, ready: bool) {
    let status = json!({"status": {"phase": "Running", "podIP": "127.0.0.1", "podIPs": [{"ip": "127.0.0.1"}],
        "conditions": [{"type": "Ready", "status": if ready { "True" } else { "False" }}],
        "containerStatuses": [{"name": "gaiad", "image": "gaiad", "imageID": "", "ready": ready, "restartCount": 0,
            "started": true, "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}}}]}});
    cluster.merge(&format!("/api/v1/namespaces/default/pods/{name}/status"), &status).await;
}

/// Creates three ready pods, and the policy `signers`, which alerts about them.
pub async fn create_signers(cluster: &Cluster<'_>, network: &str, sinks: &[&str]) {
    // The policy has no telemetry source: only the readiness of the pod counts.
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "signers", "namespace": "default"},
        "spec": {"network": network, "role": "Signer", "selector": {"matchLabels": {"app": "gaiad"}}, "mode": "Enforce",
            "rules": [{"name": "not-ready", "signal": "ready", "below": 1, "for": "1s", "clear": {"for": "1s"}}],
            "remediation": {"page": {}}, "notify": sinks}});
    cluster.create("nodehealthpolicies", &policy).await;
    for name in ["signer-0", "signer-1", "signer-2"] {
        cluster.create("pods", &pod(name)).await;
        set_ready(cluster, name, true).await;
    }
}

#[tokio::test]
#[ignore = "needs prometheus-alertmanager: make control-plane"]
async fn restarted_alertmanager_gets_the_alert_again_without_duplicates() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    let (url, heard) = listen().await;
    let directory = TempDir::new().unwrap();
    let config = json!({
        "route": {"receiver": "people", "group_wait": "1s", "group_interval": "5s", "repeat_interval": "4h"},
        "receivers": [{"name": "people", "webhook_configs": [{"url": url, "send_resolved": true}]}],
    });
    std::fs::write(directory.path().join("config.yml"), config.to_string()).unwrap();
    let [web_a, web_b, gossip_a, gossip_b] = free_ports();
    let replica = |name, web, gossip, peer| Alertmanager { directory: directory.path(), name, web, gossip, peer };
    let (a, b) = (replica("a", web_a, gossip_a, gossip_b), replica("b", web_b, gossip_b, gossip_a));
    let (_a, running) = (a.start(), b.start());
    a.until(0, Duration::from_secs(60), &server).await;
    b.until(0, Duration::from_secs(60), &server).await;
    a.until_clustered().await;
    b.until_clustered().await;
    let statuses = || heard.lock().unwrap().iter().map(|body| body["status"].clone()).collect::<Vec<_>>();

    cluster.create("networks", &refusals::network()).await;
    create_signers(&cluster, "hub", &["oncall", "typo"]).await;
    let urls = [web_a, web_b].map(|port| format!("http://127.0.0.1:{port}"));
    let _operator = server.operator_with(&json!({"sinks": {"oncall": {"alertmanager": {"urls": urls}}}}));
    let missing = cluster.until("nodehealthpolicies", "signers", "SinksReady", "False UnknownSink").await;
    assert!(missing.contains("`typo`") && missing.contains("[oncall]"), "{missing}");
    cluster.until("nodehealthpolicies", "signers", "Healthy", "True").await;

    set_ready(&cluster, "signer-1", false).await;
    a.until(1, Duration::from_secs(90), &server).await;
    b.until(1, Duration::from_secs(90), &server).await;
    // Alertmanager 0.25 notifies twice if a replica is killed between its notification and the gossip about it.
    tokio::time::sleep(PEERS_AGREE).await;
    assert_eq!(statuses(), ["firing"]);

    drop(running);
    let _b = b.start();
    let again = b.until(1, Duration::from_secs(120), &server).await;
    println!("the restarted Alertmanager has the alert again after {again:?}");
    tokio::time::sleep(PEERS_AGREE).await;

    set_ready(&cluster, "signer-1", true).await;
    let mut ended = a.until(0, Duration::from_secs(300), &server).await;
    ended += b.until(0, Duration::from_secs(300), &server).await;
    println!("the alert ended on both {ended:?} after the recovery");
    tokio::time::sleep(PEERS_AGREE).await;
    assert_eq!(statuses(), ["firing", "resolved"]);
}
