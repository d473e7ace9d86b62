//! The Kubernetes objects of a rollup.
use crate::image;
use serde_json::{Value, json};
use std::path::Path;

/// A `StatefulSet` of one pod with a Service, a volume, and the label `set` with its name.
#[derive(Clone, Copy)]
pub struct Workload {
    pub name: &'static str,
    /// Runs in the pod, and names its container.
    program: &'static str,
    pub rpc: u16,
    other_port: (&'static str, u16),
}

impl Workload {
    pub const fn op_geth(name: &'static str) -> Self {
        Self { name, program: "op-geth", rpc: 8545, other_port: ("engine", 8551) }
    }

    pub const fn op_node(name: &'static str) -> Self {
        Self { name, program: "op-node", rpc: 9545, other_port: ("p2p", 9222) }
    }

    fn ports(self, field: &str) -> [Value; 2] {
        [("rpc", self.rpc), self.other_port].map(|(name, number)| json!({"name": name, field: number}))
    }

    /// Its address outlives the pod, so no DNS is needed.
    pub fn service(self) -> Value {
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": self.name, "labels": {"app": "rollup"}},
            "spec": {"selector": {"set": self.name}, "publishNotReadyAddresses": true, "ports": self.ports("port")}})
    }

    /// `homes` has the genesis files, and a folder for each pod, which outlives it.
    pub fn stateful_set(self, homes: &Path, script: &str) -> Value {
        let labels = json!({"app": "rollup", "set": self.name});
        let pod = json!({"automountServiceAccountToken": false, "enableServiceLinks": false,
            "nodeSelector": {"kubernetes.io/hostname": "node1"},
            "containers": [{
                "name": self.program, "image": image::ROLLUP, "imagePullPolicy": "Never",
                "command": ["/bin/sh", "-ec", script], "workingDir": "/genesis",
                "env": [{"name": "PATH", "value": "/bin"}, {"name": "GOMAXPROCS", "value": "1"}],
                "ports": self.ports("containerPort"),
                // It also succeeds if the process hangs.
                "readinessProbe": {"tcpSocket": {"port": "rpc"}, "periodSeconds": 2},
                "resources": {"requests": {"cpu": "50m", "memory": "32Mi"}},
                "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "genesis", "mountPath": "/genesis", "readOnly": true}],
            }],
            "volumes": [{"name": "data", "hostPath": {"path": homes.join(self.pod())}},
                        {"name": "genesis", "hostPath": {"path": homes.join("genesis")}}]});
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": self.name, "labels": labels},
            "spec": {"serviceName": self.name, "selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": pod}}})
    }

    pub fn pod(self) -> String {
        format!("{}-0", self.name)
    }
}
