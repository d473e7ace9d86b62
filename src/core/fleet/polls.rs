//! Files what polls and other reads have shown of a replica, and evaluates its health when that is due.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use mainstay_resources::{Family, policy::Role};

use super::{Fleet, Member, NetworkEntry, PolicyEntry, Scope, TargetKey, Template, Touched, records::shows_key};
use crate::{
    chain::{MANY_NODES, Seen},
    facts::Inspection,
    health::HealthState,
    policy::{Key, Limit, Policy},
    replica::{Replica, Surroundings, roles::UnexecutedBlock},
    signal::{Arrival, Mono, Now, Poll, Signal, Unknown, Value},
};

/// Longest time between two evaluations of a target (milliseconds): its view of the network changes with others' polls.
const EVALUATE_EVERY: u64 = 1_000;

/// In a policy with [`MANY_NODES`], those without a finding are evaluated when the network's head changes, after their own polls,
/// and else only this often (milliseconds).
const EVALUATE_MANY_EVERY: u64 = 10_000;

/// For how long (milliseconds) the first choice waits for a more wanted pod that is new, or has just become healthy.
pub const WAITS_FOR_PREFERRED: u64 = 3 * crate::policy::FAILED_FOR;

/// The kubelet's metrics of a claim rank after the policy's own sources.
const DISK_RANK: u8 = u8::MAX - 1;
/// Prometheus forgets a series after this time (milliseconds).
pub const DISK_STALE_AFTER: u64 = 300_000;
/// Points of a history in Prometheus are at least 15 s apart, and a sample must be valid for three of them (milliseconds).
const RECORDED_APART: u64 = 45_000;
/// A target that was observed for longer than this (milliseconds) needs no such history.
const YOUNG: u64 = 60_000;
/// A counter of work rises this long after the node was needed for it: a slot, and a poll.
const WORK_IS_SEEN_WITHIN: Duration = Duration::from_secs(30);

impl Fleet {
    /// Stores the result of polling a source of a target for all policies that share the probe, counts its vote on the
    /// network's head, and evaluates its health.
    pub fn file(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono) -> Touched {
        let mut touched = Touched::default();
        let asked = self.policies.get(&key.policy).and_then(|entry| Some((entry, entry.policy.source(source)?)));
        // The policy no longer has this source.
        let Some((entry, asked)) = asked else { return touched };
        let readers: Vec<_> = if asked.kind.is_a_query() {
            vec![(key.policy.clone(), source.to_owned())]
        } else {
            let sharing = self.sharing(&entry.policy, asked, &key.uid);
            sharing.map(|(policy, source)| (policy.clone(), source.to_owned())).collect()
        };
        for (policy, source) in readers {
            let key = TargetKey { policy, uid: key.uid.clone() };
            self.store(&key, &source, poll, now, &mut touched);
            self.evaluate(&key.policy, &key.uid, now, &mut touched);
        }
        touched
    }

