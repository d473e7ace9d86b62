//! `upgrade` switches a pod that has stopped at an upgrade to the image that its Network declares. The pod keeps its machine,
//! its volumes and its uid. The template stays as it is, so each later pod gets the same change.

pub mod readiness;
pub mod skipped;
pub mod stops;

use mainstay_resources::{Action, ImageAction};

use super::{
    Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    image::{self, Change},
    plan::{self, Obstacle, impossible, waits},
    write_step,
};
use mainstay_resources::policy::Role;

use crate::{
    fleet::{Member, Scope},
    plan::Guard,
    pod::PullState,
    policy::UpgradeStep,
    signal::Signal,
    snapshot::Target,
};

const HOUR: u64 = 3_600_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "upgrade",
    words: Words {
        noun: "switch to the new release",
        doing: "Upgrading",
        to_do: "Switch to the new release",
        done: "switched to the new release",
        letter: "N",
        accepted: "the image is switched; waiting for its first blocks with the new release",
    },
    checks: &[
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Upgrade)),
        (Guard::Cooldown, |facts| crate::plan::escalation::cooldown_of_dry_run(facts, Step::Upgrade, HOUR)),
    ],
    limits: |escalation| Some(StepLimits::within(escalation.upgrade.as_ref()?.within.as_millis())),
    trigger: Some(|situation| {
        let Some(step) = &situation.snapshot.policy.escalation.upgrade else { return Vec::new() };
        let evidence = |target: &Target| find_change(situation, target);
        situation.plan_due(Step::Upgrade, evidence, |target, change| plan_switch(situation, step, target, change))
    }),
    timing: |action| action.upgrade.as_ref().map(|of| Timing::new(of.within, of.clear)),
    describe: |action| {
        let ImageAction { release, from, to, .. } = action.upgrade.as_ref()?;
        Some(format!("the image changes from {from} to {to}, for upgrade {release}"))
    },
    write_settings: |steps, remediation| write_step(remediation, "upgrade", steps.upgrade.as_ref()),
    explain: |escalation| {
        let Some(UpgradeStep { hold_back, within, .. }) = &escalation.upgrade else { return Vec::new() };
        let held = hold_back.then(|| "  one full node or standby waits until the others have passed".to_owned());
        let first = "upgrade: switch a pod that has stopped at an upgrade to the image that the Network declares";
        let last = format!("  fails unless the target works again within {within}");
        [first.to_owned()].into_iter().chain(held).chain([last]).collect()
    },
    ..image::SWITCH
};

/// With the height that the others have to pass, if its data are still those of before the upgrade.
fn find_change(situation: &Situation<'_>, target: &Target) -> Option<(String, (Change, Option<u64>))> {
    let (network, pod) = (&situation.snapshot.network, &target.pod);
    let current = situation.node_image(target).filter(|_| pod.find_upgrade_manager().is_none())?;
    if let Some(made) = situation.find_unrecorded_change(target, Step::Upgrade) {
        return Some(("its image is switched".into(), (made, None)));
    }
    let last = situation.last_taken(target, Step::Upgrade).map(|(_, entry)| entry);
    let last =
        last.and_then(|entry| Some((entry.spec.target.uid == pod.uid, entry.spec.action.upgrade.as_ref()?)));
    let made = last.filter(|(is_own, action)| *is_own && action.to == current).map(|(_, action)| action);
    let template = made.map_or(current, |action| &action.template);
    let change = |release: &str| {
        let to = network.find_image(release, current).or_else(|| network.find_image(release, template));
        Some(Change::new(release, template, current, to.filter(|to| *to != current)?))
    };
    if let Some((_, before)) = last.filter(|(is_own, before)| !is_own && before.template == current) {
        let evidence =
            format!("the pod before needed the image of {}, and the template has {current}", before.release);
        return Some((evidence, (change(&before.release)?, None)));
    }
    let stop = target.upgrade.stop.as_ref().filter(|stop| stop.is_certain);
    if let Some((stop, change)) = stop.and_then(|stop| Some((stop, change(&stop.name)?))) {
        return Some((stop.evidence.clone(), (change, stop.height)));
    }
    let (failure, made) = target.facts.bad_release.as_ref().zip(made)?;
    Some((format!("another image is declared, and {failure}"), (change(&made.release)?, None)))
}

fn plan_switch(
    situation: &Situation<'_>,
    step: &UpgradeStep,
    target: &Target,
    (change, height): (Change, Option<u64>),
) -> Result<Action, Obstacle> {
    situation.require(Right::Upgrade)?;
    let policy = &situation.snapshot.policy;
    // The kubelet would stop a node that still serves its last blocks, and start nothing.
    if let Some(PullState::Failed(reason)) = target.pod.find_pull(&change.to).filter(|_| height.is_some()) {
        return impossible(format!("{} cannot be pulled ({reason})", change.to));
    }
    if let Some(why) = height.and_then(|at| explain_hold_back(situation.scope, &target.uid, at, &change.to)) {
        return waits(why);
    }
    Ok(Action { upgrade: Some(change.into_action(step.within, policy)), ..Action::default() })
}

/// Why the pod `uid` has to keep its release and its data for now. No block comes until most validators have switched,
/// so one node cannot try the new release first: one goes last instead.
pub(crate) fn explain_hold_back(scope: Scope<'_>, uid: &str, height: u64, image: &str) -> Option<String> {
    let voters = scope.neighbours().filter(|of| of.entry.voting.is_some()).flat_map(Scope::members);
    let has_image = |of: &Member<'_>| of.policy().node_container(&of.pod).is_some_and(|node| node.image == image);
    let spare = voters.clone().filter(|of| !has_image(of) && can_be_held_back(*of));
    spare
        .max_by_key(|of| (!of.is_standby(), !of.pod.is_serving(), &of.replica.pod.name))
        .filter(|held| held.uid == uid)?;
    let has_passed = |of: Member<'_>| of.values.peak(Signal::Head).is_some_and(|(head, _)| head > height + 1);
    let others = || voters.clone().filter(|of| of.uid != uid && !of.pod.terminating);
    let is_proven = if others().any(|of| has_image(&of)) {
        others().filter(has_image).all(|of| has_passed(of) && of.pod.waiting_reason.is_empty())
    } else {
        others().any(has_passed)
    };
    (!is_proven).then(|| format!("it is held back with its old data until the others have passed height {height}"))
}

/// A standby can, and so can a full node that has siblings, no key, and no validator that needs it.
fn can_be_held_back(target: Member<'_>) -> bool {
    let (scope @ Scope { policy, .. }, pod) = (target.scope, &target.pod);
    let signs = |of: &Scope<'_>| matches!(of.policy.role, Role::Validator | Role::Signer);
    let is_needed = || scope.neighbours().filter(signs).any(|of| of.policy.need_for(policy).is_some());
    let is_spare =
        || policy.role == Role::FullNode && scope.members().len() > 1 && !target.has_signed() && !is_needed();
    policy.mode.acts()
        && policy.escalation.upgrade.as_ref().is_some_and(|step| step.hold_back)
        && !(pod.terminating || pod.ignored || pod.find_upgrade_manager().is_some())
        && (target.is_standby() || is_spare())
}
