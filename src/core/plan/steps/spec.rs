//! What defines a step: its guards, its limits, its trigger, its verification and its words.

use std::sync::Arc;

use mainstay_resources::{Action, Duration, NodeRemediation, SeatStep, SlotRecord, reported::RemediationReason};
use serde::Serialize;
use serde_json::{Value, json};

use super::Step;
use crate::{
    cause::Diagnosis,
    diagnosis::{Case, diagnose},
    facts::{CronJobFacts, GroupFacts, Live, Plan},
    fleet::{Member, Scope},
    plan::{Check, Facts, Guard},
    policy::{Escalation, Policy},
    signal::Now,
    snapshot::{PolicySnapshot, Target},
};

// The flags are independent of each other.
#[expect(clippy::struct_excessive_bools)]
#[derive(Debug)]
pub struct StepSpec {
    /// In manifests, metrics and the ledger.
    pub name: &'static str,
    pub words: Words,
    pub class: Class,
    /// The value that locks have for it, for the steps that are older than `stepName`.
    pub lock: Option<SeatStep>,
    /// The guards that do not apply. Every other does.
    pub exempt: &'static [Guard],
    /// Its own checks, instead of the usual ones of these guards.
    pub checks: &'static [(Guard, Check)],
    /// `None` if the policy does not have the step.
    pub limits: fn(&Escalation) -> Option<StepLimits>,
    /// Whether the escalation for an unhealthy target may still take it. `None`: only `trigger` leads to it.
    pub is_left: Option<fn(&Facts<'_>, &SlotRecord) -> bool>,
    /// Whether the escalation goes on to the next step when this guard blocks it.
    pub gives_way: fn(Guard, Step) -> bool,
    /// The targets for which it is due although no critical rule need fire.
    pub trigger: Option<fn(&Situation<'_>) -> Vec<Due>>,
    /// Whether its trigger has a [`Plan`] with its action, which then depends on more than the policy.
    pub is_planned: bool,
    /// Whether it removes the pod, and is verified by the next one of the replica.
    pub replaces_the_pod: bool,
    /// Whether another pod takes over the work, so that it does not matter whether the target's pod ends.
    pub moves_the_work: bool,
    /// What the journal records for a replica. `None` if the step does not apply to it.
    pub action: fn(&Policy, &str, &About) -> Option<Action>,
    /// `None` for the action of another step.
    pub timing: fn(&Action) -> Option<Timing>,
    /// The number of its changes. The journal stores how many are made, and each can be repeated.
    pub stages: u8,
    pub verification: Verification,
    /// Whether verifying it costs a request, and takes long.
    pub is_slow: bool,
    /// Whether its success is the recovery of its target.
    pub recovers: bool,
    /// What an approver needs to know of the action.
    pub describe: fn(&Action) -> Option<String>,
    /// Adds its settings, with every default, to `spec.remediation`.
    pub write_settings: fn(&Escalation, &mut Value),
    /// Its settings in words.
    pub explain: fn(&Escalation) -> Vec<String>,
}

#[derive(Debug)]
pub struct Words {
    /// Follows "the".
    pub noun: &'static str,
    /// What a running remediation does.
    pub doing: &'static str,
    /// Its entry in a list of the steps to come.
    pub to_do: &'static str,
    /// What has happened once it is taken.
    pub done: &'static str,
    /// Its mark in pictures.
    pub letter: &'static str,
    /// The status once its first change is made.
    pub accepted: &'static str,
}

/// What a step costs, which decides how it is limited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// It changes the endpoints of Services, one change at a time.
    Rotation,
    /// It asks the target's process for something that is harmless and can be repeated.
    Request,
    /// It gives a replica more disk or memory, or fetches its next image. Other steps of that replica go on beside it.
    Resize,
    /// It changes the image of a pod that does no work with its present one. It takes no lock: at an upgrade, no node passes
    /// until most have switched.
    Image,
    /// A replica is unavailable meanwhile: it counts against `maxConcurrent`, and against budgets unless it is exempt.
    Disruption,
    Alert,
}

/// In milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepLimits {
    /// The time that it has to take effect.
    pub within: u64,
    /// Per incident.
    pub attempts: u32,
    pub cooldown: u64,
    pub backoff_factor: u32,
    pub backoff_max: u64,
}

/// In milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Timing {
    /// From the accepted action to the end of the remediation.
    pub within: u64,
    /// For how long the target must be healthy without interruption.
    pub clear: u64,
}

/// What ends a remediation.
#[derive(Clone, Copy, Debug)]
pub enum Verification {
    /// The replica works again. If that stays unknown, no attempt is left. `failure`: the reason if the step itself fails.
    Work { failure: RemediationReason },
    /// The change shows its effect. If it does not, the next decision is based on what is there.
    Effect { success: RemediationReason, message: fn(&str) -> String },
    /// Another member signs.
    Handover,
    /// A sink has accepted the alert.
    Delivery,
}

