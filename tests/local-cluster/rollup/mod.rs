//! An OP Stack rollup: an L1, and op-geth with op-node for a sequencer and for a replica.
pub mod commands;
pub mod genesis;
mod manifest;

use crate::chain::{apply, create_namespace, request};
use crate::client::{get, kubectl, provide_image};
use crate::run::{Context, Failure, Result, command, feed, make_dir, output, wait_for};
use crate::state_dir::{State, StateDir};
use crate::{image, tools};
use commands::{OP_GETH, OP_NODE, PEERING, SEQUENCING};
use manifest::Workload;
use serde_json::{Value, json};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::chown;

const L1: Workload = Workload::op_geth("l1");
const SEQUENCER_GETH: Workload = Workload::op_geth("sequencer-geth");
const SEQUENCER_NODE: Workload = Workload::op_node("sequencer-node");
const REPLICA_GETH: Workload = Workload::op_geth("replica-geth");
const REPLICA_NODE: Workload = Workload::op_node("replica-node");
const ALL: [Workload; 5] = [L1, SEQUENCER_GETH, SEQUENCER_NODE, REPLICA_GETH, REPLICA_NODE];

/// Fixed, so that the replica knows the sequencer's id before it runs.
const PEER_KEY: &str = "0000000000000000000000000000000000000000000000000000000000000002";

/// The rollup of a namespace.
pub struct Rollup<'a> {
    pub state: &'a State,
    pub namespace: &'a str,
}

impl Rollup<'_> {
    /// Starts it, and waits until the replica has blocks of the sequencer.
    pub fn up(&self, folder: &StateDir) -> Result<()> {
        let homes = folder.at("chains").join(self.namespace);
        if self.state.nodes == 0 || homes.is_dir() {
            return Err(Failure::refused("a rollup needs a cluster with nodes, and a namespace without a chain"));
        }
        provide_image(folder, self.state, image::ROLLUP, image::rollup)?;
        create_namespace(self.state, self.namespace)?;
        apply(self.state, self.namespace, &ALL.map(Workload::service))?;
        make_dir(&homes.join("genesis"))?;
        genesis::create(&homes.join("genesis"))?;
        for home in ALL.map(|workload| homes.join(workload.pod())) {
            make_dir(&home)?;
            chown(&home, Some(image::USER), Some(image::USER)).context(home.display())?;
        }
        // One after the other: op-node exits without its endpoints, and dials a peer that it has missed only a minute later.
        for (workload, script) in self.compose_scripts()? {
            apply(self.state, self.namespace, &[workload.stateful_set(&homes, &script)])?;
            let rpc = self.find_rpc(workload)?;
            wait_for(workload.name, || post(rpc, "rpc_modules"))?;
        }
        self.wait_for_replica()?;
        // A clean stop writes its state. Without any, a kill would leave it at block 0, where it waits for a snap sync for ever.
        output(kubectl(self.state)?.args([
            "delete",
            "pod",
            &REPLICA_GETH.pod(),
            "-n",
            self.namespace,
            "--request-timeout=90s",
        ]))?;
        self.wait_for_replica()?;
        say!("the rollup in {} makes blocks", self.namespace);
        Ok(())
    }

    /// The answer of a workload to a method without parameters.
    pub fn call(&self, name: &str, method: &str) -> Result<Value> {
        let unknown = || Failure::refused(format!("no {name}: there are {}", ALL.map(|of| of.name).join(", ")));
        post(self.find_rpc(ALL.into_iter().find(|of| of.name == name).ok_or_else(unknown)?)?, method)
    }

    fn wait_for_replica(&self) -> Result<()> {
        let (replica, mut first) = (self.find_rpc(REPLICA_GETH)?, None);
        wait_for("a new block at the replica", || {
            let head = post(replica, "eth_blockNumber")?["result"].take();
            if *first.get_or_insert(head.clone()) == head {
                Err(format!("it stands at {head}").into())
            } else {
                Ok(())
            }
        })
    }

    fn compose_scripts(&self) -> Result<[(Workload, String); 5]> {
        let geth = |start, file| {
            format!("[ -d /data/geth ] || op-geth init --datadir=/data {file}; exec {start} --datadir=/data")
        };
        let l1 = self.find_rpc(L1)?;
        let node = |engine, flags: String| -> Result<String> {
            Ok(format!(
                "exec {OP_NODE} {PEERING} --l1=http://{l1} --l2=http://{}:8551 {flags}",
                self.find_address(engine)?
            ))
        };
        let [_, (_, op_node)] = tools::rollup_programs()?;
        let id = feed(&mut command(op_node, ["p2p", "priv2id"]), PEER_KEY.as_bytes())?;
        let peer = format!("/ip4/{}/tcp/9222/p2p/{}", self.find_address(SEQUENCER_NODE)?, id.trim());
        Ok([
            (L1, geth(commands::L1, "l1.json")),
            (SEQUENCER_GETH, geth(OP_GETH, "l2.json")),
            (REPLICA_GETH, geth(OP_GETH, "l2.json")),
            (SEQUENCER_NODE, node(SEQUENCER_GETH, format!("{SEQUENCING} --p2p.priv.raw={PEER_KEY}"))?),
            (REPLICA_NODE, node(REPLICA_GETH, format!("--p2p.priv.path=/data/peer-key --p2p.static={peer}"))?),
        ])
    }

    fn find_address(&self, workload: Workload) -> Result<IpAddr> {
        let service = get(self.state, &["service", workload.name, "-n", self.namespace])?;
        service["spec"]["clusterIP"].as_str().unwrap_or_default().parse().context(workload.name)
    }

    fn find_rpc(&self, workload: Workload) -> Result<SocketAddr> {
        Ok(SocketAddr::new(self.find_address(workload)?, workload.rpc))
    }
}

fn post(target: SocketAddr, method: &str) -> Result<Value> {
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": []}).to_string();
    let headers = format!("Host: {target}\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
    request(target, &format!("POST / HTTP/1.0\r\n{headers}\r\n\r\n{body}"))
}
