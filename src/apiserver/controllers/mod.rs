//! Controllers of a cluster, as far as an operator needs them: `StatefulSets`, `ReplicaSets` and Deployments, endpoints of
//! Services, volumes, garbage collection, and kubelets whose containers a [`Runtime`] runs. Jobs and `DaemonSets` are
//! missing.

mod container;
mod endpoints;
mod garbage;
mod kubelet;
mod manual_changes;
mod volumes;
mod workloads;

use std::{sync::Arc, time::Duration};

use serde_json::Value;

use super::{
    ApiServer,
    cluster::{Cluster, How, Place},
    fields::is_ending,
    kinds::{Kind, PODS},
    moment::Moment,
    store::Object,
};

pub use container::{Container, ContainerState, Exit};
pub use kubelet::Runtime;
pub use workloads::node_set_definition;

/// Interval of the checks of containers when no object changes.
const EVERY: Duration = Duration::from_millis(250);
/// Changes within this time are processed together. Requests wait during each round, so there must be time between two.
const TOGETHER: Duration = Duration::from_millis(100);

/// The kinds whose every change concerns the controllers. Of others, only creation and deletion do.
const CONTROLLED: [&str; 10] = [
    "Deployment",
    "EndpointSlice",
    "Node",
    "NodeSet",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "Pod",
    "ReplicaSet",
    "Service",
    "StatefulSet",
];

/// Runs the controllers for as long as it is polled.
pub async fn run(server: ApiServer, runtime: Arc<impl Runtime>) {
    let (mut version, mut containers, mut has_deadlines) = (0, None, true);
    loop {
        let containers_before = std::mem::replace(&mut containers, runtime.fingerprint());
        server.change(|cluster, moment| {
            let since = std::mem::replace(&mut version, cluster.store.version());
            let containers_changed = containers.is_none() || containers != containers_before;
            // A round reads every object, which would be most of the cost of a simulated hour.
            if !has_deadlines && !containers_changed && !needs_round(cluster, since) {
                return;
            }
            let mut hands = ClusterAccess { cluster, moment };
            garbage::collect(&mut hands);
            workloads::reconcile(&mut hands);
            volumes::sync(&mut hands);
            kubelet::sync(&mut hands, &*runtime);
            endpoints::sync(&mut hands);
            let pods = hands.kind("", PODS).map(|pods| hands.list(&pods, ""));
            has_deadlines = pods.iter().flatten().any(|pod| is_ending(pod));
        });
        tokio::time::sleep(TOGETHER).await;
        drop(tokio::time::timeout(EVERY, server.changed_since(version)).await);
    }
}

fn needs_round(cluster: &Cluster, since: u64) -> bool {
    cluster.store.since(since).is_none_or(|mut changes| {
        changes.any(|change| {
            let is_controlled = change.object["kind"].as_str().is_some_and(|kind| CONTROLLED.contains(&kind));
            is_controlled || change.deleted || change.before.is_none() || is_ending(&change.object)
        })
    })
}

/// Access of the controllers to the cluster during one round.
struct ClusterAccess<'a> {
    cluster: &'a mut Cluster,
    moment: Moment,
}

impl ClusterAccess<'_> {
    fn kind(&self, group: &str, plural: &str) -> Option<Arc<Kind>> {
        self.cluster.kinds.find(group, "v1", plural).cloned()
    }

    /// The objects of a kind, in a namespace or (empty) in all.
    fn list(&self, kind: &Kind, namespace: &str) -> Vec<Object> {
        self.cluster.store.list(&kind.resource, namespace).map(|(_, object)| Arc::clone(object)).collect()
    }

    fn create(&mut self, kind: &Arc<Kind>, namespace: &str, object: Value) {
        self.moment = self.moment.again();
        // A refused object is created again in the next round.
        drop(self.cluster.create(kind, namespace, object, &How::default(), self.moment));
    }

    fn delete(&mut self, kind: &Arc<Kind>, object: &Value) {
        drop(self.cluster.delete(&Place::of_object(kind, object), &Value::Null, &How::default(), self.moment));
    }

    /// Removes an object despite its finalizers.
    fn remove(&mut self, kind: &Arc<Kind>, object: &Value) {
        self.cluster.remove(&Place::of_object(kind, object));
    }

    /// Changes an object, and stores it if that makes a difference.
    fn edit(&mut self, kind: &Arc<Kind>, object: &Value, change: impl FnOnce(&mut Value)) {
        let mut next = object.clone();
        change(&mut next);
        self.write(kind, object, next);
    }

    /// Stores an object if it has changed.
    fn write(&mut self, kind: &Arc<Kind>, before: &Value, next: Value) {
        if next != *before {
            self.cluster.put(&Place::of_object(kind, before), next);
        }
    }
}
