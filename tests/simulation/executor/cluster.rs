//! A simulated cluster: one pod, one journal entry, one ledger, and an audit log of accepted removals.

use std::sync::LazyLock;

use mainstay_core::{
    facts::{PodFacts, PodPresent},
    plan::{
        Approval, Guard, Spending, Step,
        ledger::{self, Ask, Claim},
        steps::Verification,
    },
    pod::Rotation,
    policy::Policy,
    remediation::{Entry, Observation, Order, Outcome, Progress},
    signal::Server,
};
use mainstay_resources::{NetworkLedgerSpec, Phase};

use super::scenario::{Aftermath, ApprovalTime, Interference, Scenario};
use crate::policies::{HOUR, INSTALLATION, remediation, with_every_step, with_limits};

pub const TARGET: &str = "pod-1";
pub const REMEDIATION: &str = "nrem-1";
pub const SLOT: &str = "gaia-0";
const START: i64 = 1_800_000_000_000;
const GRACE: i64 = 2_000;
/// From one change of a step until the next may be made (milliseconds).
const TAKES_EFFECT: i64 = 1_000;
/// In units of work.
const SHORT_STOP: usize = 6;

/// Validated once: that takes longer than a run.
static POLICY: LazyLock<Policy> = LazyLock::new(|| with_every_step(with_limits("policy-1", 1, &[(3, HOUR)])));

#[derive(Clone, Debug)]
pub struct Pod {
    pub uid: String,
    pub version: u64,
    pub terminating_since: Option<i64>,
    pub created_at: i64,
}

#[derive(Clone, Debug)]
pub struct Journal {
    pub phase: Phase,
    pub reason: String,
    pub deadline: Option<i64>,
    pub acted_at: Option<i64>,
    pub stage: Option<u8>,
    pub finalizer: bool,
    pub version: u64,
}

/// A removal that the API server accepted.
#[derive(Clone, Debug)]
pub struct Removal {
    pub uid: String,
    pub journal: Phase,
    pub locked: bool,
    /// Whether it arrived after its sender got the answer "unknown".
    pub late: bool,
}

#[derive(Clone, Debug)]
pub struct Cluster {
    pub scenario: Scenario,
    pub now: i64,
    pub pod: Pod,
    /// Every version of the entry, the current one last; a cache may show any.
    pub journal: Vec<Journal>,
    pub ledger: NetworkLedgerSpec,
    pub stopped: bool,
    pub recovered: bool,
    pub simulated: bool,
    /// Whether the policy was changed after the request for approval.
    pub changed: bool,
    /// What was done to the target: the first change of each step that was taken.
    pub removals: Vec<Removal>,
    /// How many changes followed the first, and when the last one was made.
    further_changes: u8,
    changed_at: i64,
    pub pages: u32,
    /// Requests that arrive after their sender got the answer "unknown".
    pub in_flight: Vec<(String, u64)>,
    pub units: usize,
    pub shared: bool,
    pub policy: &'static Policy,
}

impl Cluster {
    pub fn new(scenario: Scenario) -> Self {
        let entry = Journal {
            phase: Phase::Pending,
            reason: String::new(),
            deadline: None,
            acted_at: None,
            stage: None,
            finalizer: true,
            version: 1,
        };
        Self {
            scenario,
            now: START,
            pod: Pod { uid: TARGET.into(), version: 10, terminating_since: None, created_at: START - 3_600_000 },
            journal: vec![entry],
            ledger: NetworkLedgerSpec::default(),
            stopped: false,
            recovered: false,
            simulated: scenario.simulated,
            changed: false,
            removals: Vec::new(),
            further_changes: 0,
            changed_at: 0,
            pages: 0,
            in_flight: Vec::new(),
            units: 0,
            shared: false,
            policy: &POLICY,
        }
    }

    /// With short times, so that a run has few units.
    pub fn order(&self) -> Order {
        let (within, clear) = match self.step().spec().verification {
            Verification::Work { .. } => (60_000, 5_000),
            Verification::Effect { .. } | Verification::Handover => (60_000, 0),
            Verification::Delivery => (0, 0),
        };
        Order { uid: TARGET.into(), step: self.step(), within, clear, created_at: START }
    }

    pub fn step(&self) -> Step {
        self.scenario.step
    }

