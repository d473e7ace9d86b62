//! Starts chains of wasmd.

use std::{fs, time::Duration};

use serde_json::{Value, json};

use crate::chains::process::{Process, free_port, http, program, wait_for};

/// One validator of a chain.
pub struct Node {
    pub home: String,
    pub rpc: u16,
    pub rest: u16,
    pub grpc: u16,
    pub process: Option<Process>,
}

/// A chain with one block per second.
pub struct Chain {
    pub id: &'static str,
    pub nodes: Vec<Node>,
    pub dir: tempfile::TempDir,
}

impl Chain {
    /// Starts a chain of validators with equal power. `edit` changes the genesis.
    pub async fn start(id: &'static str, validators: usize, edit: impl Fn(&mut Value)) -> Self {
        Self::start_with_flags(id, validators, &[], edit).await
    }

    pub async fn start_with_flags(
        id: &'static str,
        validators: usize,
        flags: &[&str],
        edit: impl Fn(&mut Value),
    ) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let count = validators.to_string();
        let init = [
            "testnet",
            "init-files",
            "--v",
            &count,
            "-o",
            "net",
            "--chain-id",
            id,
            "--keyring-backend",
            "test",
            "--single-host",
            "--commit-timeout",
            "1s",
            "--starting-ip-address",
            "127.0.0.1",
            "--node-daemon-home",
            "home",
            "--minimum-gas-prices",
            "0stake",
        ];
        Process::run(&program("wasmd"), &init, dir.path());
        let mut ids = Vec::new();
        let p2p: Vec<u16> = (0..validators).map(|_| free_port()).collect();
        for index in 0..validators {
            let home = format!("net/node{index}/home");
            let path = dir.path().join(&home).join("config/genesis.json");
            let mut genesis: Value = serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
            edit(&mut genesis);
            fs::write(&path, genesis.to_string()).unwrap();
            let id = Process::run(&program("wasmd"), &["comet", "show-node-id", "--home", &home], dir.path());
            ids.push(id.trim().to_owned());
        }
        let mut chain = Self { id, nodes: Vec::new(), dir };
        for index in 0..validators {
            let peers: Vec<String> = (0..validators)
                .filter(|other| *other != index)
                .map(|other| format!("{}@127.0.0.1:{}", ids[other], p2p[other]))
                .collect();
            let home = format!("net/node{index}/home");
            let mut node = Node { home, rpc: free_port(), rest: free_port(), grpc: free_port(), process: None };
            let args = [
                "start".to_owned(),
                format!("--home={}", node.home),
                format!("--rpc.laddr=tcp://127.0.0.1:{}", node.rpc),
                format!("--p2p.laddr=tcp://127.0.0.1:{}", p2p[index]),
                format!("--api.address=tcp://127.0.0.1:{}", node.rest),
                format!("--grpc.address=127.0.0.1:{}", node.grpc),
                format!("--p2p.persistent_peers={}", peers.join(",")),
                "--rpc.pprof_laddr=".into(),
            ];
            let args: Vec<&str> = args.iter().map(String::as_str).chain(flags.iter().copied()).collect();
            node.process = Some(Process::start(&program("wasmd"), &args, chain.dir.path()));
            chain.nodes.push(node);
        }
        let rest = chain.nodes[0].rest;
        wait_for("the REST API", async || get(rest, "/cosmos/auth/v1beta1/bech32").await.is_some()).await;
        wait_for("a block", async || chain.height().await >= 2).await;
        chain
    }

    pub async fn height(&self) -> u64 {
        let status = get(self.nodes[0].rpc, "/status").await.unwrap_or_default();
        status["result"]["sync_info"]["latest_block_height"]
            .as_str()
            .and_then(|text| text.parse().ok())
            .unwrap_or(0)
    }

    /// Sends a transaction of a validator, and waits until it is in a block.
    pub async fn transact(&self, node: usize, args: &[&str]) {
        let (home, at) = (&self.nodes[node].home, format!("tcp://127.0.0.1:{}", self.nodes[node].rpc));
        let from = format!("node{node}");
        let common = [
            "--home",
            home,
            "--node",
            &at,
            "--chain-id",
            self.id,
            "--keyring-backend",
            "test",
            "--from",
            &from,
            "--yes",
            "--gas",
            "500000",
            "-o",
            "json",
        ];
        let said = Process::run(&program("wasmd"), &[&["tx"][..], args, &common].concat(), self.dir.path());
        let answer: Value = serde_json::from_str(said.trim()).unwrap();
        assert_eq!(answer["code"], 0, "{said}");
        let hash = answer["txhash"].as_str().unwrap().to_owned();
        let path = format!("/tx?hash=0x{hash}");
        wait_for("the transaction", async || {
            get(self.nodes[node].rpc, &path).await.is_some_and(|answer| answer["result"]["height"].is_string())
        })
        .await;
    }

    pub fn address(&self, node: usize) -> String {
        let home = &self.nodes[node].home;
        let key = format!("node{node}");
        let args = ["keys", "show", &key, "-a", "--home", home, "--keyring-backend", "test"];
        Process::run(&program("wasmd"), &args, self.dir.path()).trim().to_owned()
    }

    /// The address of the governance module.
    pub async fn authority(&self) -> String {
        let authority = get(self.nodes[0].rest, "/cosmos/auth/v1beta1/module_accounts/gov").await.unwrap();
        let authority = authority["account"]["base_account"]["address"]
            .as_str()
            .or(authority["account"]["value"]["address"].as_str());
        authority.expect("the address of gov").to_owned()
    }

    pub fn network(&self, reference: usize) -> Value {
        let of = &self.nodes[reference];
        json!({
            "family": "CometBFT", "chainId": self.id, "blockTime": "1s", "stalledAfter": "20s",
            "references": [{
                "name": "outside", "url": format!("http://127.0.0.1:{}", of.rpc),
                "rest": format!("http://127.0.0.1:{}", of.rest),
            }],
        })
    }
}

pub async fn get(port: u16, path: &str) -> Option<Value> {
    let request = http().get(format!("http://127.0.0.1:{port}{path}")).timeout(Duration::from_secs(3));
    let answer = request.send().await.ok()?;
    if answer.status() != 200 {
        return None;
    }
    answer.json().await.ok()
}
