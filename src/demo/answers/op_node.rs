//! PURE. The JSON-RPC of op-node.

use serde_json::{Value, json};

use super::{CallResult, Node};

const L1_SLOT_SECONDS: i64 = 12;

pub(super) fn call(node: &Node, method: &str, _: &Value) -> Option<CallResult> {
    let l2 = |height: u64| json!({"number": height, "hash": node.hex_hash(height), "timestamp": node.time(height).as_second()});
    // The L1 block of the time at which something has stopped, or the newest.
    let l1 = |stopped_at: Option<u64>| {
        let slot = stopped_at.map_or(node.now, |height| node.time(height)).as_second() / L1_SLOT_SECONDS;
        json!({"number": slot, "timestamp": slot * L1_SLOT_SECONDS})
    };
    let lost_l1_at = node.symptoms.lost_l1_at;
    let derived = node.symptoms.last_duty.or(lost_l1_at);
    let safe = derived.unwrap_or(node.head).saturating_sub(30);
    Some(Ok(match method {
        "optimism_rollupConfig" => json!({"l2_chain_id": node.chain_id().parse::<u64>().ok()}),
        "optimism_version" => json!("v1.16.0"),
        "optimism_syncStatus" => json!({"head_l1": l1(lost_l1_at), "current_l1": l1(derived),
            "unsafe_l2": l2(node.head), "safe_l2": l2(safe), "finalized_l2": l2(safe.saturating_sub(34))}),
        "admin_sequencerActive" => json!(node.symptoms.is_sequencing),
        "opp2p_peerStats" => json!({"connected": node.peers()}),
        _ => return None,
    }))
}
