//! The votes and the leader slots of Solana validators, from any node. Tried on Agave 3.1.12.
//!
//! `getVoteAccounts` cannot filter by identity, and the whole list is large. It is read to find the accounts, and while one of
//! them misses votes.

use std::collections::BTreeMap;

use mainstay_core::{
    fleet::Proposals,
    keys::{LastVote, LastVotes, VOTE_LANDS_WITHIN},
    signal::Mono,
};
use serde::Deserialize;
use serde_json::json;

use crate::ask::{Endpoint, Session};

use crate::vote_credits::{CreditHistory, Credits};

/// Milliseconds between two lists: an identity may get stake, or another account.
const LIST_EVERY: u64 = 600_000;
/// The same while votes are missing.
const LIST_IN_DOUBT_EVERY: u64 = 30_000;
/// A validator that stopped this many slots (5 minutes) before another did so for another reason.
const SAME_INCIDENT: u64 = 750;
/// Tower BFT gives at most 16 credits for each slot of an epoch.
const MOST_TOWER_CREDITS: u64 = 16 * 432_000;
/// Under Alpenglow, a vote may reach its account only with the reward, this many slots later (`NUM_SLOTS_FOR_REWARD`).
const REWARDED_AFTER: u64 = 8;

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
    /// Whether it may vote in this epoch.
    #[serde(rename = "epochVoteAccount")]
    is_admitted: Option<bool>,
    /// For the last epochs: its number, and all credits at its end and at its start.
    #[serde(rename = "epochCredits", default)]
    credits: Vec<[u64; 3]>,
}

impl VoteAccount {
    fn count_credits(&self) -> u64 {
        self.credits.last().map_or(0, |[_, total, _]| *total)
    }

    /// Under Alpenglow, credits are lamports in proportion to stake, plus the leader's rewards. The epoch of the migration has
    /// a marker of three times `u64::MAX` (Agave 4.2.1, `vote_reward.rs`). Unlike `getAgGenesisCert`, this needs no further
    /// method of a provider.
    fn shows_alpenglow(&self) -> bool {
        let is_of_alpenglow =
            |[epoch, end, start]: &[u64; 3]| *epoch == u64::MAX || end.saturating_sub(*start) > MOST_TOWER_CREDITS;
        self.credits.iter().any(is_of_alpenglow)
    }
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

    /// The account of another owner with the median credits of this epoch.
    fn find_typical(&self, own: &[String]) -> Option<&VoteAccount> {
        let mut others: Vec<_> =
            self.current.iter().filter(|account| account.stake > 0 && !own.contains(&account.identity)).collect();
        others.sort_by_key(|account| {
            account.credits.last().map(|[epoch, end, start]| (*epoch, end.saturating_sub(*start)))
        });
        others.get(others.len() / 2).copied()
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
    /// The address of the account that credits are compared with, and their history by identity.
    typical: Option<String>,
    credits: BTreeMap<String, CreditHistory>,
    is_alpenglow: bool,
}

impl VoteReader {
    /// `None` if the node gives no usable answer.
    pub async fn read(&mut self, node: &Endpoint, identities: &[String], now: Mono) -> Option<LastVotes> {
        let session = node.session().ok()?;
        // Before the votes, so that a slow answer makes none look older.
        let slot: u64 = session.call("getSlot", json!([{"commitment": "confirmed"}])).await.ok()?;
        let age = now.since(self.listed_at);
        if age < LIST_EVERY && identities.iter().all(|identity| self.accounts.contains_key(identity)) {
            let read = self.read_known(&session, identities, slot).await?;
            if age < LIST_IN_DOUBT_EVERY
                || read.votes.values().all(|of| slot.saturating_sub(of.slot) <= VOTE_LANDS_WITHIN)
            {
                return Some(read);
            }
        }
        let list: VoteAccounts =
            session.call_for_list("getVoteAccounts", json!([{"commitment": "confirmed"}])).await.ok()?;
        // Some account has voted for a confirmed slot. An empty list must not turn validators into standbys, nor that of a
        // node that lags behind the same address into failures.
        list.current.iter().find(|account| slot.saturating_sub(account.last_vote) <= VOTE_LANDS_WITHIN)?;
        self.is_alpenglow = list.all().any(VoteAccount::shows_alpenglow);
        // Another account would end the comparison, so the former stays while it votes.
        if list.current.iter().all(|account| Some(&account.address) != self.typical.as_ref()) {
            (self.typical, self.credits) =
                (list.find_typical(identities).map(|account| account.address.clone()), BTreeMap::new());
        }
        let typical = list.all().find(|account| Some(&account.address) == self.typical.as_ref());
        let mut describe = |account: &VoteAccount| {
            let stopped_stake = list.stopped_stake(account.last_vote, slot, identities);
            (account.address.clone(), LastVote { stopped_stake, ..self.read_vote(account, typical, slot) })
        };
        let accounts = identities.iter().map(|of| (of.clone(), list.find(of).map(&mut describe))).collect();
        (self.accounts, self.listed_at) = (accounts, now);
        let votes = self.accounts.iter().filter_map(|(identity, of)| Some((identity.clone(), of.as_ref()?.1)));
        Some(LastVotes { slot, usual_delay: self.find_usual_delay(typical, slot), votes: votes.collect() })
    }

