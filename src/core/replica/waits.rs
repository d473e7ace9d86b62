//! How long a pod may do no work before it is restarted: as long as the restart would cost. Whatever the pause turns out to be,
//! that loses at most twice as much as the best choice.
//!
//! A short wait needs proof that the fault is the pod's, and that no source sees it work.

use std::time::Duration;

use mainstay_resources::{RestartCost, policy::Role};

use super::{Replica, length, list_downtimes};
use crate::{
    policy::{Policy, SourceKind, reads_ibc, two_epochs},
    signal::{
        Fault, Mono, Signal,
        metrics::{ACTIVE_KEYS, ATTESTATIONS},
    },
};

/// The presets' wait for a pod that does not answer.
pub const LONGEST_WAIT: Duration = Duration::from_secs(180);
/// Twice the longest ordinary pause of a process.
const LOW_COST_WAIT: Duration = Duration::from_secs(20);
/// Longer than a long compaction.
const MEDIUM_COST_WAIT: Duration = Duration::from_secs(60);
/// A validator misses blocks meanwhile, so it gets only an ordinary compaction, and the time for the answer at its end.
const MEDIUM_COST_VALIDATOR_WAIT: Duration = Duration::from_millis(45_400);
/// Within this time, a restart by the kubelet shows in the pod's status and in the polls.
const KUBELET_SEEN_WITHIN: Duration = Duration::from_secs(15);
/// A client stops attesting while its beacon node compacts its database and catches up.
const SHORTEST_ATTESTATION_PAUSE: Duration = Duration::from_secs(90);
/// The same for the events of a relayer.
pub const SHORTEST_EVENT_PAUSE: Duration = Duration::from_secs(60);
/// For this long a packet has to be late on its chains: a clearing, and the minute that it is given.
pub const PACKET_WAIT: Duration = Duration::from_secs(100);
/// Chances are fractions of this.
const CERTAIN: u64 = 1_000_000_000_000;
/// How likely it may be that no key of a sound client has a duty in the time that it is given.
const CHANCE: u64 = CERTAIN / 1_000_000;

/// For this long its port has to have accepted every connection and answered none (milliseconds). That includes a patient poll.
const HANG_IS_PROVEN_AFTER: u64 = 10_000;
/// The pauses that a pod has survived within this time are added to its wait.
const PAUSES_COUNT_FOR: Duration = Duration::from_secs(300);

/// By the name of a preset's rule, the time without work after which it fires for this pod. The other rules apply as they are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waits(Vec<(&'static str, Duration)>);

/// What the wait of a pod depends on, beside the pod itself.
#[derive(Clone, Copy)]
pub struct Surroundings<'a> {
    pub facts: RestartFacts,
    pub block_time: u64,
    /// Whether a node that it may depend on has failed since this time.
    pub has_failing_node: &'a dyn Fn(Mono) -> bool,
}

impl Waits {
    pub fn of(&self, rule: &str) -> Option<Duration> {
        self.0.iter().find(|(name, _)| *name == rule).map(|(_, wait)| *wait)
    }
}

/// What the restart of one pod costs.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct RestartFacts {
    pub cost: RestartCost,
    pub is_validator: bool,
    /// Whether other pods do its work meanwhile.
    pub has_siblings: bool,
    pub waits_for_doppelgangers: bool,
    pub shares_pod_with_node: bool,
    /// Its last start that was seen, up to its first work.
    pub start: Duration,
    /// After a hang, the earliest time at which its liveness probe ends it, and the latest at which it is killed.
    pub probe: Option<(Duration, Duration)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wait {
    pub time: Duration,
    pub reason: &'static str,
}

impl RestartFacts {
    pub const fn of_cost(cost: RestartCost) -> Self {
        Self {
            cost,
            is_validator: false,
            has_siblings: false,
            waits_for_doppelgangers: false,
            shares_pod_with_node: false,
            start: Duration::ZERO,
            probe: None,
        }
    }

