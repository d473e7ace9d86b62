//! Gives each pod the waits that the cost of its restart allows. A short wait needs proof that the fault is the pod's, and that
//! no source sees it work. Without that, the preset's rules apply as they are.

use std::{collections::BTreeMap, time::Duration};

use mainstay_resources::{
    RestartCost,
    policy::{RestartWait, Role},
};

use super::{Fleet, PolicyEntry, TargetEntry, TargetKey};
use crate::{
    health::HealthState,
    policy::{Condition, Key, Policy, SourceKind, Trigger, reads_ibc},
    signal::{
        Fault, Mono, Signal,
        metrics::{ACTIVE_KEYS, ATTESTATIONS},
    },
    work::{LONGEST_WAIT, Loss, Proof, RestartFacts, RoleWork, ShortWaits, Wait},
};

/// For this long its port has to have accepted every connection and answered none (milliseconds). That includes a patient poll.
const HANG_IS_PROVEN_AFTER: u64 = 10_000;
/// The pauses that a pod has survived within this time are added to its wait.
const PAUSES_COUNT_FOR: Duration = Duration::from_secs(300);
/// A counter of work rises this long after the node was needed for it: a slot, and a poll.
const WORK_IS_SEEN_WITHIN: Duration = Duration::from_secs(30);
/// In the status of a policy.
const MOST_WAITS: usize = 8;
const MOST_PODS: usize = 16;

/// How long the last start of a pod took that was seen.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StartTime {
    pub took: Duration,
    /// The restarts of its containers, and the first poll of a start that lasts.
    running: Option<(u64, Mono)>,
    /// Those restarts when it last worked.
    worked_after: Option<u64>,
}

impl StartTime {
    fn note(&mut self, restarts: u64, (has_seen_start, works): (bool, bool), now: Mono) {
        if works {
            (self.running, self.worked_after) = (None, Some(restarts));
        } else if has_seen_start && self.worked_after != Some(restarts) {
            let (_, since) =
                *self.running.insert(self.running.filter(|(of, _)| *of == restarts).unwrap_or((restarts, now)));
            self.took = now.time_since(since);
        }
    }
}

impl TargetEntry {
    fn read(&self, signal: Signal) -> Option<u64> {
        (self.state.latest_values.last_known(signal).next()?.micros / 1_000_000).try_into().ok()
    }

    /// Whether its present process has been healthy.
    pub(super) fn has_worked(&self) -> bool {
        self.answers.last.is_some()
            && self.healthy_at > Mono(0)
            && (self.answers.is_resumed || self.healthy_at >= self.answers.first.unwrap_or_default())
    }

    /// Whether a rule fires that has a short wait.
    pub(super) fn has_short_wait(&self) -> bool {
        let ShortWaits { hang, attestations, events, packets } = self.state.work.short_waits;
        let is_short = |signal| match signal {
            Signal::Reachable => hang.is_some() && self.state.latest_values.fault == Some(Fault::Hung),
            Signal::LastSignedAge => attestations.is_some(),
            Signal::RelayEventsAge => events.is_some(),
            Signal::RelayBacklogAge => packets,
            _ => false,
        };
        self.has_worked() && self.state.health().firing().filter_map(|finding| finding.signal).any(is_short)
    }

    /// By the chain, by its feed, or by another of its ports.
    fn is_seen_to_work(&self, policy: &Policy, since: Mono, now: Mono) -> bool {
        let values = &self.state.latest_values;
        let (signs, misses) = match self.state.work.role {
            RoleWork::Validator(of) | RoleWork::Signer(of) => {
                (of.is_seen_on_chain && of.miss.is_none(), of.miss.is_some())
            }
            _ => (false, false),
        };
        let feed_age = values.read(Signal::FeedAge, now).known().and_then(|age| age.value.micros());
        let mut ports = (1..u8::MAX).zip(&policy.sources).filter(|(_, source)| {
            source.kind.software().is_some() || (matches!(source.kind, SourceKind::Work { .. }) && !misses)
        });
        signs
            || feed_age.is_some_and(|age| age / 1_000 < now.since(since).into())
            || ports.any(|(rank, _)| {
                values.reported_by(Signal::Reachable, rank, now).is_some_and(|of| of.value.whole() == Some(1))
            })
    }

