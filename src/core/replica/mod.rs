//! PURE. One replica under one policy: what its pod has shown, what it has lost, and its health.
//!
//! A poll goes to [`Replica::note_poll`]. Its role says whether that was work or loss (`roles`), `judge` feeds one [`Meter`] for
//! each rule and concludes the health, and `waits` shortens the wait where a restart is cheap.

mod ages;
mod answers;
mod findings;
mod judge;
mod meter;
#[cfg(test)]
mod meter_tests;
mod past;
mod releases;
pub mod roles;
#[cfg(test)]
mod rule_tests;
mod start;
mod succession;
#[cfg(test)]
mod testing;
mod waits;

use std::sync::Arc;

pub use ages::ResumedAges;
pub use answers::{Answers, PolicyAnswers};
pub use judge::CONFIRMED_AFTER;
pub use meter::{BRIDGED_AFTER_RESTART, Failure, Fault, Limits, Loss, Meter, Proof, REMEMBERED_FOR, Seen};
pub use past::{Past, REPEATED, Subject, WorkPeriods, length, list_downtimes};
pub use releases::{Release, Releases};
use roles::{MissingWork, RoleWork, Sequencing, UnexecutedBlock, optimism::Optimism};
use serde::{Deserialize, Serialize};
pub use start::{ContainerRun, StartTime, WORKS_WITHIN};
pub use succession::LONGEST_GAP;
pub use waits::{LONGEST_WAIT, PACKET_WAIT, RestartFacts, Surroundings, Wait, Waits};

use crate::{
    cause::LoggedCause,
    chain::{NetworkView, Voter},
    facts::Inspection,
    health::{Finding, HealthState, RuleState, TargetHealth},
    pod::PodView,
    policy::{Condition, Limit, POD_STALE_AFTER, Policy, Rule, Source},
    signal::{Arrival, LatestValues, Mono, Poll, Reading, Signal, Unknown, kubernetes},
};

/// It is stored as it is. What is skipped, the next process observes again.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Replica {
    /// The place that its pod fills, as in `spec.target.slot` of a remediation.
    pub name: String,
    pub past: Past,

    // Of one pod.
    pub uid: String,
    /// When any process first saw it.
    pub known_since: Mono,
    /// When it was last evaluated as sound.
    pub healthy_at: Mono,
    /// Whether an earlier process has seen it work.
    pub has_worked_before: bool,
    pub start: StartTime,
    /// The last few, oldest first.
    crashes: Vec<Mono>,

    // Of one run of its containers.
    pub restarts: u64,
    pub answers: Answers,
    pub values: LatestValues,
    ages: ResumedAges,
    pub sequencing: Sequencing,
    /// Whether it had a recent block when it last answered an earlier process.
    pub had_recent_block: bool,
    /// The refusal to sign that an earlier process has seen.
    pub earlier_refusal: Option<String>,
    /// Whether it has at most been `Suspect` since it was last healthy, and too briefly for any step.
    is_work_unbroken: bool,

    #[serde(skip)]
    pub pod: Arc<PodView>,
    #[serde(skip)]
    pub health: TargetHealth,
    #[serde(skip)]
    rules: Vec<RuleState>,
    #[serde(skip)]
    pub role: RoleWork,
    #[serde(skip)]
    pub waits: Waits,
    /// The blocks by which it was behind the network at the last evaluation.
    #[serde(skip)]
    pub lag: Option<u64>,
    /// What it has to do before it can be healthy, although no rule objects.
    #[serde(skip)]
    pub missing_work: Option<MissingWork>,
    #[serde(skip)]
    pub run: ContainerRun,
    #[serde(skip)]
    pub inspection: Option<Arc<Inspection>>,
    #[serde(skip)]
    pub unexecuted: Option<UnexecutedBlock>,
    /// For a beacon node.
    #[serde(skip)]
    pub optimism: Optimism,
    /// For Web3Signer, by its last answer.
    #[serde(skip)]
    pub has_slashing_protection: Option<bool>,
    #[serde(skip)]
    pub disk_full_in: Option<Arrival>,
    /// When this process first saw its pod, and its first head.
    #[serde(skip)]
    pub first_seen: Mono,
    #[serde(skip)]
    pub first_head: Option<u64>,
    /// When this process took it over from the one before; 0 if it has seen all of it.
    #[serde(skip)]
    pub resumed_at: Mono,
    #[serde(skip)]
    evaluated_at: Mono,
    /// [`NetworkView::has_fresh_head`] at the last evaluation.
    #[serde(skip)]
    has_fresh_head: bool,
    #[serde(skip)]
    pub membership: Membership,
}

