use serde_json::{Value, json};

use super::*;
use crate::fleet::testing::policy;

const CLAIM: &str = "home /home persistentVolumeClaim";
const GAIA: &str = "gaiad start --home /home";
const LODESTAR: &str = "lodestar validator --dataDir /home";

/// `mounts`: name, path and kind of volume, separated by spaces.
fn describe_pod(owner: &str, script: &str, mounts: &[&str]) -> Value {
    let parts = || mounts.iter().map(|mount| mount.split(' ').collect::<Vec<_>>());
    let volumes: Value = parts().map(|part| json!({"name": part[0], part[2]: {"claimName": part[0]}})).collect();
    let mounts: Value = parts().map(|part| json!({"name": part[0], "mountPath": part[1]})).collect();
    let node = json!({"name": "node", "image": "own", "command": ["sh", "-c", script], "volumeMounts": mounts});
    json!({"spec": {"containers": [node], "volumes": volumes}, "metadata": {"name": "val-0",
        "ownerReferences": [{"kind": owner, "name": "val", "uid": "1", "controller": true}]}})
}

fn find_risk(pod: &Value, family: Family, fields: &Value) -> Option<RemovalRisk> {
    policy("a", family, fields).find_removal_risk(&serde_json::from_value(pod.clone()).unwrap(), false)
}

#[track_caller]
fn assert_risk(pod: &Value, fields: &Value, expected: Option<&str>) {
    let family = if pod.to_string().contains("gaiad") { Family::CometBFT } else { Family::EthereumConsensus };
    let why = find_risk(pod, family, fields).map(|risk| risk.why);
    assert!(
        why.as_ref().zip(expected).map_or(why.is_none() && expected.is_none(), |(why, words)| why.contains(words)),
        "{why:?}: {pod}"
    );
}

fn validator() -> Value {
    json!({"role": "Validator"})
}

#[test]
fn pod_with_a_key_is_removed_only_if_its_successor_waits_for_its_end() {
    for (owner, name, grace, expected) in [
        ("StatefulSet", "val-0", 30, None),
        ("CosmosFullNode", "val-0", 30, None),
        ("ChainNode", "val", 30, None),
        ("ReplicaSet", "val-x7k2p", 30, Some("its Deployment would start a new pod")),
        ("DaemonSet", "val-x7k2p", 30, Some("its DaemonSet would")),
        ("CloneSet", "val-x7k2p", 30, Some("its CloneSet would")),
        ("StatefulSet", "val-0", 0, Some("terminationGracePeriodSeconds")),
    ] {
        let mut pod = describe_pod(owner, GAIA, &[CLAIM]);
        (pod["metadata"]["name"], pod["spec"]["terminationGracePeriodSeconds"]) = (json!(name), json!(grace));
        assert_risk(&pod, &validator(), expected);
        assert_risk(&pod, &json!({}), None);
    }
}

#[test]
fn two_copies_may_overlap_only_if_another_process_has_the_record() {
    let remote = "lodestar validator --externalSigner.url=http://signer --externalSigner.fetch";
    let declared = json!({"role": "Validator", "sharedSlashingProtection": true});
    for (script, fields, is_safe) in [
        ("gaiad start --priv_validator_laddr tcp://0.0.0.0:1234", validator(), true),
        ("gaiad start & tmkms start", json!({"role": "Signer"}), false),
        ("web3signer eth2", json!({"role": "Signer"}), true),
        (remote, declared.clone(), true),
        (remote, validator(), false),
        ("lodestar validator --importKeystores=/keys", declared, false),
        // Its settings count, whatever its policy says.
        (LODESTAR, json!({}), false),
    ] {
        assert_risk(
            &describe_pod("ReplicaSet", script, &[CLAIM]),
            &fields,
            (!is_safe).then_some("may still sign"),
        );
    }
}

/// A script may pass the address only under a condition, and a variable may have the wrong prefix.
#[test]
fn mounted_key_outweighs_the_address_of_a_remote_signer() {
    let script = "gaiad start --home /home --priv_validator_laddr tcp://0.0.0.0:1234";
    let pod = describe_pod("ReplicaSet", script, &[CLAIM, "key /home/config/priv_validator_key.json secret"]);
    assert_risk(&pod, &validator(), Some("may still sign"));
}

