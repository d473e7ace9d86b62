//! `pull` has the machine of a pod fetch the image of an upgrade ahead: a kubelet stops the old container before it pulls.
//! It comes with the step `upgrade`.

use mainstay_resources::{Action, Duration, Phase, PullAction, reported::RemediationReason};

use super::{Right, Situation, Step, StepLimits, StepSpec, Timing, Verification, Words, plan};
use crate::{facts::Plan, plan::Guard, snapshot::Target};

const WITHIN: u64 = 1_800_000;
const DRY_RUN_EVERY: u64 = 24 * 3_600_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "pull",
    words: Words {
        noun: "pull of the next image",
        doing: "Pulling an image",
        to_do: "Pull the next image",
        done: "next image pulled",
        letter: "L",
        accepted: "the kubelet is asked to pull the image",
    },
    // It starts no process and changes nothing about the node.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Approval, Rollout, NodeUnfit, CrashLoop, Cause, Window, TelemetryLost, Correlated, Growth, Dependency,
            Upgrading, Diverged, NetworkStalled, Unconfirmed, WarmUp, NeverAnswered, Starting, HeavyBlock, Progress, Duty,
            Rerouted, Budget, Storm, MinHealthy,
        ];
        EXEMPT
    },
    checks: &[
        (Guard::MaxConcurrent, |facts| plan::resize_is_locked(facts, Step::Pull)),
        (Guard::Cooldown, |facts| crate::plan::escalation::cooldown_of_dry_run(facts, Step::Pull, DRY_RUN_EVERY)),
    ],
    limits: |escalation| escalation.upgrade.as_ref().map(|_| StepLimits::within(WITHIN)),
    trigger: Some(|situation| {
        let network = situation.network();
        let next = network.and_then(|network| network.next_upgrade(situation.now.wall));
        let Some((upgrade, _)) = next.filter(|_| situation.scope.fleet.is_granted(Right::Upgrade)) else {
            return Vec::new();
        };
        let evidence = |target: &Target| {
            Some((format!("it needs another image for {upgrade}"), find_image(situation, target, &upgrade.name)?))
        };
        situation.plan_due(Step::Pull, evidence, |_, image| {
            let pull = PullAction { image: image.to_owned(), within: Duration::from_millis(WITHIN) };
            Ok(Action { pull: Some(pull), ..Action::default() })
        })
    }),
    timing: |action| action.pull.as_ref().map(|of| Timing::within(of.within)),
    verification: Verification::Effect {
        success: RemediationReason::Pulled,
        message: |pod| format!("the machine of {pod} has the image"),
    },
    describe: |action| Some(format!("its machine pulls {}", action.pull.as_ref()?.image)),
    explain: |escalation| {
        let line = "pull: have each pod's machine pull the declared image as soon as an upgrade is planned";
        escalation.upgrade.iter().map(|_| line.to_owned()).collect()
    },
    ..plan::RESIZE
};

fn find_image<'a>(situation: &Situation<'a>, target: &Target, upgrade: &str) -> Option<&'a str> {
    let (network, pod, current) = (&situation.snapshot.network, &target.pod, situation.node_image(target)?);
    let image = network.find_image(upgrade, current).filter(|_| !network.is_release_of(upgrade, current))?;
    // It stays due until the journal has it, so that the next process goes on to verify it.
    let mut entries = situation.entries_of(target, Step::Pull);
    let is_unrecorded = entries.any(|of| of.spec.target.uid == pod.uid && of.phase() == Phase::Acting);
    let is_due = pod.running_since.is_some()
        && pod.find_upgrade_manager().is_none()
        && target.facts.plan_of(Step::Upgrade).is_none_or(|plan| matches!(plan, Plan::Waits(_)));
    (is_due && (pod.find_pull(image).is_none() || is_unrecorded)).then_some(image)
}