    async fn read_known(&mut self, session: &Session<'_>, identities: &[String], slot: u64) -> Option<LastVotes> {
        let mut votes = BTreeMap::new();
        let typical = match &self.typical {
            Some(address) => read_account(session, address).await,
            None => None,
        };
        let typical = typical.as_ref().and_then(|list| list.current.first());
        for identity in identities {
            let Some((address, listed)) = self.accounts.get(identity)?.clone() else { continue };
            if let Some(account) = read_account(session, &address).await?.find(identity) {
                let vote =
                    LastVote { stopped_stake: listed.stopped_stake, ..self.read_vote(account, typical, slot) };
                self.accounts.insert(identity.clone(), Some((address, vote)));
                votes.insert(identity.clone(), vote);
            }
        }
        Some(LastVotes { slot, usual_delay: self.find_usual_delay(typical, slot), votes })
    }

    /// Without the stake that has stopped.
    fn read_vote(&mut self, own: &VoteAccount, typical: Option<&VoteAccount>, slot: u64) -> LastVote {
        self.is_alpenglow |= typical.into_iter().chain([own]).any(VoteAccount::shows_alpenglow);
        let earned = typical.filter(|_| !self.is_alpenglow).and_then(|typical| {
            let credits = Credits { slot, own: own.count_credits(), typical: typical.count_credits() };
            self.credits.entry(own.identity.clone()).or_default().note(credits, own.last_vote)
        });
        // A vote that any node has shown stays known, unless the cluster has started again below it.
        let known = self.accounts.get(&own.identity).and_then(Option::as_ref).map(|(_, vote)| vote.slot);
        let known = known.filter(|known| *known <= slot.saturating_add(VOTE_LANDS_WITHIN));
        let is_left_out = own.is_admitted == Some(false);
        LastVote { slot: own.last_vote.max(known.unwrap_or(0)), earned, stopped_stake: 0, is_left_out }
    }

    /// A typical validator that has stopped shows nothing.
    fn find_usual_delay(&self, typical: Option<&VoteAccount>, slot: u64) -> u64 {
        let delay =
            typical.map(|of| slot.saturating_sub(of.last_vote)).filter(|delay| *delay <= VOTE_LANDS_WITHIN);
        delay.unwrap_or(0).max(if self.is_alpenglow { REWARDED_AFTER } else { 0 })
    }
}

async fn read_account(session: &Session<'_>, address: &str) -> Option<VoteAccounts> {
    session.call("getVoteAccounts", json!([{"commitment": "confirmed", "votePubkey": address}])).await.ok()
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