#[test]
fn pod_with_a_key_is_removed_only_if_its_successor_finds_its_state() {
    let (on_machine, on_none) = (Some("hostPath volume"), Some("on no volume"));
    for (script, mounts, expected) in [
        (GAIA, &["home /home hostPath"][..], on_machine),
        (GAIA, &[CLAIM, "state /home/data hostPath"], on_machine),
        (GAIA, &["home /home hostPath", "state /home/data persistentVolumeClaim"], None),
        (GAIA, &[CLAIM, "logs /logs hostPath"], None),
        (GAIA, &["other /other persistentVolumeClaim"], on_none),
        ("gaiad start", &["data /root/.gaia hostPath"], on_machine),
        (GAIA, &["data /home/config persistentVolumeClaim"], on_none),
        ("GAIAD_PRIV_VALIDATOR_STATE_FILE=/tmp/state.json gaiad start --home /home", &[CLAIM], on_none),
        ("teku vc --data-base-path=/home --data-validator-path=/tmp/validator", &[CLAIM], on_none),
        ("nimbus_validator_client --data-dir=/home --validators-dir=/tmp/validators", &[CLAIM], on_none),
        (LODESTAR, &[CLAIM], None),
        (LODESTAR, &["keys /keys secret"], on_none),
        ("lodestar validator", &[], on_none),
        ("lodestar validator --dataDir /home --validatorsDbDir /db", &[CLAIM], on_none),
        ("op-node --sequencer.enabled", &[], None),
        ("charon run", &[], None),
    ] {
        assert_risk(&describe_pod("StatefulSet", script, mounts), &validator(), expected);
    }
    let risk = find_risk(&describe_pod("ReplicaSet", LODESTAR, &[]), Family::EthereumConsensus, &validator());
    assert!(risk.unwrap().includes_container, "a new container has none of the old one's files");
}

#[test]
fn host_path_is_found_again_on_the_only_machine_of_its_pod() {
    let term =
        |key: &str, values: Value| json!({"matchExpressions": [{"key": key, "operator": "In", "values": values}]});
    let require = |terms: Value| json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}});
    let host = "kubernetes.io/hostname";
    for (field, value, is_pinned) in [
        ("nodeSelector", json!({host: "a"}), true),
        ("nodeSelector", json!({"pool": "validators"}), false),
        ("affinity", require(json!([term(host, json!(["a"]))])), true),
        ("affinity", require(json!([term(host, json!(["a", "b"]))])), false),
        ("affinity", require(json!([term(host, json!(["a"])), term(host, json!(["b"]))])), false),
        ("affinity", require(json!([term(host, json!(["a"])), term("zone", json!(["a"]))])), false),
    ] {
        let mut pod = describe_pod("StatefulSet", GAIA, &["home /home hostPath"]);
        pod["spec"][field] = value;
        assert_risk(&pod, &validator(), (!is_pinned).then_some("another machine"));
    }
}

#[test]
fn only_signing_state_of_a_validator_is_named_and_never_disposable() {
    let pod = describe_pod("StatefulSet", GAIA, &["home /home emptyDir"]);
    let disposable = json!({"role": "Validator", "disposableVolumes": ["home"]});
    for fields in [&validator(), &disposable] {
        let why = find_risk(&pod, Family::CometBFT, fields).unwrap().why;
        assert!(why.contains("could then sign twice") && !why.contains("disposableVolumes"), "{why}");
    }
    assert_risk(
        &describe_pod("StatefulSet", GAIA, &["home /home emptyDir", "state /state persistentVolumeClaim"]),
        &disposable,
        None,
    );
    let behind_signer = "gaiad start --home /home --priv_validator_laddr tcp://0.0.0.0:1234";
    assert_risk(
        &describe_pod("StatefulSet", behind_signer, &["home /home emptyDir"]),
        &validator(),
        Some("its chain data"),
    );
}
