//! The same for a validator whose key is in real tmkms, as a workload of its own. Each failure happens once.

use std::{env, fs, process::Command};

use mainstay_test_support::cluster::{
    control::{container_pid, get, run},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{Group, Testnet, Trial, freeze, list_second_machine};
use crate::acceptance::{
    protect::{find_volume, type_command},
    scenario::wait_for_second_machine,
};

const CONFIG: &str = r#"
[[chain]]
id = "@chain"
key_format = { type = "hex" }
state_file = "/state/state.json"
sign_extensions = true
[[providers.softsign]]
chain_ids = ["@chain"]
path = "/key/consensus.key"
[[validator]]
chain_id = "@chain"
addr = "tcp://privval:26659"
secret_key = "/key/identity.key"
"#;

/// Gives the key to a tmkms that dials the validator with this pod.
fn move_key_to_tmkms(scenario: &Scenario, pod: &mut Value) {
    let (folder, mut import) = (
        tempfile::tempdir().expect("a folder"),
        Command::new(env::var("PROGRAM_TMKMS").expect("the need tmkms-image")),
    );
    let (file, key) =
        (find_volume(scenario, "val-3/config/priv_validator_key.json"), folder.path().join("consensus.key"));
    run(import.args(["softsign", "import"]).arg(file).arg(&key), None).expect("an import");
    // Any 32 bytes in base 64.
    let identity = format!("--from-literal=identity.key={}=", "A".repeat(43));
    scenario.kubectl(&[
        "create",
        "secret",
        "generic",
        "tmkms",
        &format!("--from-file={}", key.display()),
        &identity,
    ]);
    scenario.kubectl(&["delete", "secret", "key"]);
    scenario.apply(vec![json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "privval"},
        "spec": {"selector": {"app": "single"}, "publishNotReadyAddresses": true, "ports": [{"port": 26659}]}})]);

    let mounts = ["config", "key", "state"].map(|name| json!({"name": name, "mountPath": format!("/{name}")}));
    let container = json!({"name": "tmkms", "image": "mainstay.test/tmkms:dev", "volumeMounts": mounts,
        "command": ["tmkms", "start", "-c", "/config/tmkms.toml"]});
    let volumes = json!([{"name": "config", "configMap": {"name": "tmkms"}}, {"name": "state", "emptyDir": {}},
        {"name": "key", "secret": {"secretName": "tmkms"}}]);
    // The cluster has no DNS.
    let hosts = json!([{"ip": scenario.address("privval"), "hostnames": ["privval"]}]);
    scenario.apply(vec![
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "tmkms"}, "data": {"tmkms.toml": CONFIG.replace("@chain", &scenario.namespace)}}),
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "tmkms"}, "spec": {
            "selector": {"matchLabels": {"app": "tmkms"}}, "template": {"metadata": {"labels": {"app": "tmkms"}},
            "spec": {"containers": [container], "volumes": volumes, "hostAliases": hosts}}}}),
    ]);
    let remove_key = |list: &mut Value| list.as_array_mut().expect("a list").retain(|of| of["name"] != "key");
    remove_key(&mut pod["volumes"]);
    let node = &mut pod["containers"][0];
    remove_key(&mut node["volumeMounts"]);
    node["args"].as_array_mut().expect("arguments").push(json!("--priv_validator_laddr=tcp://0.0.0.0:26659"));
}

/// By the mounts of the running processes.
fn assert_only_tmkms_has_the_key(scenario: &Scenario, pod: &str) {
    for (container, expected) in [("tmkms", [true, true]), ("signer", [false, true]), ("node", [false, false])] {
        let pid = container_pid(&scenario.namespace, pod, container).expect("a process");
        let mounts = fs::read_to_string(format!("/proc/{pid}/mountinfo")).expect("its mounts");
        let has = |place: &str| mounts.lines().any(|line| line.split(' ').nth(4) == Some(place));
        assert_eq!([has("/key"), has("/mainstay/kms")], expected, "{container}: {mounts}");
    }
    let spec = &get(&["-n", &scenario.namespace, "pod", pod])["spec"];
    let containers =
        ["initContainers", "containers"].into_iter().flat_map(|list| spec[list].as_array().expect(list));
    let with_key: Vec<_> =
        containers.filter(|of| of.to_string().contains("kms-key")).map(|of| &of["name"]).collect();
    assert_eq!((with_key, spec.to_string().matches("\"secretName\"").count()), (vec![&json!("tmkms")], 1));
}

#[test]
#[ignore = "needs `make acceptance`"]
fn group_with_tmkms_outlasts_a_hung_node_a_hung_tmkms_and_a_frozen_machine() {
    wait_for_second_machine();
    let testnet = Testnet::start_with_blocks_of(3, "one-failure-tmkms", move_key_to_tmkms);
    let (group, _) =
        Group::migrate(testnet, |of| drop(of.kubectl(&["scale", "deployment/tmkms", "--replicas=0"])));
    assert_only_tmkms_has_the_key(&group.testnet.fleet.scenario, "single-a-0");
    let mut trial = Trial { groups: vec![group], too_costly: Vec::new() };

    let hang =
        |groups: &[Group], container| freeze([groups[0].find_process(groups[0].find_roles()[0], container)]);
    trial.measure("an ordered switch", 0, |groups| {
        type_command(&format!("mainstay failover single -n {}", groups[0].namespace())).unwrap();
        groups[0].testnet.fleet.wait_for_height("val-0", groups[0].testnet.head() + 6);
    });
    trial.measure("the active node hangs", 2, |groups| hang(groups, "node"));
    trial.measure("its tmkms hangs", 10, |groups| hang(groups, "tmkms"));
    trial.groups[0].settle();
    trial.groups[0].sign_on_second_machine();
    trial.measure("its machine is frozen", 6, |groups| {
        let tmkms = groups[0].find_process(groups[0].find_roles()[0], "tmkms");
        freeze(list_second_machine(groups).into_iter().chain([tmkms]));
    });

    trial.groups[0].assert_nothing_was_signed_twice();
    assert_eq!(trial.too_costly, [""; 0]);
    assert_eq!(trial.groups[0].testnet.fleet.scenario.forbidden(), [""; 0]);
}
