//! Real Agave validators on loopback. `PROGRAM_AGAVE` names the folder with `agave-validator` and `solana-genesis`.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use mainstay_test_support::wait::eventually;
use serde_json::{Value, json};

use super::{
    container::Container,
    solana_validator::{KeyPair, staked},
};

fn program(name: &str) -> Command {
    let folder = PathBuf::from(std::env::var("PROGRAM_AGAVE").expect("run it with `scripts/with agave`"));
    let mut command = Command::new(folder.join(name));
    // Else `operator new` comes from the jemalloc of RocksDB, and Agave's own crashes on its blocks.
    command.env("RUST_LOG", "warn").env("LD_PRELOAD", "libstdc++.so.6");
    command
}

/// Node 0 has nearly all stake, so that the chain goes on during a switch. The others start without stake.
fn identity(node: u8) -> KeyPair {
    KeyPair::of(10 + node)
}

fn vote_account(node: u8) -> String {
    KeyPair::of(20 + node.min(1)).name()
}

/// Slots take twice the usual time, so that three validators keep up on two cores.
pub fn create_genesis(folder: &Path) {
    let accounts = json!({"validator_accounts": [{
        "balance_lamports": 500_000_000_000_u64, "stake_lamports": 10_000_000_000_u64,
        "identity_account": staked().name(), "vote_account": vote_account(1), "stake_account": KeyPair::of(31).name(),
    }]});
    fs::write(folder.join("accounts.yaml"), accounts.to_string()).unwrap();
    let arguments = format!(
        "--ledger genesis --cluster-type development --hashes-per-tick sleep --ticks-per-slot 16 \
         --target-tick-duration 50000 --validator-accounts-file accounts.yaml --bootstrap-validator {} {} {} \
         --bootstrap-validator-stake-lamports 10000000000000 --faucet-pubkey {} --faucet-lamports 1000000000",
        identity(0).name(),
        vote_account(0),
        KeyPair::of(30).name(),
        KeyPair::of(40).name(),
    );
    let output = program("solana-genesis").args(arguments.split(' ')).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Starts a validator in the subfolder with its number.
pub fn start_node(folder: &Path, node: u8) -> Container {
    let home = folder.join(node.to_string());
    fs::create_dir_all(home.join("state")).unwrap();
    assert!(
        Command::new("cp").args(["-r", "../genesis", "ledger"]).current_dir(&home).status().unwrap().success()
    );
    identity(node).write(&home.join("unstaked.json"));
    staked().write(&home.join("staked.json"));
    let arguments = format!(
        "--ledger ledger --identity unstaked.json --vote-account {} --log log --full-rpc-api --allow-private-addr \
         --no-poh-speed-test --no-os-network-limits-test --no-wait-for-vote-to-start-leader --no-port-check \
         --no-snapshots --no-snapshot-fetch --no-genesis-fetch --disable-banking-trace --bind-address 127.0.0.1 \
         --gossip-port 18{node}00 --rpc-port 18{node}01 --dynamic-port-range 18{node}10-18{node}60",
        vote_account(node),
    );
    let mut command = program("agave-validator");
    command.args(arguments.split(' ')).current_dir(&home);
    if node > 0 {
        command.args(["--entrypoint", "127.0.0.1:18000", "--authorized-voter"]).arg(home.join("staked.json"));
    }
    Container::run(command, || {}, || {})
}

/// Waits until the chain has a vote of the staked identity for this slot or a later one.
pub async fn wait_for_vote(slot: u64) {
    mainstay_net::tls::install();
    let client = reqwest::Client::builder().no_proxy().timeout(Duration::from_secs(5)).build().unwrap();
    let params = json!([{"votePubkey": vote_account(1), "commitment": "processed"}]);
    let request = json!({"jsonrpc": "2.0", "id": 1, "method": "getVoteAccounts", "params": params});
    eventually(&format!("the vote for slot {slot} lands"), async || -> Result<(), Box<dyn std::error::Error>> {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let answer: Value = client.post("http://127.0.0.1:18001").json(&request).send().await?.json().await?;
        let last_vote =
            ["current", "delinquent"].iter().find_map(|list| answer["result"][list][0]["lastVote"].as_u64());
        if last_vote >= Some(slot) { Ok(()) } else { Err(answer.to_string().into()) }
    })
    .await;
}