    pub fn claim(&self) -> Claim<'_> {
        Claim {
            remediation: REMEDIATION,
            policy: &self.policy.id.uid,
            slot: SLOT,
            attempt: 1,
            step: self.step(),
            acted_at: None,
        }
    }

    pub fn entry(&self) -> &Journal {
        self.journal.last().expect("an entry")
    }

    pub fn locked(&self) -> bool {
        self.ledger.seats.iter().any(|lock| lock.remediation.uid == REMEDIATION)
    }

    pub fn spent(&self) -> bool {
        self.ledger.actions.iter().any(|action| action.remediation == REMEDIATION && !action.simulated)
    }

    /// Advances the time, and lets the events of the scenario happen.
    pub fn tick(&mut self) {
        self.now += 200;
        if self.units == self.scenario.at {
            match self.scenario.interference {
                Interference::Nothing => {}
                Interference::Stop | Interference::ShortStop => self.stopped = true,
                Interference::PodIsDeleted => self.terminate_pod(),
                Interference::Recovers => self.recovered = true,
                Interference::ModeFlips => self.simulated = !self.simulated,
                Interference::PolicyChanges => self.changed = true,
            }
        }
        if self.scenario.interference == Interference::ShortStop && self.units == self.scenario.at + SHORT_STOP {
            self.stopped = false;
        }
        self.units += 1;
        self.settle();
    }

    pub fn settle(&mut self) {
        if self.pod.terminating_since.is_some_and(|since| self.now >= since + GRACE) {
            let uid = format!("{}'", self.pod.uid);
            self.pod = Pod { uid, version: self.pod.version + 1, terminating_since: None, created_at: self.now };
        }
    }

    fn terminate_pod(&mut self) {
        self.pod.terminating_since.get_or_insert(self.now);
        self.pod.version += 1;
    }

    pub fn look(&self) -> (PodFacts, Option<(Guard, String)>, bool) {
        let place = self.step().place().filter(|_| !self.removals.is_empty()).unwrap_or_default();
        let pod = PodFacts::Present(PodPresent {
            uid: self.pod.uid.clone(),
            resource_version: self.pod.version.to_string(),
            terminating: self.pod.terminating_since.is_some(),
            ignored: false,
            controlled: true,
            protected: false,
            host_network: false,
            crash_loop: false,
            grace: 2,
            age: HOUR,
            rotation: Rotation { place, ..Rotation::default() },
        });
        (pod, self.guard().map(|guard| (guard, guard.name().to_owned())), self.simulated)
    }

    /// The guards that this cluster simulates. What the remediation took itself does not block it.
    fn guard(&self) -> Option<Guard> {
        let step = self.step();
        let first = |guards: &[(bool, Guard)]| {
            let blocking = guards.iter().find(|(holds, guard)| *holds && !step.spec().exempt.contains(guard));
            blocking.map(|(_, guard)| *guard)
        };
        let of_target = first(&[
            (self.stopped, Guard::EmergencyStop),
            (self.pod.uid != TARGET || self.pod.terminating_since.is_some(), Guard::Moved),
            (self.recovered, Guard::Evidence),
            // After a failover the target is no longer the active signer.
            (step == Step::Failover && !self.removals.is_empty(), Guard::Failover),
        ]);
        if of_target.is_some() {
            return of_target;
        }
        let before = ledger::release(&self.ledger, &self.claim(), false, false);
        let record = ledger::record(&before, &self.policy.id.uid, SLOT, self.simulated);
        let (tries, now) = (ledger::Tries::of(step, &self.policy.escalation, &record), Server(self.now));
        let spending = Spending {
            ledger: &before,
            policy: self.policy,
            of_network: &[],
            slot: SLOT,
            simulated: self.simulated,
            allowance: ledger::Allowance::default(),
        };
        first(&[
            (tries.is_some_and(|tries| tries.used_up()), Guard::Exhausted),
            (tries.and_then(|tries| tries.rests_until()).is_some_and(|end| end > now), Guard::Cooldown),
            (spending.used_up(now).is_some(), Guard::Budget),
            (
                ledger::lock_refused(&before, self.policy, 1, SLOT, &spending.allowance).is_some(),
                Guard::MaxConcurrent,
            ),
        ])
    }

    pub fn take(&mut self, simulated: bool, uid: &str) -> Result<(), (Guard, String)> {
        let ask = Ask {
            installation: INSTALLATION,
            policy: self.policy,
            network_max: 1,
            allowance: ledger::Allowance::default(),
            network_budget: &[],
            remediation: remediation(uid),
            slot: SLOT,
            attempt: 1,
            step: self.step(),
            services: Vec::new(),
            simulated,
            long_health: None,
            deadline: Server(self.now + 120_000),
            now: Server(self.now),
        };
        let taken = ledger::take(&self.ledger, &ask).map_err(|refused| (refused.guard, refused.why))?;
        self.ledger = taken;
        Ok(())
    }

    pub fn release(&mut self, acted: bool, exhausted: bool) {
        self.ledger = ledger::release(&self.ledger, &self.claim(), acted, exhausted);
    }

    /// Writes the journal if its version is still the one that was read.
    pub fn write(&mut self, entry: &Entry, read: u64) -> Result<u64, String> {
        let known = self.entry();
        if known.version != read {
            return Err("the entry has changed".into());
        }
        let next = Journal {
            phase: entry.phase,
            reason: entry.reason.clone(),
            deadline: entry.deadline.or(known.deadline),
            acted_at: entry.acted_at,
            stage: entry.stage.or(known.stage),
            finalizer: known.finalizer,
            version: read + 1,
        };
        self.journal.push(next);
        Ok(read + 1)
    }

    pub fn remove_finalizer(&mut self) {
        let mut next = self.entry().clone();
        next.finalizer = false;
        next.version += 1;
        self.journal.push(next);
    }

    pub fn approval(&self) -> Approval {
        let so_far = || Approval::Wanted("0 of 1".into());
        match self.scenario.approval_time {
            ApprovalTime::NotAsked => Approval::NotNeeded,
            _ if self.changed => Approval::Void("the policy was changed".into()),
            ApprovalTime::At(unit) if self.units >= unit => Approval::Given,
            ApprovalTime::At(_) | ApprovalTime::Never => so_far(),
        }
    }

    /// Makes the first change. Except for an eviction, repeating it changes nothing more.
    pub fn act(&mut self, uid: &str, version: u64, late: bool) -> Outcome {
        if self.step() == Step::Restart {
            return self.evict(uid, version, late);
        }
        if self.step().is_a_rotation() {
            if self.pod.uid != uid || self.pod.version != version {
                return Outcome::Moved("another pod or version".into());
            }
            self.pod.version += 1;
        }
        if self.removals.is_empty() {
            let (journal, locked) = (self.entry().phase, self.locked());
            self.removals.push(Removal { uid: TARGET.into(), journal, locked, late });
            self.changed_at = self.now;
            if self.step() == Step::Standby {
                self.terminate_pod();
            }
        }
        Outcome::Done
    }

    /// How many changes of the step are made.
    pub fn stages_made(&self) -> u8 {
        u8::from(!self.removals.is_empty()) + self.further_changes
    }

    /// Makes the change that follows `stage` others, under the operator's conditions: the emergency stop is not active, and
    /// the change before has taken effect.
    pub fn advance(&mut self, stage: u8) -> Progress {
        if self.stopped {
            // The next attempt comes after ten seconds.
            self.now += 10_000;
            return Progress::Waits("emergency stop is active".into());
        }
        if self.stages_made() < stage {
            self.now += 10_000;
            return Progress::Waits("the change before has not arrived".into());
        }
        if self.stages_made() == stage {
            if self.now < self.changed_at + TAKES_EFFECT {
                return Progress::Waits("the change before has no effect yet".into());
            }
            self.further_changes += 1;
            self.changed_at = self.now;
        }
        Progress::Done
    }

    /// Evicts the pod if uid and version match.
    fn evict(&mut self, uid: &str, version: u64, late: bool) -> Outcome {
        if self.pod.uid != uid || self.pod.version != version {
            return Outcome::Moved("another pod or version".into());
        }
        if self.scenario.blocked {
            return Outcome::Blocked("a disruption budget".into());
        }
        let removal =
            Removal { uid: self.pod.uid.clone(), journal: self.entry().phase, locked: self.locked(), late };
        self.removals.push(removal);
        self.terminate_pod();
        Outcome::Done
    }

    pub fn page(&mut self) -> Outcome {
        if self.scenario.sinks_refuse {
            return Outcome::Refused("no sink took it".into());
        }
        self.pages += 1;
        Outcome::Done
    }

    pub fn observe(&mut self) -> Observation {
        // The next observation comes after five seconds.
        self.now += 5_000;
        self.settle();
        if self.step() != Step::Restart {
            // The first change is enough here, so that only the executor keeps half a step from succeeding.
            return match self.scenario.after {
                _ if self.removals.is_empty() => Observation::NotYet("nothing was done".into()),
                Aftermath::Heals => Observation::Healthy { pod: SLOT.into(), lasted: self.order().clear },
                Aftermath::StaysUnhealthy => Observation::Failed("the step has failed".into()),
                Aftermath::TakesLong => Observation::NotYet("the step is running".into()),
                Aftermath::Unobservable => Observation::Unknown("no readings".into()),
            };
        }
        if self.pod.uid == TARGET {
            return Observation::NotYet("the same pod is still there".into());
        }
        match self.scenario.after {
            Aftermath::Heals => {
                let lasted = u64::try_from(self.now - self.pod.created_at).expect("time goes on");
                Observation::Healthy { pod: SLOT.into(), lasted }
            }
            Aftermath::StaysUnhealthy | Aftermath::TakesLong => Observation::NotYet("head stands".into()),
            Aftermath::Unobservable => Observation::Unknown("no readings".into()),
        }
    }
}
