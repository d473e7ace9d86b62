//! Concurrency locks: which remediations may be acting now.

use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, OtherFields, RemediationRef};

use super::Allowance;
use crate::{plan::Step, policy::Policy, signal::Server};

/// Siblings fill up together, and the ledger must keep room for other locks.
const MOST_RESIZES: usize = 8;
/// Of all namespaces, for the same room.
const MOST_RESYNCS: usize = 32;
const MOST_ROTATIONS: usize = 32;
/// Restarts after a trial, on one network.
pub const MOST_TOGETHER: u32 = 24;

/// A volume may take half an hour to grow, for which no restart or failover can wait.
pub fn holds_its_slot(lock: &LedgerSeat) -> bool {
    !Step::of_lock(lock).is_some_and(Step::resizes)
}

/// Whether a lock counts against `maxConcurrent`. A restart that is verified for minutes must not keep a lagging node in its
/// Services. A resync takes hours, and its replica was down before.
pub fn limits_others(lock: &LedgerSeat) -> bool {
    lock.step.disrupts() && Step::of_lock(lock) != Some(Step::Resync)
}

pub fn resize_refused(ledger: &NetworkLedgerSpec, policy: &Policy, slot: &str, step: Step) -> Option<String> {
    let resizes = || ledger.seats.iter().filter(|lock| !holds_its_slot(lock));
    let is_same = |lock: &LedgerSeat| {
        lock.policy.namespace == policy.id.namespace && lock.slot == slot && Step::of_lock(lock) == Some(step)
    };
    if resizes().any(is_same) {
        return Some(format!("the {} of {slot} is in progress", step.spec().words.noun));
    }
    (resizes().count() >= MOST_RESIZES).then(|| format!("{MOST_RESIZES} resizes are in progress on the network"))
}

/// One at a time in each namespace, so that a false cause costs a team the data of one node, and no team waits for another.
pub fn resync_refused(
    ledger: &NetworkLedgerSpec,
    policy: &Policy,
    network_max: u32,
    slot: &str,
) -> Option<String> {
    let resyncs = || ledger.seats.iter().filter(|lock| Step::of_lock(lock) == Some(Step::Resync));
    let other = resyncs().find(|lock| lock.policy.namespace == policy.id.namespace);
    slot_is_locked(ledger, policy, slot)
        .or_else(|| {
            other
                .map(|other| format!("{} is being resynced, and a namespace has one resync at a time", other.slot))
        })
        .or_else(|| {
            (resyncs().count() >= MOST_RESYNCS)
                .then(|| format!("{MOST_RESYNCS} resyncs are in progress on the network"))
        })
        .or_else(|| (policy.limits.max_concurrent.min(network_max) == 0).then(|| "maxConcurrent is 0".to_owned()))
}

/// A slot is locked for all policies of its namespace.
pub fn slot_is_locked(ledger: &NetworkLedgerSpec, policy: &Policy, slot: &str) -> Option<String> {
    find_lock_of_slot(ledger.seats.iter(), policy, slot)
}

fn find_lock_of_slot<'a>(
    mut locks: impl Iterator<Item = &'a LedgerSeat>,
    policy: &Policy,
    slot: &str,
) -> Option<String> {
    let is_locked = locks
        .any(|lock| holds_its_slot(lock) && lock.policy.namespace == policy.id.namespace && lock.slot == slot);
    is_locked.then(|| format!("another remediation of {slot} is in progress"))
}

