//! A validator of `CometBFT` whose key is in tmkms. Its head stops with its signer, and nothing supplies commits: the
//! Network has no references, and its other nodes are in another namespace.

use std::{env, fs, process::Command};

use mainstay_test_support::cluster::{
    control::{get, now, run, state},
    scenario::{Scenario, get_json},
};
use serde_json::{Value, json};

use super::fleet::{Fleet, MINUTE, Rpc};
use crate::acceptance::chains::{HUB, start_nodes};

const CONFIG: &str = r#"
[[chain]]
id = "hub"
key_format = { type = "hex" }
state_file = "/data/state.json"
[[providers.softsign]]
chain_ids = ["hub"]
path = "/data/consensus.key"
[[validator]]
chain_id = "hub"
addr = "tcp://privval:26659"
secret_key = "/data/identity.key"
protocol_version = "v0.38"
reconnect = true
"#;

/// Returns the address of the key.
fn move_key_to_signer(fleet: &Fleet) -> Value {
    let file = state().join("chains").join(&fleet.scenario.namespace).join("val-0/config/priv_validator_key.json");
    let mut key: Value = serde_json::from_slice(&fs::read(&file).expect("a key")).expect("JSON");
    // Any 32 bytes in base 64.
    fleet.write("tmkms-0/identity.key", "A".repeat(43) + "=");
    let mut import = Command::new(env::var("PROGRAM_TMKMS").expect("the need tmkms-image"));
    run(import.args(["softsign", "import"]).arg(&file).arg(fleet.find_path("tmkms-0/consensus.key")), None)
        .expect("an import");

    fleet.route("privval", "val-0", 26659);
    let mut set = fleet.describe_set("tmkms", 1, "tmkms start -c /config/tmkms.toml");
    let pod = &mut set["spec"]["template"]["spec"];
    // The cluster has no DNS.
    pod["hostAliases"] = json!([{"ip": fleet.scenario.address("privval"), "hostnames": ["privval"]}]);
    pod["volumes"] = json!([pod["volumes"][0], {"name": "config", "configMap": {"name": "tmkms"}}]);
    let container = &mut pod["containers"][0];
    container["volumeMounts"] = json!([container["volumeMounts"][0], {"name": "config", "mountPath": "/config"}]);
    (container["ports"], container["readinessProbe"]) = (Value::Null, Value::Null);
    let config = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "tmkms"}, "data": {"tmkms.toml": CONFIG}});
    fleet.start(vec![config, set]);

    let patch = json!([{"op": "add", "path": "/spec/template/spec/containers/0/args/-",
        "value": "--priv_validator_laddr=tcp://0.0.0.0:26659"}]);
    fleet.scenario.kubectl(&["patch", "statefulset/val", "--type=json", "-p", &patch.to_string()]);
    fleet.scenario.kubectl(&["rollout", "status", "statefulset/val", "--timeout=300s"]);
    key["address"].take()
}

/// Their heads show that the chain has not halted.
fn watch_other_nodes(fleet: &Fleet) -> Scenario {
    let others = Scenario::under(&fleet.scenario.system, "beside-tmkms");
    start_nodes(&others.namespace, HUB.kind, 0, 2, &["--join", HUB.name]);
    let patch = json!({"spec": {"allowedNamespaces": [fleet.scenario.namespace, others.namespace]}});
    others.kubectl(&["patch", "network", HUB.name, "--type=merge", "-p", &patch.to_string()]);
    let mut policy = others.preset_policy("full", "FullNode", &json!({"set": "full"}), json!({}));
    policy["spec"]["network"] = json!(HUB.name);
    others.apply(vec![policy]);
    others.wait_until_healthy("full", 2);
    others
}

#[test]
#[ignore = "needs `scripts/acceptance programs`"]
fn hung_signer_is_restarted_and_its_validator_is_not() {
    let fleet = Fleet::new("tmkms", Rpc { port: 26657, path: "/", headers: "" });
    HUB.start_once();
    start_nodes(&fleet.scenario.namespace, HUB.kind, 1, 0, &["--join", HUB.name]);
    let address = move_key_to_signer(&fleet);
    let signs = || {
        let block = get_json((&HUB.address(0), 26657), "/block");
        let signatures = block["result"]["block"]["last_commit"]["signatures"].as_array()?;
        Some(signatures.iter().any(|signature| signature["validator_address"] == address))
    };
    fleet.wait_until("the validator signs", || signs() == Some(true));
    let (before, warm_at) = (fleet.list_containers(), now() + 5 * MINUTE);
    fleet.enforce(&fleet.discover(), &[("val", "Validator", 1), ("tmkms", "Signer", 1)]);
    let others = watch_other_nodes(&fleet);
    assert_eq!(get(&["network", HUB.name])["spec"]["references"], json!([]));
    fleet.wait_until("no warm-up protects the validator", || now() > warm_at);

    fleet.hang("tmkms-0");
    fleet.wait_until("the validator misses blocks", || signs() == Some(false));
    fleet.wait_for_restart("tmkms-0");
    fleet.wait_until("the validator signs again", || signs() == Some(true));
    let settled_at = now() + 4 * MINUTE;
    fleet
        .wait_until("it still signs after the waits of its rules", || now() > settled_at && signs() == Some(true));
    assert_eq!(others.removals(), []);
    fleet.finish(&before, &["tmkms-0"], Some("val-0"));
}
