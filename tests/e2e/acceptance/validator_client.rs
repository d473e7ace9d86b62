//! A validator client of Lodestar 1.5.1 with one address for two beacon nodes, with the presets' rules and waits.

use mainstay_test_support::cluster::{
    control::{get, now, pid, signal, wait_for},
    scenario::{Scenario, get_json},
};
use serde_json::{Value, json};

use super::scenario::{finish, start_empty};
use crate::chains::process::http;

pub const API: u16 = 5052;
pub const SLOT_SECONDS: i64 = 3;
/// Those of the client under test, of eight. The others run beside the second beacon node, so that the chain goes on.
const INDICES: [&str; 2] = ["6", "7"];

/// Arguments are separated by spaces.
pub fn stateful_set(name: &str, app: &str, port: u16, args: &str) -> Value {
    let args = format!(
        "/node_modules/@chainsafe/lodestar/lib/index.js {args} --network dev --dataDir /data \
         --params.SECONDS_PER_SLOT {SLOT_SECONDS}"
    );
    let labels = json!({"app": app, "name": name});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name},
    "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {
        "containers": [{
            "name": "lodestar", "image": "mainstay.test/lodestar:dev", "imagePullPolicy": "Never",
            "args": args.split(' ').collect::<Vec<_>>(), "workingDir": "/data",
            "env": [{"name": "NODE_BACKEND", "value": "js"}], "resources": {"requests": {"cpu": "100m"}},
            "ports": [{"containerPort": port}], "volumeMounts": [{"name": "data", "mountPath": "/data"}],
        }],
        "volumes": [{"name": "data", "emptyDir": {}}],
    }}}})
}

pub fn read(beacon: &str, path: &str) -> Value {
    get_json((beacon, API), &format!("/eth/v1/{path}"))["data"].clone()
}

/// Starts `first-0` and `second-0` as peers, and returns their addresses. The second has the first `own` of `all` keys.
pub fn start_beacon_nodes(scenario: &Scenario, genesis: i64, (all, own): (u32, u32)) -> [String; 2] {
    let args = format!(
        "dev --genesisTime {genesis} --discv5=false --rest.address 0.0.0.0 --rest.port {API} --rest.namespace * \
         --subscribeAllSubnets --genesisValidators {all}"
    );
    let with_keys = format!("{args} --startValidators 0..{} --beaconNodes http://127.0.0.1:{API}", own - 1);
    scenario.apply(vec![
        stateful_set("first", "beacon", API, &args),
        stateful_set("second", "beacon", API, &with_keys),
    ]);
    let [(first, _), (second, id)] = ["first-0", "second-0"].map(|pod| {
        wait_for(&format!("the Beacon API of {pod}"), || {
            let address = get(&["-n", &scenario.namespace, "pod", pod])["status"]["podIP"].as_str()?.to_owned();
            let id = read(&address, "node/identity")["peer_id"].as_str()?.to_owned();
            Some((address, id))
        })
    });
    let url =
        format!("http://{first}:{API}/eth/v1/lodestar/connect_peer?peerId={id}&multiaddr=/ip4/{second}/tcp/9000");
    let answer =
        tokio::runtime::Runtime::new().expect("a runtime").block_on(async { http().post(url).send().await });
    answer.and_then(reqwest::Response::error_for_status).expect("a connection between the two");
    [first, second]
}

pub fn follows_chain(beacon: &str) -> bool {
    let status = read(beacon, "node/syncing");
    let slots = |field: &str| status[field].as_str()?.parse::<u64>().ok();
    status["is_syncing"] == false && slots("head_slot") > Some(2) && slots("sync_distance") == Some(0)
}

