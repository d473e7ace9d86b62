//! PURE. What a beacon node knows of validators. The key of the first validator client has the index 0, and so on.

use serde_json::{Value, json};

use super::{Node, beacon::SLOTS_PER_EPOCH, validator_clients::slot_of_duty};

/// The indices propose in turn.
const VALIDATORS: u64 = 24;

/// The field `data` of the answer.
pub(super) fn answer(node: &Node, path: &str, body: &[u8]) -> Option<Value> {
    let (what, epoch) = path.strip_prefix("/eth/v1/validator/")?.rsplit_once('/')?;
    let epoch: u64 = epoch.parse().ok()?;
    Some(match what {
        "liveness" => {
            let slot = slot_of_duty(epoch);
            let is_live = |index: &str| {
                slot <= node.head && index.parse().is_ok_and(|index| node.votes.own_has_voted(index, slot))
            };
            let indices: Vec<String> = serde_json::from_slice(body).ok()?;
            indices.iter().map(|index| json!({"index": index, "is_live": is_live(index)})).collect()
        }
        "duties/proposer" => (epoch * SLOTS_PER_EPOCH..(epoch + 1) * SLOTS_PER_EPOCH)
            .map(|slot| json!({"validator_index": (slot % VALIDATORS).to_string(), "slot": slot.to_string()}))
            .collect(),
        _ => return None,
    })
}
