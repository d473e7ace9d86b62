//! Turns facts into a proposal or a refusal. Both are shown to the user.

use super::{
    Facts, Guard, GuardResult, Step, all,
    escalation::{is_a_detour, keeps_dying},
    is_to_rejoin, next_steps, record,
};
use crate::{
    facts::{Blocked, PodFacts, TargetFacts, Trigger},
    health::{Finding, HealthState},
    pod::Place,
    signal::text::first_bytes,
};

/// What to do about one target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The target is not unhealthy.
    Nothing,
    /// This step is next, and no guard blocks it.
    Proposed(Proposal),
    /// This step is next, but a guard blocks it.
    Refused(Refusal),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    pub step: Step,
    pub rules: Vec<String>,
    /// The cause with its evidence; without one, what the firing rules found.
    pub evidence: String,
    /// The facts and the result of every guard, as canonical JSON.
    pub record: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The blocked step; `None` when no step is left.
    pub step: Option<Step>,
    /// The first guard that blocks the step.
    pub guard: Guard,
    pub held: Blocked,
    pub results: Vec<GuardResult>,
}

/// Whether [`propose`] can return a step. Callers use it to skip gathering the facts of healthy targets.
pub fn may_need_a_step(target: &TargetFacts, pod: &PodFacts) -> bool {
    !target.triggers.is_empty() || may_escalate(target, pod)
}

fn may_escalate(target: &TargetFacts, pod: &PodFacts) -> bool {
    match pod.place() {
        Place::Out => true,
        Place::In => target.health.grounds().next().is_some(),
        Place::Nowhere => target.health.firing().next().is_some(),
    }
}

/// A triggered step comes first. If it is blocked, the escalation goes on without it. A blocked repair takes the place of the
/// page: the watch over outages waits for it as long as that is useful, and names what blocks it.
#[must_use]
pub fn propose(facts: &Facts<'_>) -> Decision {
    let mut blocked = Decision::Nothing;
    for Trigger { step, evidence, .. } in &facts.target.triggers {
        match decide(facts, *step, all(facts, *step), facts.target.health.firing(), evidence) {
            proposed @ Decision::Proposed(_) => return proposed,
            refused if blocked == Decision::Nothing => blocked = refused,
            _ => {}
        }
    }
    let is_repair = matches!(blocked, Decision::Refused(Refusal { step: Some(step), .. }) if step.is_repair());
    match escalate(facts) {
        Decision::Nothing => blocked,
        Decision::Proposed(Proposal { step: Step::Page, .. })
        | Decision::Refused(Refusal { step: None | Some(Step::Page), .. })
            if is_repair =>
        {
            blocked
        }
        // What forbids the restart is the reason for the repair.
        Decision::Refused(Refusal {
            guard: Guard::Moved | Guard::NodeUnfit | Guard::CrashLoop | Guard::Cause | Guard::Upgrading,
            ..
        }) if is_repair => blocked,
        decision => decision,
    }
}

fn escalate(facts: &Facts<'_>) -> Decision {
    if !may_escalate(facts.target, &facts.live.pod) {
        return Decision::Nothing;
    }
    if is_to_rejoin(facts) {
        return rejoin(facts);
    }
    let firing: Vec<_> = facts.target.health.firing().collect();
    if firing.is_empty() || facts.target.awaits_verification {
        return only_reroute(facts);
    }
    let outage = &facts.target.outage;
    let mut steps = next_steps(facts).into_iter().filter(|step| *step != Step::Page || !outage.alerted);
    let Some(mut step) = steps.next() else {
        let held = Blocked {
            why: if facts.policy.escalation.page {
                "every step was tried in this incident, and an alert was delivered".into()
            } else {
                "every step was tried in this incident; no alert is sent: `page` is turned off, or has no sink"
                    .into()
            },
            until: None,
        };
        let mut results = all(facts, Step::Page);
        results.push(GuardResult { guard: Guard::Exhausted, held: Some(held.clone()) });
        return Decision::Refused(Refusal { step: None, guard: Guard::Exhausted, held, results });
    };
    let findings = || firing.iter().map(|finding| finding.evidence.as_str()).collect::<Vec<_>>().join("; ");
    let evidence = outage.diagnosis.as_ref().map_or_else(findings, ToString::to_string);
    if step == Step::Restart && keeps_dying(facts) {
        let is_possible = |later: &Step| *later != Step::Page && first_held(&all(facts, *later)).is_none();
        step = steps.clone().find(is_possible).unwrap_or(step);
    }
    let mut results = all(facts, step);
    let mut left = None;
    for next in steps {
        let Some((guard, _)) = first_held(&results).filter(|(guard, _)| (step.spec().gives_way)(*guard, next))
        else {
            break;
        };
        // If the failover that was tried instead of a restart is blocked too, the restart stays due.
        if let Some(before) = left.take() {
            (step, results) = before;
            break;
        }
        left = is_a_detour(step, guard).then_some((step, results));
        (step, results) = (next, all(facts, next));
    }
    decide(facts, step, results, firing.into_iter(), &evidence)
}

/// Re-routing of a target for which no other step is due: its rule does not fire yet, or its restart may still succeed.
fn only_reroute(facts: &Facts<'_>) -> Decision {
    let (step, grounds) = (Step::Reroute, || facts.target.health.grounds());
    if grounds().next().is_none() || !next_steps(facts).contains(&step) {
        return Decision::Nothing;
    }
    let findings = || grounds().map(|finding| finding.evidence.as_str()).collect::<Vec<_>>().join("; ");
    let evidence = facts.target.outage.diagnosis.as_ref().map_or_else(findings, ToString::to_string);
    decide(facts, step, all(facts, step), grounds(), &evidence)
}

/// The return to rotation.
fn rejoin(facts: &Facts<'_>) -> Decision {
    let evidence = match facts.target.health.kind {
        HealthState::Healthy => "the target is healthy again",
        _ => "the target answers well without load, and the other pods fail under it",
    };
    decide(facts, Step::Rejoin, all(facts, Step::Rejoin), std::iter::empty(), evidence)
}

/// The proposal of a step, unless one of its guards blocks it.
fn decide<'a>(
    facts: &Facts<'_>,
    step: Step,
    results: Vec<GuardResult>,
    findings: impl Iterator<Item = &'a Finding>,
    evidence: &str,
) -> Decision {
    if let Some((guard, held)) = first_held(&results) {
        return Decision::Refused(Refusal { step: Some(step), guard, held, results });
    }
    Decision::Proposed(Proposal {
        step,
        rules: findings.map(|finding| finding.rule.clone()).collect(),
        evidence: first_bytes(evidence, 1024).to_owned(),
        record: record::write_down(facts, step, &results),
    })
}

fn first_held(results: &[GuardResult]) -> Option<(Guard, Blocked)> {
    results.iter().find_map(|result| Some((result.guard, result.held.clone()?)))
}
