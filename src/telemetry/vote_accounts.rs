//! The votes and the leader slots of Solana validators, from any node. Written after the RPC of Agave 2.
//!
//! `getVoteAccounts` cannot filter by identity, and the whole list is large. It is read to find the accounts, and while one of
//! them misses votes.

use std::collections::BTreeMap;

use mainstay_core::{
    fleet::{LastVote, LastVotes, Proposals, VOTE_LANDS_WITHIN},
    signal::Mono,
};
use serde::Deserialize;
use serde_json::json;

use crate::ask::{Endpoint, Session};

/// Milliseconds between two lists: an identity may get stake, or another account.
const LIST_EVERY: u64 = 600_000;
/// The same while votes are missing.
const LIST_IN_DOUBT_EVERY: u64 = 30_000;
/// A validator that stopped this many slots (5 minutes) before another did so for another reason.
const SAME_INCIDENT: u64 = 750;

#[derive(Deserialize)]
pub(crate) struct VoteAccounts {
    pub current: Vec<VoteAccount>,
    pub delinquent: Vec<VoteAccount>,
}

#[derive(Deserialize)]
pub(crate) struct VoteAccount {
    #[serde(rename = "votePubkey", default)]
    address: String,
    #[serde(rename = "nodePubkey", default)]
    pub identity: String,
    #[serde(rename = "lastVote")]
    pub last_vote: u64,
    #[serde(rename = "activatedStake", default)]
    pub stake: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct EpochInfo {
    absolute_slot: u64,
    slot_index: u64,
    slots_in_epoch: u64,
}

impl VoteAccounts {
    pub fn all(&self) -> impl Iterator<Item = &VoteAccount> {
        self.current.iter().chain(&self.delinquent)
    }

    /// An identity may have several accounts, and votes with one.
    fn find(&self, identity: &str) -> Option<&VoteAccount> {
        self.all().filter(|of| of.identity == identity && of.stake > 0).max_by_key(|of| of.last_vote)
    }

    fn stopped_stake(&self, since: u64, slot: u64, own: &[String]) -> u64 {
        let during = since.saturating_sub(SAME_INCIDENT)..slot.saturating_sub(VOTE_LANDS_WITHIN);
        let stopped = self.all().filter(|of| during.contains(&of.last_vote) && !own.contains(&of.identity));
        let stake = |of: &VoteAccount| u128::from(of.stake);
        let percent = 100 * stopped.map(stake).sum::<u128>() / self.all().map(stake).sum::<u128>().max(1);
        u64::try_from(percent).unwrap_or(100)
    }
}

/// Reads the last votes of the same identities again and again.
#[derive(Debug, Default)]
pub struct VoteReader {
    /// As of the last list: for each identity with stake, the address of its account and its vote.
    accounts: BTreeMap<String, Option<(String, LastVote)>>,
    listed_at: Mono,
}

impl VoteReader {
    /// `None` if the node gives no usable answer.
    pub async fn read(&mut self, node: &Endpoint, identities: &[String], now: Mono) -> Option<LastVotes> {
        let session = node.session().ok()?;
        // Before the votes, so that a slow answer makes none look older.
        let slot: u64 = session.call("getSlot", json!([{"commitment": "confirmed"}])).await.ok()?;
        let age = now.since(self.listed_at);
        if age < LIST_EVERY && identities.iter().all(|identity| self.accounts.contains_key(identity)) {
            let votes = self.read_known(&session, identities).await?;
            if age < LIST_IN_DOUBT_EVERY
                || votes.values().all(|of| slot.saturating_sub(of.slot) <= VOTE_LANDS_WITHIN)
            {
                return Some(LastVotes { slot, votes });
            }
        }
        let list: VoteAccounts =
            session.call_for_list("getVoteAccounts", json!([{"commitment": "confirmed"}])).await.ok()?;
        // Some account has voted for a confirmed slot. An empty list must not turn validators into standbys.
        list.current.first()?;
        let describe = |of: &VoteAccount| {
            let stopped_stake = list.stopped_stake(of.last_vote, slot, identities);
            (of.address.clone(), LastVote { slot: of.last_vote, stopped_stake })
        };
        self.accounts = identities.iter().map(|of| (of.clone(), list.find(of).map(describe))).collect();
        self.listed_at = now;
        let votes = self.accounts.iter().filter_map(|(identity, of)| Some((identity.clone(), of.as_ref()?.1)));
        Some(LastVotes { slot, votes: votes.collect() })
    }

    async fn read_known(
        &self,
        session: &Session<'_>,
        identities: &[String],
    ) -> Option<BTreeMap<String, LastVote>> {
        let mut votes = BTreeMap::new();
        for identity in identities {
            let Some((address, listed)) = self.accounts.get(identity)? else { continue };
            let question = json!([{"commitment": "confirmed", "votePubkey": address}]);
            let accounts: VoteAccounts = session.call("getVoteAccounts", question).await.ok()?;
            votes.extend(
                accounts.find(identity).map(|of| (identity.clone(), LastVote { slot: of.last_vote, ..*listed })),
            );
        }
        Some(votes)
    }
}

/// The leader slots of these identities within `horizon`. Times are milliseconds.
pub async fn leader_slots(
    node: &Endpoint,
    identities: &[String],
    horizon: u64,
    slot_time: u64,
) -> Option<Proposals> {
    let session = node.session().ok()?;
    let epoch: EpochInfo = session.call("getEpochInfo", json!([{"commitment": "confirmed"}])).await.ok()?;
    let (now, began) = (epoch.absolute_slot, epoch.absolute_slot.checked_sub(epoch.slot_index)?);
    let (last, next) = (now.checked_add(horizon / slot_time.max(1))?, began.checked_add(epoch.slots_in_epoch)?);
    let mut proposals = Proposals::new();
    for identity in identities {
        for first in [began, next] {
            if first > last {
                break;
            }
            let question = json!([first, {"identity": identity}]);
            let schedule: BTreeMap<String, Vec<u64>> = session.call("getLeaderSchedule", question).await.ok()?;
            let slots = schedule.get(identity).into_iter().flatten().map(|index| first.saturating_add(*index));
            let ahead = slots.filter(|slot| (now..=last).contains(slot)).map(|slot| (slot - now) * slot_time);
            proposals.entry(identity.clone()).or_default().extend(ahead);
        }
    }
    Some(proposals)
}