    /// For a pod that accepts connections and does not answer.
    pub fn find_wait(&self) -> Wait {
        let (time, reason) = match self.cost {
            _ if self.has_siblings => (LONGEST_WAIT, "other pods do its work meanwhile"),
            RestartCost::High => (LONGEST_WAIT, "its start may be slow or costly"),
            _ if self.waits_for_doppelgangers => {
                (LONGEST_WAIT, "doppelganger protection makes a start cost epochs")
            }
            RestartCost::Low if self.shares_pod_with_node => (LONGEST_WAIT, "a node runs in the same pod"),
            RestartCost::Low => (LOW_COST_WAIT, "it starts quickly, and has no database of a chain"),
            RestartCost::Medium => (
                if self.is_validator { MEDIUM_COST_VALIDATOR_WAIT } else { MEDIUM_COST_WAIT },
                "it starts quickly, but its database may pause for a compaction",
            ),
        };
        let start = Duration::from_secs(self.start.as_secs().next_multiple_of(10)).min(LONGEST_WAIT);
        let own = if start > time {
            Wait { time: start, reason: "its last start took about that long" }
        } else {
            Wait { time, reason }
        };
        // Two that act at about the same time would restart it twice.
        match self.probe {
            Some((earliest, latest))
                if earliest < own.time + KUBELET_SEEN_WITHIN
                    && own.time < (latest + KUBELET_SEEN_WITHIN).min(LONGEST_WAIT) =>
            {
                Wait {
                    time: (latest + KUBELET_SEEN_WITHIN).min(LONGEST_WAIT),
                    reason: "its liveness probe goes first",
                }
            }
            _ => own,
        }
    }

    /// For a validator client that answers and does not attest; `None` if it needs the preset's two epochs.
    ///
    /// Each key attests once in an epoch, at a slot that is drawn anew. A pause is likeliest around the start of an epoch.
    pub fn find_attestation_wait(&self, keys: u64, block_time: u64) -> Option<Duration> {
        let is_cheap =
            self.cost == RestartCost::Low && !self.waits_for_doppelgangers && !self.shares_pod_with_node;
        let is_unlikely = |slots: &u32| {
            let mut chance = CERTAIN;
            (0..keys.saturating_mul(2)).any(|_| {
                chance = chance * u64::from(64 - slots) / 64;
                chance <= CHANCE
            })
        };
        let slots = (1..64).find(is_unlikely)?;
        let longest = Duration::from_millis(two_epochs(block_time));
        let wait = (longest * slots / 64).max(SHORTEST_ATTESTATION_PAUSE).max(self.start);
        (is_cheap && wait < longest).then_some(wait)
    }
}

impl Replica {
    /// `has_siblings`: whether other pods do its work meanwhile.
    pub fn describe_restart(&self, policy: &Policy, has_siblings: bool) -> RestartFacts {
        let (pod, setup) = (&self.pod, self.pod.details.setup.restart);
        RestartFacts {
            cost: if self.is_sequencer() { RestartCost::High } else { policy.restart_cost() },
            is_validator: policy.role == Role::Validator,
            has_siblings: has_siblings || self.is_in_quorum(policy),
            waits_for_doppelgangers: setup.waits_for_doppelgangers && policy.role == Role::Validator,
            shares_pod_with_node: setup.has_node,
            start: self.start.took,
            probe: policy.node_container(pod).and_then(|container| container.find_reaction_to_hang(pod)),
        }
    }

    pub fn is_in_quorum(&self, policy: &Policy) -> bool {
        policy.has_quorum()
            || (self.pod.details.setup.is_cosigner && matches!(policy.role, Role::Signer | Role::Validator))
    }