/// What a trigger looks at. Warnings, and rules on forecasts, are among the findings of each target.
#[derive(Clone, Copy, Debug)]
pub struct Situation<'a> {
    pub snapshot: &'a PolicySnapshot,
    /// The remediations of the policy's namespace.
    pub journal: &'a [Arc<NodeRemediation>],
    pub now: Now,
    pub(crate) scope: Scope<'a>,
}

/// A target for which a step is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    /// Its position in the snapshot.
    pub target: usize,
    pub evidence: String,
    pub plan: Option<Plan>,
}

impl StepSpec {
    /// A step that every guard applies to and that nothing leads to.
    pub(super) const BASE: Self = Self {
        name: "",
        words: Words { noun: "", doing: "", to_do: "", done: "", letter: "", accepted: "" },
        class: Class::Disruption,
        lock: None,
        exempt: &[],
        checks: &[],
        limits: |_| None,
        is_left: None,
        gives_way: |_, _| false,
        trigger: None,
        is_planned: false,
        replaces_the_pod: false,
        moves_the_work: false,
        action: |_, _, _| None,
        timing: |_| None,
        stages: 1,
        verification: Verification::Work { failure: RemediationReason::StillUnhealthy },
        is_slow: false,
        recovers: true,
        describe: |_| None,
        write_settings: |_, _| {},
        explain: |_| Vec::new(),
    };
}

impl StepLimits {
    /// Without a limit on attempts and without a cooldown.
    pub(super) const fn within(within: u64) -> Self {
        Self { within, attempts: u32::MAX, cooldown: 0, backoff_factor: 1, backoff_max: 0 }
    }
}

impl Timing {
    pub(super) const fn new(within: Duration, clear: Duration) -> Self {
        Self { within: within.as_millis(), clear: clear.as_millis() }
    }

    /// For a step that does not wait for lasting health.
    pub(super) const fn within(within: Duration) -> Self {
        Self { within: within.as_millis(), clear: 0 }
    }
}

/// For a step whose settings have the form that they have in a manifest.
pub(super) fn write_step(remediation: &mut Value, name: &str, settings: Option<&impl Serialize>) {
    if let Some(settings) = settings {
        remediation[name] = json!(settings);
    }
}

impl<'a> Situation<'a> {
    pub(super) fn member<'t>(&self, target: &'t Target) -> Member<'t>
    where
        'a: 't,
    {
        self.scope.member(target)
    }

    /// `None` while it is healthy. A lost machine and overload show as `Hung` here: only the watch over outages reads machines
    /// and compares pods.
    pub(super) fn diagnose(&self, target: &Target) -> Option<Diagnosis> {
        let chain = self.scope.chain().filter(|_| !target.is_healthy())?;
        let case = Case::alone(self.scope.policy, target, self.now);
        let (has_signed, any_answered) = (self.member(target).has_signed(), self.scope.any_answered());
        Some(diagnose(&Case {
            chain_halted: chain.stalled_since(self.now.mono).is_some(),
            has_signed,
            any_answered,
            ..case
        }))
    }

    pub(super) fn network(&self) -> Option<crate::facts::NetworkSnapshot> {
        self.scope.fleet.network_of(self.scope.policy, self.now.mono)
    }

    /// The targets for which `evidence` finds any.
    pub(super) fn find_due(&self, evidence: impl Fn(&Target) -> Option<String>) -> Vec<Due> {
        let targets = self.snapshot.targets.iter().enumerate();
        targets.filter_map(|(target, of)| Some(Due { target, evidence: evidence(of)?, plan: None })).collect()
    }
}

/// What a step is based on beside the pod: it must not have changed when the step is taken.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct About {
    pub revision: String,
    pub identity: String,
    /// The signing term of the target.
    pub epoch: i64,
}

impl About {
    pub fn of(live: &Live) -> Self {
        let mut about = Self::default();
        if let CronJobFacts::Ready(revision) = &live.cron_job {
            about.revision.clone_from(revision);
        }
        if let GroupFacts::Ready { identity, epoch, .. } = &live.group {
            (about.identity, about.epoch) = (identity.clone(), *epoch);
        }
        about
    }

    pub(crate) fn written(action: &Action) -> Self {
        let mut about = Self::default();
        if let Some(job) = &action.job {
            about.revision.clone_from(&job.revision);
        }
        if let Some(failover) = &action.failover {
            (about.identity, about.epoch) = (failover.identity.clone(), failover.epoch);
        }
        about
    }
}
