//! Real `CometBFT`: a validator that makes blocks alone, and a key with little power for the members.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use mainstay_test_support::wait::eventually;
use serde_json::{Value, json};

use super::network::{Host, Relay, run};
use crate::api_server::fixtures::process::Process;

pub struct Chain {
    /// The `priv_validator_key.json` of the members.
    pub key_file: PathBuf,
    pub key: Value,
    homes: PathBuf,
    peer: String,
    rpc: String,
    client: reqwest::Client,
    _validator: Process,
    _host: Host,
}

fn find_program() -> PathBuf {
    env::var("PROGRAM_COMETBFT").unwrap().into()
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

fn start_node(host: &Host, home: &Path, flags: &[String]) -> Process {
    let mut command = host.enter(&find_program());
    command
        .args([
            "node",
            "--proxy_app=kvstore",
            "--rpc.laddr=tcp://0.0.0.0:26657",
            "--p2p.pex=false",
            "--log_level=error",
            "--home",
        ])
        .arg(home)
        .args(flags);
    Process::start(command, &home.join("node.log"))
}

impl Chain {
    pub async fn start(root: &Path) -> Self {
        let (homes, host) = (root.join("homes"), Host::create(root).await);
        run(Command::new(find_program())
            .args(["testnet", "--v=2", "--n=2", "--populate-persistent-peers=false", "--o"])
            .arg(&homes));
        let mut genesis = read_json(&homes.join("node0/config/genesis.json"));
        (genesis["chain_id"], genesis["validators"][0]["power"]) = (json!("demo-1"), json!("100000"));
        for node in 0..4 {
            fs::write(homes.join(format!("node{node}/config/genesis.json")), genesis.to_string()).unwrap();
        }
        let id = run(Command::new(find_program()).args(["show-node-id", "--home"]).arg(homes.join("node0")));
        let peer = format!("{}@{}", id.trim(), Relay::start(&format!("{}:26656", host.address)).await.address);
        let key_file = homes.join("node1/config/priv_validator_key.json");
        mainstay_net::tls::install();
        Self {
            key: read_json(&key_file),
            key_file,
            peer,
            rpc: format!("http://{}:26657", host.address),
            client: reqwest::Client::builder().no_proxy().build().unwrap(),
            _validator: start_node(&host, &homes.join("node0"), &[]),
            homes,
            _host: host,
        }
    }

    pub fn start_member(&self, index: usize, host: &Host, socket: &Path) -> Process {
        let flags = [
            format!("--p2p.persistent_peers={}", self.peer),
            format!("--priv_validator_laddr=unix://{}", socket.display()),
        ];
        start_node(host, &self.homes.join(format!("node{}", 2 + index)), &flags)
    }

    /// The URL at which sites reach the validator's RPC.
    pub async fn offer_reference(&self) -> String {
        format!("http://{}", Relay::start(self.rpc.trim_start_matches("http://")).await.address)
    }

    async fn ask(&self, path: &str) -> Value {
        let body = eventually("the validator answers", async || {
            self.client.get(format!("{}/{path}", self.rpc)).send().await?.bytes().await
        })
        .await;
        serde_json::from_slice::<Value>(&body).unwrap()["result"].take()
    }

    pub async fn read_head(&self) -> u64 {
        self.ask("status").await["sync_info"]["latest_block_height"].as_str().unwrap().parse().unwrap()
    }

    /// Up to the head, where no block may have evidence.
    pub async fn count_misses(&self, since: u64) -> u64 {
        let mut misses = 0;
        for height in since + 1..=self.read_head().await {
            let block = self.ask(&format!("block?height={height}")).await["block"].take();
            assert_eq!(block["evidence"]["evidence"], json!([]), "block {height}");
            let signatures = block["last_commit"]["signatures"].as_array().unwrap();
            misses += u64::from(
                signatures.iter().all(|signature| signature["validator_address"] != self.key["address"]),
            );
        }
        misses
    }
}