    fn find_hang_wait(&self, policy: &Policy, wait: Duration, now: Mono) -> Option<Duration> {
        let work = &self.state.work;
        let fault = work.verdict.of(Loss::Answers).filter(|_| !policy.written.silence_wait)?;
        // The closed port of its restart does not undo the verdict.
        if fault.needs_step && !self.is_seen_to_work(policy, fault.since, now) {
            return work.short_waits.hang;
        }
        let (since, hung_since) = fault.fails_since.zip(self.answers.hung_since)?;
        let is_proven = self.answers.timed_out_at?.since(hung_since) >= HANG_IS_PROVEN_AFTER
            && self.has_worked()
            && !self.is_seen_to_work(policy, since, now)
            // A validator signs however slow its RPC is, so only the chain can show that it has stopped.
            && (!policy.reads_commits() || matches!(work.role, RoleWork::Validator(of) if of.miss.is_some()));
        // A low wallet or a late packet does not show that its process pauses.
        let failures = work.history.list_downtimes(
            since.before(PAUSES_COUNT_FOR),
            |span| span.proof == Proof::Proven && span.loss != Loss::Other,
            now,
        );
        let pauses =
            failures.iter().filter(|(_, until)| *until < since).map(|(from, until)| until.time_since(*from));
        Some(wait + pauses.sum::<Duration>()).filter(|wait| is_proven && *wait < LONGEST_WAIT)
    }

    fn find_attestation_wait(&self, policy: &Policy, facts: &RestartFacts, block_time: u64) -> Option<Duration> {
        let keys = self
            .read(ACTIVE_KEYS)
            .filter(|_| !policy.written.signature_wait && policy.has_only_validator_clients())?;
        facts.find_attestation_wait(keys, block_time)
    }
}

impl PolicyEntry {
    fn has_siblings(&self) -> bool {
        (self.policy.serves_clients() && self.targets.len() > 1) || self.policy.escalation.fails_over_first()
    }

    pub(super) fn describe_restart(&self, target: &TargetEntry) -> RestartFacts {
        let (pod, setup) = (&target.pod, target.pod.details.setup.restart);
        RestartFacts {
            cost: if target.is_sequencer() { RestartCost::High } else { self.policy.restart_cost() },
            is_validator: self.policy.role == Role::Validator,
            has_siblings: self.has_siblings() || self.has_member(target),
            waits_for_doppelgangers: setup.waits_for_doppelgangers && self.policy.role == Role::Validator,
            shares_pod_with_node: setup.has_node,
            start: target.start.took,
            probe: self.policy.node_container(pod).and_then(|container| container.find_reaction_to_hang(pod)),
        }
    }

    /// Whether a start was slow enough to matter to the next process.
    pub(super) fn has_started_slowly(&self, target: &TargetEntry) -> bool {
        !target.start.took.is_zero() && {
            let facts = self.describe_restart(target);
            facts.find_wait() != RestartFacts { start: Duration::ZERO, ..facts }.find_wait()
        }
    }
}

impl Fleet {
    /// Call it after each poll of a pod.
    pub(super) fn follow_waits(&mut self, key: &TargetKey, now: Mono) -> Option<()> {
        let entry = self.policies.get(&key.policy)?;
        let (target, policy) = (entry.targets.get(&key.uid)?, &entry.policy);
        let waits = if entry.has_siblings() {
            ShortWaits::default()
        } else {
            let facts = entry.describe_restart(target);
            let is_cheap = facts.cost == RestartCost::Low && !facts.shares_pod_with_node;
            // It lacks the work of a failing node as well, and that node is repaired first.
            let is_due = |wait: Duration, age| {
                let age = Duration::from_secs(target.read(age).unwrap_or(0));
                age < wait / 2 || !(target.need_fails || self.has_failing_node(policy, now.before(age)))
            };
            ShortWaits {
                hang: target.find_hang_wait(policy, facts.find_wait().time, now),
                attestations: target
                    .find_attestation_wait(policy, &facts, self.block_time(policy))
                    .filter(|wait| target.read(ATTESTATIONS) > Some(0) && is_due(*wait, Signal::LastSignedAge)),
                events: target.state.work.role.find_event_wait().map(|wait| wait.max(facts.start)).filter(
                    |wait| {
                        is_cheap
                            && !policy.written.event_wait
                            && target.has_worked()
                            && is_due(*wait, Signal::RelayEventsAge)
                    },
                ),
                packets: reads_ibc(&policy.sources)
                    && !policy.written.packet_wait
                    && target.state.latest_values.rank_of(Signal::RelayBacklogAge) == Some(1),
            }
        };
        // The keys of a client that waits for doppelgangers have no duties.
        let works = target.answers.last.is_some()
            && (!policy.counts_attestations() || target.read(Signal::Signing) != Some(0));
        let target = self.policies.get_mut(&key.policy)?.targets.get_mut(&key.uid)?;
        target.start.note(target.pod.restarts, (target.answers.saw_start, works), now);
        target.state.set_short_waits(waits);
        Some(())
    }