    /// The same for one policy, without evaluating health.
    pub fn store(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono, touched: &mut Touched) {
        let Some(entry) = self.policies.get_mut(&key.policy) else { return };
        let Some(target) = entry.targets.get_mut(&key.uid).map(Arc::make_mut) else { return };
        let (Some(rank), Some(asked)) = (entry.policy.rank(source), entry.policy.source(source)) else { return };
        let could_serve = may_serve(&entry.policy, target);
        let networks = |name: &str| self.networks.get(name).map(|network| (&*network.plan, &network.chain));
        let continued = target.note_poll(&entry.policy, (rank, asked), poll, (&mut entry.answers, &networks), now);
        let poll = continued.as_ref().unwrap_or(poll);
        if may_serve(&entry.policy, target) != could_serve
            || has_wait_just_ended(&entry.policy, target, asked.stale_after(), now)
        {
            touched.policies.insert(key.policy.clone());
        }
        entry.polled_sources.note(rank, poll);
        target.membership.due = now;
        if entry.voting == Some(rank) {
            if entry.policy.family == Family::EthereumConsensus {
                let was_lasting = target.optimism.is_lasting();
                target.optimism.note(poll);
                touched.policies.extend((target.optimism.is_lasting() != was_lasting).then(|| key.policy.clone()));
            }
            let was_halted = target.unexecuted.is_some_and(|block| block.is_halt());
            target.unexecuted = UnexecutedBlock::after(target.unexecuted, poll);
            if !was_halted && target.unexecuted.is_some_and(|block| block.is_halt()) {
                touched.policies.insert(key.policy.clone());
            }
            let seen = seen(poll, asked.stale_after());
            if let Ok(height) = seen.head {
                target.first_head.get_or_insert(height);
            }
            let network = self.networks.get_mut(&entry.policy.network);
            if let Some(network) = network.filter(|_| *target.membership.voter.policy == entry.policy.id.uid) {
                // The head of a node that is catching up is not the network's.
                let head = if entry.only_follows { Err(Unknown::Unsupported) } else { poll.reference_head() };
                let vote = Seen { head, ..seen };
                network.chain.own(&target.membership.voter, &vote);
                if entry.policy.serves_clients() {
                    network.chain.heed_peers(&target.membership.voter, &vote);
                }
                if network.chain.is_due(now) && network.chain.refresh(now) {
                    touched.networks.insert(entry.policy.network.clone());
                }
            }
        }
        if entry.policy.role == Role::Validator || entry.policy.counts_work() {
            self.note_validator_poll(key, source, poll, now);
            self.note_duties(key, source, poll, now);
        } else if shows_key(poll) {
            self.note_signer(&key.uid);
        }
        self.follow_waits(key, now);
    }

    /// Stores the result of polling a reference outside the cluster.
    pub fn file_reference(&mut self, network: &str, reference: &str, poll: &Poll, now: Mono) -> Touched {
        let mut touched = Touched::default();
        if let Some(entry) = self.networks.get_mut(network) {
            let seen = Seen { head: poll.reference_head(), ..seen(poll, 0) };
            entry.chain.reference(reference, &seen);
            if entry.chain.refresh(now) {
                touched.networks.insert(network.to_owned());
            }
        }
        touched
    }

    /// Evaluates the health of the targets that are due: a rule's `for` can end without a new sample.
    pub fn tick(&mut self, now: Mono) -> Touched {
        self.tick_after(None, usize::MAX, now).0
    }

    /// The same in parts. One goes on after the policy `last`, and ends with that in which it has evaluated `most` targets, which it returns.
    pub fn tick_after(&mut self, last: Option<&Key>, mut most: usize, now: Mono) -> (Touched, Option<Key>) {
        let mut touched = Touched::default();
        if last.is_none() {
            for (name, network) in &mut self.networks {
                if network.chain.is_overdue(now) && network.chain.refresh(now) {
                    touched.networks.insert(name.clone());
                }
            }
            self.note_failing_needs(now, &mut touched);
            self.follow_own_halts(now, &mut touched);
            self.follow_pauses(now);
        }
        for (key, PolicyEntry { policy, targets, head, .. }) in
            self.policies.iter_mut().skip_while(|(key, _)| Some(*key) <= last)
        {
            let current = self.networks.get(&policy.network).and_then(|of| of.chain.head()).map(|of| of.height);
            let is_one_of_many = targets.len() >= MANY_NODES;
            let are_all_due = std::mem::replace(head, current) != current && is_one_of_many;
            for target in targets.values_mut().filter(|target| are_all_due || target.membership.due <= now) {
                evaluate(
                    Arc::make_mut(target),
                    (key, is_one_of_many),
                    self.networks.get(&policy.network),
                    now,
                    &mut touched,
                );
                most = most.saturating_sub(1);
            }
            if most == 0 {
                return (touched, Some(key.clone()));
            }
        }
        (touched, None)
    }

