//! The guards that let a node start. A download, a migration or a replay of blocks begins again after a restart.

use crate::{
    facts::{Blocked, Start},
    plan::{Facts, escalation},
    signal::{Signal, words::span},
};

pub(crate) fn pod_warms_up(facts: &Facts<'_>) -> Option<Blocked> {
    warms_up(facts, facts.live.pod.present()?.age, "the pod is new")
}

/// Counts from the end of the init containers, and again after a crash.
pub(crate) fn containers_warm_up(facts: &Facts<'_>) -> Option<Blocked> {
    pod_warms_up(facts).or_else(|| warms_up(facts, facts.target.running_for?, "its containers have just started"))
}

fn warms_up(facts: &Facts<'_>, age: u64, what: &str) -> Option<Blocked> {
    let left = facts.policy.limits.warm_up.checked_sub(age).filter(|left| *left > 0)?;
    Blocked::until(facts.now.mono.plus(left), format!("{what}, and may warm up for another {}", span(left)))
}

pub(crate) fn never_answered(facts: &Facts<'_>) -> Option<Blocked> {
    if silent_start(facts)? != Start::NoPodHasAnswered {
        return None;
    }
    Blocked::because(
        "no pod of the policy has answered since Mainstay began to watch it: check the port, that the node listens on the \
         pod's address, and NetworkPolicies; if the node hangs, delete the pod yourself, and keep any signing state",
    )
}

/// An init container that crashes again and again may need the job.
pub(crate) fn pod_is_pending(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.target.start != Start::Pending || facts.live.pod.is_in_crash_loop() || facts.target.by_hand {
        return None;
    }
    Blocked::because("the pod waits for a machine, an image or its init containers: see `kubectl describe pod`")
}

/// A start that a step would begin again, although the port is open. An operator who requests a step has looked at it.
pub(crate) fn slow_work(facts: &Facts<'_>) -> Option<Blocked> {
    match facts.target.start {
        _ if facts.target.by_hand => None,
        // No end is named: the next sign moves it.
        Start::Progresses(_) => {
            Blocked::because("its start shows progress, and a restart would begin that work again")
        }
        // It has failed before this start too, so the start is not the reason.
        Start::Unseen(_) if escalation::restarts_exhausted(facts).is_some() => None,
        Start::Unseen(Some(until)) => {
            Blocked::until(until, "it may still scan its chains, and a restart would begin that again")
        }
        Start::Unseen(None) => Blocked::because(
            "the node has shown no block since it started, and may migrate or replay data, which only its log shows: \
             delete the pod yourself if it is stuck, and keep any signing state",
        ),
        _ => None,
    }
}

pub(crate) fn node_starts(facts: &Facts<'_>) -> Option<Blocked> {
    slow_work(facts).or_else(|| awaits_answer(facts))
}

pub(crate) fn awaits_answer(facts: &Facts<'_>) -> Option<Blocked> {
    if let Start::JustOpened(until) = facts.target.start
        && !facts.target.by_hand
        && !facts.target.only_reconnects
    {
        return Blocked::until(until, "it has just opened its port, and may work soon");
    }
    if silent_start(facts) != Some(Start::NoAnswerYet) {
        return pod_is_pending(facts);
    }
    Blocked::because(
        "the node has not answered since it started, and may download, migrate or replay data: delete the pod yourself if \
         its log shows that it is stuck, and keep any signing state",
    )
}

/// The start of a target that does not answer. An operator who requests a step has looked at it.
fn silent_start(facts: &Facts<'_>) -> Option<Start> {
    // Blocks are missed and packets grow late long before its silence leads to a step.
    let is_a_silence = facts.target.health.critical().any(|finding| finding.signal == Some(Signal::Reachable))
        || facts.target.health.is_a_silence();
    (is_a_silence && !facts.target.by_hand).then_some(facts.target.start)
}