/// What the fleet notes of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Membership {
    /// Its vote on the network's head and blocks.
    pub voter: Voter,
    /// The other policies that act on its pod (`namespace/name`), whatever their priority.
    pub claimed_by: Vec<String>,
    /// Those that block this policy: of a higher priority, or else of the same.
    pub rivals: Vec<String>,
    /// Whether those have the same priority, so that neither acts.
    pub is_contested: bool,
    /// Whether a pod that it needs fails in a way that its own head does not show; for a signer without a source, whether its
    /// validator waits for it.
    pub need_fails: bool,
    /// Whether the chain has risen since the problem began that calls for a step.
    pub chain_has_risen: bool,
    /// Whether its earlier polls were read from Prometheus.
    pub remembers: bool,
    /// Until when it is polled as if in doubt, because another process of Mainstay has asked about it.
    pub doubted_until: Mono,
    /// When a tick has to evaluate it again.
    pub due: Mono,
}

impl Replica {
    /// Without a pod. Its copies share the rules.
    pub fn new(policy: &Policy, now: Mono) -> Self {
        let mut replica = Self { role: RoleWork::new(policy), ..Self::of_rules(&[], now) };
        replica.adopt(policy, now);
        replica
    }

    pub fn of_rules(rules: &[Rule], now: Mono) -> Self {
        Self {
            rules: rules.iter().map(|rule| RuleState::new(rule, now)).collect(),
            health: TargetHealth { since: now, unknown: Unknown::NotYet.to_string(), ..TargetHealth::default() },
            first_seen: now,
            known_since: now,
            evaluated_at: now,
            ..Self::default()
        }
    }

    /// Applies a changed policy. Unchanged rules keep their meters; the others start over.
    pub fn adopt(&mut self, policy: &Policy, now: Mono) {
        let mut before = std::mem::take(&mut self.rules);
        let adopt = |rule: &Rule| {
            let known = before.iter().position(|state| state.rule_of_policy() == rule);
            known.map_or_else(|| RuleState::new(rule, now), |index| before.swap_remove(index)).under(policy)
        };
        self.rules = policy.rules.iter().map(adopt).collect();
        let is_outdated = |name: &String| before.iter().any(|state| state.rule().name == *name);
        self.past.meters.retain(|(subject, _)| !matches!(subject, Subject::Rule(name) if is_outdated(name)));
        self.evaluated_at = self.evaluated_at.max(now);
        self.role.adopt(policy);
        self.set_waits(Waits::default());
    }

    /// Forgets what the sources have shown, because the policy has others now. No poll may come that would correct it.
    pub fn forget_sources(&mut self, policy: &Policy) {
        self.values.forget_from(1);
        self.answers.last = self.answers.first.and(self.answers.last);
        (self.role, self.optimism, self.unexecuted) = (RoleWork::new(policy), Optimism::default(), None);
        (self.values.heads, self.values.fault) = Default::default();
    }

    /// Takes over the state of its pod, which the cache had at `seen_at`.
    pub fn follow_pod(&mut self, policy: &Policy, pod: &Arc<PodView>, seen_at: Mono, now: Mono) {
        let (before, exits) = (std::mem::replace(&mut self.pod, Arc::clone(pod)), || policy.count_exits(pod));
        // Crashes are counted by the kubelet, since a poll may miss one. It also ends a container to change its image.
        if self.values.latest(Signal::Ready).is_none() && pod.waiting_reason == "CrashLoopBackOff" {
            self.note_crashes(exits(), now);
        } else if before.images != pod.images {
            self.unexecuted = None;
        } else if !Arc::ptr_eq(&before, pod) && !pod.terminating {
            self.note_crashes(exits().saturating_sub(policy.count_exits(&before)), now);
        }
        if self.name != pod.replica_name() {
            self.name = pod.replica_name().into_owned();
        }
        self.restarts = pod.restarts;
        self.answers.follow(&before, pod);
        self.run.follow(policy, pod);
        self.values.file(&kubernetes::poll(&pod.health(), seen_at), 0, POD_STALE_AFTER);
        self.note_missing_work(policy, now);
        let kill = policy.escalation.memory.as_ref().and_then(|_| policy.resized_container(pod)?.memory_kill());
        let kills = &mut self.past.memory_kills;
        if kill.as_ref() > kills.last() {
            *kills = kills.last().copied().into_iter().chain(kill).collect();
        }
    }

