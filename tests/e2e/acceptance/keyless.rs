//! Validator clients of Lodestar 1.5.1 on a machine that is lost. Their Web3Signer is simulated.

use mainstay_test_support::cluster::{
    control::{self, block, component_pid, get, now, pid, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{
    scenario::{TAINT, check_healthy_chain, start_empty, wait_for_second_machine},
    validator_client::{API, SLOT_SECONDS, read, stateful_set, wait_for_attestation},
};
use crate::cluster::failover::frozen::Frozen;

const EPOCH_SECONDS: i64 = 8 * SLOT_SECONDS;

fn find_pod(scenario: &Scenario, workload: &str) -> Value {
    wait_for(&format!("a pod of {workload}"), || {
        let pod = get(&["-n", &scenario.namespace, "pods", "-l", &format!("name={workload}")])["items"][0].clone();
        pod["status"]["podIP"].is_string().then_some(pod)
    })
}

fn find_address(scenario: &Scenario, workload: &str) -> String {
    find_pod(scenario, workload)["status"]["podIP"].as_str().expect("an address").to_owned()
}

/// Returns the flags of a client that uses it.
fn start_signer(scenario: &Scenario, name: &str, keys: &str, is_protected: bool) -> String {
    let mut set = stateful_set(name, name, 9000, "");
    let pod = &mut set["spec"]["template"]["spec"];
    pod["volumes"][0] = json!({"name": "data", "configMap": {"name": "web3signer"}});
    pod["containers"][0]["args"] =
        json!(["/data/signer.mjs", keys, format!("--slashing-protection-enabled={is_protected}")]);
    scenario.apply(vec![set, scenario.preset_policy(name, "Signer", &json!({"app": name}), json!({}))]);
    scenario.wait_until_healthy(name, 1);
    format!("--externalSigner.url http://{}:9000 --externalSigner.fetch", find_address(scenario, name))
}

/// The client on the second machine, its standby, and their policy. `keys`: the flags of each.
fn describe_client(scenario: &Scenario, name: &str, signer: &str, keys: [&str; 2]) -> Vec<Value> {
    let (beacon, standby) = (find_address(scenario, "beacon"), format!("{name}-standby"));
    let describe = |own: &str, keys: &str, replicas: u8| {
        let args = format!(
            "validator {keys} --beaconNodes http://{beacon}:{API} --metrics --metrics.address 0.0.0.0 --metrics.port 5064"
        );
        let mut workload = stateful_set(own, name, 5064, &args);
        (workload["kind"], workload["spec"]["replicas"]) = (json!("Deployment"), json!(replicas));
        workload
    };
    let mut primary = describe(name, keys[0], 1);
    let pod = &mut primary["spec"]["template"]["spec"];
    pod["nodeSelector"] = json!({"kubernetes.io/hostname": "node2"});
    pod["tolerations"] = json!([{"key": TAINT, "operator": "Exists"}]);
    let spec = json!({"sharedSlashingProtection": true, "needs": [{"policy": signer}], "notify": ["test"],
        "telemetry": [{"name": "rpc", "scrape": {"port": 5064, "reads": "EthereumValidator"}}],
        "remediation": {"restart": {}, "standby": {"primary": name, "secondary": standby}, "page": {}}});
    vec![
        primary,
        describe(&standby, keys[1], 0),
        scenario.preset_policy(name, "Validator", &json!({"app": name}), spec),
    ]
}

/// Returns the address of its beacon node, which has the keys 5 to 7.
fn start_chain(scenario: &Scenario, genesis: i64) -> String {
    let args = format!(
        "dev --genesisTime {genesis} --discv5=false --rest.address 0.0.0.0 --rest.port {API} --startValidators 5..7 --beaconNodes http://127.0.0.1:{API}"
    );
    scenario.apply(vec![stateful_set("beacon", "beacon", API, &args)]);
    let (beacon, namespace) = (find_address(scenario, "beacon"), &scenario.namespace);
    let root =
        wait_for("the Beacon API", || read(&beacon, "beacon/genesis").get("genesis_validators_root").cloned());
    scenario.apply(vec![
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": namespace},
            "spec": {"family": "EthereumConsensus", "chainId": root, "blockTime": format!("{SLOT_SECONDS}s"),
                "allowedNamespaces": [namespace], "references": [{"name": "beacon", "url": format!("http://{beacon}:{API}")}]}}),
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web3signer"},
            "data": {"signer.mjs": include_str!("web3signer.mjs")}}),
    ]);
    beacon
}

