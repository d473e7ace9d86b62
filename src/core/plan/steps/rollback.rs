//! `rollback` gives a pod that has failed in or soon after a rollout its former image back, if `rollout.rollbackTo` has that image. The
//! template keeps the release that failed, so each later pod of that revision gets the same change.

use mainstay_resources::{Action, ImageAction};

use super::{
    Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    image::{self, Change},
    plan,
    rollout::would_discard_work,
};
use crate::{
    plan::Guard,
    policy::{Escalation, RolloutStep, upgrade::image::matches},
    snapshot::Target,
};

pub(super) const SPEC: StepSpec = StepSpec {
    name: "rollback",
    words: Words {
        noun: "return to the former image",
        doing: "Rolling back",
        to_do: "Roll back its image",
        done: "image rolled back",
        letter: "B",
        accepted: "the pod has its former image; waiting for it to work again",
    },
    checks: &[
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Rollback)),
        (Guard::Evidence, |facts| {
            let runs = facts.target.bad_release.is_some() && facts.target.running_for.is_some();
            let evidence = crate::plan::guards::checks::evidence_for(facts, Step::Rollback);
            evidence.or_else(|| would_discard_work(facts).filter(|_| runs))
        }),
        // A dry run replaces no pod, so nothing is rolled back.
        (Guard::Cooldown, |_| None),
    ],
    limits: |escalation| Some(StepLimits::within(settings(escalation)?.within.as_millis())),
    trigger: Some(|situation| {
        let policy = &situation.snapshot.policy;
        let Some(step) = settings(&policy.escalation) else { return Vec::new() };
        let evidence = |target: &Target| {
            let (evidence, change) = find_change(situation, target)?;
            step.rollback_to.iter().any(|safe| matches(safe, &change.to)).then_some((evidence, change))
        };
        situation.plan_due(Step::Rollback, evidence, |_, change| {
            situation.require(Right::Upgrade)?;
            Ok(Action { rollback: Some(change.into_action(step.within, policy)), ..Action::default() })
        })
    }),
    timing: |action| action.rollback.as_ref().map(|of| Timing::new(of.within, of.clear)),
    describe: |action| {
        let ImageAction { from, to, .. } = action.rollback.as_ref()?;
        Some(format!("the image changes back from {from} to {to}"))
    },
    explain: |escalation| {
        let line = |step: &RolloutStep| {
            format!(
                "rollback: give a pod that fails in a rollout its image back, if that was {}",
                step.rollback_to.join(" or ")
            )
        };
        settings(escalation).map(line).into_iter().collect()
    },
    ..image::SWITCH
};

fn settings(escalation: &Escalation) -> Option<&RolloutStep> {
    escalation.rollout.as_ref().filter(|step| !step.rollback_to.is_empty())
}

/// Whether the pod has had all its time with the former image. Its next pod then keeps that of the template, as its siblings do.
fn was_in_vain(entry: &mainstay_resources::NodeRemediation) -> bool {
    let took = super::changed_at(entry).zip(super::acted_at(entry)).map(|(end, start)| end.since(start));
    entry.phase() == mainstay_resources::Phase::Failed
        && took >= entry.spec.action.rollback.as_ref().map(|action| action.within.as_millis())
}

fn find_change(situation: &Situation<'_>, target: &Target) -> Option<(String, Change)> {
    if let Some(made) = situation.find_unrecorded_change(target, Step::Rollback) {
        return Some(("it has its former image".into(), made));
    }
    let (current, revision) = (situation.node_image(target)?, target.pod.revision()?);
    let back_to = |image: &str| Change::new(revision, current, current, image);
    let before =
        situation.last_taken(target, Step::Rollback).filter(|(_, of)| of.spec.target.uid != target.facts.uid);
    let before =
        before.filter(|(_, entry)| !was_in_vain(entry)).and_then(|(_, entry)| entry.spec.action.rollback.as_ref());
    if let Some(before) = before.filter(|before| before.release == revision && before.from == current) {
        return Some((format!("the pod before has failed with {current}"), back_to(&before.to)));
    }
    let mut returns =
        situation.snapshot.targets.iter().filter_map(|any| situation.last_taken(any, Step::Rollback));
    if returns.any(|(_, entry)| {
        was_in_vain(entry) && entry.spec.action.rollback.as_ref().is_some_and(|action| action.release == revision)
    }) {
        return None;
    }
    let is_of_the_release =
        || situation.diagnose(target).filter(|found| found.cause == crate::cause::Cause::BadRelease);
    if let Some(former) = &target.upgrade.better_image
        && let Some(found) = is_of_the_release()
    {
        return Some((found.evidence, back_to(former)));
    }
    let failure = target.facts.bad_release.as_ref()?;
    let rollout = situation.last_taken(target, Step::Rollout)?.1.spec.action.rollout.as_ref()?;
    (rollout.revision == revision && rollout.to == current && rollout.from != current)
        .then(|| (failure.clone(), back_to(&rollout.from)))
}
