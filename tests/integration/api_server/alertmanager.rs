//! The operator process with Debian's Alertmanager, as a cluster of two replicas.

use std::{path::Path, time::Duration};

use mainstay_test_support::{
    ports::free_port,
    requests::{create, wait_for_condition},
    wait::{eventually, until},
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use crate::api_server::fixtures::{
    installation::install,
    manifests,
    operator::Flags,
    pods::{ALERTING_POLICY, run_pods_with_alerts, set_ready},
    process::Process,
    server::ApiServer,
    webhook::Webhook,
};

/// How long the second replica waits for the first one's notification, each time that it has read its alerts. Both notify
/// if the wait ends just as the first one reads; the operator sends whole seconds apart, so the half second avoids that.
const PEER_TIMEOUT: &str = "6500ms";
/// Longer than [`PEER_TIMEOUT`]: a duplicate would be sent within it. Alertmanager has no virtual time.
const DUPLICATE_WINDOW: Duration = Duration::from_secs(9);
/// How often a replica reads its alerts. It leaves 11 s after [`DUPLICATE_WINDOW`] in which the alert can end. If an alert
/// ends while the second replica waits, that replica compares what it has read with the first one's "resolved", and sends
/// "firing" again (Alertmanager 0.25, `DedupStage` in `notify/notify.go`). No sender can prevent that.
const GROUP_INTERVAL: &str = "20s";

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
            format!("--cluster.peer-timeout={PEER_TIMEOUT}"),
            "--log.level=debug".to_owned(),
        ];
        Process::start_program("prometheus-alertmanager", &arguments, self.directory)
    }

    /// The number of Mainstay's alerts that it has.
    async fn alerts(&self) -> Option<usize> {
        let url = format!("http://127.0.0.1:{}/api/v2/alerts", self.web);
        let answer = reqwest::get(&url).await.ok()?.json::<Vec<Value>>().await.ok()?;
        Some(answer.iter().filter(|alert| alert["labels"]["alertname"] == "MainstayPage").count())
    }

    /// Replicas that have not found each other yet both notify.
    async fn wait_until_clustered(&self) {
        let url = format!("http://127.0.0.1:{}/api/v2/status", self.web);
        eventually(&format!("{} has found its peer", self.name), async || {
            let answer = reqwest::get(&url).await.map_err(|error| error.to_string())?;
            let cluster = answer.json::<Value>().await.unwrap()["cluster"].take();
            if cluster["status"] == "ready" && cluster["peers"][1].is_object() {
                Ok(())
            } else {
                Err(cluster.to_string())
            }
        })
        .await;
    }

    async fn wait_for_alerts(&self, wanted: usize) {
        eventually(&format!("{} has {wanted} alerts", self.name), async || {
            let found = self.alerts().await;
            if found == Some(wanted) { Ok(()) } else { Err(format!("{found:?}")) }
        })
        .await;
    }
}

/// Which replica sent each notification, and what both logged about alerts.
fn describe_notifications(webhook: &Webhook, directory: &Path) -> String {
    let sent = webhook.bodies().into_iter().map(|body| format!("{} from {}", body["status"], body["externalURL"]));
    let log = std::fs::read_to_string(directory.join("prometheus-alertmanager.log")).unwrap();
    let logged = log.lines().filter(|line| !line.contains("level=debug component=cluster"));
    sent.chain(logged.map(str::to_owned)).collect::<Vec<_>>().join("\n")
}

#[tokio::test]
#[ignore = "needs prometheus-alertmanager"]
async fn restarted_alertmanager_gets_the_alert_again_without_duplicates() {
    let server = ApiServer::in_real_time().await;
    install(&server.client).await;
    let webhook = Webhook::start(&server).await;
    let directory = TempDir::new().unwrap();
    let config = json!({
        "route": {"receiver": "people", "group_wait": "1s", "group_interval": GROUP_INTERVAL, "repeat_interval": "4h"},
        "receivers": [{"name": "people", "webhook_configs": [{"url": webhook.url, "send_resolved": true}]}],
    });
    std::fs::write(directory.path().join("config.yml"), config.to_string()).unwrap();
    let [web_a, web_b, gossip_a, gossip_b] = [(); 4].map(|()| free_port());
    let replica = |name, web, gossip, peer| Alertmanager { directory: directory.path(), name, web, gossip, peer };
    let (a, b) = (replica("a", web_a, gossip_a, gossip_b), replica("b", web_b, gossip_b, gossip_a));
    let (_a, running) = (a.start(), b.start());
    a.wait_until_clustered().await;
    b.wait_until_clustered().await;
    let statuses = || webhook.bodies().iter().map(|body| body["status"].clone()).collect::<Vec<_>>();
    let assert_no_duplicate_follows = async |wanted: &[&str]| {
        sleep(DUPLICATE_WINDOW).await;
        assert_eq!(statuses(), wanted, "{}", describe_notifications(&webhook, directory.path()));
    };

    create(&server.client, &manifests::network()).await;
    let pods = run_pods_with_alerts(&server.client, "hub", &["oncall", "typo"]).await;
    let urls = [web_a, web_b].map(|port| format!("http://127.0.0.1:{port}"));
    let config = json!({"sinks": {"oncall": {"alertmanager": {"urls": urls}}}});
    let _operator = server.start_operator_with(Flags { config: Some(&config), ..Flags::default() });
    let missing = wait_for_condition(&server.client, ALERTING_POLICY, "SinksReady", "False UnknownSink", "").await;
    assert!(missing.contains("`typo`") && missing.contains("[oncall]"), "{missing}");
    wait_for_condition(&server.client, ALERTING_POLICY, "Healthy", "True", "").await;

    set_ready(&server.client, &pods[1], false).await;
    a.wait_for_alerts(1).await;
    b.wait_for_alerts(1).await;
    until("the alert is sent", || !statuses().is_empty()).await;
    // Alertmanager 0.25 notifies twice if a replica is killed between its notification and the gossip about it.
    assert_no_duplicate_follows(&["firing"]).await;

    drop(running);
    let _b = b.start();
    b.wait_until_clustered().await;
    // It reads the alert as soon as it gets it, and next after `GROUP_INTERVAL`.
    b.wait_for_alerts(1).await;
    assert_no_duplicate_follows(&["firing"]).await;

    set_ready(&server.client, &pods[1], true).await;
    a.wait_for_alerts(0).await;
    b.wait_for_alerts(0).await;
    until("the end of the alert is sent", || statuses().len() > 1).await;
    assert_no_duplicate_follows(&["firing", "resolved"]).await;
}
