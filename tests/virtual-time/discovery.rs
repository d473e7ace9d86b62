//! From each fleet to a healed pod, in virtual time: what `discover` prints is applied with only its mode changed.

#![allow(clippy::unwrap_used)]

use std::{cell::RefCell, collections::BTreeSet, time::Duration};

use mainstay_demo::{Condition, virtual_time::VirtualCluster};
use mainstay_discovery::{Inventory, Pod, Ports, Question, Reply, Silence, examine, propose};
use mainstay_net::{BODY_CAP, Client, Deadline, address::Reach};
use mainstay_test_support::discovery::{read_fleet, read_objects, summarise};
use serde_json::{Value, json};
use tokio::time::sleep;

const MINUTE: Duration = Duration::from_secs(60);
/// Those of peers, signers, engines and key managers in the fleets.
const PRIVATE_PORTS: [u16; 8] = [8551, 9000, 9222, 26656, 26659, 30303, 30333, 5051];

struct SimulatedPorts<'a> {
    cluster: &'a VirtualCluster,
    asked: RefCell<BTreeSet<u16>>,
}

impl Ports for SimulatedPorts<'_> {
    async fn ask(&self, pod: &Pod, port: u16, question: Question) -> Result<Reply, Silence> {
        self.asked.borrow_mut().insert(port);
        if find_pod(self.cluster, &pod.name)["metadata"]["annotations"]["test/port"] != port.to_string().as_str() {
            return Err(Silence::Refused);
        }
        let client = Client::over(self.cluster.environment().transport, Reach::Anywhere, &[], &[]).unwrap();
        let (url, deadline) =
            (format!("http://{}:{port}{}", pod.ip.as_ref().unwrap(), question.path), Deadline::within(MINUTE));
        let answer = match &question.body {
            Some(body) => client.post(&url, body, deadline, BODY_CAP).await,
            None => client.get(&url, deadline, BODY_CAP).await,
        };
        answer
            .map(|of| Reply { status: of.status, body: String::from_utf8(of.body).unwrap() })
            .map_err(|_| Silence::NoAnswer)
    }
}

fn find_pod(cluster: &VirtualCluster, start: &str) -> Value {
    let pods = cluster.api.list("", "v1", "pods");
    let pod = pods.iter().find(|pod| pod["metadata"]["name"].as_str().is_some_and(|name| name.starts_with(start)));
    pod.map_or_default(|pod| Value::clone(pod))
}

/// Starts a fleet, and does the work of the operators that own its bare pods.
fn start_fleet(manifests: &str) -> VirtualCluster {
    let cluster = VirtualCluster::new(1).unwrap();
    cluster.machines.set_block_time(Duration::from_millis(if manifests.contains("agave") { 400 } else { 6_000 }));
    let namespace = cluster
        .api
        .create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "chain"}}))
        .unwrap();
    cluster.create(json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "machine"}})).unwrap();
    let mut bare = Vec::new();
    for mut object in read_objects(manifests) {
        object["metadata"]["namespace"] = "chain".into();
        let path = if object["kind"] == "Pod" { "/metadata" } else { "/spec/template/metadata" };
        if let Some(metadata) = object.pointer_mut(path) {
            // The simulation chooses the software by this label.
            metadata["labels"]["app"] = metadata["annotations"]["test/simulates"].clone();
        }
        if object["kind"] == "Pod" {
            // The garbage collector would remove a pod whose owner does not exist.
            object["metadata"]["ownerReferences"][0]["uid"] = namespace["metadata"]["uid"].clone();
            bare.push(object);
        } else {
            cluster.create(object).unwrap();
        }
    }
    let api = cluster.api.clone();
    tokio::spawn(async move {
        loop {
            // Refused while the pod exists.
            for pod in &bare {
                drop(api.create(pod.clone()));
            }
            sleep(Duration::from_secs(2)).await;
        }
    });
    cluster
}

