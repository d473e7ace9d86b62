//! A validator of real `CometBFT` whose key is in real tmkms, as a workload of its own.

use std::{env, fs, process::Command};

use mainstay_test_support::cluster::{
    control::{component_pid, container_pid, get, run, signal},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{
    cometbft::{assert_nothing_was_signed_twice, count_missed_blocks, read_signatures, start_example},
    find_volume, migrate, remove_identity, type_command, wait_for_status,
};
use crate::{
    acceptance::{
        chains::HUB,
        scenario::{check_healthy_chain, start, wait_for_second_machine},
        validators::{read_key, wait_until_signing},
    },
    cluster::failover::frozen::Frozen,
};

const CONFIG: &str = r#"
[[chain]]
id = "hub"
key_format = { type = "hex" }
state_file = "/state/state.json"
sign_extensions = true
[[providers.softsign]]
chain_ids = ["hub"]
path = "/key/consensus.key"
[[validator]]
chain_id = "hub"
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
        (find_volume(scenario, "val-0/config/priv_validator_key.json"), folder.path().join("consensus.key"));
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
    scenario.kubectl(&["delete", "secret", "val-key"]);
    scenario.apply(vec![json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "privval"},
        "spec": {"selector": {"app": "val"}, "publishNotReadyAddresses": true, "ports": [{"port": 26659}]}})]);

    let mounts = ["config", "key", "state"].map(|name| json!({"name": name, "mountPath": format!("/{name}")}));
    let container = json!({"name": "tmkms", "image": "mainstay.test/tmkms:dev", "volumeMounts": mounts,
        "command": ["tmkms", "start", "-c", "/config/tmkms.toml"]});
    let volumes = json!([{"name": "config", "configMap": {"name": "tmkms"}}, {"name": "state", "emptyDir": {}},
        {"name": "key", "secret": {"secretName": "tmkms"}}]);
    // The cluster has no DNS.
    let hosts = json!([{"ip": scenario.address("privval"), "hostnames": ["privval"]}]);
    scenario.apply(vec![
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "tmkms"}, "data": {"tmkms.toml": CONFIG}}),
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "tmkms"}, "spec": {
            "selector": {"matchLabels": {"app": "tmkms"}}, "template": {"metadata": {"labels": {"app": "tmkms"}},
            "spec": {"containers": [container], "volumes": volumes, "hostAliases": hosts}}}}),
    ]);
    pod["volumes"] = json!([pod["volumes"][0]]);
    let node = &mut pod["containers"][0];
    node["volumeMounts"] = json!([node["volumeMounts"][0]]);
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
fn group_with_tmkms_fails_over_for_a_hung_node_a_hung_tmkms_and_a_frozen_machine() {
    wait_for_second_machine();
    let (scenario, sink) = start("protect-tmkms", 1, 0);
    let (namespace, key, first_block) = (&scenario.namespace, read_key(&scenario, "val-0"), HUB.head());
    remove_identity(&scenario);
    start_example(&scenario, |pod| move_key_to_tmkms(&scenario, pod));
    wait_until_signing(&key, true);
    migrate(&scenario, ["", ""], || drop(scenario.kubectl(&["scale", "deployment/tmkms", "--replicas=0"])));
    wait_for_status(&scenario, "member a signs", 6);
    assert_only_tmkms_has_the_key(&scenario, "single-a-0");

    let count_misses = |what: &str, next: &str, cause: &mut dyn FnMut()| {
        scenario.wait_until_healthy("single-members", 2);
        let since = HUB.head();
        cause();
        wait_for_status(&scenario, &format!("member {next} signs"), 6);
        HUB.wait_for_blocks(5);
        wait_until_signing(&key, true);
        let missed = count_missed_blocks(&key, since);
        let signed = read_signatures(&scenario);
        let unsigned = (since..HUB.head()).filter(|height| signed.iter().all(|line| line.height != *height));
        eprintln!("{what}: {missed} missed blocks; no signature at {:?}", unsigned.collect::<Vec<_>>());
        missed
    };
    let switch = |next: &str| {
        let command = format!("mainstay failover single -n {namespace} --to {next}");
        count_misses("an ordered switch", next, &mut || drop(type_command(&command).expect("an order")))
    };
    let find = |pod: &str, container: &str| container_pid(namespace, pod, container).expect("a process");
    let mut switches = vec![switch("b")];
    for (pod, container, next, most) in [("single-b-0", "tmkms", "a", 10), ("single-a-0", "node", "b", 2)] {
        let hang = &mut || signal(find(pod, container), "STOP").expect("a signal");
        assert!(count_misses(&format!("a hung {container}"), next, hang) <= most);
        scenario.wait_for_success(pod, "restart");
    }

    let is_b = get(&["-n", namespace, "pod", "single-b-0"])["spec"]["nodeName"] == "node2";
    let (pod, next) = if is_b { ("single-b-0", "a") } else { ("single-a-0", "b") };
    switches.extend((!is_b).then(|| switch("a")));
    let mut machine = Vec::new();
    let frozen = count_misses("a frozen machine", next, &mut || {
        let processes = ["signer", "tmkms", "node"].map(|container| find(pod, container));
        machine.extend(processes.into_iter().chain([component_pid("kubelet-2")]).map(Frozen::process));
    });
    drop(machine);
    HUB.wait_for_blocks(15);
    assert_nothing_was_signed_twice(&scenario, first_block);
    assert!(frozen <= 6, "{frozen} missed with a frozen machine");
    assert_eq!(switches.iter().sum::<usize>(), 0, "missed at ordered switches: {switches:?}");
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    check_healthy_chain(&sink);
}
