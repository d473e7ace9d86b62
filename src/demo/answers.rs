//! PURE. Responses of the simulated software to the queries of telemetry.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::ByteString;
use mainstay_core::encoding::to_hex;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{
    chain::{Software, hash},
    machine::IDENTITY,
    votes::{self, Votes},
};

/// State of a node at the time of a query.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub name: String,
    pub software: Software,
    pub head: u64,
    pub syncing: bool,
    /// Time of height 0.
    pub genesis: Timestamp,
    /// Milliseconds.
    pub block_time: u64,
    pub votes: Votes,
}

/// Content type and body of the response; `None` for unknown paths.
pub(super) fn answer(node: &Node, path: &str, query: &str, body: &[u8]) -> Option<(&'static str, String)> {
    let json = |value: &Value| Some(("application/json", value.to_string()));
    match node.software {
        Software::CometBft { .. } | Software::Signer => {
            let result = cometbft(node, path, query)?;
            Some(("application/json", format!(r#"{{"jsonrpc":"2.0","id":-1,"result":{result}}}"#)))
        }
        Software::Geth => {
            let question: Value = serde_json::from_slice(body).ok()?;
            let id = &question["id"];
            let result = geth(node, question["method"].as_str()?, &question["params"]);
            let unknown = json!({"code": -32601, "message": "the method does not exist/is not available"});
            let (field, value) = result.map_or(("error", unknown), |result| ("result", result));
            json(&json!({"jsonrpc": "2.0", "id": id, field: value}))
        }
        Software::Described => None,
        Software::Hermes => (path == "/metrics").then(|| ("text/plain; version=0.0.4", hermes(node))),
    }
}

/// The public key in the name of the identity.
fn key() -> Vec<u8> {
    let (_, key) = IDENTITY.split_once('.').unwrap_or_default();
    (0..key.len()).step_by(2).filter_map(|at| u8::from_str_radix(&key[at..at + 2], 16).ok()).collect()
}

/// The address of a key: the first twenty bytes of its hash.
fn hash_of(key: &[u8]) -> String {
    to_hex(&Sha256::digest(key)[..20])
}

impl Node {
    pub fn time(&self, height: u64) -> Timestamp {
        let since = i64::try_from(height * self.block_time).unwrap_or(0);
        self.genesis.checked_add(SignedDuration::from_millis(since)).unwrap_or(self.genesis)
    }
}

/// The result, as JSON. Those of every poll are written as text: building values would be a fifth of a simulated hour.
fn cometbft(node: &Node, path: &str, query: &str) -> Option<String> {
    let head = node.head;
    Some(match path {
        "/status" => status(node),
        // The signers' key has so little power that the chain continues without it.
        "/validators" => json!({"total": "2", "validators": [
            {"address": hash_of(&self::key()), "voting_power": "10"}, {"address": "00", "voting_power": "90"}]})
        .to_string(),
        "/commit" => {
            let height = query.strip_prefix("height=")?.parse().ok().filter(|height| *height <= head)?;
            let validators = node.votes.at(height);
            let vote = |(name, votes): &(String, bool)| {
                let address = if *votes { hash_of(&votes::key(name)) } else { String::new() };
                json!({"block_id_flag": if *votes { 2 } else { 1 }, "validator_address": address})
            };
            let voting: Vec<_> = validators.iter().filter(|(_, votes)| *votes).collect();
            let proposer = voting.get(usize::try_from(height).ok()? % voting.len().max(1));
            let proposer = proposer.map_or_else(String::new, |(name, _)| hash_of(&votes::key(name)));
            json!({"canonical": true, "signed_header": {
                "header": {"height": height.to_string(), "proposer_address": proposer},
                "commit": {"height": height.to_string(), "signatures": validators.iter().map(vote).collect::<Vec<_>>()},
            }}).to_string()
        }
        "/net_info" => r#"{"listening":true,"n_peers":"8"}"#.into(),
        "/num_unconfirmed_txs" => r#"{"n_txs":"3","total":"3"}"#.into(),
        "/abci_info" => r#"{"response":{}}"#.into(),
        "/consensus_state" => format!(r#"{{"round_state":{{"height/round/step":"{}/0/1"}}}}"#, head + 1),
        "/blockchain" => {
            let bound = |name: &str| {
                let value = query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
                value.and_then(|value| value.parse::<u64>().ok()).unwrap_or(head)
            };
            let heights = (bound("minHeight")..=bound("maxHeight").min(head)).rev().take(20);
            let metas = heights.map(|height| {
                let (hash, time) = (hash(node.software, height), node.time(height));
                let header = format!(r#"{{"height":"{height}","time":"{time}","app_hash":""}}"#);
                format!(r#"{{"block_id":{{"hash":"{hash}"}},"num_txs":"3","header":{header}}}"#)
            });
            format!(r#"{{"last_height":"{head}","block_metas":[{}]}}"#, metas.collect::<Vec<_>>().join(","))
        }
        _ => return None,
    })
}

fn status(node: &Node) -> String {
    let (key, power) = match node.software {
        Software::Signer => (key(), 10),
        Software::CometBft { signs: true } => (votes::key(&node.name), 10),
        _ => (Vec::new(), 0),
    };
    let Node { name, head, syncing, .. } = node;
    let (hash, time, address, key) =
        (hash(node.software, *head), node.time(*head), hash_of(&key), json!(ByteString(key)));
    format!(
        r#"{{"node_info":{{"network":"demo-1","version":"0.38.17","moniker":"{name}"}},
"sync_info":{{"latest_block_hash":"{hash}","latest_block_height":"{head}","latest_block_time":"{time}","catching_up":{syncing}}},
"validator_info":{{"address":"{address}","pub_key":{{"type":"tendermint/PubKeyEd25519","value":{key}}},"voting_power":"{power}"}}}}"#
    )
}

fn geth(node: &Node, method: &str, params: &Value) -> Option<Value> {
    let block = |height: u64| {
        json!({"number": format!("{height:#x}"), "hash": format!("0x{}", hash(node.software, height).to_lowercase()),
            "timestamp": format!("{:#x}", node.time(height).as_second()), "gasLimit": "0x1c9c380", "gasUsed": "0x5208",
            "transactions": []})
    };
    Some(match method {
        "eth_chainId" => json!("0x539"),
        "web3_clientVersion" => json!("Geth/v1.16.7-stable"),
        "eth_getBlockByNumber" => match params[0].as_str()? {
            "latest" => block(node.head),
            "finalized" => block(node.head.saturating_sub(64)),
            height => {
                let height = u64::from_str_radix(height.strip_prefix("0x")?, 16).ok()?;
                if height <= node.head { block(height) } else { Value::Null }
            }
        },
        "eth_syncing" if node.syncing => {
            json!({"startingBlock": "0x0", "currentBlock": format!("{:#x}", node.head), "highestBlock": "0xffffff"})
        }
        "eth_syncing" => json!(false),
        "net_peerCount" => json!("0x19"),
        "txpool_status" => json!({"pending": "0x3", "queued": "0x0"}),
        _ => return None,
    })
}

fn hermes(node: &Node) -> String {
    let events = node.head;
    format!(
        "# TYPE backlog_size gauge\n\
         backlog_size{{chain=\"demo-1\",channel=\"channel-0\",counterparty=\"other-1\",port=\"transfer\"}} 0\n\
         # TYPE wallet_balance gauge\n\
         wallet_balance{{account=\"cosmos1demo\",chain=\"demo-1\",denom=\"uatom\"}} 5000000\n\
         # TYPE workers gauge\n\
         workers{{type=\"packet\"}} 2\n\
         # TYPE ws_events_total counter\n\
         ws_events_total{{chain=\"demo-1\"}} {events}\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_core::signal::Wall;
    use mainstay_telemetry::cometbft::decode;

    fn node(software: Software) -> Node {
        Node {
            name: "x".into(),
            software,
            head: 1_000,
            syncing: false,
            genesis: Timestamp::UNIX_EPOCH,
            block_time: 1_000,
            votes: Votes::default(),
        }
    }

    #[test]
    fn responses_are_readable_by_telemetry() {
        let node = node(Software::CometBft { signs: true });
        let body = |path, query| answer(&node, path, query, b"").unwrap().1.into_bytes();
        let status = decode::status(&body("/status", ""), "demo-1", Wall(1_000_500)).unwrap();
        assert_eq!((status.head, status.signing, status.block_time_skew), (1_000, true, Ok(500_000)));
        assert_eq!(decode::peers(&body("/net_info", "")), Ok(8));
        let metas = decode::metas(&body("/blockchain", "minHeight=981&maxHeight=1000")).unwrap();
        assert_eq!((metas.blocks.len(), metas.span), (20, 19_000_000));
        let commit: Value = serde_json::from_slice(&body("/commit", "height=990")).unwrap();
        assert_eq!(commit["result"]["signed_header"]["commit"]["signatures"][0]["block_id_flag"], 2);
        assert_eq!(decode::round(&body("/consensus_state", "")), Ok(("1001/0/1".into(), 0)));
    }

    #[test]
    fn block_above_the_head_is_null() {
        let node = node(Software::Geth);
        let ask = |height: &str| {
            let question = json!({"id": 1, "method": "eth_getBlockByNumber", "params": [height, false]});
            let (_, text) = answer(&node, "/", "", question.to_string().as_bytes()).unwrap();
            serde_json::from_str::<Value>(&text).unwrap()["result"]["number"].clone()
        };
        assert_eq!((ask("latest"), ask("0x3e8"), ask("0x3e9")), (json!("0x3e8"), json!("0x3e8"), Value::Null));
    }
}