    /// Stores what Prometheus says of the claim that holds the chain.
    pub fn file_disk(&mut self, key: &TargetKey, poll: &Poll, now: Mono) -> Touched {
        let mut touched = Touched::default();
        if let Some(target) = self.replica_mut(&key.policy, &key.uid) {
            target.values.file(poll, DISK_RANK, DISK_STALE_AFTER);
            self.evaluate(&key.policy, &key.uid, now, &mut touched);
        }
        touched
    }

    /// Stores what the API server says of its log, its machine and its volumes. Returns whether anything but the time has changed.
    pub fn file_inspection(&mut self, key: &TargetKey, inspection: Inspection) -> bool {
        let Some(target) = self.replica_mut(&key.policy, &key.uid) else { return false };
        let before =
            target.inspection.as_deref().map(|of| Inspection { read_at: inspection.read_at, ..of.clone() });
        before.as_ref() != Some(&**target.inspection.insert(Arc::new(inspection)))
    }

    /// Stores the templates of a policy's `StatefulSets`, by uid.
    pub fn file_templates(&mut self, key: &Key, by_owner: BTreeMap<String, Template>, now: Mono) {
        if let Some(PolicyEntry { templates, .. }) = self.policies.get_mut(key) {
            templates.changed_at = if templates.by_owner == by_owner { templates.changed_at } else { now };
            (templates.by_owner, templates.read_at) = (by_owner, Some(now));
        }
    }

    /// `None` before the first reading.
    pub fn templates_read_at(&self, key: &Key) -> Option<Mono> {
        self.policies.get(key)?.templates.read_at
    }

    /// They take effect at the next evaluation.
    pub fn set_forecasts(&mut self, key: &TargetKey, forecasts: &[(Signal, Limit, Arrival)]) {
        if let Some(target) = self.replica_mut(&key.policy, &key.uid) {
            target.set_forecasts(forecasts);
        }
    }

    /// Gives a target that was added just now the polls of one source that Prometheus has recorded, oldest first.
    pub fn remember(&mut self, key: &TargetKey, source: &str, polls: &[Poll], now: Mono) -> Touched {
        let mut touched = Touched::default();
        let is_young = |of: &Member<'_>| !of.membership.remembers && now.since(of.first_seen) <= YOUNG;
        let known = self.member(&key.policy, &key.uid, Now::of(now)).filter(is_young).and_then(|member| {
            let policy = Arc::clone(&member.scope.entry.policy);
            Some((
                (policy.rank(source)?, policy.source(source)?.stale_after().max(RECORDED_APART)),
                member.view(),
                policy,
            ))
        });
        if let Some(((source, view, policy), target)) =
            known.zip(self.replica_mut(&key.policy, &key.uid)).filter(|_| !polls.is_empty())
        {
            target.remember(&policy, polls, source, &view);
            target.evaluate(&view, now);
            target.membership.remembers = true;
            touched.policies.insert(key.policy.clone());
        }
        touched
    }

    pub(super) fn evaluate(&mut self, key: &Key, uid: &str, now: Mono, touched: &mut Touched) {
        let Some(entry) = self.policies.get_mut(key) else { return };
        let is_one_of_many = entry.targets.len() >= MANY_NODES;
        let Some(target) = entry.targets.get_mut(uid) else { return };
        evaluate(
            Arc::make_mut(target),
            (key, is_one_of_many),
            self.networks.get(&entry.policy.network),
            now,
            touched,
        );
    }

    /// Call it after each poll of a pod.
    fn follow_waits(&mut self, key: &TargetKey, now: Mono) -> Option<()> {
        let member = self.member(&key.policy, &key.uid, Now::of(now))?;
        let waits = Some(member.scope).filter(|scope| !scope.has_siblings()).map_or_default(|scope| {
            let (facts, has_failing_node) = (member.describe_restart(), &|since| has_failing_node(scope, since));
            member.find_waits(
                scope.policy,
                Surroundings { facts, block_time: scope.block_time(), has_failing_node },
                now,
            )
        });
        let entry = self.policies.get_mut(&key.policy)?;
        let target = Arc::make_mut(entry.targets.get_mut(&key.uid)?);
        target.follow_start(&entry.policy, now);
        target.set_waits(waits);
        Some(())
    }
}

