//! CPU and memory of the operator process with a thousand pods: `make measure-load`.

use std::{
    fs,
    time::{Duration, Instant},
};

use mainstay_demo::serve_node;
use serde_json::{Value, json};

use crate::api_server::{apiserver::ApiServer, operator::Cluster, refusals, validator::address};

const PODS: usize = 1_000;
/// Long enough to poll every source ten times.
const MEASURED: Duration = Duration::from_secs(60);
/// Long, because the machine may be busy.
const SOON: Duration = Duration::from_secs(300);

fn pod(index: usize, port: u16) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": format!("full-{index}"), "namespace": "default", "labels": {"app": "full"}},
        "spec": {"nodeName": "none", "containers": [
            {"name": "node", "image": "node", "ports": [{"name": "rpc", "containerPort": port}]}]}})
}

/// CPU time in seconds, and resident memory in MiB.
pub fn used(pid: u32) -> (f64, u64) {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    // After the name, which may contain spaces: utime and stime are fields 14 and 15, in hundredths of a second.
    let fields: Vec<_> = stat.rsplit_once(')').unwrap().1.split_whitespace().collect();
    let ticks: u32 = fields[11..13].iter().map(|field| field.parse::<u32>().unwrap()).sum();
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let resident = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    let kibibytes: u64 = resident.split_whitespace().next().unwrap().parse().unwrap();
    (f64::from(ticks) / 100.0, kibibytes / 1024)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "measures for two minutes: make measure-load"]
async fn a_thousand_pods() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    let listener = tokio::net::TcpListener::bind((address(), 0)).await.unwrap();
    let (port, ip) = (listener.local_addr().unwrap().port(), address().to_string());
    tokio::spawn(serve_node(listener));
    let mut network = refusals::network();
    network["spec"]["chainId"] = json!("demo-1");
    cluster.create("networks", &network).await;
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "full", "namespace": "default"},
        "spec": {"network": network["metadata"]["name"], "role": "FullNode", "selector": {"matchLabels": {"app": "full"}},
            "mode": "Observe", "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}});
    cluster.create("nodehealthpolicies", &policy).await;
    let status = json!({"status": {"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}],
        "conditions": [{"type": "Ready", "status": "True"}],
        "containerStatuses": [{"name": "node", "image": "node", "imageID": "", "ready": true, "restartCount": 0,
            "started": true, "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}}}]}});
    for index in 0..PODS {
        cluster.create("pods", &pod(index, port)).await;
        cluster.merge(&format!("/api/v1/namespaces/default/pods/full-{index}/status"), &status).await;
    }

    let operator = server.operator();
    let begun = Instant::now();
    loop {
        let policies = "/apis/mainstay.dev/v1alpha1/namespaces/default/nodehealthpolicies/full";
        let request = http::Request::get(policies).body(Vec::new()).unwrap();
        let counts = server.client.request::<Value>(request).await.unwrap()["status"]["counts"].clone();
        if counts["healthy"] == PODS {
            break;
        }
        assert!(begun.elapsed() < SOON, "{counts}\n{}", server.log());
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    println!("{PODS} pods are healthy after {:.1} s", begun.elapsed().as_secs_f64());
    let (before, _) = used(operator.pid());
    tokio::time::sleep(MEASURED).await;
    let (after, resident) = used(operator.pid());
    let percent = (after - before) / MEASURED.as_secs_f64() * 100.0;
    let which = if server.is_real() { "the real API server" } else { "the API server in memory" };
    println!("{PODS} pods at {which}: {percent:.1} % of a core, {resident} MiB resident");
}
