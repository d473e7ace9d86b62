//! PURE. The JSON-RPC of Agave.

use serde_json::{Value, json};

use super::{CallResult, Node};

/// Slots between the processed and the finalized one.
const UNFINALIZED: u64 = 32;
/// Slots after which `getHealth` fails, and a vote account is delinquent.
pub(crate) const TOLERATED: u64 = 128;

pub(super) fn call(node: &Node, method: &str, params: &Value) -> Option<CallResult> {
    let finalized = node.head.saturating_sub(UNFINALIZED);
    let behind = node.known_tip().saturating_sub(node.head);
    Some(Ok(match method {
        "getGenesisHash" => json!(node.chain_id()),
        "getVersion" => json!({"feature-set": 2_891_131_721_u32, "solana-core": "2.1.6"}),
        "getSlot" if params[0]["commitment"] == "processed" => json!(node.head),
        "getSlot" => json!(finalized),
        "getHealth" if behind > TOLERATED => {
            return Some(Err((-32005, format!("Node is behind by {behind} slots"))));
        }
        "getHealth" => json!("ok"),
        "getBlockTime" => json!(node.time(params[0].as_u64()?).as_second()),
        "getRecentPerformanceSamples" => {
            json!([{"numSlots": 150, "numTransactions": 126_000, "samplePeriodSecs": 60, "slot": node.head}])
        }
        "getVoteAccounts" => {
            let last_vote = node.symptoms.last_duty.unwrap_or(node.head);
            let mut accounts = json!({"current": [], "delinquent": []});
            let list = if node.head.saturating_sub(last_vote) > TOLERATED { "delinquent" } else { "current" };
            accounts[list] =
                json!([{"votePubkey": params[0]["votePubkey"], "lastVote": last_vote, "activatedStake": 42}]);
            accounts
        }
        "getBlock" => match params[0].as_u64()? {
            slot if slot > finalized => {
                return Some(Err((-32004, format!("Block not available for slot {slot}"))));
            }
            slot => {
                json!({"blockhash": bs58::encode(node.hash(slot)).into_string(), "blockTime": node.time(slot).as_second()})
            }
        },
        _ => return None,
    }))
}
