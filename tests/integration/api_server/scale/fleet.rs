//! The objects of a large fleet.

use std::{ops::Range, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use kube::Client;
use mainstay_test_support::{cluster::traffic::LABEL, requests::create};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::nodes::{Nodes, VALIDATORS, address};
use crate::api_server::fixtures::{
    installation::{install, install_emergency_stop},
    operator::{Flags, Operator},
    server::ApiServer,
};

pub const NETWORKS: u32 = 50;
pub const POLICIES: u32 = 200;
/// Coprime to the policies, so that a machine has pods of many.
pub const MACHINES: u32 = 199;
/// Concurrent actions of a network.
pub const AT_ONCE: usize = 2;
/// For one pod of Mainstay.
pub const MOST_MEGABYTES: u64 = 250;
pub const PODS: &str = "/api/v1/namespaces/default/pods";

/// A pod has a number; its remainders are its network, policy and machine.
#[derive(Clone)]
pub struct Fleet {
    pub client: Client,
    pub nodes: Arc<Nodes>,
    /// For how long a new pod seems to have run.
    pub age: Duration,
}

impl Fleet {
    /// Its policies have the shipped preset, with these further fields.
    pub async fn start(server: &ApiServer, fields: &Value) -> Self {
        install(&server.client).await;
        let fleet = Self { client: server.client.clone(), nodes: Nodes::start(), age: Duration::ZERO };
        install_emergency_stop(&server.client).await;
        for machine in 0..MACHINES {
            fleet.send("POST", "/api/v1/nodes", json!({"metadata": {"name": format!("m-{machine}")}})).await;
            fleet.machine(machine, "True").await;
        }
        for network in 0..NETWORKS {
            let spec = json!({"family": "CometBFT", "chainId": "x", "allowedNamespaces": ["default"], "maxConcurrent": AT_ONCE});
            let name = json!({"name": format!("n-{network}")});
            create(
                &server.client,
                &json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": name, "spec": spec}),
            )
            .await;
        }
        fleet.add_policies(0..POLICIES, fields).await;
        fleet
    }

    pub async fn add_policies(&self, numbers: Range<u32>, fields: &Value) {
        for policy in numbers {
            let name = name_policy(policy);
            let mut policy = json!({
                "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
                "metadata": {"name": name, "namespace": "default"},
                "spec": {
                    "network": format!("n-{}", policy % NETWORKS), "role": "FullNode", "mode": "Enforce",
                    "selector": {"matchLabels": {"app": name}},
                    "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}],
                },
            });
            policy["spec"].as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
            create(&self.client, &policy).await;
        }
    }

    /// Repeats a request while the API server is away. An earlier try may have been applied.
    pub async fn send(&self, method: &str, path: &str, body: Value) -> Value {
        let format = if method == "PATCH" { "application/merge-patch+json" } else { "application/json" };
        let begun = Instant::now();
        loop {
            let request = http::Request::builder().method(method).uri(path).header("content-type", format);
            match self.client.request(request.body(body.to_string().into_bytes()).unwrap()).await {
                Ok(answer) => return answer,
                Err(kube::Error::Api(status)) if [404, 409].contains(&status.code) => return Value::Null,
                Err(error) => assert!(begun.elapsed().as_secs() < 180, "{method} {path}: {error}"),
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    pub async fn machine(&self, machine: u32, ready: &str) {
        let status = json!({"status": {"conditions": [{"type": "Ready", "status": ready}]}});
        self.send("PATCH", &format!("/api/v1/nodes/m-{machine}/status"), status).await;
    }

    pub async fn add(&self, pods: Range<u32>) {
        stream::iter(pods).for_each_concurrent(16, |pod| self.create(pod)).await;
    }

    pub async fn create(&self, pod: u32) {
        let (name, ip) = (format!("node-{pod}"), address(pod));
        let object = json!({
            "metadata": {"name": name, "labels": {"app": name_policy(pod), "replica": name, LABEL: "true"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": true}]},
            "spec": {"nodeName": format!("m-{}", pod % MACHINES), "containers": [
                {"name": "node", "image": "node:v1", "ports": [{"name": "rpc", "containerPort": self.nodes.port}]}]},
        });
        self.send("POST", PODS, object).await;
        let now = format!("{:.0}", jiff::Timestamp::now() - self.age);
        let status = json!({"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}], "startTime": now,
            "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{"name": "node", "image": "node:v1", "imageID": "", "ready": true, "restartCount": 0,
                "state": {"running": {"startedAt": now}}}]});
        self.send("PATCH", &format!("{PODS}/{name}/status"), json!({"status": status})).await;
    }

    /// According to the status of the policies.
    pub async fn healthy(&self) -> u64 {
        let policies = self.send("GET", "/apis/mainstay.dev/v1alpha1/nodehealthpolicies", Value::Null).await;
        policies["items"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|of| of["status"]["counts"]["healthy"].as_u64())
            .sum()
    }
}

/// A validator has a policy of its own.
pub fn name_policy(pod: u32) -> String {
    format!("p-{}", if VALIDATORS.contains(&pod) { pod } else { pod % POLICIES })
}

pub struct Replica(pub Operator);

impl Replica {
    pub fn start(server: &ApiServer) -> Self {
        Self(server.start_operator_with(Flags { probe_loopback: true, metrics: true, ..Flags::default() }))
    }

    pub fn pid(&self) -> u32 {
        self.0.pid().unwrap()
    }

    /// The sum of the series that begin like this.
    pub async fn metric(&self, start: &str) -> u32 {
        let page = self.0.metrics().await;
        page.lines()
            .filter(|line| line.starts_with(start))
            .filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok())
            .sum()
    }
}

/// Returns after how many seconds the condition held.
pub async fn seconds_until(what: &str, every: u64, holds: impl AsyncFn() -> bool) -> f64 {
    let begun = Instant::now();
    while !holds().await {
        assert!(begun.elapsed().as_secs() < 300, "timed out: {what}");
        sleep(Duration::from_millis(every)).await;
    }
    begun.elapsed().as_secs_f64()
}
