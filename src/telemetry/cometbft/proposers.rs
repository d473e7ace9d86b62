//! Who proposes the next blocks, by the priorities of the validator set (`spec/consensus/proposer-selection.md`, 0.38).

use std::cmp::Reverse;

use mainstay_core::{fleet::Proposals, plan::guards::duty::ScheduleRequest};
use mainstay_net::Client;

use super::power::validator_set;

/// Bounds the work on a chain with very short blocks.
const MOST_BLOCKS: u64 = 5_000;

/// The proposals of these addresses after the height of the request. They hold while the set stays, and blocks take one round.
pub async fn proposals(
    client: &Client,
    base: &str,
    addresses: &[String],
    request: ScheduleRequest,
) -> Option<Proposals> {
    let mut set = Vec::new();
    for validator in validator_set(client, base, Some(request.height)).await? {
        let written = &validator.proposer_priority;
        let priority = written.as_i64().or_else(|| written.as_str()?.parse().ok())?;
        set.push((
            i128::from(priority),
            Reverse(validator.address.to_uppercase()),
            i128::from(validator.voting_power.0),
        ));
    }
    let total: i128 = set.iter().map(|(.., power)| power).sum();
    let mut proposals: Proposals = addresses.iter().map(|address| (address.clone(), Vec::new())).collect();
    for block in 1..=(request.horizon / request.block_time.max(1)).min(MOST_BLOCKS) {
        for (priority, _, power) in &mut set {
            *priority += *power;
        }
        let (priority, Reverse(address), _) = set.iter_mut().max()?;
        *priority -= total;
        if let Some(own) = proposals.get_mut(address) {
            own.push(block * request.block_time);
        }
    }
    Some(proposals)
}
