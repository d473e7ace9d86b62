//! `standby` moves a relayer's work to its other workload. The first stops before the second starts: two relayers with one
//! wallet stall each other. They lose nothing by that, so a lost machine needs no proof that it is off. The same holds for
//! an Ethereum validator client whose signer has the slashing protection.

use std::sync::Arc;

use mainstay_resources::{Action, Duration, NodeRemediation, Phase, StandbyAction, policy::Standby};

use super::{Due, Situation, Step, StepLimits, StepSpec, Timing, Words, write_step};
use crate::{
    facts::{Blocked, PodFacts},
    health::PAUSE,
    health::{Finding, HealthState},
    plan::{
        Facts, Guard, escalation,
        guards::{checks, start},
    },
    pod::{PodView, belongs_to, find_direction},
    policy::Policy,
    signal::{Server, Signal},
    snapshot::Target,
};

const MINUTE: u64 = 60_000;
/// As for the restart of a relayer (milliseconds).
const WITHIN: u64 = 10 * MINUTE;
/// One is for the primary that fails again after a return, and one to spare.
const ATTEMPTS: u32 = 3;
/// A workload that others have scaled up again is accepted after this long in health (milliseconds).
const ACCEPTED_AFTER: u64 = 10 * MINUTE;
/// At most one return in this time (milliseconds).
const RETURNS_EVERY: u64 = 24 * 60 * MINUTE;
/// Kubernetes has whole seconds, and the time of a step is an estimate of its clock (milliseconds).
const TOLERANCE: u64 = 2_000;
const LEAVE_REPLICAS_OUT: &str = "leave `replicas` out of both manifests, as with an autoscaler. Argo CD also needs \
    ignoreDifferences for /spec/replicas with RespectIgnoreDifferences=true, and Flux no `replicas` in what it applies";

pub(super) const SPEC: StepSpec = StepSpec {
    name: "standby",
    words: Words {
        noun: "failover to the other workload",
        doing: "Failing over",
        to_do: "Fail over to the other workload",
        done: "failed over to the other workload",
        letter: "S",
        accepted: "the workload is scaled to zero; the other starts when its pod has ended",
    },
    // The other workload may have another machine, release and RPC provider.
    exempt: {
        use Guard::*;
        &[Rollout, NodeUnfit, CrashLoop, Cause, Correlated, HeavyBlock, Progress, Duty, Rerouted, MinHealthy]
    },
    checks: &[
        (Guard::EphemeralData, checks::ephemeral_data),
        (Guard::Evidence, |facts| checks::evidence_for(facts, Step::Standby).filter(|_| !facts.target.by_hand)),
        (Guard::WarmUp, |facts| start::pod_warms_up(facts).filter(|_| !is_triggered(facts))),
        (Guard::Starting, starts_in_time),
        (Guard::SigningKey, super::plan::overlap),
        (Guard::Standby, may_scale),
    ],
    limits: |escalation| {
        let limits = StepLimits { attempts: ATTEMPTS, cooldown: WITHIN, ..StepLimits::within(WITHIN) };
        escalation.standby.as_ref().map(|_| limits)
    },
    is_left: Some(|facts, record| escalation::has_attempt_left(facts, record, Step::Standby)),
    gives_way: |guard, _| guard == Guard::Standby,
    trigger: Some(|situation| {
        [find_pending, find_lost_machine, find_return].iter().flat_map(|find| find(situation)).collect()
    }),
    moves_the_work: true,
    action: |policy, slot, _| {
        let step = policy.escalation.standby.as_ref()?;
        let (from, to) = find_direction(step, slot)?;
        let (within, clear) = (Duration::from_millis(WITHIN), Duration::from_millis(policy.clear_for()));
        let standby = StandbyAction { kind: step.kind, from: from.into(), to: to.into(), within, clear };
        Some(Action { standby: Some(standby), ..Action::default() })
    },
    timing: |action| action.standby.as_ref().map(|of| Timing::new(of.within, of.clear)),
    stages: 2,
    describe: |action| {
        let StandbyAction { kind, from, to, .. } = action.standby.as_ref()?;
        Some(format!("{kind:?} {from} is scaled to zero, and then {to} to one"))
    },
    write_settings: |steps, remediation| write_step(remediation, "standby", steps.standby.as_ref()),
    explain: |escalation| {
        let Some(Standby { kind, primary, secondary, return_after }) = &escalation.standby else {
            return Vec::new();
        };
        vec![
            format!(
                "standby: move the work between {kind:?} {primary} and {secondary}, when a restart cannot help"
            ),
            return_after.map_or_else(
                || format!("  back to {primary} only when {secondary} fails"),
                |after| format!("  back to {primary} after {after} of health, at most once a day"),
            ),
        ]
    },
    ..StepSpec::BASE
};

/// Whether a failover that is being verified has moved the work to this pod. `journal`: the remediations of the policy.
pub fn is_taking_over(policy: &Policy, pod: &PodView, journal: &[Arc<NodeRemediation>]) -> bool {
    let verifying = journal.iter().filter(|entry| entry.phase() == Phase::Verifying);
    policy.escalation.standby.is_some()
        && verifying
            .filter_map(|entry| entry.spec.action.standby.as_ref())
            .any(|of| belongs_to(pod, of.kind, &of.to))
}

fn may_scale(facts: &Facts<'_>) -> Option<Blocked> {
    let step = facts.policy.escalation.standby.as_ref()?;
    if find_direction(step, &facts.target.slot).is_none() {
        let Standby { kind, primary, secondary, .. } = step;
        return Blocked::because(format!("the pod belongs neither to {kind:?} {primary} nor to {secondary}"));
    }
    let reset = facts.target.replicas_reset.as_ref().filter(|_| !facts.target.by_hand);
    reset.and_then(Blocked::because).or_else(|| escalation::failover_was_in_vain(facts))
}

