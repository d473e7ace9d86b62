//! `resync` replaces the chain data of a node, and never its signing state.

mod cause;
mod history;
mod in_vain;
mod proof;
mod source;

use mainstay_resources::{Action, Duration, RESET, ResyncAction, policy::Role};

use super::{
    Due, Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    plan::{self, Obstacle, impossible, waits},
    write_step,
};
use crate::{
    facts::{Blocked, Plan, WorkloadFacts},
    health::HealthState,
    plan::{
        Guard,
        guards::{checks, start},
        ledger,
    },
    policy::ResyncStep,
    snapshot::Target,
};

pub(crate) use source::check_room;

/// Those of a swap of volumes. In place there are two.
pub const STAGES: u8 = 7;
/// In the message of a resync that has failed although the data were replaced.
pub const WITH_NEW_DATA: &str = "with the new data";
/// The command that takes back the last blocks.
pub const ROLLBACK: &str = "rollback";
/// The restart that comes with new data may help for a while, and a success gives up the old ones (milliseconds).
const TRIAL_WORKS_FOR: u64 = 4 * 60_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "resync",
    words: Words {
        noun: "resync",
        doing: "Resyncing",
        to_do: "Replace its data",
        done: "data replaced",
        letter: "Y",
        accepted: "the new data are ordered; waiting for a healthy replacement",
    },
    // Its trigger has evidence of its own that the node neither starts nor catches up, and that its release works.
    exempt: {
        use Guard::*;
        &[CrashLoop, Cause, Unconfirmed, WarmUp, NeverAnswered, Progress, Rerouted, MinHealthy]
    },
    checks: &[
        // The rollout that brings the init container waits for the damaged pod. `proof` rules out the new template.
        (Guard::Rollout, |facts| {
            checks::rollout(facts).filter(|_| !matches!(facts.live.workload, WorkloadFacts::Updated(_)))
        }),
        (Guard::EphemeralData, checks::ephemeral_data),
        (Guard::SigningKey, |facts| {
            let blocked = plan::signing_key(facts).filter(|_| facts.target.signing_state.is_none())?;
            // The plan of a validator says what it lacks.
            plan::precondition(facts, Step::Resync)
                .filter(|_| facts.policy.role == Role::Validator)
                .or(Some(blocked))
        }),
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Resync)),
        (Guard::Starting, start::pod_is_pending),
        (Guard::MaxConcurrent, |facts| {
            ledger::resync_refused(
                &facts.locks_of_others(),
                facts.policy,
                facts.network.max_concurrent,
                &facts.target.slot,
            )
            .and_then(Blocked::because)
        }),
    ],
    limits: |escalation| {
        let step = escalation.resync.as_ref()?;
        let attempts = u32::try_from(step.from.len()).unwrap_or(1);
        Some(StepLimits { attempts, ..StepLimits::within(step.within.as_millis()) })
    },
    trigger: Some(|situation| {
        let Some(step) = &situation.snapshot.policy.escalation.resync else { return Vec::new() };
        let evidence = |target: &Target| cause::find(situation, step, target);
        let plan = |target: &Target, found| plan_resync(situation, step, target, found);
        let due = situation.plan_due(Step::Resync, evidence, plan);
        due.into_iter().filter_map(|due| confirm_if_under_way(situation, step, due)).collect()
    }),
    is_planned: true,
    replaces_the_pod: true,
    timing: |action| action.resync.as_ref().map(|of| Timing::new(of.within, of.clear)),
    stages: STAGES,
    is_slow: true,
    describe,
    write_settings: |steps, remediation| write_step(remediation, "resync", steps.resync.as_ref()),
    explain: |escalation| {
        let Some(step) = &escalation.resync else { return Vec::new() };
        let sources: Vec<_> = step.from.iter().map(|of| of.prepare.as_deref().unwrap_or("a snapshot")).collect();
        let causes: Vec<_> = step.causes.iter().map(|cause| format!("{cause:?}")).collect();
        [
            format!("resync: replace the data by {}, for {}", sources.join(", then by "), causes.join(", ")),
            format!("  the old data are kept for {}; fails after {}", step.keep_old, step.within),
        ]
        .into_iter()
        .chain(step.keep_signing_state.then(|| "  a validator keeps the file with its signing state".into()))
        .collect()
    },
    ..StepSpec::BASE
};

fn list_siblings<'a>(situation: &Situation<'a>, target: &Target) -> Vec<&'a Target> {
    situation.snapshot.targets.iter().filter(|other| other.facts.slot != target.facts.slot).collect()
}

fn describe(action: &Action) -> Option<String> {
    let ResyncAction { prepare, snapshot, keep_old, .. } = action.resync.as_ref()?;
    Some(match (prepare.as_deref(), snapshot) {
        (_, Some(swap)) => format!(
            "claim {} is deleted, the pod is evicted, and both return with a volume of {} from snapshot {}; volume {} is \
             kept for {keep_old}",
            swap.claim.name, swap.size, swap.name, swap.volume
        ),
        (Some(RESET), _) => {
            format!("the pod is evicted, and starts without its data, which are kept for {keep_old}")
        }
        (command, _) => format!("the pod is evicted, and its init container runs the command {}", command?),
    })
}

fn plan_resync(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &Target,
    found: cause::Found,
) -> Result<Action, Obstacle> {
    if target.facts.has_signed {
        situation.snapshot.policy.locate_signing_state(&target.pod).or_else(impossible)?;
    }
    situation.require(Right::Resync)?;
    if !target.pod.has_ordinal() {
        return impossible("the next pod would have another name: a resync needs a StatefulSet, or numbered pods");
    }
    proof::check(situation, step, target, found)?;
    let (prepare, snapshot) = source::choose(situation, step, target, found)?;
    let has_fit_sibling = situation.snapshot.targets.iter().any(|of| of.facts.health.kind == HealthState::Healthy);
    if has_fit_sibling && situation.member(target).is_in_group() && !situation.member(target).is_standby() {
        return waits("another member of its group has to sign first");
    }
    if !found.is_certain {
        return waits("the next start of its container may succeed");
    }

    let trial = found.is_trial().then_some(true);
    let least = trial.map_or(0, |_| TRIAL_WORKS_FOR.min(step.within.as_millis() / 2));
    let clear = Duration::from_millis(situation.snapshot.policy.clear_for().max(least));
    let resync = ResyncAction { prepare, snapshot, trial, keep_old: step.keep_old, within: step.within, clear };
    Ok(Action { resync: Some(resync), ..Action::default() })
}

/// An hour or a new process may come between the decision and the change that gives up the data, so the proof has to last.
fn confirm_if_under_way(situation: &Situation<'_>, step: &ResyncStep, due: Due) -> Option<Due> {
    let target = &situation.snapshot.targets[due.target];
    if !situation.is_under_way(target, Step::Resync) {
        return Some(due);
    }
    let (_, found) = cause::find(situation, step, target)?;
    match proof::check(situation, step, target, found) {
        Ok(()) => found.is_certain.then_some(due),
        Err(Obstacle::Waits(_)) => None,
        Err(Obstacle::Impossible(why)) => Some(Due { plan: Some(Plan::Impossible(why)), ..due }),
    }
}
