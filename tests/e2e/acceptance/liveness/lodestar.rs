//! A validator client works again when its new process has published an attestation.

use std::{fs, os::unix::fs::chown, time::Duration};

use mainstay_test_support::cluster::{
    control::{get, now, state, wait_at_most, wait_for},
    scenario::{Scenario, http_get},
};
use serde_json::{Value, json};

use super::{report_medians, run_together};
use crate::acceptance::{
    scenario::start_empty,
    validator_client::{API, SLOT_SECONDS, follows_chain, read, start_beacon_nodes, stateful_set},
};

const METRICS: u16 = 5064;
/// Of 48. With eight keys, a client has a duty in most slots.
const KEYS: [&str; 2] = ["32..39", "40..47"];

/// With the default grace period, and a volume that outlasts its pod.
fn describe_client(scenario: &Scenario, name: &str, keys: &str, beacon: &str, has_probe: bool) -> Value {
    let args = format!(
        "validator --interopIndexes {keys} --beaconNodes http://{beacon}:{API} --metrics --metrics.address 0.0.0.0 --metrics.port {METRICS}"
    );
    let folder = state().join("chains").join(&scenario.namespace).join(keys);
    fs::create_dir_all(&folder).and_then(|()| chown(&folder, Some(65_532), None)).expect("a folder");
    let mut client = stateful_set(name, name, METRICS, &args);
    let pod = &mut client["spec"]["template"]["spec"];
    pod["volumes"] = json!([{"name": "data", "hostPath": {"path": folder}}]);
    pod["nodeSelector"] = json!({"kubernetes.io/hostname": "node1"});
    pod["containers"][0]["livenessProbe"] =
        json!(has_probe.then(|| json!({"httpGet": {"path": "/metrics", "port": METRICS}})));
    client
}

fn describe_policy(scenario: &Scenario, name: &str) -> Value {
    let spec = json!({"notify": ["test"], "telemetry": [{"name": "rpc", "scrape": {"port": METRICS, "reads": "EthereumValidator"}}]});
    scenario.preset_policy(name, "Validator", &json!({"app": name}), spec)
}

/// Its program then begins five minutes after its container.
fn delay_start(mut client: Value) -> Value {
    let args = client["spec"]["template"]["spec"]["containers"][0]["args"].as_array_mut().expect("arguments");
    args.splice(..0, ["-e", "setTimeout(() => import(process.argv[1]), 300000)", "--"].map(Value::from));
    client
}

fn read_status(scenario: &Scenario, name: &str) -> Value {
    get(&["-n", &scenario.namespace, "pod", &format!("{name}-0")])["status"].clone()
}

fn wait_for_attestation(scenario: &Scenario, name: &str, most: u64) {
    let has_attested = || {
        let page = http_get((read_status(scenario, name)["podIP"].as_str()?, METRICS), "/metrics").ok()?;
        let count = page.lines().find_map(|line| line.strip_prefix("vc_published_attestations_total "))?;
        (count != "0").then_some(())
    };
    wait_at_most(&format!("an attestation of {name}"), Duration::from_secs(most), has_attested).expect("work");
}

fn measure_hang(scenario: &Scenario, name: &str) -> i64 {
    let find_process =
        || read_status(scenario, name)["containerStatuses"][0]["state"]["running"]["startedAt"].clone();
    let (hung, (_, hung_at)) = (find_process(), scenario.hang(&format!("{name}-0")));
    let is_replaced = || Some(find_process()).filter(|process| process.is_string() && *process != hung);
    wait_at_most("a new process", Duration::from_secs(300), is_replaced).expect("a restart");
    wait_for_attestation(scenario, name, 120);
    now() - hung_at
}

#[test]
#[ignore = "needs `make bench NAME=liveness`"]
fn hung_client_attests_again_no_later_than_its_twin_and_a_slow_start_is_left_alone() {
    let (scenario, sink) = start_empty("probe-lodestar");
    let (scenario, namespace) = (&scenario, &scenario.namespace);
    let beacons = start_beacon_nodes(scenario, now() / 1000 + 70, (48, 32));
    let root = &read(&beacons[0], "beacon/genesis")["genesis_validators_root"];
    wait_for("both beacon nodes at the head", || beacons.iter().all(|beacon| follows_chain(beacon)).then_some(()));
    scenario.apply(vec![json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": namespace},
        "spec": {"family": "EthereumConsensus", "chainId": root, "blockTime": format!("{SLOT_SECONDS}s"),
            "allowedNamespaces": [namespace], "references": [{"name": "second", "url": format!("http://{}:{API}", beacons[1])}]}})]);
    let describe = |name: &str, side: usize| describe_client(scenario, name, KEYS[side], &beacons[0], side == 1);

    let rounds = [0, 1, 2].map(|round| {
        let names = [format!("own-{round}"), format!("twin-{round}")];
        scenario.apply(vec![describe(&names[0], 0), describe(&names[1], 1), describe_policy(scenario, &names[0])]);
        for name in &names {
            wait_for_attestation(scenario, name, 240);
        }
        scenario.wait_until_healthy(&names[0], 1);
        let times = run_together(|side| measure_hang(scenario, &names[side]));
        scenario.wait_for_success(&format!("{}-0", names[0]), "restart");
        if round < 2 {
            scenario.kubectl(&["delete", "nhp", &names[0]]);
            scenario.kubectl(&["delete", "statefulset", &names[0], &names[1], "--cascade=foreground"]);
        }
        times
    });
    let [own, twin] = report_medians("a hung Lodestar validator client", rounds);
    assert_eq!(sink.received("page"), Vec::<Value>::new());

    // The third has a policy and a probe, and never gets as far as its keys.
    let slow = [("own-2", 0), ("twin-2", 1), ("both", 1)].map(|(name, side)| delay_start(describe(name, side)));
    scenario.apply([slow.to_vec(), vec![describe_policy(scenario, "both")]].concat());
    scenario.kubectl(&["rollout", "status", "statefulset/own-2", "--timeout=120s"]);
    wait_for_attestation(scenario, "own-2", 420);
    let [own_kills, twin_kills] = ["own-2", "twin-2"]
        .map(|name| read_status(scenario, name)["containerStatuses"][0]["restartCount"].as_u64());
    println!("a start of five minutes: the probe has killed the twin {twin_kills:?} times");
    assert_eq!((scenario.removals().len(), own_kills), (3, Some(0)));
    assert!(twin_kills >= Some(3));
    let pages = json!(sink.received("page")).to_string();
    assert!(pages.contains("its liveness probe ends it again and again"), "{pages}");
    assert!(own <= twin);
}
