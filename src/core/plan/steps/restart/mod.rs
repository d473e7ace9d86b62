//! `restart` removes a pod, so that its controller recreates it. If that would cost data or risk a key, it restarts
//! only the container.

pub mod grace;
pub mod priority;
pub mod results;
pub mod sequencers;
pub mod trials;

use mainstay_resources::{Action, Duration, RestartAction, SeatStep};
use serde_json::{Value, json};

use super::{Step, StepLimits, StepSpec, Timing, Words, failover, grow};
use crate::{
    facts::{Blocked, Start},
    health::HealthState,
    plan::{
        Facts, Guard, escalation,
        guards::{start, trial},
    },
    policy::{Escalation, RestartStep, words::duration},
    signal::Mono,
    snapshot::Target,
};

pub(super) const SPEC: StepSpec = StepSpec {
    name: "restart",
    words: Words {
        noun: "restart",
        doing: "Restarting",
        to_do: "Restart",
        done: "restarted",
        letter: "R",
        accepted: "the restart was accepted; waiting for a healthy replacement",
    },
    lock: Some(SeatStep::Restart),
    checks: &[
        (Guard::EphemeralData, |facts| {
            let data = facts.target.ephemeral_data.as_ref()?;
            Blocked::because(format!("{}; {}", data.loss, data.container.as_ref().err()?))
        }),
        (Guard::Precondition, sequencer_may_start),
        (Guard::Quorum, crate::plan::guards::quorum::threshold_holds),
        (Guard::TelemetryLost, trial::telemetry_lost),
        (Guard::NetworkStalled, trial::network_stalled),
        (Guard::Exhausted, escalation::restarts_exhausted),
        (Guard::MinHealthy, trial::min_healthy),
        (Guard::Cooldown, |facts| escalation::cooldown(facts, Step::Restart).filter(|_| !only_reconnects(facts))),
        (Guard::Correlated, trial::correlated),
        (Guard::WarmUp, |facts| {
            let has_started =
                matches!(facts.target.start, Start::Done | Start::JustOpened(_)) && !facts.policy.written.warm_up;
            let is_warm = only_reconnects(facts) || facts.target.has_short_wait || facts.target.past.is_dead;
            start::containers_warm_up(facts).filter(|_| !(is_warm && has_started))
        }),
    ],
    limits: |escalation| {
        let RestartStep { within, attempts, cooldown, backoff_factor, backoff_max, .. } = escalation.restart?;
        Some(StepLimits { within, attempts, cooldown, backoff_factor, backoff_max })
    },
    is_left: Some(|facts, record| escalation::has_attempt_left(facts, record, Step::Restart)),
    // A job or another pod may repair what a restart cannot.
    gives_way: |guard, next| {
        guard == Guard::Exhausted
            || (next.spec().moves_the_work && escalation::is_a_detour(Step::Restart, guard))
            || (matches!(guard, Guard::Cause | Guard::CrashLoop | Guard::Precondition | Guard::EphemeralData)
                && next != Step::Page)
    },
    trigger: Some(|situation| {
        let is_due = |target: &&Target| !target.pod.terminating && !target.facts.health.quarantined();
        let partners = crate::fleet::Partners::of(situation.scope);
        situation.find_due(|target| {
            let target = Some(target).filter(is_due)?;
            let reason = partners
                .find_restart_reason(situation.member(target))
                .or_else(|| failover::find_former_signer(situation, target));
            reason
                .or_else(|| grow::find_pending_file_system(situation, target))
                .or_else(|| find_ended_pod(target, situation.now.mono))
        })
    }),
    replaces_the_pod: true,
    action: |policy, _, _| {
        let RestartStep { method, within, .. } = policy.escalation.restart?;
        let (within, clear) = (Duration::from_millis(within), Duration::from_millis(policy.clear_for()));
        Some(Action {
            restart: Some(RestartAction { method, container: None, within, clear }),
            ..Action::default()
        })
    },
    timing: |action| action.restart.as_ref().map(|of| Timing::new(of.within, of.clear)),
    describe: |action| {
        let RestartAction { method, container, within, .. } = action.restart.as_ref()?;
        let how = container
            .as_ref()
            .map_or_else(|| format!("by {method:?}"), |name| format!("only the container {name}"));
        Some(format!("{how}, healthy again within {within}"))
    },
    write_settings,
    ..StepSpec::BASE
};

const fn only_reconnects(facts: &Facts<'_>) -> bool {
    facts.target.only_reconnects
}

/// Some controllers replace a pod only when it is gone. The others have done so after a pause.
fn find_ended_pod(target: &Target, now: Mono) -> Option<String> {
    let health = &target.facts.health;
    let is_left = target.pod.finished
        && health.kind != HealthState::Healthy
        && now.since(health.since) >= crate::health::PAUSE;
    is_left.then(|| format!("its pod is {}, and its controller has not replaced it", target.pod.phase))
}

fn write_settings(escalation: &Escalation, remediation: &mut Value) {
    let Some(step) = escalation.restart else { return };
    let RestartStep {
        method: _,
        within,
        grace_if_hung,
        attempts,
        only_if_helped,
        trial_if_all_stand,
        cooldown,
        backoff_factor,
        backoff_max,
    } = step;
    remediation["restart"] = json!({
        "within": duration(within),
        "attempts": attempts,
        "onlyIfHelped": only_if_helped,
        "cooldown": duration(cooldown),
        "backoff": {"factor": backoff_factor, "max": duration(backoff_max)},
    });
    if trial_if_all_stand {
        remediation["restart"]["trialIfAllStand"] = json!(true);
    }
    if let Some(grace) = grace_if_hung {
        remediation["restart"]["graceIfHung"] = json!(duration(grace));
    }
}

/// For each step that replaces a pod of any role.
pub(super) fn sequencer_may_start(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because(facts.target.restart_obstacle.as_ref().filter(|_| !facts.target.by_hand)?)
}
