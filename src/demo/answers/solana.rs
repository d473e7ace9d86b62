//! PURE. The JSON-RPC of Agave.

use serde_json::{Value, json};

use super::{CallResult, Node};
use crate::votes;

/// Slots between the processed and the finalized one.
const UNFINALIZED: u64 = 32;
/// Slots after which `getHealth` fails, and a vote account is delinquent.
pub(crate) const TOLERATED: u64 = 128;
const SLOTS_PER_EPOCH: u64 = 432_000;
/// Each validator leads four of so many slots: every 12 minutes.
const LEADS_EVERY: usize = 1_800;

/// Also the address of its vote account.
fn identity(name: &str) -> String {
    bs58::encode(votes::key(name)).into_string()
}

/// The epoch of its last root, and all credits now and at the start of that.
fn count_credits(last_vote: u64) -> [u64; 3] {
    let root = last_vote.saturating_sub(UNFINALIZED);
    [root / SLOTS_PER_EPOCH, 16 * root, 16 * (root - root % SLOTS_PER_EPOCH)]
}

/// All validators have the same stake. An address that none of them has is that of the node's own account.
fn vote_accounts(node: &Node, address: Option<&str>) -> Value {
    let all = node
        .votes
        .at(node.head)
        .into_iter()
        .map(|(name, _)| (identity(&name), node.votes.last_vote(&name, node.head)));
    let mut found: Vec<_> = all.filter(|(of, _)| address.is_none_or(|address| address == of)).collect();
    if found.is_empty() {
        found.push((identity(&node.name), node.symptoms.last_duty.unwrap_or(node.head)));
    }
    let list = |is_delinquent: bool| -> Value {
        let accounts =
            found.iter().filter(|(_, vote)| (node.head.saturating_sub(*vote) > TOLERATED) == is_delinquent);
        accounts
            .map(|(of, vote)| json!({"votePubkey": address.unwrap_or(of), "nodePubkey": of, "lastVote": vote, "activatedStake": 42, "epochCredits": [count_credits(*vote)]}))
            .collect()
    };
    json!({"current": list(false), "delinquent": list(true)})
}

pub(super) fn call(node: &Node, method: &str, params: &Value) -> Option<CallResult> {
    let finalized = node.head.saturating_sub(UNFINALIZED);
    let behind = node.known_tip().saturating_sub(node.head);
    Some(Ok(match method {
        "getGenesisHash" => json!(node.chain_id()),
        "getVersion" => json!({"feature-set": 2_891_131_721_u32, "solana-core": "3.1.12"}),
        "getSlot" if matches!(params[0]["commitment"].as_str(), Some("processed" | "confirmed")) => {
            json!(node.head)
        }
        "getSlot" => json!(finalized),
        "getHealth" if behind > TOLERATED => {
            return Some(Err((-32005, format!("Node is behind by {behind} slots"))));
        }
        "getHealth" => json!("ok"),
        "getBlockTime" => json!(node.time(params[0].as_u64()?).as_second()),
        "getRecentPerformanceSamples" => {
            json!([{"numSlots": 150, "numTransactions": 126_000, "samplePeriodSecs": 60, "slot": node.head}])
        }
        "getIdentity" => json!({"identity": identity(&node.name)}),
        "getVoteAccounts" => vote_accounts(node, params[0]["votePubkey"].as_str()),
        "getEpochInfo" => {
            json!({"absoluteSlot": node.head, "slotIndex": node.head % SLOTS_PER_EPOCH, "slotsInEpoch": SLOTS_PER_EPOCH})
        }
        "getLeaderSchedule" => {
            let slots: Vec<_> =
                (0..SLOTS_PER_EPOCH).step_by(LEADS_EVERY).flat_map(|first| first..first + 4).collect();
            let leader = params[1]["identity"].as_str()?;
            json!({leader: slots})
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
