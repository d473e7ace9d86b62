//! CPU and memory of the operator process with a thousand pods.

use std::time::Duration;

use mainstay_demo::serve_node;
use mainstay_test_support::requests::{create, path_of, wait_for_object};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::api_server::fixtures::{
    installation::install,
    manifests,
    pods::{self, run_pod},
    process::{cpu_seconds, resident_mebibytes},
    server::{ApiServer, machine_address},
};

const PODS: usize = 1_000;
/// Long enough to poll every source ten times.
const MEASURED: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement of two minutes"]
async fn cpu_and_memory_with_a_thousand_pods() {
    let server = ApiServer::in_real_time().await;
    install(&server.client).await;
    let listener = tokio::net::TcpListener::bind((machine_address(), 0)).await.unwrap();
    let node = listener.local_addr().unwrap();
    tokio::spawn(serve_node(listener));
    let mut network = manifests::network();
    network["spec"]["chainId"] = json!("demo-1");
    create(&server.client, &network).await;
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "full", "namespace": "default"},
        "spec": {"network": network["metadata"]["name"], "role": "FullNode", "selector": {"matchLabels": {"app": "full"}},
            "mode": "Observe", "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}});
    create(&server.client, &policy).await;
    for index in 0..PODS {
        run_pod(&server.client, &pods::pod("default", &format!("full-{index}"), "full", node), node).await;
    }

    let (mut operator, begun) = (server.start_operator(), Instant::now());
    let are_healthy = |policy: &Value| policy["status"]["counts"]["healthy"] == PODS;
    wait_for_object(&server.client, "all pods are healthy", &path_of(&policy), are_healthy).await;
    println!("{PODS} pods are healthy after {:.1} s", begun.elapsed().as_secs_f64());
    let pid = operator.process().pid();
    let before = cpu_seconds(pid);
    tokio::time::sleep(MEASURED).await;
    let (after, resident) = (cpu_seconds(pid), resident_mebibytes(pid));
    let percent = (after - before) / MEASURED.as_secs_f64() * 100.0;
    let which = if server.is_real() { "the real API server" } else { "the API server in memory" };
    println!("{PODS} pods at {which}: {percent:.1} % of a core, {resident} MiB resident");
}
