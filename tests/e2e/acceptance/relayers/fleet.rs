//! A Hermes with a channel of its own between the two shared chains of wasmd.

use std::{fs, path::Path, process::Command, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply_by_force, kubectl, kubectl_with_input, run, state, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{transfers::Transfers, wallet::Wallet};
use crate::{
    acceptance::{
        chains::{DESTINATION, SOURCE, start_nodes},
        readme::follow_readme,
        repeated::Repeated,
        scenario::{TAINT, start_empty},
    },
    chains::hermes::{self, Upstream},
    cluster::sink::Sink,
};

/// Of a client that Hermes does not update.
pub const SHORT_TRUST: Duration = Duration::from_mins(12);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Setup {
    Plain,
    WithoutStandby,
    /// It uses the first chain through a Service of two nodes.
    WithOwnNodes,
    OnSecondMachine,
    /// It does not look for missed packets by itself.
    WithoutClearing,
    /// Nor does it have metrics.
    WithoutClearingAndMetrics,
    /// Its clients have a short trusting period.
    WithShortTrust,
    /// It has that instead of a policy.
    OnlyLivenessProbe,
}

pub struct Fleet {
    pub scenario: Scenario,
    pub sink: Sink,
    pub transfers: Transfers,
    pub wallet: Wallet,
    /// Hermes' own, on both chains.
    pub account: String,
    /// The workloads, as a team would have them in Git.
    pub manifests: Vec<Value>,
    /// What `discover` has printed.
    pub discovered: String,
}

impl Fleet {
    /// Protects it with the commands of README. Returns when Hermes has relayed one transfer and its `warmUp` is over. The
    /// manifests are applied by force every ten seconds.
    pub fn start(name: &str, setup: Setup) -> (Self, Repeated) {
        let (fleet, sync) = Self::start_cold(name, setup);
        let Self { scenario, sink, .. } = &fleet;
        scenario.wait_for_warm_up(&fleet.relayer_pod(), 3);
        assert_eq!((scenario.removals(), sink.received("page")), (Vec::new(), Vec::new()), "before the fault");
        assert_eq!(scenario.journal("hermes"), Vec::<Value>::new(), "a relayer that works needs no step");
        (fleet, sync)
    }

    /// The same without the wait for `warmUp`.
    pub fn start_cold(name: &str, setup: Setup) -> (Self, Repeated) {
        let (scenario, sink) = start_empty(name);
        // Not among the homes of its namespace's nodes, whose folder is made in one step.
        let dir = state().join("chains").join(format!("{}.hermes", scenario.namespace));
        drop(fs::remove_dir_all(&dir));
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
        if setup == Setup::WithOwnNodes {
            start_nodes(&scenario.namespace, SOURCE.kind, 0, 2, &["--join", SOURCE.name]);
        }
        let wallet = Wallet(dir.join("wallet"));
        let account = wallet.add_account("relayer", &[SOURCE, DESTINATION]);
        fs::write(dir.join("key_seed.json"), json!({"secret": account["mnemonic"]}).to_string()).expect("a file");
        configure(&dir, &upstreams, &[], setup);
        let channels = hermes::open_channel(&dir, &upstreams);
        if setup == Setup::WithOwnNodes {
            scenario.apply(vec![json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "nodes", "namespace": scenario.namespace},
                "spec": {"selector": {"role": "full"}, "ports": [{"name": "rpc", "port": 26657}, {"name": "grpc", "port": 9090}]}})]);
            upstreams[0].host = scenario.address("nodes");
        }
        let (transfers, account) = (
            Transfers::new(wallet.clone(), &channels[0]),
            account["address"].as_str().expect("an address").into(),
        );
        configure(&dir, &upstreams, &channels, setup);
        let manifests = create_workloads(&scenario, &dir, setup);
        let mut fleet = Self { scenario, sink, transfers, wallet, account, manifests, discovered: String::new() };
        let (namespace, manifests) = (fleet.scenario.namespace.clone(), fleet.manifests.clone());
        apply_by_force(&namespace, &manifests);
        let sync = Repeated::start(Duration::from_secs(10), move || apply_by_force(&namespace, &manifests));
        // Hermes 1.10 looks for pending packets before it subscribes to events, and never sees one that is sent in between.
        let read_log = || kubectl(&["-n", &fleet.scenario.namespace, "logs", &fleet.relayer_pod()]).ok();
        wait_for("the start of Hermes", || read_log().filter(|log| log.contains("Hermes has started")));
        fleet.transfers.send();
        fleet.transfers.assert_each_arrives_once(1);

        if setup != Setup::OnlyLivenessProbe {
            // Hermes shows its wallets a few seconds after its start.
            SOURCE.wait_for_blocks(8);
            fleet.discovered = follow_readme(&fleet.scenario, &[SOURCE.name, DESTINATION.name]);
            println!("{}", fleet.discovered);
        }
        if setup == Setup::WithOwnNodes {
            assert!(fleet.discovered.contains("to the Service full-upstream"));
            fleet.find_upstream();
            upstreams[0].host = fleet.scenario.address("full-upstream");
            configure(&dir, &upstreams, &channels, setup);
            fleet.scenario.kubectl(&["delete", "pod", &fleet.relayer_pod(), "--grace-period=1"]);
        }
        if setup != Setup::OnlyLivenessProbe {
            fleet.scenario.wait_until_healthy("hermes", 1);
        }
        (fleet, sync)
    }

    fn find_pod(&self, labels: &str) -> String {
        let list =
            || self.scenario.kubectl(&["get", "pods", "-l", labels, "-o", "jsonpath={.items[*].metadata.name}"]);
        wait_for(labels, || Some(list()).filter(|names| !names.is_empty() && !names.contains(' ')))
    }

    /// The only pod of the primary workload.
    pub fn relayer_pod(&self) -> String {
        self.find_pod("app=hermes,!standby")
    }

    pub fn find_upstream(&self) -> String {
        self.find_pod("mainstay.dev/serving=true")
    }

    /// Those of the primary workload and of the standby.
    pub fn replicas(&self) -> String {
        self.scenario.kubectl(&[
            "get",
            "deployments",
            "hermes",
            "hermes-standby",
            "-o",
            "jsonpath={.items[*].spec.replicas}",
        ])
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        let namespace = &self.scenario.namespace;
        if std::thread::panicking() {
            eprintln!(
                "{}",
                kubectl(&["-n", namespace, "logs", "-l", "app=hermes", "--tail=30"]).unwrap_or_default()
            );
        }
        drop(kubectl(&["-n", namespace, "delete", "nhp,deployments", "--all", "--wait=false"]));
        for chain in [SOURCE, DESTINATION] {
            drop(kubectl(&[
                "delete",
                "network,networkledger",
                &format!("{namespace}-{}", chain.name),
                "--wait=false",
            ]));
        }
    }
}

