//! PURE. The JSON-RPC of geth and Besu.

use http::StatusCode;
use serde_json::{Value, json};

use super::{Answer, CallResult, Node};
use crate::chain::Software;

pub(super) fn call(node: &Node, method: &str, params: &Value) -> Option<CallResult> {
    let hex = |number: u64| json!(format!("{number:#x}"));
    let block = |height: u64| {
        json!({"number": hex(height), "hash": node.hex_hash(height),
            "timestamp": format!("{:#x}", node.time(height).as_second()), "gasLimit": "0x1c9c380", "gasUsed": "0x5208",
            "transactions": []})
    };
    let (is_besu, is_first) = (node.software == Software::Besu, node.symptoms.is_in_first_sync);
    let latest = if is_first { 0 } else { node.head };
    Some(Ok(match method {
        "eth_chainId" => node.chain_id().parse().map_or_else(|_| json!(node.chain_id()), hex),
        "web3_clientVersion" if is_besu => json!("besu/v26.2.0/linux-x86_64/openjdk-java-21"),
        "web3_clientVersion" => json!("Geth/v1.16.7-stable"),
        // In its first sync, Besu shows progress only here, and its `eth_syncing` is false (besu issue 10961).
        "eth_blockNumber" => hex(if is_besu { node.head } else { latest }),
        "eth_getBlockByNumber" => match params[0].as_str()? {
            "latest" => block(latest),
            "finalized" => block(latest.saturating_sub(64)),
            height => {
                let height = u64::from_str_radix(height.strip_prefix("0x")?, 16).ok()?;
                if height <= latest { block(height) } else { Value::Null }
            }
        },
        "eth_syncing" if node.syncing && !(is_besu && is_first) => {
            let highest = node.known_tip().max(node.head + 1);
            json!({"startingBlock": "0x0", "currentBlock": hex(node.head), "highestBlock": hex(highest)})
        }
        "eth_syncing" => json!(false),
        // `latestRoundData()`: the round, its answer, when it began and was updated, and the round of the answer.
        "eth_call" => {
            let at = *node.chain.feeds.get(params[0]["to"].as_str()?)?;
            json!(format!("0x{}", [1, 1, at, at, 1].map(|word| format!("{word:064x}")).concat()))
        }
        "net_peerCount" => hex(node.peers()),
        "txpool_status" if !is_besu => json!({"pending": "0x3", "queued": "0x0"}),
        _ => return None,
    }))
}

/// Besu's `/readiness`, which asks for a peer and for the head.
pub(super) fn readiness(node: &Node) -> Answer {
    let syncs = node.syncing && !node.symptoms.is_in_first_sync;
    let is_up = !node.symptoms.is_unready && !syncs && node.peers() > 0;
    Answer::health(&json!({"status": if is_up { "UP" } else { "DOWN" }}), is_up, StatusCode::SERVICE_UNAVAILABLE)
}
