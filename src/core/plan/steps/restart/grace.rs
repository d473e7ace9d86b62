//! How long a pod gets to end. One that shows any sign of life may be writing its state, and a long write can look like a hang.

use mainstay_resources::RestartCost;

use crate::{
    fleet::{Member, Scope},
    pod::{DEFAULT_GRACE, PodView, is_labelled_as_signer},
    policy::{Policy, Step},
    signal::{Fault, Signal},
};

/// Milliseconds.
const SILENT_FOR: u64 = 120_000;
/// The seconds that a hung process gets if a kill loses nothing. One that only paused can still end by itself.
pub const SHORT_GRACE: u64 = 5;

/// In seconds; `None` if the pod keeps its own. That is the period of all containers, and each may have a policy of its own.
pub fn find_grace(target: Member<'_>, step: Step) -> Option<u32> {
    let (Scope { fleet, policy, now, .. }, pod) = (target.scope, &target.pod);
    // A signer needs its time to seal its term, and admission has checked that of a member.
    if target.is_in_group() || is_labelled_as_signer(&pod.labels) {
        return None;
    }
    let mut all = fleet.members_of(&target.uid, now);
    let full = all.clone().filter_map(find_needed_grace).fold(pod.grace, u64::max);
    let restart = policy.escalation.restart.filter(|_| step == Step::Restart && all.all(is_lifeless));
    let short = restart.and_then(|restart| {
        let by_default = || (target.has_short_wait() && is_kill_safe(policy, pod)).then_some(SHORT_GRACE);
        restart.grace_if_hung.map(|grace| grace / 1_000).or_else(by_default)
    });
    let grace = short.map_or(full, |short| short.min(full));
    u32::try_from(grace).ok().filter(|_| grace != pod.grace)
}

/// It has to hang: a closed port may be that of a process which shuts down or starts.
fn is_lifeless(target: Member<'_>) -> bool {
    let is_long = |since| target.has_short_wait() || target.now().since(since) >= SILENT_FOR;
    target.policy().escalation.failover.is_none()
        && target.answers.hung_since.is_some_and(is_long)
        && target.values.last_known(Signal::Reachable).all(|port| port.micros == 0 && is_long(port.since))
        && !target.still_signs(&target)
}

/// What its database needs, whatever the pod has. A hung node that writes each block as it commits it has no state in memory to
/// save, so it keeps its own period if its work is lost meanwhile, or if its owner has chosen a short one.
fn find_needed_grace(target: Member<'_>) -> Option<u64> {
    let Scope { entry, policy, .. } = target.scope;
    let has_nothing_to_save =
        policy.restart_cost() != RestartCost::High && target.values.fault == Some(Fault::Hung);
    let can_wait = policy.serves_clients() && entry.targets.len() > 1 && target.pod.grace >= DEFAULT_GRACE;
    policy.find_needed_grace().filter(|_| can_wait || !has_nothing_to_save)
}

/// Nothing is known of what other containers write, or of what a hook does.
fn is_kill_safe(policy: &Policy, pod: &PodView) -> bool {
    let own = policy.node_container(pod).map(|container| &container.name);
    let mut containers = pod.details.containers.iter();
    policy.is_kill_safe()
        && !pod.details.setup.restart.kill_may_harm
        && containers.all(|of| !of.has_stop_hook && (Some(&of.name) == own || !of.stores_data))
}
