//! `switchUpstream` keeps one healthy node behind the Service of relayers, oracles and validator clients. Its target is the
//! node that serves afterwards: it gets the label first, so that a crash leaves two serving, and never none.

use std::collections::BTreeMap;

use mainstay_resources::{Action, Duration, RotationAction, reported::RemediationReason};
use serde_json::json;

use super::{Class, Due, Situation, Step, StepLimits, StepSpec, Timing, Verification, Words};
use crate::{
    facts::Blocked,
    fleet::WAITS_FOR_PREFERRED,
    health::HealthState,
    plan::{ENDPOINTS, Facts, Guard, current_record, guards::rotation, ledger},
    policy::{UpstreamStep, words::duration},
    replica::roles::optimism,
    snapshot::Target,
};

/// The presets' interval between two polls (milliseconds).
const POLL: u64 = 5_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "switchUpstream",
    words: Words {
        noun: "switch of the upstream",
        doing: "Switching the upstream",
        to_do: "Switch the upstream",
        done: "upstream switched",
        letter: "U",
        accepted: "the pod serves; the others are about to stop",
    },
    class: Class::Rotation,
    // Its target is healthy, and no pod is disrupted.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Rollout, CrashLoop, Cause, Window, TelemetryLost, Correlated, Growth, Dependency, Upgrading,
            NetworkStalled, Unconfirmed, WarmUp, NeverAnswered, Starting, HeavyBlock, Progress, Duty, Rerouted, Budget,
            Storm, MinHealthy, NodeUnfit, Cooldown,
        ];
        EXEMPT
    },
    checks: &[(Guard::Exhausted, was_recorded), (Guard::MaxConcurrent, rotation::one_at_a_time)],
    limits: |escalation| escalation.switch_upstream.as_ref().map(|_| StepLimits::within(ENDPOINTS)),
    trigger: Some(|situation| choose_upstream(situation).into_iter().collect()),
    action: |policy, _, _| {
        policy.escalation.switch_upstream.as_ref()?;
        let action = RotationAction { within: Duration::from_millis(ENDPOINTS) };
        Some(Action { switch_upstream: Some(action), ..Action::default() })
    },
    timing: |action| action.switch_upstream.as_ref().map(|of| Timing::within(of.within)),
    stages: 2,
    verification: Verification::Effect {
        success: RemediationReason::Serving,
        message: |pod| format!("{pod} is the upstream, and gets all new connections"),
    },
    recovers: false,
    write_settings: |escalation, remediation| {
        if let Some(UpstreamStep { prefer, stay }) = &escalation.switch_upstream {
            remediation["switchUpstream"] = json!({"prefer": prefer, "stay": duration(*stay)});
        }
    },
    explain: |escalation| {
        let Some(step) = &escalation.switch_upstream else { return Vec::new() };
        vec![
            "switchUpstream: keep the label mainstay.dev/serving on exactly one healthy pod".into(),
            format!("  back to a more wanted pod after {} of its health", duration(step.stay)),
        ]
    },
    ..StepSpec::BASE
};

/// A dry run moves no label, and would be due again at once.
fn was_recorded(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because("dry run: the switch to this pod is recorded already")
        .filter(|_| facts.simulated() && ledger::attempts(&current_record(facts), Step::SwitchUpstream) > 0)
}

fn choose_upstream(situation: &Situation<'_>) -> Option<Due> {
    let (targets, now) = (&situation.snapshot.targets, situation.now);
    let step = situation.snapshot.policy.escalation.switch_upstream.as_ref()?;
    let rank = |target: &Target| {
        let has_all =
            |labels: &BTreeMap<_, _>| labels.iter().all(|(key, value)| target.pod.labels.get(key) == Some(value));
        step.prefer.iter().position(has_all).unwrap_or(step.prefer.len())
    };
    let all = || targets.iter().enumerate();
    // Among equals, one that clients may already be connected to, and then the one with the longest health.
    let best = |is_wanted: &dyn Fn(&Target) -> bool| {
        let candidates = all().filter(|(_, target)| can_serve(target) && is_wanted(target));
        candidates.min_by_key(|(_, of)| {
            // A stall shows in health only at the second missing block.
            let may_stand = of.values.heads.overtaken_at().is_some_and(|at| now.mono.since(at) > 2 * POLL);
            (may_stand, rank(of), of.pod.serving_since.is_none(), !of.pod.is_serving(), of.facts.healthy_since)
        })
    };
    let due = |(target, _): (usize, &Target), evidence: String| Due { target, evidence, plan: None };
    let chosen = all().filter(|(_, target)| target.pod.is_serving() && target.pod.serving_since.is_some());
    let Some((index, upstream)) = chosen.max_by_key(|(_, target)| target.pod.serving_since) else {
        // The choice lasts for `stay`, so a new policy waits for a more wanted pod: it may be seen a poll after the others, or
        // miss one.
        let is_new =
            |of: &Target| now.mono.since(of.facts.first_seen.max(of.facts.healthy_since)) < WAITS_FOR_PREFERRED;
        let first = best(&|_| true).filter(|(_, first)| {
            first.facts.health_before >= WAITS_FOR_PREFERRED
                || !targets.iter().any(|of| is_new(of) && rank(of) < rank(first))
        })?;
        return Some(due(first, "no pod is the upstream".into()));
    };
    if let Some(why) = find_failure(upstream) {
        // After an outage of all, or of Mainstay's own network, one is seen to work a poll before the others.
        let failed_at = upstream.facts.health.grounds().map(|finding| finding.observed_at).max();
        let was_better = |other: &Target| {
            !upstream.pod.ready || failed_at.is_none_or(|at| other.facts.healthy_since.plus(POLL) <= at)
        };
        return Some(due(best(&was_better)?, format!("the upstream {} fails: {why}", upstream.facts.pod)));
    }
    if let Some((why, other)) = crate::fleet::Partners::of(situation.scope)
        .find_reason_to_switch(situation.member(upstream))
        .zip(best(&|other| !other.pod.is_serving()))
    {
        return Some(due(other, format!("the upstream {} looks well, but {why}", upstream.facts.pod)));
    }
    let has_stayed = upstream.pod.serving_since.is_some_and(|since| now.server.since(since) >= step.stay);
    let is_better = |target: &Target| rank(target) < rank(upstream) && target.facts.health_before >= step.stay;
    if let Some(better) = best(&is_better).filter(|_| has_stayed) {
        return Some(due(
            better,
            format!("it is preferred to {}, and has been healthy for long", upstream.facts.pod),
        ));
    }
    let (_, other) = all().find(|(at, target)| {
        *at != index && target.pod.is_serving() && !target.pod.ignored && !target.pod.terminating
    })?;
    Some(due((index, upstream), format!("{} serves beside the upstream", other.facts.pod)))
}

fn can_serve(target: &Target) -> bool {
    let facts = &target.facts;
    facts.health.kind == HealthState::Healthy
        && !facts.never_healthy
        && !facts.syncing
        && !target.pod.ignored
        && find_failure(target).is_none()
}

/// Unknown health is none: the upstream stays.
fn find_failure(target: &Target) -> Option<&str> {
    if target.pod.terminating {
        Some("its pod is being deleted")
    } else if !target.pod.ready {
        Some("its pod is not ready")
    } else {
        let finding = target.facts.health.grounds().find(|finding| !finding.clearing);
        finding
            .map(|finding| finding.evidence.as_str())
            .or(target.optimism.is_lasting().then_some(optimism::EVIDENCE))
    }
}
