//! Two chains of wasmd, and the manifests of a Hermes between them.

use std::{fs, path::Path, process::Command, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply_by_force, cluster, get, kubectl, kubectl_with_input, run, state, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::transfers::Transfers;
use crate::cluster::repeated::Repeated;
use crate::{
    chains::hermes::{self, Upstream},
    cluster::sink::Sink,
};

/// Keeps all other pods off the Kubernetes node that a test loses.
const TAINT: &str = "mainstay.test/will-be-lost";

pub struct Fleet {
    pub scenario: Scenario,
    pub sink: Sink,
    /// All that a team would have in Git.
    pub manifests: Vec<Value>,
}

impl Fleet {
    /// Returns when Hermes relays on this Kubernetes node and its `warmUp` is over. It uses the first chain through `full-0`.
    /// The manifests are applied by force every ten seconds.
    pub fn start(name: &str, machine: &str) -> (Self, Transfers, Repeated) {
        kubectl(&["taint", "node", "node2", &format!("{TAINT}:NoSchedule"), "--overwrite"]).expect("a taint");
        let sink = Sink::listen();
        let scenario =
            Scenario::without_chain(name, &["--set", "standby.enabled=true", "--set-json", &sink.values()]);
        let mut fleet = Self { scenario, sink, manifests: Vec::new() };
        let (scenario, other) = (&fleet.scenario, fleet.other_chain());
        let mut upstreams = [start_chain(&scenario.namespace, "2"), start_chain(&other, "0")];
        let dir = state().join("chains").join(&scenario.namespace).join("hermes");
        fs::create_dir_all(&dir).expect("a folder");
        hermes::configure(&dir, &upstreams, "0.0.0.0", 3000, 3001);
        hermes::open_channel(&dir, &upstreams);
        let transfers = Transfers::start(&upstreams);

        fleet.manifests.extend(upstreams.iter().map(|of| network(of, &scenario.namespace)));
        fleet.manifests.extend(upstream_manifests(scenario));
        apply_by_force(&scenario.namespace, &fleet.manifests);
        scenario.wait_for_success("full-0", "switchUpstream");
        upstreams[0].host = scenario.address("upstream");
        hermes::configure(&dir, &upstreams, "0.0.0.0", 3000, 3001);
        run(Command::new("chown").args(["-R", "65532"]).arg(&dir), None).expect("an owner");

        let standby = deployment("standby", "node1", &dir);
        let mut at_zero = standby.clone();
        at_zero["spec"]["replicas"] = json!(0);
        kubectl_with_input(&["create", "-n", &scenario.namespace, "-f", "-"], &at_zero.to_string())
            .expect("a standby");
        let spec = json!({"joins": [other], "needs": [{"policy": "nodes", "match": "Serving"}], "notify": ["test"],
            "remediation": {"clearPackets": {}, "restart": {}, "standby": {"primary": "hermes", "secondary": "standby"}, "page": {}}});
        let policy = scenario.preset_policy("relayer", "Relayer", &json!({"app": "hermes"}), spec);
        fleet.manifests.extend([deployment("hermes", machine, &dir), standby, policy]);
        let (namespace, manifests) = (scenario.namespace.clone(), fleet.manifests.clone());
        apply_by_force(&namespace, &manifests);
        let sync = Repeated::start(Duration::from_secs(10), move || apply_by_force(&namespace, &manifests));

        scenario.wait_until_healthy("relayer", 1);
        scenario.wait_for_warm_up(&fleet.relayer_pod(), 3);
        transfers.wait_for_new_arrivals();
        assert_eq!(
            (scenario.removals(), fleet.sink.received("page")),
            (Vec::new(), Vec::new()),
            "before the fault"
        );
        assert_eq!(scenario.journal("hermes"), Vec::<Value>::new(), "a relayer that works needs no step");
        (fleet, transfers, sync)
    }

    /// The name of the only pod of the primary workload.
    pub fn relayer_pod(&self) -> String {
        self.scenario.kubectl(&[
            "get",
            "pods",
            "-l",
            "workload=hermes",
            "-o",
            "jsonpath={.items[*].metadata.name}",
        ])
    }

    /// Those of the primary workload and of the standby.
    pub fn replicas(&self) -> String {
        self.scenario.kubectl(&[
            "get",
            "deployments",
            "hermes",
            "standby",
            "-o",
            "jsonpath={.items[*].spec.replicas}",
        ])
    }

    fn other_chain(&self) -> String {
        format!("{}-other", self.scenario.namespace)
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        let (namespace, other) = (&self.scenario.namespace, self.other_chain());
        if std::thread::panicking() {
            eprintln!(
                "{}",
                kubectl(&["-n", namespace, "logs", "-l", "app=hermes", "--tail=30"]).unwrap_or_default()
            );
        }
        drop(kubectl(&["-n", namespace, "delete", "deployments", "--all", "--wait=false"]));
        drop(kubectl(&["delete", "network,networkledger", &other, "--wait=false"]));
        drop(cluster(&["chain", "down", "--namespace", &other]));
    }
}

/// Returns its only validator.
fn start_chain(chain: &str, full_nodes: &str) -> Upstream {
    let shape = ["--kind=wasmd", "--validators=1", "--block-time=2000", "--full-nodes", full_nodes];
    cluster(&[&["chain", "up", "--namespace", chain], &shape[..]].concat()).expect("a chain");
    let host =
        wait_for("an address", || get(&["-n", chain, "pod", "val-0"])["status"]["podIP"].as_str().map(Into::into));
    Upstream {
        chain: chain.into(),
        host,
        rpc: 26657,
        grpc: 9090,
        home: state().join("chains").join(chain).join("val-0"),
    }
}

fn network(reference: &Upstream, namespace: &str) -> Value {
    let Upstream { chain, host, rpc, .. } = reference;
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": chain},
        "spec": {"family": "CometBFT", "chainId": chain, "blockTime": "2s", "allowedNamespaces": [namespace],
            "references": [{"name": "validator", "url": format!("http://{host}:{rpc}")}]}})
}

fn upstream_manifests(scenario: &Scenario) -> [Value; 2] {
    let step = json!({"prefer": [{"statefulset.kubernetes.io/pod-name": "full-0"}]});
    let spec = json!({"remediation": {"switchUpstream": step, "restart": {}, "page": {}}, "notify": ["test"]});
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "upstream"},
        "spec": {"selector": {"role": "full", "mainstay.dev/serving": "true"},
            "ports": [{"name": "rpc", "port": 26657}, {"name": "grpc", "port": 9090}]}});
    [scenario.preset_policy("nodes", "FullNode", &json!({"role": "full"}), spec), service]
}

/// With the default grace period, and without `replicas`.
fn deployment(name: &str, machine: &str, dir: &Path) -> Value {
    let labels = json!({"app": "hermes", "workload": name});
    json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
    "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {
        "nodeSelector": {"kubernetes.io/hostname": machine},
        "tolerations": [{"key": TAINT, "operator": "Exists"}],
        "containers": [{
            "name": "hermes", "image": "mainstay.test/hermes:dev", "imagePullPolicy": "Never",
            "args": ["--config", "config.toml", "start"], "workingDir": "/hermes",
            "resources": {"requests": {"cpu": "10m"}},
            "ports": [{"name": "rest", "containerPort": 3000}, {"name": "metrics", "containerPort": 3001}],
            "volumeMounts": [{"name": "home", "mountPath": "/hermes"}],
        }],
        "volumes": [{"name": "home", "hostPath": {"path": dir}}],
    }}}})
}
