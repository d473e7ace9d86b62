//! `rollout` removes the next outdated pod of a `StatefulSet` under `OnDelete`. `fleet/rollouts.rs` says which that is.

pub mod group;
pub mod order;
pub mod releases;

use mainstay_resources::{Action, Duration, RestartMethod, RolloutAction};

use super::{
    Situation, Step, StepLimits, StepSpec, Timing, Words,
    plan::{Obstacle, waits},
    write_step,
};
use crate::{
    facts::{Blocked, Plan, RolloutState},
    health::HealthState,
    plan::{Facts, Guard, all, guards::checks},
    policy::{NetworkPlan, RolloutStep},
    signal::Upgrade,
    snapshot::Target,
};

const MINUTE: u64 = 60_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "rollout",
    words: Words {
        noun: "rollout",
        doing: "Rolling out",
        to_do: "Roll out the new revision",
        done: "new revision rolled out",
        letter: "T",
        accepted: "the removal was accepted; waiting for the pod of the new revision to work",
    },
    // It is no repair, so it leaves the budgets to them. The new revision may be what a failing pod lacks.
    exempt: {
        use Guard::*;
        &[
            Rollout,
            CrashLoop,
            Cause,
            Upgrading,
            WarmUp,
            NeverAnswered,
            Starting,
            HeavyBlock,
            Rerouted,
            Budget,
            Storm,
        ]
    },
    checks: &[
        (Guard::EphemeralData, checks::ephemeral_data),
        (Guard::Precondition, super::restart::sequencer_may_start),
        (Guard::Quorum, crate::plan::guards::quorum::threshold_holds),
        (Guard::TelemetryLost, |facts| checks::telemetry_lost(facts).filter(|_| !is_unhealthy(facts))),
        // A lone node has nothing to show that the chain moves.
        (Guard::NetworkStalled, |facts| checks::network_stalled(facts).filter(|_| facts.chain.known)),
        (Guard::Progress, |facts| would_discard_work(facts).filter(|_| facts.target.bad_release.is_none())),
        (Guard::Cooldown, |facts| {
            crate::plan::escalation::cooldown_of_dry_run(facts, Step::Rollout, 24 * 60 * MINUTE)
        }),
        (Guard::MinHealthy, |facts| {
            checks::min_healthy(facts).filter(|_| facts.policy.written.min_healthy || !is_unhealthy(facts))
        }),
    ],
    limits: |escalation| Some(StepLimits::within(escalation.rollout.as_ref()?.within.as_millis())),
    trigger: Some(|situation| {
        let state = situation.snapshot.rollout.as_ref().map(|rollout| &rollout.state);
        let (Some(step), Some(RolloutState::Next { uid, revision, image })) =
            (&situation.snapshot.policy.escalation.rollout, state)
        else {
            return Vec::new();
        };
        let evidence =
            |of: &Target| (of.facts.uid == *uid).then(|| (format!("its template has revision {revision}"), ()));
        situation
            .plan_due(Step::Rollout, evidence, |target, ()| plan_removal(situation, step, target, revision, image))
    }),
    is_planned: true,
    is_slow: true,
    replaces_the_pod: true,
    recovers: false,
    timing: |action| action.rollout.as_ref().map(|of| Timing::new(of.within, of.clear)),
    describe: |action| {
        let RolloutAction { revision, from, to, .. } = action.rollout.as_ref()?;
        let image = if from == to { String::new() } else { format!(", with {to} instead of {from}") };
        Some(format!("the pod is replaced by one of revision {revision}{image}"))
    },
    write_settings: |steps, remediation| write_step(remediation, "rollout", steps.rollout.as_ref()),
    explain: |escalation| {
        let Some(RolloutStep { soak, within, .. }) = &escalation.rollout else { return Vec::new() };
        vec![
            format!(
                "rollout: under OnDelete, replace outdated pods one at a time, each after the last has worked for {soak}"
            ),
            format!("  stops at a pod that fails, or is not healthy within {within}"),
        ]
    },
    ..StepSpec::BASE
};

fn is_unhealthy(facts: &Facts<'_>) -> bool {
    facts.target.health.kind == HealthState::Unhealthy
}

/// What protects a start, a migration or a sync from a restart protects it from this step too.
pub(super) fn would_discard_work(facts: &Facts<'_>) -> Option<Blocked> {
    let crashes = facts.live.pod.is_in_crash_loop();
    if crashes || facts.target.health.kind == HealthState::Healthy || facts.chain.missed_upgrade.is_some() {
        return None;
    }
    let protects = |guard| {
        matches!(
            guard,
            Guard::WarmUp | Guard::NeverAnswered | Guard::Starting | Guard::HeavyBlock | Guard::Progress
        )
    };
    all(facts, Step::Restart).into_iter().filter(|of| protects(of.guard)).find_map(|of| of.held)
}

/// Whether a pod is behind an upgrade that its chain has passed, and either has not halted there or is left to `upgrade`.
fn awaits_its_halt(network: &NetworkPlan, upgrade: &Upgrade, target: &Target, from: &str, to: &str) -> bool {
    let is_behind = target
        .last_block()
        .map_or_else(|| network.is_release_of(&upgrade.name, to), |(at, _)| at <= upgrade.height);
    let has_halted = target.upgrade.stop.as_ref().is_some_and(|stop| stop.is_certain);
    let is_left = target.facts.plan_of(Step::Upgrade).is_some_and(|plan| !matches!(plan, Plan::Impossible(_)));
    upgrade.halts && is_behind && !network.is_release_of(&upgrade.name, from) && (!has_halted || is_left)
}

fn plan_removal(
    situation: &Situation<'_>,
    step: &RolloutStep,
    target: &Target,
    revision: &str,
    image: &str,
) -> Result<Action, Obstacle> {
    let (policy, network) = (&situation.snapshot.policy, &situation.snapshot.network);
    let current = situation.node_image(target).unwrap_or_default();
    let chain = situation.network();
    let (planned, passed) = chain.map_or((None, None), |chain| (chain.upgrade, chain.passed_upgrade));
    if let Some(upgrade) =
        passed.filter(|of| image != current && awaits_its_halt(network, of, target, current, image))
    {
        return waits(format!(
            "it has to halt for {} at height {} with its present image",
            upgrade.name, upgrade.height
        ));
    }
    if let Some((upgrade, is_near)) = planned {
        let is_its_release = upgrade.halts && image != current && network.is_release_of(&upgrade.name, image);
        if is_near || is_its_release {
            return waits(format!("the chain has yet to pass {} at height {}", upgrade.name, upgrade.height));
        }
    }
    let rollout = RolloutAction {
        revision: revision.to_owned(),
        from: current.to_owned(),
        to: image.to_owned(),
        method: policy.escalation.restart.map_or(RestartMethod::Eviction, |restart| restart.method),
        within: step.within,
        clear: Duration::from_millis(policy.clear_for()),
    };
    Ok(Action { rollout: Some(rollout), ..Action::default() })
}