    /// Among those that its pod may depend on. It does not depend on one that was silent when it last worked.
    fn has_failing_node(&self, policy: &Policy, worked_at: Mono) -> bool {
        let nodes = self.in_namespace(&policy.id.namespace).map(|(_, entry)| entry).filter(|entry| {
            let other = &entry.policy;
            let is_of_its_chains = other.network == policy.network || policy.joins.contains(&other.network);
            if policy.needs.is_empty() {
                other.serves_clients() && is_of_its_chains
            } else {
                policy.need_for(other).is_some()
            }
        });
        nodes.flat_map(|entry| entry.targets.values()).any(|node| {
            let silent_since = node.state.work.verdict.of(Loss::Answers).and_then(|fault| fault.fails_since);
            matches!(node.state.health().kind, HealthState::Suspect | HealthState::Unhealthy)
                && silent_since.is_none_or(|since| worked_at.time_since(since) < WORK_IS_SEEN_WITHIN)
        })
    }

    /// For the status of a policy. The commonest wait of each kind names no pods.
    pub fn list_waits(&self, key: &Key) -> Vec<RestartWait> {
        let Some(entry) = self.policies.get(key).filter(|entry| entry.policy.escalation.restart.is_some()) else {
            return Vec::new();
        };
        let (policy, block_time) = (&entry.policy, self.block_time(&entry.policy));
        let hang = |target: &TargetEntry| {
            let usual = find_wait_of_rule(policy, "preset/silent")?;
            Some(if policy.written.silence_wait { usual } else { entry.describe_restart(target).find_wait() })
        };
        let attestations = |target: &TargetEntry| {
            let usual = find_wait_of_rule(policy, "preset/unsigned").filter(|_| policy.counts_attestations())?;
            let short = target.find_attestation_wait(policy, &entry.describe_restart(target), block_time);
            Some(short.map_or(usual, |time| Wait { time, reason: "some of its keys have a duty in that time" }))
        };
        [entry.group_waits("Hang", hang), entry.group_waits("NoAttestations", attestations)].concat()
    }
}

impl PolicyEntry {
    fn group_waits(&self, failure: &str, find: impl Fn(&TargetEntry) -> Option<Wait>) -> Vec<RestartWait> {
        let mut groups = BTreeMap::<Wait, Vec<&str>>::new();
        for target in self.targets.values().filter(|target| !target.pod.terminating) {
            if let Some(wait) = find(target) {
                groups.entry(wait).or_default().push(&target.pod.name);
            }
        }
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|(_, pods)| std::cmp::Reverse(pods.len()));
        let describe = |(index, (wait, mut pods)): (usize, (Wait, Vec<&str>))| {
            pods.truncate(if index == 0 { 0 } else { pods.len() });
            pods.sort_unstable();
            RestartWait {
                failure: failure.into(),
                seconds: wait.time.as_secs().try_into().unwrap_or(i32::MAX),
                reason: wait.reason.into(),
                pods: pods.into_iter().take(MOST_PODS).map(Into::into).collect(),
            }
        };
        groups.into_iter().take(MOST_WAITS).enumerate().map(describe).collect()
    }
}

fn find_wait_of_rule(policy: &Policy, name: &str) -> Option<Wait> {
    let rule = policy.rules.iter().find(|rule| rule.name == name)?;
    let Trigger::For(hold) = rule.trigger else { return None };
    let (age, is_written) = match (rule.signal, rule.condition) {
        (Signal::LastSignedAge, Condition::Above(micros)) => {
            (micros.unsigned_abs(), policy.written.signature_wait)
        }
        _ => (0, true),
    };
    let reason = if is_written { "its policy says so" } else { "it has few keys, or its restart is costly" };
    Some(Wait { time: Duration::from_micros(age) + Duration::from_millis(hold), reason })
}
