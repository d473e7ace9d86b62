//! Overload looks like a hang, and each pod that leaves its Services or restarts adds to the load of the rest. The pod that
//! left first shows which it is: an overloaded one recovers at once.

use crate::{facts::Blocked, health::HealthState, plan::Facts, plan::LARGE_POLICY};

/// A node that fails most requests for another reason rarely answers well for this long (milliseconds).
const RELIEVED_AFTER: u64 = 30_000;

/// Before a rule fires, a second pod leaves only if the first was not overloaded.
pub(super) fn suspected(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.target.health.kind == HealthState::Unhealthy {
        None
    } else if facts.fleet.relieved > 0 {
        Blocked::because(
            "another pod recovered when it left its Services, so the fleet may be overloaded: add replicas",
        )
    } else {
        // An overload does not spare most pods of a large fleet, as the loss of one zone of three does.
        let fleet = facts.fleet;
        awaits_first_pod(facts)
            .filter(|_| fleet.targets < LARGE_POLICY || 5 * fleet.healthy_others < 3 * fleet.targets)
    }
}

fn awaits_first_pod(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because("another pod has just left its Services: waiting to see whether it was only overloaded")
        .filter(|_| facts.fleet.just_left > 0)
}

/// No step helps a pod that shares an overload, however long that lasts. This spares none that does not answer at all.
pub(super) fn shared(facts: &Facts<'_>) -> Option<Blocked> {
    if !fails_like_the_others(facts) {
        return None;
    }
    if facts.fleet.overloaded {
        return Blocked::because(
            "the pods that serve answer only now and then, so they are overloaded: add replicas",
        );
    }
    awaits_first_pod(facts)
}

/// Whether a pod hangs that has answered only now and then before. It leaves its Services before a restart: under a heavy load,
/// a silence of minutes may be chance, and then ends without load.
pub(super) fn may_explain_silence(facts: &Facts<'_>) -> bool {
    let target = facts.target;
    let hangs = target.hung || (facts.fleet.overloaded && target.past.is_dead);
    target.health.kind == HealthState::Unhealthy && target.past.is_unreliable && hangs
}

/// Whether a pod that left its Services answers well without load, while the others fail under it. It does not have to
/// wait until it is healthy.
pub(in crate::plan) fn is_relieved(facts: &Facts<'_>) -> bool {
    let mut critical = facts.target.health.critical();
    fails_like_the_others(facts)
        && critical.all(|finding| finding.clearing && facts.now.mono.since(finding.observed_at) >= RELIEVED_AFTER)
}

/// Whether the target answers now and then and has no other fault, and at least half of several targets fail.
fn fails_like_the_others(facts: &Facts<'_>) -> bool {
    let failing = facts.fleet.suspect + facts.fleet.unhealthy;
    facts.target.health.is_intermittent() && failing >= 2 && 2 * failing >= facts.fleet.targets
}
