//! `move` removes a pod from a lost or cordoned machine. Mainstay cannot switch a machine off, so the pod may still run: this
//! is only for pods that have no key, and only while no replica of Mainstay reaches it.

use std::collections::BTreeSet;

use mainstay_resources::{Action, Duration, MoveAction, RestartMethod};

use super::{
    Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    plan::{self, Obstacle, impossible, waits},
    write_step,
};
use crate::{
    facts::{Blocked, Plan, PodFacts},
    health::HealthState,
    plan::{
        Facts, Guard, all,
        guards::{checks, start},
    },
    policy::MoveStep,
    signal::Signal,
    snapshot::Target,
};

pub(super) const SPEC: StepSpec = StepSpec {
    name: "move",
    words: Words {
        noun: "move to another machine",
        doing: "Moving",
        to_do: "Move to another machine",
        done: "moved to another machine",
        letter: "V",
        accepted: "the pod is being removed; waiting for a healthy replacement on another machine",
    },
    // A pod on a lost machine serves nothing, and makes no progress. For a cordoned one, see `could_not_be_restarted`.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            CrashLoop, Cause, Correlated, Dependency, Upgrading, Diverged, NetworkStalled, WarmUp,
            Starting, HeavyBlock, Progress, Duty, Rerouted, MinHealthy,
        ];
        EXEMPT
    },
    checks: &[
        (Guard::EphemeralData, checks::ephemeral_data),
        (Guard::Moved, |facts| {
            let is_stuck = matches!(&facts.live.pod, PodFacts::Present(pod) if pod.uid == facts.target.uid);
            checks::moved(facts).filter(|_| !is_stuck)
        }),
        (Guard::NodeUnfit, could_not_be_restarted),
        (Guard::NeverAnswered, |facts| start::never_answered(facts).filter(|_| is_eviction(facts))),
        (Guard::SigningKey, |facts| {
            if facts.policy.shared_slashing_protection { plan::overlap(facts) } else { plan::signing_key(facts) }
        }),
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Move)),
    ],
    limits: |escalation| {
        let within = escalation.r#move?.within.as_millis();
        Some(StepLimits { attempts: 2, cooldown: within, ..StepLimits::within(within) })
    },
    trigger: Some(|situation| {
        let Some(step) = situation.snapshot.policy.escalation.r#move else { return Vec::new() };
        let evidence = |target: &Target| find_unfit_machine(situation, target);
        situation.plan_due(Step::Move, evidence, |target, lost_for| plan_move(situation, step, target, lost_for))
    }),
    is_planned: true,
    moves_the_work: true,
    replaces_the_pod: true,
    timing: |action| action.r#move.as_ref().map(|of| Timing::new(of.within, of.clear)),
    stages: 2,
    describe: |action| {
        let MoveAction { node, method, .. } = action.r#move.as_ref()?;
        Some(match method {
            RestartMethod::Eviction => format!("the pod is evicted from node {node}"),
            RestartMethod::Delete => format!("the pod is deleted from node {node}, by force if it does not end"),
        })
    },
    write_settings: |steps, remediation| write_step(remediation, "move", steps.r#move.as_ref()),
    explain: |escalation| {
        let Some(MoveStep { after, within }) = escalation.r#move else { return Vec::new() };
        vec![
            format!("move: remove a silent pod from a machine that is lost for {after}, or cordoned"),
            format!("  fails unless the target is healthy again within {within}"),
        ]
    },
    ..StepSpec::BASE
};

fn is_eviction(facts: &Facts<'_>) -> bool {
    let Some(Plan::Ready(action)) = facts.target.plan_of(Step::Move) else { return false };
    action.r#move.as_ref().is_some_and(|action| action.method == RestartMethod::Eviction)
}

/// On a cordoned machine, a move is a restart: all that forbids one forbids it too.
fn could_not_be_restarted(facts: &Facts<'_>) -> Option<Blocked> {
    if !is_eviction(facts) {
        return None;
    }
    let is_about_the_machine = |guard| matches!(guard, Guard::NodeUnfit | Guard::Correlated | Guard::Withdrawn);
    all(facts, Step::Restart).into_iter().filter(|of| !is_about_the_machine(of.guard)).find_map(|of| of.held)
}