/// Hangs the first pod whose name starts with `hung`, and stalls those that start with `follower`. Returns what was found.
async fn assert_healed(manifests: &str, hung: &str, follower: Option<&str>) -> Vec<String> {
    let cluster = start_fleet(manifests);
    sleep(35 * MINUTE).await;
    let kinds = [("", "pods"), ("", "services"), ("apps", "statefulsets"), ("apps", "deployments")];
    let objects = kinds.iter().flat_map(|(group, plural)| cluster.api.list(group, "v1", plural));
    let inventory = Inventory::of(objects.map(|object| Value::clone(&object)).collect(), "chain");
    let (ports, mut examined) = (SimulatedPorts { cluster: &cluster, asked: RefCell::default() }, Vec::new());
    for workload in &inventory.workloads {
        examined.push(examine(workload, &ports).await);
    }
    assert!(PRIVATE_PORTS.iter().all(|port| !ports.asked.borrow().contains(port)), "{:?}", ports.asked);
    let proposal = propose(&inventory, examined, &mainstay_discovery::Options::default()).unwrap();
    let manifests =
        proposal.format_yaml().replace("mode: Observe", "mode: Enforce").replace("# hostNetworkN", "hostNetworkN");
    cluster.create_all(&manifests).unwrap();
    let _operator = cluster.start_operator("mainstay-0").unwrap();
    sleep(2 * MINUTE).await;

    let before = find_pod(&cluster, hung)["metadata"].clone();
    assert!(cluster.machines.hang(before["name"].as_str().unwrap()));
    for name in
        cluster.machines.names().iter().filter(|name| follower.is_some_and(|start| name.starts_with(start)))
    {
        cluster.machines.set(name, |_, height, _| Condition::Stuck(height));
    }
    let list = |plural| {
        json!(cluster.api.list("mainstay.dev", "v1alpha1", plural).iter().map(AsRef::as_ref).collect::<Vec<_>>())
    };
    let list_restarts = || {
        let all = list("noderemediations").as_array().cloned().unwrap();
        all.into_iter().filter(|of| of["spec"]["action"]["restart"].is_object()).collect::<Vec<_>>()
    };
    for _ in 0..100 {
        sleep(MINUTE / 6).await;
        if find_pod(&cluster, hung)["metadata"]["uid"] != before["uid"] {
            for name in cluster.machines.names() {
                cluster.machines.set(&name, |_, _, _| Condition::Well);
            }
        }
        if list_restarts().iter().any(|restart| restart["status"]["phase"] == "Succeeded") {
            break;
        }
    }
    let restarts: Vec<_> =
        list_restarts().iter().map(|of| json!([of["spec"]["target"]["uid"], of["status"]["phase"]])).collect();
    assert_eq!(
        restarts,
        [json!([before["uid"], "Succeeded"])],
        "{manifests}\n{}",
        list("nodehealthpolicies")
            .as_array()
            .unwrap()
            .iter()
            .map(|of| &of["status"]["targets"])
            .cloned()
            .collect::<Value>()
    );
    summarise(&proposal)
}

macro_rules! healed {
    ($($name:ident: $fleet:literal, $pod:literal;)+) => {$(
        #[tokio::test(start_paused = true)]
        async fn $name() {
            assert_healed(&read_fleet($fleet), $pod, None).await;
        }
    )+};
}

healed! {
    hung_node_of_cosmos_operator_is_healed: "cosmos-operator", "hub-1";
    hung_validator_of_cosmopilot_is_healed: "cosmopilot", "nibiru-validator";
    hung_agave_is_healed_with_consent_to_the_hosts_network: "dysnix-agave", "agave";
    hung_op_geth_is_healed: "dysnix-op-stack", "op-geth-1";
    hung_op_node_is_healed: "dysnix-op-stack", "op-node";
    hung_beacon_node_is_healed: "ethpandaops-ethereum-node", "node-beacon";
    hung_geth_is_healed: "ethpandaops-geth", "geth";
    hung_reth_is_healed: "ethpandaops-reth", "reth";
    hung_lighthouse_validator_is_healed: "ethpandaops-lighthouse-validator", "vc-lighthouse";
    hung_teku_validator_is_healed: "ethpandaops-teku-validator", "vc-teku";
    hung_web3signer_is_healed: "ethpandaops-web3signer", "web3signer";
    hung_rpcdaemon_is_healed: "graphops-erigon", "erigon-rpcdaemon";
    hung_hyperlane_relayer_is_healed: "hyperlane-relayer", "hyperlane";
    hung_polkadot_node_is_healed: "parity-node", "dot-node-0";
    hung_chainlink_node_is_healed: "vulcanlink-chainlink", "chainlink";
}

#[tokio::test(start_paused = true)]
async fn hung_erigon_is_healed_although_its_rpcdaemons_stand_with_it() {
    assert_healed(&read_fleet("graphops-erigon"), "erigon-stateful-node", Some("erigon-rpcdaemon")).await;
}

#[tokio::test(start_paused = true)]
async fn hung_hermes_is_healed_once_its_telemetry_is_on() {
    let fleet = read_fleet("astria-hermes")
        .replace("test/simulates: hermes", "{test/simulates: hermes, test/port: '3001'}");
    assert_eq!(assert_healed(&fleet, "hermes", None).await, ["hermes CometBFT demo-1 Relayer scrape:telemetry"]);
}

#[tokio::test(start_paused = true)]
async fn voting_power_outranks_a_label_that_says_full_node() {
    let fleet = read_fleet("cosmopilot")
        .replace("validator: 'true'", "validator: 'false'")
        .replace("group: validator", "group: a");
    let found = assert_healed(&fleet.replace("nibiru-validator", "nibiru-rpc"), "nibiru-fullnodes-0", None).await;
    assert_eq!(
        found,
        [
            "nibiru-fullnodes CometBFT demo-1 FullNode cometbft:rpc",
            "nibiru-rpc CometBFT demo-1 Validator cometbft:rpc"
        ]
    );
}
