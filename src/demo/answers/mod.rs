//! PURE. Responses of the simulated software to the queries of telemetry, one file per API. The formats are those of the
//! answers in `tests/integration/telemetry`.

mod beacon;
mod beacon_duties;
mod cometbft;
mod cosmos_rest;
mod counters;
pub(crate) mod described;
mod execution;
mod op_node;
pub(crate) mod repairs;
mod services;
pub(crate) mod solana;
mod substrate;
mod validator_clients;

use std::{sync::Arc, time::Duration};

use http::StatusCode;
use jiff::Timestamp;
use mainstay_core::encoding::to_lower_hex;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{
    chain::{Chain, Software},
    symptoms::Symptoms,
    votes::Votes,
};

/// Peers of a node that has no fault.
const PEERS: u64 = 25;

/// State of a node at the time of a query.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub name: String,
    pub software: Software,
    pub head: u64,
    pub syncing: bool,
    /// The head of the chain, which its peers have.
    pub tip: u64,
    pub chain: Chain,
    /// Time of height 0.
    pub genesis: Timestamp,
    pub now: Timestamp,
    pub votes: Votes,
    pub symptoms: Arc<Symptoms>,
}

pub(super) struct Answer {
    pub status: StatusCode,
    pub content_type: &'static str,
    pub body: String,
}

/// The result of a JSON-RPC call, or the code and message of its error.
type CallResult = Result<Value, (i64, String)>;

impl Answer {
    fn json(body: &impl ToString) -> Self {
        Self { status: StatusCode::OK, content_type: "application/json", body: body.to_string() }
    }

    fn text(body: String) -> Self {
        Self { status: StatusCode::OK, content_type: "text/plain; version=0.0.4", body }
    }

    /// That of a health check, which has the status `failure` unless it passes.
    fn health(body: &Value, passes: bool, failure: StatusCode) -> Self {
        Self { status: if passes { StatusCode::OK } else { failure }, ..Self::json(body) }
    }
}

