//! When a validator that still signs, or a pod that it needs, can be restarted without the loss of a proposal.
//!
//! Schedules are read only while such a restart waits, so a healthy fleet pays nothing. On `CometBFT` they are computed
//! from the priorities in `/validators`, on Ethereum they are the proposer duties of the declared keys, and on Solana
//! they come from `getLeaderSchedule`. If no node gives the schedule, the restart waits for all of `waitAtMost`.
//!
//! Other nodes must see the validator sign. After a fault that could stop it, only a later signature counts, and a
//! single Ethereum key attests too rarely to show that in every case.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::Family;

use super::{Fleet, KeyRequest, PolicyEntry, Replica, Touched};
use crate::{
    health::HealthState,
    policy::{DutyLimits, Key},
    signal::{Mono, Signal},
    snapshot::Blocked,
};

/// Times are estimated from heights, so a schedule is of use for only this long (milliseconds).
const FRESH_FOR: u64 = 30_000;
/// The time (milliseconds) in which a block reaches the other nodes.
const SPREADS_WITHIN: u64 = 4_000;

/// For each key that was asked about, the milliseconds until each of its next proposals.
pub type Proposals = BTreeMap<String, Vec<u64>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScheduleRequest {
    pub family: Family,
    /// The newest height whose signatures were read; 0 for Ethereum.
    pub height: u64,
    pub block_time: u64,
    /// How far ahead proposals matter (milliseconds).
    pub horizon: u64,
}

/// The first moment from `now` on that no proposal follows within `clear_for`. `proposals` are sorted.
fn find_gap(proposals: &[Mono], clear_for: u64, now: Mono) -> Mono {
    proposals
        .iter()
        .fold(now, |gap, at| if *at < gap.plus(clear_for) { gap.max(at.plus(SPREADS_WITHIN)) } else { gap })
}

impl PolicyEntry {
    fn keys_of<'a>(&'a self, validator: &Replica) -> Vec<&'a String> {
        self.signatures.key_of(validator).map_or_else(|| self.policy.declared_keys().collect(), |key| vec![key])
    }

    /// Sorted; `None` unless those of all these validators are known.
    fn proposals_of(&self, validators: &[&Replica], now: Mono) -> Option<Vec<Mono>> {
        let (proposals, read_at) = self.proposals.as_ref().filter(|(_, at)| now.since(*at) <= FRESH_FOR)?;
        let mut all = Vec::new();
        for key in validators.iter().flat_map(|validator| self.keys_of(validator)) {
            all.extend(proposals.get(key)?.iter().map(|ahead| read_at.plus(*ahead)));
        }
        all.sort_unstable();
        Some(all)
    }
}

impl Fleet {
    /// A policy, those that it needs, and those that they need.
    fn with_needs<'a>(&'a self, entry: &'a PolicyEntry) -> Vec<&'a PolicyEntry> {
        let (mut all, mut next) = (vec![entry], 0);
        while let Some(PolicyEntry { policy, .. }) = all.get(next).copied() {
            for need in &policy.needs {
                if all.iter().all(|known| known.policy.id.name != need.policy) {
                    let key = Key { namespace: policy.id.namespace.clone(), name: need.policy.clone() };
                    all.extend(self.policies.get(&key));
                }
            }
            next += 1;
        }
        all
    }

    /// The validators of `entry` for whose proposals the restart of `failing` may wait now.
    fn find_protected<'a>(&self, entry: &'a PolicyEntry, failing: &Replica, now: Mono) -> Vec<&'a Replica> {
        let health = &failing.health;
        let may_wait = |limits: DutyLimits| now.since(health.since) < limits.wait_at_most;
        if health.kind != HealthState::Unhealthy || !entry.policy.limits.duties.is_some_and(may_wait) {
            return Vec::new();
        }
        concerned(entry, failing).filter(|validator| self.still_signs(entry, validator, failing, now)).collect()
    }

    /// Why the restart of a target should wait.
    pub(super) fn find_duty(&self, entry: &PolicyEntry, target: &Replica, now: Mono) -> Option<Blocked> {
        let health = &target.health;
        if health.kind != HealthState::Unhealthy {
            return None;
        }
        let needs_it = |of: &&PolicyEntry| {
            of.policy.limits.duties.is_some()
                && self.with_needs(of).iter().any(|needed| needed.policy.id == entry.policy.id)
        };
        let users: Vec<_> =
            self.in_namespace(&entry.policy.id.namespace).map(|(_, of)| of).filter(needs_it).collect();
        // This restart may be the repair of another validator.
        if users
            .iter()
            .any(|of| concerned(of, target).any(|one| seems_idle(one) && !self.still_signs(of, one, target, now)))
        {
            return None;
        }
        users.into_iter().find_map(|user| {
            let (limits, validators) = (user.policy.limits.duties?, self.find_protected(user, target, now));
            let who = match validators.as_slice() {
                [] => return None,
                [only] if only.pod.uid == target.pod.uid => "the validator".to_owned(),
                _ => format!("a validator of policy {}, which needs this pod,", user.policy.id.name),
            };
            let deadline = health.since.plus(limits.wait_at_most);
            let Some(proposals) = user.proposals_of(&validators, now) else {
                let why = format!("{who} still signs, and no node has said when it proposes: the step waits for at most guard.duties.waitAtMost");
                return Blocked::until(deadline, why);
            };
            let gap = find_gap(&proposals, limits.clear_for, now);
            // Without a gap in time, waiting would only lose another proposal.
            Blocked::until(gap, format!("{who} still signs, and proposes soon: the step follows after that"))
                .filter(|_| now < gap && gap <= deadline)
        })
    }

    /// The schedule that a restart waits for, if any.
    pub fn schedule_request(&self, key: &Key, now: Mono) -> Option<(KeyRequest<'_>, ScheduleRequest)> {
        let entry = self.policies.get(key)?;
        let limits = entry.policy.limits.duties?;
        let targets = self.with_needs(entry).into_iter().flat_map(|of| of.targets.values());
        let protected = targets.flat_map(|target| self.find_protected(entry, target, now));
        let keys: BTreeSet<_> = protected.flat_map(|validator| entry.keys_of(validator)).collect();
        let request = ScheduleRequest {
            family: entry.policy.family,
            height: entry.signatures.height(),
            block_time: self.block_time(&entry.policy),
            horizon: limits.wait_at_most + limits.clear_for + FRESH_FOR,
        };
        Some((self.key_request(entry, keys.into_iter().cloned().collect(), now)?, request))
    }

    pub fn file_proposals(&mut self, key: &Key, proposals: Proposals, now: Mono) -> Touched {
        if let Some(entry) = self.policies.get_mut(key) {
            entry.proposals = Some((proposals, now));
        }
        let waiting = self.policies.get(key).into_iter().flat_map(|entry| self.with_needs(entry));
        Touched { policies: waiting.map(|of| Key::of(&of.policy)).collect(), ..Touched::default() }
    }
}

/// The validator in the same pod, or else all of the policy.
fn concerned<'a>(entry: &'a PolicyEntry, failing: &Replica) -> impl Iterator<Item = &'a Replica> + use<'a> {
    let own = entry.targets.get(&failing.pod.uid);
    own.into_iter().chain(own.is_none().then(|| entry.targets.values()).into_iter().flatten()).map(AsRef::as_ref)
}

fn seems_idle(validator: &Replica) -> bool {
    let mut findings = validator.health.critical();
    validator.membership.need_fails
        || findings.any(|of| matches!(of.signal, Some(Signal::LastSignedAge | Signal::BeaconNodes | Signal::Head)))
}
