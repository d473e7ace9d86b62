//! The guard that keeps the threshold of a quorum.

use crate::{
    plan::{Facts, ledger},
    snapshot::{Blocked, QuorumFacts},
};

pub(crate) fn threshold_holds(facts: &Facts<'_>) -> Option<Blocked> {
    let QuorumFacts { threshold, others } = facts.target.quorum?;
    let Some(threshold) = threshold else {
        return Blocked::because(
            "it may still take part in a quorum whose threshold is unknown: write guard.quorum, or delete the pod yourself and keep its signing state",
        );
    };
    // The polls show the end of another member only seconds after its step.
    let locks = facts.ledger.seats.iter().filter(|lock| {
        ledger::limits_others(lock) && lock.policy.uid == facts.policy.id.uid && lock.slot != facts.target.slot
    });
    let left = others.saturating_sub(locks.count().try_into().unwrap_or(u32::MAX));
    Blocked::because(format!("its quorum needs {threshold} members, and without it {left} would be known to take part: repair the other members first")).filter(|_| left < threshold)
}