/// `None` for unknown paths.
pub(super) fn answer(node: &Node, path: &str, query: &str, body: &[u8]) -> Option<Answer> {
    let call = |method: fn(&Node, &str, &Value) -> Option<CallResult>| {
        let question: Value = serde_json::from_slice(body).ok()?;
        let unknown = || Err((-32601, "the method does not exist/is not available".into()));
        Some(Answer::json(&match method(node, question["method"].as_str()?, &question["params"])
            .unwrap_or_else(unknown)
        {
            Ok(result) => json!({"jsonrpc": "2.0", "id": question["id"], "result": result}),
            Err((code, message)) => rpc_error(body, code, &message),
        }))
    };
    match node.software {
        Software::CometBft { .. } if path.starts_with("/cosmos/") => {
            Some(Answer::json(&cosmos_rest::answer(node, path)?))
        }
        Software::CometBft { .. } | Software::Signer => {
            let result = cometbft::answer(node, path, query)?;
            Some(Answer::json(&format_args!(r#"{{"jsonrpc":"2.0","id":-1,"result":{result}}}"#)))
        }
        Software::Besu if path == "/readiness" => Some(execution::readiness(node)),
        Software::Geth | Software::Besu => call(execution::call),
        Software::Lighthouse => beacon::answer(node, path, query)
            .or_else(|| beacon_duties::answer(node, path, body))
            .map(|data| Answer::json(&json!({"data": data}))),
        Software::ValidatorClient(client) => {
            (path == "/metrics").then(|| Answer::text(validator_clients::page(node, client)))
        }
        Software::OpNode => call(op_node::call),
        Software::Polkadot => call(substrate::call),
        Software::Agave => call(solana::call),
        Software::Web3Signer | Software::Hermes | Software::Hyperlane | Software::Chainlink | Software::Pyth => {
            services::answer(node, path)
        }
        Software::Described => None,
    }
}

/// The JSON-RPC error for a request with this body.
pub(super) fn rpc_error(request: &[u8], code: i64, message: &str) -> Value {
    let id = serde_json::from_slice::<Value>(request).map_or(json!(-1), |question| question["id"].clone());
    json!({"jsonrpc": "2.0", "id": id, "error": {"code": code, "message": message}})
}

impl Node {
    /// A healthy node without a name, `now` milliseconds after the simulation `began`.
    pub fn at_the_head(software: Software, chain: Chain, began: Timestamp, now: u64) -> Self {
        let (tip, genesis) = (chain.height(software, now), chain.genesis(software, began));
        let now = began.checked_add(Duration::from_millis(now)).unwrap_or(began);
        let (votes, symptoms) = (Votes::default(), Arc::default());
        Self {
            name: String::new(),
            software,
            head: tip,
            syncing: false,
            tip,
            chain,
            genesis,
            now,
            votes,
            symptoms,
        }
    }

    pub fn time(&self, height: u64) -> Timestamp {
        let age = Duration::from_millis(self.chain.age_at(self.software, height));
        self.genesis.checked_add(age).unwrap_or(self.genesis)
    }

    fn chain_id(&self) -> &str {
        let of_pair = self.chain.execution_id.as_deref().filter(|_| self.software.is_execution_client());
        of_pair.or(self.chain.id.as_deref()).unwrap_or(if self.software.has_evm_blocks() {
            "1337"
        } else {
            "demo-1"
        })
    }

    fn peers(&self) -> u64 {
        self.symptoms.peers.unwrap_or(PEERS)
    }

    /// The highest block that it knows of: without peers, its own.
    fn known_tip(&self) -> u64 {
        if self.peers() == 0 { self.head } else { self.tip }
    }

    fn is_forked_at(&self, height: u64) -> bool {
        self.symptoms.forked_at.is_some_and(|fork| height >= fork)
    }

    /// The hash of a block, the same on every node that has not forked.
    fn hash(&self, height: u64) -> [u8; 32] {
        let branch = if self.is_forked_at(height) { "/fork" } else { "" };
        Sha256::digest(format!("{}/{height}{branch}", self.software.is_execution_client())).into()
    }

    fn hex_hash(&self, height: u64) -> String {
        format!("0x{}", to_lower_hex(&self.hash(height)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_core::signal::Wall;
    use mainstay_telemetry::cometbft::decode;

    fn node(software: Software) -> Node {
        Node::at_the_head(software, Chain::default(), Timestamp::from_second(1_000).unwrap(), 0)
    }

    #[test]
    fn responses_are_readable_by_telemetry() {
        let node = node(Software::CometBft { signs: true });
        let body = |path, query| answer(&node, path, query, b"").unwrap().body.into_bytes();
        let status = decode::status(&body("/status", ""), "demo-1", Wall(1_000_500)).unwrap();
        assert_eq!((status.head, status.signing, status.block_time_skew), (1_000, true, Ok(500_000)));
        assert_eq!(decode::peers(&body("/net_info", "")), Ok(8));
        let metas = decode::metas(&body("/blockchain", "minHeight=981&maxHeight=1000")).unwrap();
        assert_eq!((metas.blocks.len(), metas.span), (20, 19_000_000));
        let commit: Value = serde_json::from_slice(&body("/commit", "height=990")).unwrap();
        assert_eq!(commit["result"]["signed_header"]["commit"]["signatures"][0]["block_id_flag"], 2);
        assert_eq!(decode::round(&body("/consensus_state", "")), Ok(("1001/0/1".into(), 0)));
        assert_eq!(decode::state(&body("/abci_info", "")).unwrap().unwrap().height, 1_000);
    }

    #[test]
    fn block_above_the_head_is_null() {
        let node = node(Software::Geth);
        let ask = |height: &str| {
            let question = json!({"id": 1, "method": "eth_getBlockByNumber", "params": [height, false]});
            let text = answer(&node, "/", "", question.to_string().as_bytes()).unwrap().body;
            serde_json::from_str::<Value>(&text).unwrap()["result"]["number"].clone()
        };
        assert_eq!((ask("latest"), ask("0x3e8"), ask("0x3e9")), (json!("0x3e8"), json!("0x3e8"), Value::Null));
    }
}
