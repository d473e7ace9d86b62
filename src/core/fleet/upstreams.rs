//! What allows `switchUpstream` a choice although no health has changed. Its policy must not wait for the next regular evaluation.

use super::Replica;
use crate::{
    plan::steps::switch_upstream::WAITS_FOR_PREFERRED,
    policy::Policy,
    signal::{Mono, Signal},
};

/// Whether its policy chooses an upstream, and it has had a new block and does not say that it syncs.
pub(super) fn may_serve(policy: &Policy, target: &Replica) -> bool {
    policy.escalation.switch_upstream.is_some()
        && !target.awaits_first_block(policy)
        && target.values.last_known(Signal::Syncing).all(|flag| flag.micros == 0)
}

/// Whether the wait for it as the preferred pod has ended in the last `within` milliseconds.
pub(super) fn has_wait_just_ended(policy: &Policy, target: &Replica, within: u64, now: Mono) -> bool {
    policy.escalation.switch_upstream.is_some() && {
        let began = target.past.work.map_or(target.first_seen, |health| health.since.max(target.first_seen));
        now.since(began).checked_sub(WAITS_FOR_PREFERRED).is_some_and(|overdue| overdue < within)
    }
}
