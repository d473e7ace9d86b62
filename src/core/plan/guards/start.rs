//! The guards that let a node start. A download, a migration or a replay of blocks begins again after a restart.

use crate::{
    health::Finding,
    plan::Facts,
    signal::{Signal, words::span},
    snapshot::{Blocked, PodFacts, Start},
};

pub(crate) fn pod_warms_up(facts: &Facts<'_>) -> Option<Blocked> {
    let PodFacts::Present(pod) = &facts.live.pod else { return None };
    warms_up(facts, pod.age, "the pod is new")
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
    let crashes = matches!(&facts.live.pod, PodFacts::Present(pod) if pod.crash_loop);
    if facts.target.start != Start::Pending || crashes || facts.target.by_hand {
        return None;
    }
    Blocked::because("the pod waits for a machine, an image or its init containers: see `kubectl describe pod`")
}

pub(crate) fn node_starts(facts: &Facts<'_>) -> Option<Blocked> {
    // No end is named: the next line moves it.
    if matches!(facts.target.start, Start::Progresses(_)) && !facts.target.by_hand {
        return Blocked::because("its log shows progress, and a restart would begin that work again");
    }
    if let Some(Start::JustOpened(until)) = silent_start(facts) {
        return Blocked::until(until, "the node has just opened its port, and may answer soon");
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
    // Its key misses blocks long before its silence leads to a step.
    let is_silent = |finding: &Finding| finding.signal == Some(Signal::Reachable);
    let health = &facts.target.health;
    let misses = health.firing().any(|finding| finding.signal == Some(Signal::LastSignedAge));
    let is_a_silence = health.is_a_silence() || (misses && health.critical().any(is_silent));
    (is_a_silence && !facts.target.by_hand).then_some(facts.target.start)
}