/// Waits until a block has an attestation of the client for a slot that has not begun yet.
pub fn wait_for_attestation(beacon: &str, genesis: i64, indices: &[&str]) {
    let current = (now() / 1000 - genesis) / SLOT_SECONDS;
    // With eight validators, the committee of a slot has one member. This release mixes up their `slot` and `index`.
    let is_own = |slot: i64| {
        let committees = read(beacon, &format!("beacon/states/head/committees?epoch={}", slot / 8));
        indices
            .iter()
            .any(|index| committees[usize::try_from(slot % 8).expect("a slot")]["validators"] == json!([index]))
    };
    wait_for("an attestation of the client on the chain", || {
        let attestations = read(beacon, "beacon/blocks/head/attestations");
        let mut slots = attestations.as_array()?.iter().filter_map(|of| of["data"]["slot"].as_str()?.parse().ok());
        slots.any(|slot| slot > current && is_own(slot)).then_some(())
    });
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_client_whose_beacon_node_dies_attests_through_another() {
    let (scenario, sink) = start_empty("lodestar");
    let (namespace, genesis) = (&scenario.namespace, now() / 1000 + 70);
    let [first, second] = start_beacon_nodes(&scenario, genesis, (8, 6));
    let root = &read(&second, "beacon/genesis")["genesis_validators_root"];
    let steps = json!({"remediation": {"switchUpstream": {"prefer": [{"name": "first"}]}, "restart": {}}});
    // While the preferred node still syncs, the other becomes the upstream, and stays it for an hour.
    wait_for("both beacon nodes at the head", || (follows_chain(&first) && follows_chain(&second)).then_some(()));
    scenario.apply(vec![
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": namespace},
            "spec": {"family": "EthereumConsensus", "chainId": root, "blockTime": format!("{SLOT_SECONDS}s"),
                "allowedNamespaces": [namespace]}}),
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "beacon"},
            "spec": {"selector": {"app": "beacon", "mainstay.dev/serving": "true"}, "ports": [{"port": API}]}}),
        scenario.preset_policy("beacons", "FullNode", &json!({"app": "beacon"}), steps),
    ]);
    scenario.wait_for_success("first-0", "switchUpstream");
    let args = format!(
        "validator --interopIndexes {} --beaconNodes http://{}:{API} --metrics --metrics.address 0.0.0.0 --metrics.port 5064",
        INDICES.join(".."),
        scenario.address("beacon")
    );
    let spec = json!({"notify": ["test"], "needs": [{"policy": "beacons", "match": "Serving"}],
        "telemetry": [{"name": "rpc", "scrape": {"port": 5064, "reads": "EthereumValidator"}}]});
    let policy = scenario.preset_policy("client", "Validator", &json!({"app": "client"}), spec);
    scenario.apply(vec![stateful_set("client", "client", 5064, &args), policy]);
    wait_for_attestation(&second, genesis, &INDICES);
    scenario.wait_until_healthy("client", 1);
    scenario.wait_until_healthy("beacons", 2);
    assert_eq!(scenario.journal("second-0"), Vec::<Value>::new());

    // The kubelet starts it again, but without a peer. So nothing that it gets reaches the chain.
    signal(pid(namespace, "first-0").expect("a process"), "KILL").expect("a signal");
    scenario.wait_for_success("second-0", "switchUpstream");
    wait_for_attestation(&second, genesis, &INDICES);
    scenario.wait_until_healthy("client", 1);
    // If the node was back before the switch, the client may have connected to it again, and a restart ends that connection.
    let read =
        |pod: &str, field: &str| scenario.kubectl(&["get", "pod", pod, "-o", &format!("jsonpath={{{field}}}")]);
    let back_at =
        read("first-0", ".status.containerStatuses[0].state.running.startedAt").parse::<jiff::Timestamp>();
    for step in scenario.journal("client-0") {
        let only_reconnects =
            step["spec"]["decision"].as_str().is_some_and(|of| of.contains("keeps its connections to first-0"));
        let switched_at =
            scenario.journal("second-0").iter().filter_map(|of| of["status"]["actedAt"].as_i64()).max();
        let was_back = back_at.as_ref().is_ok_and(|at| Some(at.as_millisecond()) < switched_at);
        assert!(only_reconnects && was_back, "the client is not at fault: {step}");
    }
    finish(&scenario, &sink, &[], 0);
}