fn assert_steps_need_the_declaration(scenario: &Scenario, mut policy: Value) {
    policy["metadata"]["name"] = json!("undeclared");
    policy["spec"]["sharedSlashingProtection"] = json!(false);
    scenario.apply(vec![policy.clone()]);
    wait_for("the policy to be invalid", || {
        let status = get(&["-n", &scenario.namespace, "nhp", "undeclared"])["status"].to_string();
        status.contains("Ethereum clients with sharedSlashingProtection").then_some(())
    });
    policy["spec"]["remediation"] = json!({"move": {}});
    assert!(control::apply(&policy.to_string()).is_err_and(|why| why.contains("may still sign")));
}

#[test]
#[ignore = "needs `make acceptance`"]
fn only_the_client_without_keys_behind_a_protected_signer_leaves_a_lost_machine() {
    wait_for_second_machine();
    let (scenario, sink) = start_empty("keyless");
    let (namespace, genesis) = (&scenario.namespace, now() / 1000 + 50);
    let beacon = start_chain(&scenario, genesis);
    let (remote, open) =
        (start_signer(&scenario, "signer", "0,1,2", true), start_signer(&scenario, "open", "3", false));
    let own = format!("{remote} --importKeystores /data/none");
    let staying = [
        ("unprotected", "open", [&*open, &*open], "the slashing protection of open-0 is off"),
        ("with-keys", "signer", [&format!("{remote} --interopIndexes 4..4"), &remote], "keys of its own"),
        ("to-keys", "signer", [&remote, &own], "to-keys-standby could get the keys slashed"),
    ];
    let client = describe_client(&scenario, "client", "signer", [&remote, &remote]);
    assert_steps_need_the_declaration(&scenario, client[2].clone());
    scenario.apply(client);
    wait_for_attestation(&beacon, genesis, &["0", "1", "2"]);
    for (name, signer, keys, _) in staying {
        scenario.apply(describe_client(&scenario, name, signer, keys));
    }
    let names = ["client", "unprotected", "with-keys", "to-keys"];
    let processes = names.map(|name| {
        scenario.wait_until_healthy(name, 1);
        let pod = find_pod(&scenario, name)["metadata"]["name"].as_str().expect("a name").to_owned();
        (pid(namespace, &pod).expect("a process"), pod)
    });

    let mut machine = vec![Frozen::process(component_pid("kubelet-2"))];
    for (pid, pod) in &processes {
        block(namespace, pod, "--dport", "1:65535", true).expect("a packet filter");
        machine.push(Frozen::process(*pid));
    }
    let lost_at = now();
    let standby = find_pod(&scenario, "client-standby");
    wait_for_attestation(&beacon, genesis, &["0", "1", "2"]);
    let created: jiff::Timestamp =
        standby["metadata"]["creationTimestamp"].as_str().expect("a time").parse().expect("a time");
    let log = scenario.kubectl(&["logs", "signer-0"]);
    let mut signed = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let first =
        signed.find(|line| line["from"] == standby["status"]["podIP"]).expect("an attestation of the standby");
    let seconds =
        [lost_at, created.as_millisecond()].map(|since| (first["at"].as_i64().expect("a time") - since) / 1000);
    eprintln!(
        "it attests {} s after the loss of its machine, and {} s after the takeover",
        seconds[0], seconds[1]
    );
    assert!(seconds[1] <= EPOCH_SECONDS);
    scenario.wait_for_success("client", "standby");

    for (name, _, _, reason) in staying {
        wait_for(reason, || scenario.kubectl(&["get", "nhp,nrem", "-o", "json"]).contains(reason).then_some(()));
        wait_for(&format!("a page about {name}"), || {
            sink.received("page").iter().any(|page| page.to_string().contains(name)).then_some(())
        });
        let replicas = |workload: &str| get(&["-n", namespace, "deployment", workload])["spec"]["replicas"].take();
        assert_eq!([replicas(name), replicas(&format!("{name}-standby"))], [1, 0], "{name}");
    }
    assert_eq!((scenario.removals(), scenario.forbidden()), (Vec::new(), Vec::new()));
    check_healthy_chain(&sink);
}