    /// Stores the result of a poll, and returns it with the ages that go on from an earlier process. Call `evaluate` after each:
    /// a window of samples counts only those that were evaluated. `rank`: the position of the source in the policy.
    pub fn note_poll(
        &mut self,
        policy: &Policy,
        (rank, source): (u8, &Source),
        poll: &Poll,
        (of_policy, networks): (&mut PolicyAnswers, roles::Networks<'_>),
        now: Mono,
    ) -> Option<Poll> {
        let continued = self.ages.continue_in(poll);
        let poll = continued.as_ref().unwrap_or(poll);
        self.values.file(poll, rank, source.stale_after());
        self.sequencing.note(poll);
        self.has_slashing_protection = poll.reported.has_slashing_protection.or(self.has_slashing_protection);
        self.run.note(poll, self.health.kind);
        for derived in self.role.note_poll(poll, &source.kind, policy, networks) {
            self.values.file(&derived, rank, source.stale_after());
        }
        if self.values.rank_of(Signal::Reachable) == Some(rank) {
            if matches!(poll.value(Signal::Reachable), Some(Err(Unknown::Invalid(error))) if policy.is_answer_of_a_start(error))
            {
                self.answers = Answers::new(true);
            }
            self.values.fault =
                self.answers.note(poll, of_policy, policy.serves_clients().then(|| source.stale_after()));
        }
        // The next process cannot count the blocks that a node has imported. It learns from this that the start is over.
        self.answers.saw_start &= !(self.answers.last.is_some() && self.is_healthy() && self.run.has_imported());
        self.note_missing_work(policy, now);
        continued
    }

    /// Replaces the forecasts that its rules are evaluated with.
    pub fn set_forecasts(&mut self, forecasts: &[(Signal, Limit, Arrival)]) {
        for state in &mut self.rules {
            let wanted = (state.rule().signal, state.rule().condition);
            let found =
                forecasts.iter().find(|(signal, limit, _)| (*signal, Condition::Forecast(*limit)) == wanted);
            state.arrival = found.map(|(.., arrival)| Box::new(*arrival));
        }
        let of_disk =
            forecasts.iter().find(|(signal, limit, _)| *signal == Signal::DiskUsedRatio && !limit.falling);
        self.disk_full_in = of_disk.map(|(.., arrival)| *arrival);
    }

    /// Evaluates it as if these polls of one source, oldest first, had been observed live, so that no `for` starts over.
    pub fn remember(
        &mut self,
        policy: &Policy,
        polls: &[Poll],
        (rank, stale_after): (u8, u64),
        view: &NetworkView,
    ) {
        let Some(first) = polls.first() else { return };
        let mut earlier = Self::new(policy, first.observed_at);
        for poll in polls {
            earlier.values.file(poll, rank, stale_after);
            earlier.evaluate(view, poll.observed_at);
        }
        // Samples of other sources from these few seconds are lost; their next polls replace them.
        let is_of_rule = |(subject, _): &(Subject, Meter)| matches!(subject, Subject::Rule(_));
        self.past.meters.retain(|meter| !is_of_rule(meter));
        self.past.meters.extend(earlier.past.meters.into_iter().filter(is_of_rule));
        (self.rules, self.values, self.health) = (earlier.rules, earlier.values, earlier.health);
        (self.evaluated_at, self.waits) = (earlier.evaluated_at, Waits::default());
    }

    /// The current reading of a signal. Derived signals are computed, and an unconfirmed missing answer is unknown.
    pub fn read(&self, signal: Signal, view: &NetworkView, now: Mono) -> Reading {
        crate::health::read(signal, &self.values, view, now)
    }

    /// The last whole number that a source has reported for a signal, however old it is.
    pub fn last(&self, signal: Signal) -> Option<u64> {
        (self.values.last_known(signal).next()?.micros / 1_000_000).try_into().ok()
    }

    /// The same, if it is still valid.
    pub fn current(&self, signal: Signal, now: Mono) -> Option<u64> {
        self.values.read(signal, now).whole()
    }

    /// In millionths.
    pub fn find_disk_use(&self, now: Mono) -> Option<i64> {
        self.values.read(Signal::DiskUsedRatio, now).known()?.value.micros()?.try_into().ok()
    }

    pub fn is_healthy(&self) -> bool {
        self.health.kind == HealthState::Healthy
    }

    pub fn is_unhealthy(&self) -> bool {
        self.health.kind == HealthState::Unhealthy
    }

    /// Whether it is healthy, without a warning.
    pub fn is_calm(&self) -> bool {
        self.is_healthy() && self.health.findings.is_empty()
    }

    /// Since when it has been healthy without interruption.
    pub fn healthy_since(&self) -> Option<Mono> {
        self.is_healthy().then_some(self.health.since)
    }

    /// Since when it has been healthy, or has answered with nothing to repair but what only its owner can.
    pub fn sound_since(&self) -> Option<Mono> {
        self.healthy_since().or_else(|| {
            let silence = self.past.meter(&Subject::Work(Signal::Reachable)).and_then(|of| of.failures().last());
            let since = silence.map_or(Mono(0), |failure| failure.until).max(self.past.pod_since);
            let answers = self.values.last_known(Signal::Reachable).any(|last| last.micros > 0);
            (answers && self.health.needs_only_its_owner()).then_some(since.max(self.health.since))
        })
    }

    /// Since when it does its work, even if its wallet runs low. No step can end that, so none waits for it.
    pub fn works_since(&self) -> Option<Mono> {
        let has_only_low_funds = self.health.critical().all(|finding| finding.rule == "preset/poor")
            && self.values.last_known(Signal::WalletRunway).all(|last| last.micros > 0)
            && self.find_blind_rule().is_none()
            && self.missing_work.is_none();
        self.sound_since().filter(|_| self.is_healthy() || has_only_low_funds)
    }

    /// By its oldest critical finding, if it has one.
    pub fn find_end_of_work(&self) -> Option<Mono> {
        self.health.critical().map(|of| Mono(of.breach_since.0.saturating_sub(self.time_unnoticed(of)))).min()
    }

    /// A rule on the age of the last work breaches only so long after that work (milliseconds): up to two epochs for a validator client.
    pub fn time_unnoticed(&self, finding: &Finding) -> u64 {
        let rule = self.rules.iter().map(RuleState::rule).find(|rule| rule.name == finding.rule);
        match rule.map(|rule| (rule.signal, rule.condition)) {
            Some((Signal::LastSignedAge | Signal::RelayEventsAge | Signal::FeedAge, Condition::Above(micros))) => {
                micros.unsigned_abs() / 1_000
            }
            _ => 0,
        }
    }

    /// What its log shows about the present outage. A line of an earlier one explains nothing.
    pub fn logged_cause(&self) -> Option<&LoggedCause> {
        let logged = self.inspection.as_ref()?.logged.as_ref()?;
        (!self.is_healthy() && logged.read_at > self.healthy_at).then_some(logged)
    }

    /// The first and the last of several crashes within an hour.
    pub fn find_repeated_crashes(&self, now: Mono) -> Option<(Mono, Mono)> {
        let (first, last) = (*self.crashes.first()?, *self.crashes.get(REPEATED - 1)?);
        (now.time_since(first) <= REMEMBERED_FOR).then_some((first, last))
    }

    fn note_crashes(&mut self, count: u64, now: Mono) {
        if count > 0 {
            self.past.meters.iter_mut().for_each(|(_, meter)| meter.forgive());
            self.crashes.extend((0..count).take(REPEATED).map(|_| now));
            self.crashes.drain(..self.crashes.len().saturating_sub(REPEATED));
        }
    }
}