/// Whether its port has not even accepted a connection for a while. A hung process shows that its machine runs.
pub fn is_silent(target: &Target) -> bool {
    let mut silences = target.facts.health.grounds().filter(|of| of.signal == Some(Signal::Reachable));
    silences.next().is_some_and(|of| !of.clearing && !of.intermittent) && !target.answers.accepts_connections()
}

/// With the time for which the machine is lost; `None` if it is cordoned.
fn find_unfit_machine(situation: &Situation<'_>, target: &Target) -> Option<(String, Option<u64>)> {
    let (machine, node) =
        (situation.inspected(target, |inspection| &inspection.machine).ok()?, target.pod.machine());
    if let Some(since) = machine.lost_since {
        let evidence = format!("its Kubernetes node {node} is not ready, and the pod does not answer");
        return is_silent(target).then(|| (evidence, Some(situation.now.server.since(since))));
    }
    let health = &target.facts.health;
    let is_due = health.kind == HealthState::Unhealthy && !health.quarantined() && !target.pod.terminating;
    (machine.is_cordoned && is_due)
        .then(|| (format!("it is unhealthy, and its Kubernetes node {node} is cordoned"), None))
}

fn plan_move(
    situation: &Situation<'_>,
    step: MoveStep,
    target: &Target,
    lost_for: Option<u64>,
) -> Result<Action, Obstacle> {
    situation.require(Right::Move)?;
    if lost_for.is_some_and(|time| time < step.after.as_millis()) {
        return waits(format!("the machine may come back within move.after ({})", step.after));
    }
    if let Some(why) = explain_tie(&target.pod) {
        return impossible(why);
    }
    let machine = situation.inspected(target, |inspection| &inspection.machine)?;
    if let Some(claim) = &machine.local_claim {
        return impossible(format!(
            "only this machine can mount claim {claim}: repair it, or delete claim and pod"
        ));
    }
    // An eviction waits for the end of the pod. One on a lost machine may run beside its replacement.
    if lost_for.is_some() {
        if let Some(claim) = &machine.shared_claim {
            return impossible(format!(
                "several machines may write to claim {claim} at once: switch node {} off, then delete the pod by force",
                target.pod.machine()
            ));
        }
        if let Some(doubt) = situation.member(target).find_signing_doubt()
            && !situation.snapshot.policy.shared_slashing_protection
        {
            return impossible(doubt);
        }
        // Unlike the guard `NeverAnswered`, this needs no word of the kubelet, which is lost too.
        if !situation.scope.any_answered() {
            return impossible(
                "no pod of the policy has ever answered, so its silence shows nothing: check the port",
            );
        }
    }
    if is_zone_lost(situation, target) {
        return impossible(format!(
            "several machines of zone {} are lost, and no pod there works",
            target.pod.zone()
        ));
    }
    let action = MoveAction {
        node: target.pod.machine().into(),
        method: if lost_for.is_some() { RestartMethod::Delete } else { RestartMethod::Eviction },
        within: step.within,
        clear: Duration::from_millis(situation.snapshot.policy.clear_for()),
    };
    Ok(Action { r#move: Some(action), ..Action::default() })
}

/// Why the manifest of a pod keeps it on its machine.
pub(crate) fn explain_tie(pod: &crate::pod::PodView) -> Option<&'static str> {
    let is_daemon = pod.owner.as_ref().is_some_and(|owner| owner.kind == "DaemonSet");
    pod.details.tie_to_machine.or(is_daemon.then_some("a DaemonSet has one pod for each machine"))
}

/// Volumes cannot leave their zone, and a zone that is cut off still runs.
fn is_zone_lost(situation: &Situation<'_>, target: &Target) -> bool {
    let in_zone = || {
        situation
            .snapshot
            .targets
            .iter()
            .filter(|of| !of.pod.zone().is_empty() && of.pod.zone() == target.pod.zone())
    };
    let machines: BTreeSet<_> = in_zone().map(|of| of.pod.machine()).collect();
    machines.len() > 1 && in_zone().all(is_silent)
}
