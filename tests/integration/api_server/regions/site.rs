//! A cluster with an operator and one member. The test is its kubelet: it runs them with the arguments of their manifests.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use mainstay_test_support::requests::{create, delete_by_force, get, patch};
use serde_json::{Value, json};

use super::{
    chain::Chain,
    cluster::{Cluster, MAINSTAY},
    network::Relay,
};
use crate::api_server::fixtures::{pods::run_pod, process::Process};

pub const GROUP: &str = "/apis/mainstay.dev/v1alpha1/namespaces/validator/failovergroups/val";

pub struct Site {
    pub operator: Option<Process>,
    pub node: Option<Process>,
    pub signer: Option<Process>,
    /// An earlier release. 68e6720f finds the arbiter as its own cluster.
    pub released_signer: Option<PathBuf>,
    pub index: usize,
    pub to_arbiter: Relay,
    pub cluster: Cluster,
}

impl Site {
    pub const fn member(&self) -> &'static str {
        ["a", "b"][self.index]
    }

    pub async fn read_group(&self) -> Value {
        get(&self.cluster.client, GROUP).await.unwrap_or_default()
    }

    /// With its own folder in place of the mounts.
    fn list_arguments(&self, container: &Value) -> Vec<String> {
        let mounts = [
            ("/etc/mainstay/", ""),
            ("/etc/mainstay-arbiter/", "mainstay-arbiter/"),
            ("/mainstay/arbiter/", "val-arbiter/"),
            ("/mainstay/key/", ""),
            ("/mainstay/socket/", ""),
            ("/mainstay/state", ""),
        ];
        let mount = |argument: &Value| {
            let argument = argument.as_str().unwrap();
            let found = mounts.iter().find(|(path, _)| argument.contains(path));
            found.map_or_else(
                || argument.to_owned(),
                |(path, own)| argument.replace(path, &format!("{}/{own}", self.cluster.folder.display())),
            )
        };
        container["args"].as_array().unwrap().iter().map(mount).collect()
    }

    pub async fn start_operator(&mut self) {
        let Cluster { client, folder, host, .. } = &self.cluster;
        let deployment =
            get(client, "/apis/apps/v1/namespaces/mainstay-system/deployments/mainstay").await.unwrap();
        let mut command = host.enter(Path::new(MAINSTAY));
        command
            .args(self.list_arguments(&deployment["spec"]["template"]["spec"]["containers"][0]))
            .env_clear()
            .env("KUBECONFIG", folder.join("operator"));
        self.operator = Some(Process::start(command, &folder.join("operator.log")));
    }

    /// Replaces the member's pod.
    pub async fn start_pod(&mut self, chain: &Chain) {
        (self.node, self.signer) = (None, None);
        let (Cluster { client, folder, host, .. }, name) = (&self.cluster, format!("val-{}", self.member()));
        let (set_path, pod_path) = (
            format!("/apis/apps/v1/namespaces/validator/statefulsets/{name}"),
            format!("/api/v1/namespaces/validator/pods/{name}-0"),
        );
        if get(client, &pod_path).await.is_ok() {
            delete_by_force(client, &pod_path).await;
        } else {
            create(client, &json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "machine"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})).await;
        }
        let settled =
            json!({"status": {"observedGeneration": 1, "replicas": 1, "readyReplicas": 1, "updatedReplicas": 1}});
        let set = patch(client, &format!("{set_path}/status"), &settled).await;
        let mut pod = set["spec"]["template"].clone();
        (pod["apiVersion"], pod["kind"], pod["spec"]["nodeName"]) = (json!("v1"), json!("Pod"), json!("machine"));
        let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": name, "uid": set["metadata"]["uid"], "controller": true});
        pod["metadata"] = json!({"name": format!("{name}-0"), "namespace": "validator", "labels": pod["metadata"]["labels"], "ownerReferences": [owner]});
        for claim in ["home", "mainstay-state"] {
            pod["spec"]["volumes"]
                .as_array_mut()
                .unwrap()
                .push(json!({"name": claim, "persistentVolumeClaim": {"claimName": format!("{claim}-{name}-0")}}));
        }
        run_pod(client, &pod, format!("{}:26657", host.pod_address).parse().unwrap()).await;

        fs::copy(&chain.key_file, folder.join("priv_validator_key.json")).unwrap();
        let mut containers = pod["spec"]["initContainers"].as_array().unwrap().iter();
        let arguments = self.list_arguments(containers.find(|of| of["name"] == "signer").unwrap());
        let mut signer = host.enter(self.released_signer.as_deref().unwrap_or(Path::new(MAINSTAY)));
        signer
            .env_clear()
            .env("NODE_NAME", "machine")
            .env("POD_UID", get(client, &pod_path).await.unwrap()["metadata"]["uid"].as_str().unwrap());
        signer.args(arguments).arg("--state-may-vanish");
        // The socket is on a volume that ends with its pod.
        let socket = folder.join("privval.sock");
        drop(fs::remove_file(&socket));
        (self.signer, self.node) = (
            Some(Process::start(signer, &folder.join("signer.log"))),
            Some(chain.start_member(self.index, host, &socket)),
        );
    }

    pub fn list_signed_heights(&self) -> BTreeSet<u64> {
        let log = fs::read_to_string(self.cluster.folder.join("signatures.log")).unwrap_or_default();
        log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()?["height"].as_u64()).collect()
    }
}