    /// The waits that its present failure justifies.
    pub fn find_waits(&self, policy: &Policy, surroundings: Surroundings<'_>, now: Mono) -> Waits {
        let Surroundings { facts, block_time, has_failing_node } = surroundings;
        // It lacks the work of a failing node as well, and that node is repaired first.
        let is_due = |wait: Duration, age| {
            let age = Duration::from_secs(self.last(age).unwrap_or(0));
            age < wait / 2 || !(self.membership.need_fails || has_failing_node(now.before(age)))
        };
        let is_cheap = facts.cost == RestartCost::Low && !facts.shares_pod_with_node;
        let attestations = self
            .find_attestation_wait(policy, &facts, block_time)
            .filter(|wait| self.last(ATTESTATIONS) > Some(0) && is_due(*wait, Signal::LastSignedAge));
        let events = self.role.find_event_wait().map(|wait| wait.max(facts.start)).filter(|wait| {
            is_cheap && !policy.written.event_wait && self.has_worked() && is_due(*wait, Signal::RelayEventsAge)
        });
        let chains_show_packets =
            reads_ibc(&policy.sources) && self.values.rank_of(Signal::RelayBacklogAge) == Some(1);
        let waits = [
            ("preset/silent", self.find_hang_wait(policy, facts.find_wait().time, now)),
            ("preset/unsigned", attestations),
            ("preset/deaf", events),
            ("preset/undelivered", (chains_show_packets && !policy.written.packet_wait).then_some(PACKET_WAIT)),
        ];
        Waits(waits.into_iter().filter_map(|(rule, wait)| Some((rule, wait?))).collect())
    }

    pub fn set_waits(&mut self, waits: Waits) {
        if waits != self.waits {
            for state in &mut self.rules {
                state.set_wait(waits.of(&state.rule().name));
            }
            self.waits = waits;
        }
    }

    /// Measures its start, which a restart would cost again. Call it after each poll.
    pub fn follow_start(&mut self, policy: &Policy, now: Mono) {
        // The keys of a client that waits for doppelgangers have no duties.
        let works = self.answers.last.is_some()
            && (!policy.counts_attestations() || self.last(Signal::Signing) != Some(0));
        self.start.note(self.restarts, (self.answers.saw_start, works), now);
    }

    /// Whether a rule fires that has a short wait.
    pub fn has_short_wait(&self) -> bool {
        let is_hung = self.values.fault == Some(Fault::Hung);
        let mut firing =
            self.health.firing().filter(|finding| finding.signal != Some(Signal::Reachable) || is_hung);
        self.has_worked() && firing.any(|finding| self.waits.of(&finding.rule).is_some())
    }

    pub fn find_attestation_wait(
        &self,
        policy: &Policy,
        facts: &RestartFacts,
        block_time: u64,
    ) -> Option<Duration> {
        let keys = self
            .last(ACTIVE_KEYS)
            .filter(|_| !policy.written.signature_wait && policy.has_only_validator_clients())?;
        facts.find_attestation_wait(keys, block_time)
    }

    fn find_hang_wait(&self, policy: &Policy, wait: Duration, now: Mono) -> Option<Duration> {
        let fault = self.past.fault(Signal::Reachable).filter(|_| !policy.written.silence_wait)?;
        // A step that is due stays so, although its restart closes the port.
        if fault.needs_step && !self.shows_work_elsewhere(policy, fault.since, now) {
            return self.waits.of("preset/silent");
        }
        let (since, hung_since) = fault.fails_since.zip(self.answers.hung_since)?;
        let is_proven = self.answers.timed_out_at?.since(hung_since) >= HANG_IS_PROVEN_AFTER
            && self.has_worked()
            && !self.shows_work_elsewhere(policy, since, now)
            // A validator signs however slow its RPC is, so only the chain can show that it has stopped.
            && (!policy.reads_commits() || self.role.signing.miss.is_some());
        let failures =
            list_downtimes(self.past.of_work(), |failure| failure.proven, since.before(PAUSES_COUNT_FOR), now);
        let pauses: Duration = failures.iter().filter(|(_, until)| *until < since).map(length).sum();
        Some(wait + pauses).filter(|wait| is_proven && *wait < LONGEST_WAIT)
    }

