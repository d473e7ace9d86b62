//! PURE. The Beacon API of Lighthouse.

use serde_json::{Value, json};

use super::Node;

pub(super) const SLOTS_PER_EPOCH: u64 = 32;

/// The field `data` of the answer.
pub(super) fn answer(node: &Node, path: &str, query: &str) -> Option<Value> {
    let slot_time = node.chain.block_time;
    Some(match path.strip_prefix("/eth/v1/")? {
        "config/spec" => json!({"CONFIG_NAME": node.chain_id(), "SLOT_DURATION_MS": slot_time.to_string(),
            "SLOTS_PER_EPOCH": SLOTS_PER_EPOCH.to_string()}),
        "config/fork_schedule" => {
            json!([{"previous_version": "0x00000000", "current_version": "0x00000000", "epoch": "0"}])
        }
        "beacon/genesis" => json!({"genesis_time": node.genesis.as_second().to_string(),
            "genesis_validators_root": node.hex_hash(0), "genesis_fork_version": "0x00000000"}),
        "node/version" => json!({"version": "Lighthouse/v5.2.1-9e12c21/x86_64-linux"}),
        "node/peer_count" => json!({"disconnected": "0", "connecting": "0", "connected": node.peers().to_string(),
            "disconnecting": "0"}),
        "node/syncing" => {
            // The distance is by the clock, so it also grows while the chain stands.
            let slot = u64::try_from(node.now.duration_since(node.genesis).as_millis()).ok()? / slot_time;
            let is_offline = node.symptoms.is_unready;
            json!({"head_slot": node.head.to_string(), "sync_distance": slot.saturating_sub(node.head).to_string(),
                "is_syncing": node.syncing, "is_optimistic": is_offline || node.symptoms.is_optimistic,
                "el_offline": is_offline})
        }
        "beacon/headers/head" => json!({"root": node.hex_hash(node.head), "canonical": true,
            "header": {"message": {"slot": node.head.to_string()}}}),
        "beacon/states/head/finality_checkpoints" => {
            let epoch = (node.head / SLOTS_PER_EPOCH).saturating_sub(2);
            json!({"finalized": {"epoch": epoch.to_string(), "root": node.hex_hash(epoch * SLOTS_PER_EPOCH)}})
        }
        "beacon/states/head/validators" => {
            let ids = query.split('&').filter_map(|pair| pair.strip_prefix("id="));
            ids.map(|id| json!({"index": id, "status": "active_ongoing", "validator": {"pubkey": id, "slashed": false}}))
                .collect()
        }
        _ => return None,
    })
}
