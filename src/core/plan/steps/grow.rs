//! `grow` enlarges the volume that holds the chain. That costs money and cannot be undone, so it has a declared limit.

use mainstay_resources::{Action, ClaimRef, GrowAction, Size, reported::Cause};

use super::{
    Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    plan::{self, Obstacle, impossible, waits},
    write_step,
};
use crate::{
    facts::Claim,
    plan::Guard,
    policy::{GrowStep, MEASURED_WITHIN},
    signal::{Arrival, Server},
    snapshot::Target,
};

const MINUTE: u64 = 60_000;
/// A driver that enlarges a mounted file system has done so by then (milliseconds).
const ONLINE_WITHIN: u64 = 5 * MINUTE;
/// In millionths: a forecast counts from the first, and "no space left" is about another volume below the second.
const HALF_FULL: i64 = 500_000;
const NEARLY_FULL: i64 = 900_000;

impl GrowStep {
    /// The size to which a claim of this capacity would grow; or why it will not, however long one waits.
    pub fn find_next_size(&self, claim: &Claim, from: Size) -> Result<Size, String> {
        let name = &claim.name;
        if from >= self.max {
            return Err(format!(
                "claim {name} has reached grow.max ({}): raise that, or prune the data",
                self.max
            ));
        }
        if claim.has_other_resizer {
            return Err(format!("another program resizes claim {name}: leave the step grow out"));
        }
        if claim.template.is_none() && !self.any_claim {
            return Err(format!(
                "no StatefulSet has made claim {name}, so Git may have its size: enlarge it there, or write anyClaim: true"
            ));
        }
        Ok(from.raised_by(self.by).min(self.max))
    }
}

pub(super) const SPEC: StepSpec = StepSpec {
    name: "grow",
    words: Words {
        noun: "growth of the volume",
        doing: "Growing a volume",
        to_do: "Grow its volume",
        done: "volume grown",
        letter: "G",
        accepted: "the larger size is requested; waiting for the file system",
    },
    checks: &[
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Grow)),
        (Guard::MaxConcurrent, |facts| plan::resize_is_locked(facts, Step::Grow)),
    ],
    limits: |escalation| {
        let GrowStep { within, cooldown, .. } = escalation.grow.as_ref()?;
        Some(StepLimits { cooldown: cooldown.as_millis(), ..StepLimits::within(within.as_millis()) })
    },
    trigger: Some(|situation| {
        let Some(step) = &situation.snapshot.policy.escalation.grow else { return Vec::new() };
        let evidence = |target: &Target| Some((find_shortage(situation, step, target)?, ()));
        situation.plan_due(Step::Grow, evidence, |target, ()| plan_growth(situation, step, target))
    }),
    timing: |action| action.grow.as_ref().map(|of| Timing::within(of.within)),
    stages: 2,
    describe: |action| {
        let GrowAction { claim, from, to, .. } = action.grow.as_ref()?;
        Some(format!("claim {} grows from {from} to {to}, which cannot be undone", claim.name))
    },
    write_settings: |steps, remediation| write_step(remediation, "grow", steps.grow.as_ref()),
    explain: |escalation| {
        let Some(GrowStep { max, above, full_within, by, cooldown, .. }) = &escalation.grow else {
            return Vec::new();
        };
        vec![
            format!("grow: enlarge the volume by {by}, up to {max}, at most every {cooldown}"),
            format!("  when more than {above} is used, or it is forecast to be full within {full_within}"),
        ]
    },
    ..plan::RESIZE
};

fn find_shortage(situation: &Situation<'_>, step: &GrowStep, target: &Target) -> Option<String> {
    let disk_used = target.find_disk_use(situation.now.mono);
    if let Some(found) = situation.diagnose(target).filter(|found| found.cause == Cause::DiskFull)
        && (disk_used.is_none_or(|used| used >= NEARLY_FULL) || situation.is_under_way(target, Step::Grow))
    {
        return Some(found.evidence);
    }
    let used = disk_used?;
    let is_soon = |arrival: &Arrival| used >= HALF_FULL && arrival.latest <= step.full_within.as_millis();
    let share = format!("{}% of its disk is used", used / 10_000);
    if used > i64::from(step.above.0) * 10_000 {
        return Some(share);
    }
    target.disk_full_in.filter(is_soon).map(|arrival| format!("{share}, and it is full {arrival}"))
}

fn plan_growth(situation: &Situation<'_>, step: &GrowStep, target: &Target) -> Result<Action, Obstacle> {
    situation.require(Right::Grow)?;
    let name = situation.snapshot.policy.chain_claim(&target.pod).or_else(impossible)?;
    let claim = situation.inspected(target, |inspection| &inspection.claim)?;
    let Some(from) = claim.capacity.filter(|_| !claim.is_terminating) else {
        return waits(format!("claim {name} is not bound"));
    };
    let ended = situation.last_taken(target, Step::Grow).and_then(|(_, entry)| super::changed_at(entry));
    let ago = |at: Server| situation.now.server.since(at);
    if claim.request > from {
        let why = claim.resize_refusal.as_deref().unwrap_or("read its events");
        return impossible(format!("claim {name} has not grown to the {} that it requests: {why}", claim.request));
    }
    if claim.grown_at.max(ended).is_some_and(|at| ago(at) < MEASURED_WITHIN) {
        return waits("the volume has just grown, and its metrics may show the former size");
    }
    let to = step.find_next_size(claim, from).or_else(impossible)?;
    if claim.grown_at.is_some_and(|at| ago(at) < step.cooldown.as_millis()) {
        return impossible(format!("claim {name} has grown less than {} ago: raise grow.by", step.cooldown));
    }
    let claim = ClaimRef { name: name.into(), uid: claim.uid.clone() };
    let grow = GrowAction { claim, from, to, within: step.within };
    Ok(Action { grow: Some(grow), ..Action::default() })
}

/// Some drivers enlarge a file system only when a pod mounts it.
pub(super) fn find_pending_file_system(situation: &Situation<'_>, target: &Target) -> Option<String> {
    let claim = situation.inspected(target, |inspection| &inspection.claim).ok()?;
    let since = claim.file_system_pending_since.filter(|_| situation.is_under_way(target, Step::Grow))?;
    // The restart of a container alone unmounts nothing.
    let is_due = target.facts.ephemeral_data.is_none()
        && situation.now.server.since(since) >= ONLINE_WITHIN
        && target.pod.created < Some(since);
    is_due.then(|| format!("the file system of claim {} grows only when a new pod mounts it", claim.name))
}
