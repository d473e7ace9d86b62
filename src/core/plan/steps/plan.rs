//! What the steps have in common whose trigger works out their changes, such as `grow`, `resync` and `upgrade`.

use std::sync::Arc;

use mainstay_resources::{Action, NodeRemediation, Phase, reported::RemediationReason};

use super::{Class, Due, Situation, Step, StepSpec, Verification};
use crate::{
    facts::{Blocked, Inspection, Plan},
    journal::acted_at,
    plan::{Facts, Guard, ledger},
    policy::Policy,
    policy::Right,
    signal::Server,
    snapshot::Target,
};

/// An older inspection says nothing about the present (milliseconds).
const INSPECTION_MAX_AGE: u64 = 90_000;

/// The two reasons against a step, so that `?` can return them.
pub(super) enum Obstacle {
    Waits(String),
    Impossible(String),
}

pub(super) fn waits<T>(why: impl Into<String>) -> Result<T, Obstacle> {
    Err(Obstacle::Waits(why.into()))
}

pub(super) fn impossible<T>(why: impl Into<String>) -> Result<T, Obstacle> {
    Err(Obstacle::Impossible(why.into()))
}

/// For `grow`, `memory` and `pull`.
pub(super) const RESIZE: StepSpec = StepSpec {
    class: Class::Resize,
    // It costs no capacity and loses no progress. Siblings run out together, also during a halt.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Rollout, NodeUnfit, CrashLoop, Cause, TelemetryLost, Correlated, Dependency, Upgrading, Diverged,
            NetworkStalled, Unconfirmed, WarmUp, NeverAnswered, Starting, HeavyBlock, Progress, Duty, Rerouted, Budget,
            Storm, MinHealthy,
        ];
        EXEMPT
    },
    verification: Verification::Effect {
        success: RemediationReason::Resized,
        message: |pod| format!("{pod} has the new size"),
    },
    is_slow: true,
    is_planned: true,
    recovers: false,
    ..StepSpec::BASE
};

pub(super) fn precondition(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    match facts.target.plan_of(step)? {
        Plan::Impossible(why) => Blocked::because(why),
        Plan::Ready(_) | Plan::Waits(_) => None,
    }
}

pub(super) fn signing_key(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because(
        "this replica has shown voting power, validator keys or membership in a failover group: repair it yourself, and \
         keep its signing state",
    )
    .filter(|_| facts.target.has_signed)
    .or_else(|| Blocked::because(facts.target.possible_key.as_ref()?))
}

pub(super) fn overlap(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because(facts.target.overlap_risk.as_ref()?)
}

pub(super) fn resize_is_locked(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    ledger::resize_refused(facts.ledger, facts.policy, &facts.target.slot, step).and_then(Blocked::because)
}

impl<'a> Situation<'a> {
    /// The targets for which `evidence` finds any, each with its plan.
    pub(super) fn plan_due<E>(
        &self,
        step: Step,
        evidence: impl Fn(&Target) -> Option<(String, E)>,
        plan: impl Fn(&Target, E) -> Result<Action, Obstacle>,
    ) -> Vec<Due> {
        let due = self.snapshot.targets.iter().enumerate().filter_map(|(index, target)| {
            let (evidence, found) = evidence(target)?;
            let plan = if self.is_under_way(target, step) {
                waits(format!("the step {} is under way", step.name()))
            } else {
                plan(target, found)
            };
            let plan = match plan {
                Ok(action) => Plan::Ready(Box::new(action)),
                Err(Obstacle::Waits(why)) => Plan::Waits(why),
                Err(Obstacle::Impossible(why)) => Plan::Impossible(why),
            };
            Some(Due { target: index, evidence, plan: Some(plan) })
        });
        due.collect()
    }

    pub(super) fn require(&self, right: Right) -> Result<(), Obstacle> {
        if self.scope.fleet.is_granted(right) { Ok(()) } else { impossible(right.explain_absence()) }
    }

    /// A part of the target's inspection, if that is fresh.
    pub(super) fn inspected<'t, T>(
        &self,
        target: &'t Target,
        part: impl Fn(&'t Inspection) -> &'t Option<Result<T, String>>,
    ) -> Result<&'t T, Obstacle> {
        let fresh =
            target.inspection.as_deref().filter(|of| self.now.mono.since(of.read_at) <= INSPECTION_MAX_AGE);
        match fresh.and_then(|inspection| part(inspection).as_ref()) {
            Some(Ok(found)) => Ok(found),
            Some(Err(why)) => waits(why),
            None => waits("its objects are being read"),
        }
    }

    /// The remediations of a policy with this step.
    pub(super) fn entries_with(&self, policy: &Policy, step: Step) -> impl Iterator<Item = &'a NodeRemediation> {
        let entries = self.journal.iter().map(Arc::as_ref);
        entries.filter(move |entry| entry.serves(&policy.id) && Step::of(&entry.spec.action) == step)
    }

    /// The remediations of the target's replica with this step.
    pub(super) fn entries_of(&self, target: &Target, step: Step) -> impl Iterator<Item = &'a NodeRemediation> {
        self.entries_with(&self.snapshot.policy, step).filter(move |of| of.spec.target.slot == target.facts.slot)
    }

    /// Whether one of them is being verified.
    pub(super) fn is_under_way(&self, target: &Target, step: Step) -> bool {
        self.entries_of(target, step).any(|entry| entry.phase() == Phase::Verifying)
    }

    /// The last of them that was taken, and when.
    pub(super) fn last_taken(&self, target: &Target, step: Step) -> Option<(Server, &'a NodeRemediation)> {
        let taken = self.entries_of(target, step).filter_map(|entry| Some((acted_at(entry)?, entry)));
        taken.max_by_key(|(at, entry)| (*at, entry.spec.attempt))
    }

    /// Whether the last restart of the replica has failed, and its pod has not worked since.
    pub(super) fn follows_failed_restart(&self, target: &Target) -> bool {
        let has_failed = self.last_taken(target, Step::Restart).is_some_and(|(_, of)| of.phase() == Phase::Failed);
        target.facts.never_healthy && target.facts.health.firing().next().is_some() && has_failed
    }
}

/// Whether the step has shown that the work is done again.
pub fn recovers(entry: &NodeRemediation) -> bool {
    let only_answers = entry.status.as_ref().is_some_and(|of| of.reason == RemediationReason::Answering.name());
    entry.phase() == Phase::Succeeded && Step::of(&entry.spec.action).spec().recovers && !only_answers
}