    /// Whether the chain, its feed or another of its ports shows work while one port is silent.
    fn shows_work_elsewhere(&self, policy: &Policy, since: Mono, now: Mono) -> bool {
        let (values, misses) = (&self.values, self.role.signing.miss.is_some());
        let feed_age = values.read(Signal::FeedAge, now).known().and_then(|age| age.value.micros());
        let mut ports = (1..u8::MAX).zip(&policy.sources).filter(|(_, source)| {
            source.kind.software().is_some() || (matches!(source.kind, SourceKind::Work { .. }) && !misses)
        });
        (self.role.signing.is_seen_on_chain && !misses)
            || feed_age.is_some_and(|age| age / 1_000 < now.since(since).into())
            || ports.any(|(rank, _)| {
                values.reported_by(Signal::Reachable, rank, now).is_some_and(|of| of.value.whole() == Some(1))
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOW: RestartFacts = RestartFacts::of_cost(RestartCost::Low);
    const fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn wait_is_as_long_as_the_restart_costs() {
        let wait = |facts: RestartFacts| facts.find_wait().time.as_secs();
        assert_eq!(
            [RestartCost::Low, RestartCost::Medium, RestartCost::High].map(RestartFacts::of_cost).map(wait),
            [20, 60, 180]
        );
        assert_eq!(wait(RestartFacts { is_validator: true, ..RestartFacts::of_cost(RestartCost::Medium) }), 45);
        assert_eq!([5, 41, 900].map(|start| wait(RestartFacts { start: seconds(start), ..LOW })), [20, 50, 180]);
        for costly in [
            RestartFacts { has_siblings: true, ..LOW },
            RestartFacts { waits_for_doppelgangers: true, ..LOW },
            RestartFacts { shares_pod_with_node: true, ..LOW },
        ] {
            assert_eq!(wait(costly), 180, "{costly:?}");
        }
    }

    #[test]
    fn short_wait_never_ends_while_a_liveness_probe_may_act() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..1_000 {
            let earliest = seconds(random.u64(..300));
            let latest = earliest + seconds(random.u64(..120));
            let facts = RestartFacts { start: seconds(random.u64(..200)), probe: Some((earliest, latest)), ..LOW };
            let wait = facts.find_wait().time;
            let is_apart = wait + KUBELET_SEEN_WITHIN <= earliest || wait >= latest + KUBELET_SEEN_WITHIN;
            assert!(is_apart || wait == LONGEST_WAIT, "{facts:?}");
        }
        let lenient = RestartFacts { probe: Some((seconds(290), seconds(331))), ..LOW };
        assert_eq!(lenient.find_wait().time, seconds(20));
    }

    #[test]
    fn more_keys_shorten_the_wait_for_an_attestation() {
        let wait = |keys| LOW.find_attestation_wait(keys, 12_000).map(|wait| wait.as_secs());
        assert_eq!([0, 1, 8, 32, 100, u64::MAX].map(wait), [None, None, Some(456), Some(156), Some(90), Some(90)]);
        assert_eq!(RestartFacts { start: seconds(800), ..LOW }.find_attestation_wait(100, 12_000), None);
    }

    #[test]
    fn sound_client_with_random_duties_never_pauses_for_its_wait_in_a_month() {
        let mut random = fastrand::Rng::with_seed(1);
        for keys in [2, 8, 32, 64] {
            let mut slots: Vec<u64> = (0..6_750 * keys).map(|duty| duty / keys * 32 + random.u64(..32)).collect();
            slots.sort_unstable();
            let longest = slots.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap();
            assert!(Some(seconds(12 * longest)) <= LOW.find_attestation_wait(keys, 12_000), "{keys}: {longest}");
        }
    }
}
