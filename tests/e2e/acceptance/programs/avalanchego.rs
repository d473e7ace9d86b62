//! The C-Chain of `AvalancheGo` with one validator. Genesis and keys are those for local networks in its Go module.

use std::{env, fs, path::Path, time::Duration};

use mainstay_test_support::cluster::control::now;
use regex::Regex;
use serde_json::{Value, json};

use super::{
    fleet::{Fleet, Rpc},
    followers::{Program, break_and_heal},
};

const START: &str = "avalanchego --data-dir=/data --config-file=/data/config.json --fd-limit=1024 --network-id=1337 \
                     --genesis-file=/data/genesis.json --public-ip=$(IP) --http-host=0.0.0.0 \
                     --consensus-frontier-poll-frequency=1s";

struct AvalancheGo;

impl Program for AvalancheGo {
    const PEER_PORT: u16 = 9651;
    const BLOCK_TIME: Duration = Duration::from_secs(4);
    const HEAD_METHOD: &str = "eth_blockNumber";
    const STARTING: &str = "404 page not found";

    /// In doubt, a node is taken for a validator.
    fn correct_guesses(manifests: String) -> String {
        assert!(manifests.contains("role: Validator  # guess"), "{manifests}");
        manifests.replace("role: Validator", "role: FullNode")
    }

    fn make_block(fleet: &Fleet) {
        let account = &fleet.call("node-0", "eth_accounts", &json!([]))[0];
        fleet.call("node-0", "eth_sendTransaction", &json!([{"from": account, "to": account, "value": "0x1"}]));
    }

    fn hold_start(fleet: &Fleet) {
        fleet.route("seed-of-node-2", "none", Self::PEER_PORT);
    }

    fn release_start(fleet: &Fleet) {
        fleet.route("seed-of-node-2", "node-0", Self::PEER_PORT);
    }
}

fn read_from_module(file: &str) -> Vec<u8> {
    fs::read(Path::new(&env::var("AVALANCHEGO_MODULE").expect("the need avalanchego-image")).join(file))
        .expect(file)
}

fn write_homes(fleet: &Fleet) {
    let mut genesis: Value =
        serde_json::from_slice(&read_from_module("genesis/genesis_local.json")).expect("JSON");
    let staker = genesis["initialStakers"][0].take();
    (genesis["networkID"], genesis["startTime"]) = (json!(1337), json!(now() / 1000 - 600));
    genesis["initialStakers"] = json!([staker]);
    for pod in ["node-0", "node-1", "node-2"] {
        let config = if pod == "node-0" {
            json!({"bootstrap-ips": "", "bootstrap-ids": ""})
        } else {
            let seed = fleet.route(&format!("seed-of-{pod}"), "node-0", AvalancheGo::PEER_PORT);
            json!({"bootstrap-ips": seed, "bootstrap-ids": staker["nodeID"]})
        };
        fleet.write(&format!("{pod}/config.json"), config.to_string());
        fleet.write(&format!("{pod}/genesis.json"), genesis.to_string());
    }
    for file in ["staker1.crt", "staker1.key", "signer1.key"] {
        fleet.write(
            &format!("node-0/staking/{}", file.replace('1', "")),
            read_from_module(&format!("staking/local/{file}")),
        );
    }
    let chain = json!({"keystore-insecure-unlock-allowed": true, "eth-apis": ["eth", "eth-filter", "net", "web3",
        "internal-eth", "internal-blockchain", "internal-transaction", "internal-personal", "internal-account"]});
    fleet.write("node-0/configs/chains/C/config.json", chain.to_string());
}

/// Only a transaction leads to a block.
fn unlock_funded_account(fleet: &Fleet) {
    let source = String::from_utf8(read_from_module("genesis/genesis_local.go")).expect("text");
    let key = Regex::new("[0-9a-f]{64}").expect("a pattern").find(&source).expect("the funded key").as_str();
    fleet.wait_until("node-0 has unlocked the funded account", || {
        fleet.call("node-0", "personal_importRawKey", &json!([key, "password"]));
        let accounts = fleet.call("node-0", "eth_accounts", &json!([]));
        fleet.call("node-0", "personal_unlockAccount", &json!([accounts[0], "password", 0])) == true
    });
}

#[test]
#[ignore = "needs `scripts/acceptance programs`"]
fn slow_start_is_awaited_and_stall_and_hang_are_healed() {
    let fleet = Fleet::new("avalanchego", Rpc { port: 9650, path: "/ext/bc/C/rpc", headers: "" });
    write_homes(&fleet);
    fleet.start(vec![fleet.describe_set("node", 3, START)]);
    unlock_funded_account(&fleet);
    break_and_heal::<AvalancheGo>(&fleet);
}
