//! A Service for each policy. Kubernetes' own controller cannot write their endpoints, because the API server refuses loopback
//! addresses there.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, ResourceExt,
    api::ListParams,
    core::PartialObjectMeta,
    runtime::{WatchStreamExt, watcher},
};
use mainstay_test_support::cluster::traffic::LABEL;
use serde_json::json;
use tokio::time::Instant;

use super::fleet::Fleet;

const SLICES: &str = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";

pub struct Endpoints {
    fleet: Fleet,
    /// The uids of the ready pods, by Service.
    ready: BTreeMap<String, BTreeSet<String>>,
    /// When each pod that left had left.
    pub left_at: Vec<Instant>,
}

fn open_pods(fleet: &Fleet) -> Api<PartialObjectMeta<Pod>> {
    Api::namespaced(fleet.client.clone(), "default")
}

impl Endpoints {
    /// With all pods.
    pub async fn create(fleet: &Fleet) -> Self {
        let mut endpoints = Self { fleet: fleet.clone(), ready: BTreeMap::new(), left_at: Vec::new() };
        for pod in open_pods(fleet).list(&ListParams::default()).await.unwrap() {
            endpoints.ready.entry(pod.labels()["app"].clone()).or_default().extend(pod.uid());
        }
        for name in endpoints.ready.keys() {
            let spec =
                json!({"clusterIP": "None", "selector": {"app": name, LABEL: "true"}, "ports": [{"port": 26657}]});
            fleet
                .send(
                    "POST",
                    "/api/v1/namespaces/default/services",
                    json!({"metadata": {"name": name}, "spec": spec}),
                )
                .await;
            let metadata = json!({"name": name, "labels": {"kubernetes.io/service-name": name}});
            fleet
                .send("POST", SLICES, json!({"metadata": metadata, "addressType": "IPv4", "endpoints": []}))
                .await;
            endpoints.write(name).await;
        }
        endpoints
    }

    /// Nothing connects to these addresses.
    async fn write(&self, service: &str) {
        let describe = |(uid, host): (&String, u8)| json!({"addresses": [format!("192.0.2.{host}")], "targetRef": {"uid": uid}});
        let endpoints: Vec<_> = self.ready[service].iter().zip(1..).map(describe).collect();
        self.fleet.send("PATCH", &format!("{SLICES}/{service}"), json!({"endpoints": endpoints})).await;
    }

    /// Removes the pods that leave the rotation, with five workers as Kubernetes does. The API server may end a watch at any time.
    pub async fn follow(&mut self) {
        let out = watcher::Config::default().labels(&format!("{LABEL}=false"));
        let mut events =
            watcher(open_pods(&self.fleet), out).default_backoff().applied_objects().boxed().ready_chunks(64);
        while let Some(arrived) = events.next().await {
            let mut services = Vec::new();
            for pod in arrived.into_iter().flatten() {
                if self.ready.get_mut(&pod.labels()["app"]).unwrap().remove(&pod.uid().unwrap()) {
                    services.push(pod.labels()["app"].clone());
                }
            }
            stream::iter(BTreeSet::from_iter(&services)).for_each_concurrent(5, |name| self.write(name)).await;
            self.left_at.extend(services.iter().map(|_| Instant::now()));
        }
    }
}