/// Why a slot gets no concurrency lock.
pub fn lock_refused(
    ledger: &NetworkLedgerSpec,
    policy: &Policy,
    network_max: u32,
    slot: &str,
    allowance: &Allowance<'_>,
) -> Option<String> {
    let is_own = |lock: &LedgerSeat| lock.policy.uid == policy.id.uid;
    // A member whose restart is still verified may be the active signer again, and fail.
    let is_passed = |lock: &LedgerSeat| {
        allowance.is_failover && is_own(lock) && lock.slot == slot && Step::of_lock(lock) == Some(Step::Restart)
    };
    let locks = || ledger.seats.iter().filter(|lock| !is_passed(lock));
    if let Some(why) = find_lock_of_slot(locks(), policy, slot) {
        return Some(why);
    }
    let disruptive = || locks().filter(|lock| limits_others(lock));
    let is_awaited = |lock: &&LedgerSeat| !allowance.outranks.contains(&lock.remediation.uid);
    let refuse = |who: &str, most: u32, locks: Vec<&LedgerSeat>| {
        (locks.len() >= usize::try_from(most).unwrap_or(usize::MAX))
            .then(|| format!("the {who} allows {most} at a time: {}", acting(locks.into_iter())))
    };
    let (most, is_written) = (policy.limits.max_concurrent, policy.written.max_concurrent);
    let counts = |lock: &&LedgerSeat| is_own(lock) && (is_written || (!allowance.goes_ahead && is_awaited(lock)));
    refuse("policy", most, disruptive().filter(counts).collect()).or_else(|| match allowance {
        Allowance { goes_ahead: false, .. } | Allowance { is_bound_by_network: true, .. } => {
            refuse("network", network_max, disruptive().filter(is_awaited).collect())
        }
        Allowance { is_failover: true, .. } => None,
        Allowance { .. } => refuse("network", MOST_TOGETHER, disruptive().collect()),
    })
}

/// Why no change of rotation may begin: the slot is locked, or the endpoints of one of its Services are changing. Before the
/// Services are known, any change by the same policy counts.
pub fn rotation_refused(
    ledger: &NetworkLedgerSpec,
    policy: &Policy,
    slot: &str,
    services: &[String],
) -> Option<String> {
    let here = || ledger.seats.iter().filter(|lock| lock.policy.namespace == policy.id.namespace);
    // The pod that a restart has created may catch up or fail for minutes, and must not serve meanwhile.
    let is_own_restart = |lock: &LedgerSeat| {
        Step::of_lock(lock).is_some_and(|step| step.spec().replaces_the_pod) && lock.policy.uid == policy.id.uid
    };
    if here().any(|lock| lock.slot == slot && holds_its_slot(lock) && !is_own_restart(lock)) {
        return Some(format!("another remediation of {slot} is in progress"));
    }
    if ledger.seats.iter().filter(|lock| Step::of_lock(lock).is_some_and(Step::is_a_rotation)).count()
        >= MOST_ROTATIONS
    {
        return Some(format!("{MOST_ROTATIONS} changes of rotation are in progress on the network"));
    }
    let shares = |lock: &&LedgerSeat| {
        lock.policy.uid == policy.id.uid || lock.services.iter().any(|service| services.contains(service))
    };
    let other = here().filter(|lock| Step::of_lock(lock).is_some_and(Step::is_a_rotation)).find(shares)?;
    Some(format!("the endpoints of its Services are already changing for {}", other.slot))
}

/// The lock that a step will take, for decisions that are made before it does. An alert takes none.
pub fn expected(policy: &Policy, slot: &str, step: Step, remediation: RemediationRef) -> Option<LedgerSeat> {
    let (step, name) = step.lock()?;
    Some(LedgerSeat {
        slot: slot.to_owned(),
        remediation,
        policy: policy.id.clone(),
        since: 0,
        deadline: 0,
        previous_at: 0,
        step,
        step_name: name.to_owned(),
        services: Vec::new(),
        other: OtherFields::default(),
    })
}

/// Locks that may be orphaned: their deadline has passed, or their remediation seems to have ended. The caller confirms that
/// by a live read before it releases them.
///
/// The end of a remediation alone does not release a lock: one replica may withdraw it just before another takes the lock
/// for it, and then no process returns it.
pub fn doubtful<'a>(
    ledger: &'a NetworkLedgerSpec,
    now: Server,
    ended: impl Fn(&RemediationRef) -> bool + 'a,
) -> impl Iterator<Item = &'a LedgerSeat> {
    ledger.seats.iter().filter(move |lock| now > Server(lock.deadline) || ended(&lock.remediation))
}

fn acting<'a>(seats: impl Iterator<Item = &'a LedgerSeat>) -> String {
    let slots: Vec<_> = seats.map(|lock| lock.slot.as_str()).collect();
    if slots.is_empty() {
        "no step is allowed".into()
    } else {
        format!("a remediation of {} is in progress", slots.join(", "))
    }
}
