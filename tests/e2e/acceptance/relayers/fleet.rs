//! A Hermes with a channel of its own between the two shared chains of wasmd.

use std::{fs, path::Path, process::Command, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply_by_force, kubectl, kubectl_with_input, run, state},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{transfers::Transfers, wallet::Wallet};
use crate::{
    acceptance::{
        chains::{DESTINATION, SOURCE},
        repeated::Repeated,
        scenario::{TAINT, join, start_empty},
    },
    chains::hermes::{self, Upstream},
    cluster::sink::Sink,
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Setup {
    Plain,
    /// It uses the first chain through `full-0`, one of two nodes with the step `switchUpstream`.
    WithOwnNodes,
    OnSecondMachine,
    /// It does not look for missed packets by itself.
    WithoutClearing,
    /// It has that instead of a policy.
    OnlyLivenessProbe,
}

pub struct Fleet {
    pub scenario: Scenario,
    pub sink: Sink,
    pub transfers: Transfers,
    /// All that a team would have in Git.
    pub manifests: Vec<Value>,
}

impl Fleet {
    /// Returns when Hermes has relayed one transfer and its `warmUp` is over. The manifests are applied by force every ten seconds.
    pub fn start(name: &str, setup: Setup) -> (Self, Repeated) {
        let (mut scenario, sink) = start_empty(name);
        if setup == Setup::WithOwnNodes {
            join(&mut scenario, SOURCE, 0, 2);
        }
        let dir = state().join("chains").join(&scenario.namespace).join("hermes");
        let mut upstreams = [SOURCE, DESTINATION].map(|chain| {
            chain.start_once();
            Upstream {
                chain: chain.name.into(),
                host: chain.address(0),
                rpc: 26657,
                grpc: 9090,
                home: dir.clone(),
            }
        });
        let wallet = Wallet(dir.join("wallet"));
        let account = wallet.add_account("relayer", &[SOURCE, DESTINATION]);
        fs::write(dir.join("key_seed.json"), json!({"secret": account["mnemonic"]}).to_string()).expect("a file");
        hermes::configure(&dir, &upstreams, "0.0.0.0", 3000, 3001);
        let channels = hermes::open_channel(&dir, &upstreams);
        let mut fleet =
            Self { scenario, sink, transfers: Transfers::new(wallet, &channels[0]), manifests: Vec::new() };

        let (scenario, other) = (&fleet.scenario, fleet.other_network());
        let networks = [(SOURCE, &scenario.namespace), (DESTINATION, &other)];
        fleet.manifests.extend(networks.map(|(chain, name)| chain.describe_network(name, &scenario.namespace)));
        let mut needs = Vec::new();
        if setup == Setup::WithOwnNodes {
            fleet.manifests.extend(upstream_manifests(scenario));
            apply_by_force(&scenario.namespace, &fleet.manifests);
            scenario.wait_for_success("full-0", "switchUpstream");
            upstreams[0].host = scenario.address("upstream");
            needs.push(json!({"policy": "nodes", "match": "Serving"}));
        }
        configure_pod(&dir, &upstreams, &channels, setup);

        let machine = if setup == Setup::OnSecondMachine { "node2" } else { "node1" };
        let standby = deployment("standby", "node1", &dir);
        let mut at_zero = standby.clone();
        at_zero["spec"]["replicas"] = json!(0);
        kubectl_with_input(&["create", "-n", &scenario.namespace, "-f", "-"], &at_zero.to_string())
            .expect("a standby");
        let spec = json!({"joins": [other], "needs": needs, "notify": ["test"],
            "remediation": {"clearPackets": {}, "restart": {}, "standby": {"primary": "hermes", "secondary": "standby"}, "page": {}}});
        let policy = scenario.preset_policy("relayer", "Relayer", &json!({"app": "hermes"}), spec);
        let (mut primary, has_policy) = (deployment("hermes", machine, &dir), setup != Setup::OnlyLivenessProbe);
        if !has_policy {
            primary["spec"]["template"]["spec"]["containers"][0]["livenessProbe"] =
                json!({"httpGet": {"path": "/metrics", "port": "metrics"}});
        }
        fleet.manifests.extend([primary, standby].into_iter().chain(has_policy.then_some(policy)));
        let (namespace, manifests) = (scenario.namespace.clone(), fleet.manifests.clone());
        apply_by_force(&namespace, &manifests);
        let sync = Repeated::start(Duration::from_secs(10), move || apply_by_force(&namespace, &manifests));

        if has_policy {
            scenario.wait_until_healthy("relayer", 1);
        }
        fleet.transfers.send();
        fleet.transfers.assert_each_arrives_once(1);
        scenario.wait_for_warm_up(&fleet.relayer_pod(), 3);
        assert_eq!(
            (scenario.removals(), fleet.sink.received("page")),
            (Vec::new(), Vec::new()),
            "before the fault"
        );
        assert_eq!(scenario.journal("hermes"), Vec::<Value>::new(), "a relayer that works needs no step");
        (fleet, sync)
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

    fn other_network(&self) -> String {
        format!("{}-other", self.scenario.namespace)
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        let (namespace, other) = (&self.scenario.namespace, self.other_network());
        if std::thread::panicking() {
            eprintln!(
                "{}",
                kubectl(&["-n", namespace, "logs", "-l", "app=hermes", "--tail=30"]).unwrap_or_default()
            );
        }
        drop(kubectl(&["-n", namespace, "delete", "nhp,deployments", "--all", "--wait=false"]));
        drop(kubectl(&["delete", "network,networkledger", &other, "--wait=false"]));
    }
}

/// Without its filter, Hermes would do the work of those in other scenarios.
fn configure_pod(dir: &Path, upstreams: &[Upstream; 2], channels: &[String; 2], setup: Setup) {
    hermes::configure(dir, upstreams, "0.0.0.0", 3000, 3001);
    let mut config = fs::read_to_string(dir.join("config.toml")).expect("a configuration");
    for (upstream, channel) in upstreams.iter().zip(channels) {
        let id = format!("id = '{}'\n", upstream.chain);
        let filter = format!("packet_filter = {{ policy = 'allow', list = [['transfer', '{channel}']] }}\n");
        config = config.replace(&id, &(filter + &id));
    }
    if setup == Setup::WithoutClearing {
        config = config.replace("clear_interval = 100", "clear_interval = 0");
    }
    fs::write(dir.join("config.toml"), config).expect("a configuration");
    run(Command::new("chown").args(["-R", "65532"]).arg(dir), None).expect("an owner");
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
