//! PURE. The RPC of `CometBFT` 0.38.

use k8s_openapi::ByteString;
use mainstay_core::encoding::to_hex;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::Node;
use crate::{chain::Software, machine::IDENTITY, votes};

/// The address of a key: the first twenty bytes of its hash.
fn hash_of(key: &[u8]) -> String {
    to_hex(&Sha256::digest(key)[..20])
}

/// The hash of the application's state after a block. The header of the next block has it.
fn app_hash(node: &Node, height: u64) -> [u8; 8] {
    let is_wrong = node.is_forked_at(height) || (node.symptoms.has_wrong_state && height == node.head);
    if is_wrong { !height } else { height }.to_be_bytes()
}

/// The result, as JSON. Those of every poll are written as text: building values would be a fifth of a simulated hour.
pub(super) fn answer(node: &Node, path: &str, query: &str) -> Option<String> {
    let head = node.head;
    Some(match path {
        "/status" => status(node),
        // The validators of the commits, which propose in turn.
        "/validators" if query.starts_with("height=") => {
            let height: usize = query.strip_prefix("height=")?.split('&').next()?.parse().ok()?;
            let mut all = node.votes.at(head);
            let next = (height + 1) % all.len();
            all.rotate_left(next);
            let set = all.iter().zip(0_i64..).map(|((name, _), turn)| {
                json!({"address": hash_of(&votes::key(name)), "voting_power": "10", "proposer_priority": (-10 * turn).to_string()})
            });
            json!({"total": all.len().to_string(), "validators": set.collect::<Vec<_>>()}).to_string()
        }
        // The signers' key has so little power that the chain continues without it.
        "/validators" => json!({"total": "2", "validators": [
            {"address": hash_of(&votes::key(IDENTITY)), "voting_power": "10"}, {"address": "00", "voting_power": "90"}]})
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
            json!({"canonical": height < head, "signed_header": {
                "header": {"height": height.to_string(), "proposer_address": proposer, "time": node.time(height).to_string()},
                "commit": {"height": height.to_string(), "signatures": validators.iter().map(vote).collect::<Vec<_>>()},
            }}).to_string()
        }
        "/net_info" => format!(r#"{{"listening":true,"n_peers":"{}"}}"#, node.symptoms.peers.unwrap_or(8)),
        "/num_unconfirmed_txs" => r#"{"n_txs":"3","total":"3"}"#.into(),
        "/abci_info" => {
            let head = head - u64::from(node.symptoms.has_halted);
            let hash = json!(ByteString(app_hash(node, head).to_vec()));
            format!(r#"{{"response":{{"last_block_height":"{head}","last_block_app_hash":{hash}}}}}"#)
        }
        "/dump_consensus_state" => {
            let state = |head: u64| json!({"height": (head + 1).to_string(), "round": 0, "step": 1});
            let peers = (0..node.symptoms.peers.unwrap_or(8)).map(|peer| {
                json!({"node_address": format!("{peer:040x}@192.0.2.1:26656"), "peer_state": {"round_state": state(node.tip)}})
            });
            json!({"round_state": state(head), "peers": peers.collect::<Vec<_>>()}).to_string()
        }
        "/consensus_state" => format!(r#"{{"round_state":{{"height/round/step":"{}/0/1"}}}}"#, head + 1),
        "/blockchain" => {
            let bound = |name: &str| {
                let value = query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
                value.and_then(|value| value.parse::<u64>().ok()).unwrap_or(head)
            };
            let heights = (bound("minHeight")..=bound("maxHeight").min(head)).rev().take(20);
            let metas = heights.map(|height| {
                let (hash, time) = (to_hex(&node.hash(height)), node.time(height));
                let state = to_hex(&app_hash(node, height.saturating_sub(1)));
                let header = format!(r#"{{"height":"{height}","time":"{time}","app_hash":"{state}"}}"#);
                format!(r#"{{"block_id":{{"hash":"{hash}"}},"num_txs":"3","header":{header}}}"#)
            });
            format!(r#"{{"last_height":"{head}","block_metas":[{}]}}"#, metas.collect::<Vec<_>>().join(","))
        }
        _ => return None,
    })
}

fn status(node: &Node) -> String {
    let (key, power) = match node.software {
        Software::Signer => (votes::key(IDENTITY), 10),
        Software::CometBft { signs: true } if !node.symptoms.lacks_key => (votes::key(&node.name), 10),
        _ => (Vec::new(), 0),
    };
    let (Node { name, head, syncing, .. }, network) = (node, json!(node.chain_id()));
    let (hash, time, address, key) =
        (to_hex(&node.hash(*head)), node.time(*head), hash_of(&key), json!(ByteString(key)));
    let id = hash_of(name.as_bytes()).to_lowercase();
    let earliest = if node.symptoms.is_archive { 1 } else { head.saturating_sub(1_000).max(2) }.min(*head);
    format!(
        r#"{{"node_info":{{"id":"{id}","network":{network},"version":"0.38.17","moniker":"{name}"}},
"sync_info":{{"latest_block_hash":"{hash}","latest_block_height":"{head}","latest_block_time":"{time}",
"earliest_block_height":"{earliest}","catching_up":{syncing}}},
"validator_info":{{"address":"{address}","pub_key":{{"type":"tendermint/PubKeyEd25519","value":{key}}},"voting_power":"{power}"}}}}"#
    )
}