/// A pod that cannot be scheduled, or never finishes its start, is a reason to fail over. One that has had less time than the
/// other workload would get is not, nor is slow work, which the other would have to do too.
fn starts_in_time(facts: &Facts<'_>) -> Option<Blocked> {
    let PodFacts::Present(pod) = &facts.live.pod else { return None };
    let age = facts.target.running_for.unwrap_or(pod.age);
    let starts = start::slow_work(facts).or_else(|| start::awaits_answer(facts).filter(|_| age < WITHIN));
    starts.filter(|_| !pod.crash_loop && !is_triggered(facts))
}

/// Each trigger has a wait of its own. A pod without a machine has no age.
fn is_triggered(facts: &Facts<'_>) -> bool {
    facts.target.triggers.iter().any(|trigger| trigger.step == Step::Standby)
}

/// A pod without an address is never polled, so no rule fires for it.
fn find_pending(situation: &Situation<'_>) -> Vec<Due> {
    situation.find_due(|target| {
        let pod = &target.pod;
        let is_late = pod.created.is_some_and(|created| situation.now.server.since(created) + TOLERANCE >= WITHIN);
        (pod.is_pending() && !pod.terminating && is_late).then(|| "its pod has been Pending for 10 minutes".into())
    })
}

/// Two relayers for a moment cost only fees, so this does not wait for the rule on answers. A `for` that a user wrote stands.
fn find_lost_machine(situation: &Situation<'_>) -> Vec<Due> {
    situation.find_due(|target| {
        situation.inspected(target, |inspection| &inspection.machine).ok()?.lost_since?;
        let is_silence = |finding: &Finding| {
            finding.signal == Some(Signal::Reachable)
                && !finding.clearing
                && !finding.intermittent
                && situation.now.mono.since(finding.breach_since) >= PAUSE
        };
        let is_silent =
            !target.answers.accepts_connections() && target.facts.health.findings.iter().any(is_silence);
        let is_due = is_silent && !target.pod.terminating && !situation.snapshot.policy.written.silence_wait;
        is_due.then(|| {
            format!("its Kubernetes node {} is not ready, and the pod does not answer", target.pod.machine())
        })
    })
}

/// Whether the last failover was taken for a fault, and has failed. A return has no rules.
pub(crate) fn has_failed(situation: &Situation<'_>) -> bool {
    let last = failovers(situation).max_by_key(|(at, ..)| *at);
    last.is_some_and(|(_, entry, _)| entry.phase() == Phase::Failed && !entry.spec.rules.is_empty())
}

/// The failovers of the policy that were begun, with their times.
fn failovers<'a>(
    situation: &Situation<'a>,
) -> impl Iterator<Item = (Server, &'a NodeRemediation, &'a StandbyAction)> {
    let id = &situation.snapshot.policy.id;
    situation.journal.iter().filter(|entry| entry.serves(id)).filter_map(|entry| {
        Some((Server(entry.status.as_ref()?.acted_at?), &**entry, entry.spec.action.standby.as_ref()?))
    })
}

/// What shows that something else sets the replicas of the two workloads. A fight over them would keep the relayer down.
pub(crate) fn find_reset(situation: &Situation<'_>) -> Option<String> {
    let Standby { kind, primary, secondary, .. } = situation.snapshot.policy.escalation.standby.as_ref()?;
    let running = |workload: &str| {
        let mut targets = situation.snapshot.targets.iter();
        targets.find(|target| !target.pod.terminating && belongs_to(&target.pod, *kind, workload))
    };
    if running(primary).is_some() && running(secondary).is_some() {
        return Some(format!("{primary} and {secondary} both run: scale one to zero, and {LEAVE_REPLICAS_OUT}"));
    }
    let (at, entry, StandbyAction { from, to, .. }) = failovers(situation).max_by_key(|(at, ..)| *at)?;
    let is_back = |target: &Target| {
        let is_accepted = target.facts.health_before >= ACCEPTED_AFTER;
        target.pod.created.is_some_and(|created| created.plus(TOLERANCE) > at) && !is_accepted
    };
    let is_reset = running(from).map_or(entry.phase().is_final() && running(to).is_none(), is_back);
    is_reset.then(|| {
        format!(
            "Mainstay had moved the work from {from} to {to}, and the replicas were set back: {LEAVE_REPLICAS_OUT}"
        )
    })
}

/// After a return that has failed, the next is a person's decision.
fn find_return(situation: &Situation<'_>) -> Vec<Due> {
    let Some(Standby { kind, primary, secondary, return_after: Some(after) }) =
        &situation.snapshot.policy.escalation.standby
    else {
        return Vec::new();
    };
    let last = failovers(situation).filter(|(.., action)| action.to == *primary).max_by_key(|(at, ..)| *at);
    if last.is_some_and(|(at, entry, _)| {
        entry.phase() == Phase::Failed || situation.now.server.since(at) < RETURNS_EVERY
    }) {
        return Vec::new();
    }
    situation.find_due(|target| {
        let facts = &target.facts;
        let has_served = facts.health.kind == HealthState::Healthy && facts.health_before >= after.as_millis();
        let is_due = has_served && !target.pod.terminating && belongs_to(&target.pod, *kind, secondary);
        is_due.then(|| format!("{secondary} has worked for {after}, so {primary} takes over again"))
    })
}