fn evaluate(
    target: &mut Replica,
    (key, is_one_of_many): (&Key, bool),
    network: Option<&NetworkEntry>,
    now: Mono,
    touched: &mut Touched,
) {
    let view = network.map_or_default(|network| network.chain.view(&target.membership.voter, now));
    let (before, has_changed) = (target.health.kind, target.evaluate(&view, now));
    // Steps wait for a block of the chain that is later than the problem.
    let problem_since = target.health.grounds().map(|finding| finding.breach_since).min();
    let has_risen = problem_since.zip(view.reference).is_some_and(|(since, head)| head.risen_at > since);
    if (!std::mem::replace(&mut target.membership.chain_has_risen, has_risen) && has_risen) || has_changed {
        touched.policies.insert(key.clone());
    }
    touched.turned.extend(Some(target.health.kind).filter(|after| *after != before));
    let every = if is_one_of_many && target.is_calm() { EVALUATE_MANY_EVERY } else { EVALUATE_EVERY };
    target.membership.due = now.plus(every).min(target.find_next_deadline().unwrap_or(Mono(u64::MAX)));
}

/// Whether a node fails that a pod of this policy may depend on. The pod does not depend on a node that was silent while it worked.
fn has_failing_node(scope: Scope<'_>, worked_at: Mono) -> bool {
    let policy = scope.policy;
    let is_needed = |&Scope { policy: other, .. }: &Scope<'_>| {
        let is_of_its_chains = other.network == policy.network || policy.joins.contains(&other.network);
        if policy.needs.is_empty() {
            other.serves_clients() && is_of_its_chains
        } else {
            policy.need_for(other).is_some()
        }
    };
    scope.beside().filter(is_needed).flat_map(Scope::members).any(|node| {
        let silent_since = node.past.fault(Signal::Reachable).and_then(|fault| fault.fails_since);
        matches!(node.health.kind, HealthState::Suspect | HealthState::Unhealthy)
            && silent_since.is_none_or(|since| worked_at.time_since(since) < WORK_IS_SEEN_WITHIN)
    })
}

/// Whether its policy chooses an upstream, and it has had a new block and does not say that it syncs.
fn may_serve(policy: &Policy, target: &Replica) -> bool {
    policy.escalation.switch_upstream.is_some()
        && !target.awaits_first_block(policy)
        && target.values.last_known(Signal::Syncing).all(|flag| flag.micros == 0)
}

/// Whether the wait for it as the preferred pod has ended in the last `within` milliseconds.
fn has_wait_just_ended(policy: &Policy, target: &Replica, within: u64, now: Mono) -> bool {
    policy.escalation.switch_upstream.is_some() && {
        let began = target.past.work.map_or(target.first_seen, |health| health.since.max(target.first_seen));
        now.since(began).checked_sub(WAITS_FOR_PREFERRED).is_some_and(|overdue| overdue < within)
    }
}

fn seen(poll: &Poll, stale_after: u64) -> Seen<'_> {
    let head = poll.value(Signal::Head).cloned().unwrap_or(Err(Unknown::Unsupported));
    Seen {
        head: head.and_then(|head| head.whole().ok_or(Unknown::NotYet)),
        answered: poll.whole(Signal::Reachable) == Some(1),
        finalized: poll.whole(Signal::Finalized),
        skew: match poll.value(Signal::BlockTimeSkew) {
            Some(Ok(Value::Micros(skew))) => Some(*skew),
            _ => None,
        },
        reported: &poll.reported,
        observed_at: poll.observed_at,
        stale_after,
    }
}
