//! A validator client of Lodestar 1.5.1, with the real pause of 15 minutes before each term.

use std::{fs, process::Command, thread, time::Duration};

use mainstay_test_support::cluster::{
    control::{get, now, run, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::{
    allow_both_machines, find_volume, migrate, provide_volumes, remove_identity, type_command, wait_for_status,
};
use crate::{
    acceptance::{
        scenario::{finish, start_empty},
        validator_client::{API, SLOT_SECONDS, read, stateful_set, wait_for_attestation},
    },
    chains::process::program,
};

/// Puts the key of validator 0 into a Secret, and returns its public key.
fn store_key(scenario: &Scenario) -> String {
    let (folder, mut dump) = (tempfile::tempdir().expect("a folder"), Command::new(program("node")));
    dump.arg(program("lodestar")).args(["dev", "--dumpTestnetFiles=.", "--genesisValidators=1"]);
    run(dump.env("NODE_BACKEND", "js").current_dir(&folder), None).expect("a key store");
    let password =
        fs::read_dir(folder.path().join("secrets")).expect("passwords").flatten().next().expect("a password");
    let (key, at) = (password.file_name().into_string().expect("a key"), folder.path().display());
    scenario.kubectl(&[
        "create",
        "secret",
        "generic",
        "keys",
        &format!("--from-file=password={at}/secrets/{key}"),
        &format!("--from-file={at}/keystores/{key}/voting-keystore.json"),
    ]);
    key
}

/// Returns the address of its beacon node.
fn start_client(scenario: &Scenario, genesis: i64) -> String {
    let namespace = &scenario.namespace;
    let args = format!(
        "dev --genesisTime {genesis} --discv5=false --rest.address 0.0.0.0 --rest.port {API} --startValidators 1..7 --beaconNodes http://127.0.0.1:{API}"
    );
    scenario.apply(vec![stateful_set("beacon", "beacon", API, &args)]);
    let beacon = wait_for("an address", || {
        get(&["-n", namespace, "pod", "beacon-0"])["status"]["podIP"].as_str().map(str::to_owned)
    });
    let root =
        wait_for("the Beacon API", || read(&beacon, "beacon/genesis").get("genesis_validators_root").cloned());
    let args = format!(
        "validator --importKeystores /data/voting-keystore.json --importKeystoresPassword /data/password --beaconNodes http://{beacon}:{API}"
    );
    let mut set = stateful_set("single", "client", 5064, &args);
    let pod = &mut set["spec"]["template"]["spec"];
    pod["volumes"] = json!([{"name": "keys", "secret": {"secretName": "keys"}}]);
    // Lodestar writes a lock file beside each key store.
    let mount = |file: &str| json!({"name": "keys", "mountPath": format!("/data/{file}"), "subPath": file});
    pod["containers"][0]["volumeMounts"] =
        json!([{"name": "data", "mountPath": "/data"}, mount("voting-keystore.json"), mount("password")]);
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    set["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": claim}]);
    allow_both_machines(&mut set);
    provide_volumes(scenario, &["data", "mainstay-state", "mainstay-client"]);
    let network = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": namespace},
        "spec": {"family": "EthereumConsensus", "chainId": root, "blockTime": format!("{SLOT_SECONDS}s"), "allowedNamespaces": [namespace],
            "references": [{"name": "beacon", "url": format!("http://{beacon}:{API}")}]}});
    scenario.apply(vec![set, network]);
    beacon
}

#[test]
#[ignore = "needs `make acceptance`"]
fn keys_move_to_the_group_with_their_history_and_on_to_the_standby() {
    let (scenario, sink) = start_empty("protect-lodestar");
    let (namespace, key, genesis) = (&scenario.namespace, store_key(&scenario), now() / 1000 + 50);
    remove_identity(&scenario);
    let beacon = start_client(&scenario, genesis);
    wait_for_attestation(&beacon, genesis, &["0"]);

    let wait_until_attesting = |member: &str| {
        wait_for_status(&scenario, &format!("member {member} is the active signer"), 5);
        thread::sleep(Duration::from_secs(890));
        wait_for_attestation(&beacon, genesis, &["0"]);
    };

    // The beacon node of this release lacks the standard route for liveness, so Mainstay sees no signatures.
    let commands = migrate(&scenario, [&format!("--public-keys - <<<{key}"), "--skip-chain-check"], || ());
    assert!(commands <= 6, "{commands}");
    wait_until_attesting("a");
    type_command(&format!("mainstay failover single -n {namespace} --to b")).expect("a handover");

    let oldest_vote = |history: &str| {
        serde_json::from_str::<Value>(history).expect("JSON")["data"][0]["signed_attestations"][0]["target_epoch"]
            .as_str()
            .and_then(|epoch| epoch.parse::<u64>().ok())
    };
    let former = oldest_vote(
        get(&["-n", namespace, "configmap", "single-history"])["data"]["interchange.json"]
            .as_str()
            .expect("a history"),
    );
    let exported =
        fs::read_to_string(find_volume(&scenario, "mainstay-state-single-a-0").join("slashing-protection.json"))
            .expect("an export");
    assert!(
        former.is_some() && oldest_vote(&exported) >= former,
        "the client of a has no watermark at or above {former:?}: {exported}"
    );
    wait_until_attesting("b");
    assert_eq!(read(&beacon, "beacon/states/head/validators/0")["validator"]["slashed"], false);
    finish(&scenario, &sink, &[], 0);
    // Their finalizers are removed only while the Network exists.
    scenario.kubectl(&["delete", "nhp", "--all"]);
    scenario.kubectl(&["delete", "statefulset", "single-a", "single-b", "--cascade=foreground"]);
}