/// Without its filter, Hermes would do the work of those in other scenarios.
fn configure(dir: &Path, upstreams: &[Upstream; 2], channels: &[String], setup: Setup) {
    hermes::configure(dir, upstreams, "0.0.0.0", 3000, 3001);
    let mut config = fs::read_to_string(dir.join("config.toml")).expect("a configuration");
    for (upstream, channel) in upstreams.iter().zip(channels) {
        let id = format!("id = '{}'\n", upstream.chain);
        let filter = format!("packet_filter = {{ policy = 'allow', list = [['transfer', '{channel}']] }}\n");
        config = config.replace(&id, &(filter + &id));
    }
    // It would also update the clients of other scenarios, whatever its filter says.
    config = config.replace("enabled = true\nrefresh = true", "enabled = false\nrefresh = false");
    config = config.replace("price = 0.0,", "price = 0.001,");
    if matches!(setup, Setup::WithoutClearing | Setup::WithoutClearingAndMetrics) {
        config = config.replace("clear_interval = 100", "clear_interval = 0");
    }
    if setup == Setup::WithoutClearingAndMetrics {
        config = config.replace("[telemetry]\nenabled = true", "[telemetry]\nenabled = false");
    }
    if setup == Setup::WithShortTrust {
        config = config.replace("10days", &format!("{}s", SHORT_TRUST.as_secs()));
    }
    fs::write(dir.join("config.toml"), config).expect("a configuration");
    run(Command::new("chown").args(["-R", "65532"]).arg(dir), None).expect("an owner");
}

fn create_workloads(scenario: &Scenario, dir: &Path, setup: Setup) -> Vec<Value> {
    let machine = if setup == Setup::OnSecondMachine { "node2" } else { "node1" };
    let mut primary = deployment("hermes", &json!({"app": "hermes"}), machine, dir);
    if setup == Setup::OnlyLivenessProbe {
        primary["spec"]["template"]["spec"]["containers"][0]["livenessProbe"] =
            json!({"httpGet": {"path": "/metrics", "port": "metrics"}});
    }
    if setup == Setup::WithoutStandby {
        return vec![primary];
    }
    let standby = deployment("hermes-standby", &json!({"app": "hermes", "standby": "true"}), "node1", dir);
    let mut at_zero = standby.clone();
    at_zero["spec"]["replicas"] = json!(0);
    kubectl_with_input(&["create", "-n", &scenario.namespace, "-f", "-"], &at_zero.to_string())
        .expect("a standby");
    vec![primary, standby]
}

/// With the default grace period, and without `replicas`.
fn deployment(name: &str, labels: &Value, machine: &str, dir: &Path) -> Value {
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
