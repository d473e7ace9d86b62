//! The ledger of one network as pure functions: its concurrency locks, recent actions and attempts.
//!
//! Each function takes the ledger as read and returns what to write by compare-and-swap; on a conflict, the caller reads and
//! decides again. All are idempotent by the uid of the remediation, so that a call with an unknown outcome can be repeated.

mod allowance;
mod attempts;
pub(super) mod budget;
mod clamp_times;
mod concurrency_locks;
pub mod ownership;
mod prune;

use budget::{Spending, stands_for};
use mainstay_resources::{ActionRecord, LedgerSeat, NetworkLedgerSpec, OtherFields, RemediationRef, SlotRecord};
use prune::{MOST_ACTIONS, MOST_SLOTS, forget};

use super::{Guard, Step};
use crate::{
    plan::steps::Class,
    policy::{BudgetLimit, Policy, RerouteStep},
    signal::Server,
};

pub use allowance::Allowance;
pub use attempts::{
    PAUSES_OF_DEAD_PROCESS, Tries, attempts, begin_incident, give_back_restarts, in_this_incident, rerouted_enough,
};
pub use budget::{CEILING_OF_POLICY, CEILING_OF_REPLICA, inherit_actions};
pub use clamp_times::settled;
pub use concurrency_locks::MOST_TOGETHER;

pub use crate::policy::LONGEST;

pub use concurrency_locks::{
    doubtful, expected, holds_its_slot, limits_others, lock_refused, resize_refused, resync_refused,
    rotation_refused, slot_is_locked,
};

/// The most Services that a concurrency lock names, as in the schema.
const MOST_SERVICES: usize = 16;
pub(super) const HOUR: u64 = 3_600_000;

/// What a remediation takes from the ledger.
#[derive(Clone, Debug)]
pub struct Ask<'a> {
    /// This installation, as `namespace/name`.
    pub installation: &'a str,
    pub policy: &'a Policy,
    /// The limit of concurrent disruptive steps on the network.
    pub network_max: u32,
    pub network_budget: &'a [BudgetLimit],
    pub remediation: RemediationRef,
    pub slot: &'a str,
    pub attempt: i32,
    pub step: Step,
    /// For a change of rotation, the Services whose endpoints change.
    pub services: Vec<String>,
    /// Whether the step is a dry run.
    pub simulated: bool,
    pub allowance: Allowance<'a>,
    /// When the last health of the slot began, if it lasted long enough to end an incident.
    pub long_health: Option<Server>,
    /// When the remediation should have ended.
    pub deadline: Server,
    /// By the API server's clock.
    pub now: Server,
}

/// What a remediation may have taken from the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Claim<'a> {
    /// Uid of the remediation.
    pub remediation: &'a str,
    /// Uid of the policy.
    pub policy: &'a str,
    pub slot: &'a str,
    pub attempt: i32,
    pub step: Step,
    /// When the act was accepted, as far as the journal knows.
    pub acted_at: Option<Server>,
}

/// The ledger refuses a step.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct Refused {
    pub guard: Guard,
    pub why: String,
}

/// Takes a concurrency lock, the budget and the attempt in one write. Alerts and dry runs take no lock and are only
/// recorded.
pub fn take(ledger: &NetworkLedgerSpec, ask: &Ask<'_>) -> Result<NetworkLedgerSpec, Refused> {
    if let Some(mine) = ledger.actions.iter().find(|action| action.remediation == ask.remediation.uid) {
        if mine.simulated == ask.simulated {
            return Ok(ledger.clone());
        }
        // A dry run holds no lock and a real step is no dry run: after a change of mode the remediation begins again.
        let why = "the mode changed after this step was recorded";
        return Err(Refused { guard: Guard::Mode, why: why.into() });
    }
    if ledger.seats.iter().any(|lock| lock.remediation.uid == ask.remediation.uid) && !ask.simulated {
        return Ok(ledger.clone());
    }
    // An alert changes no pod, so it cannot exceed an unknown limit.
    if let Some(why) = written_later(ledger).filter(|_| ask.step != Step::Page) {
        return Err(Refused { guard: Guard::OldSchema, why });
    }
    let claimed = ownership::claim(ledger, ask.installation, ask.now);
    let mut next = claimed.map_err(|why| Refused { guard: Guard::Conflict, why })?;
    let before = record(ledger, &ask.policy.id.uid, ask.slot, ask.simulated);
    let previous_at = attempts::last_at(&before, ask.step);
    let record = in_this_incident(before, ask.long_health, ask.now);
    let mut record = give_back_restarts(record, ask.policy, ask.allowance.long_work_at, ask.now);
    let refused = match ask.step.class() {
        Class::Disruption if ask.allowance.is_free => disruption_refused(ledger, ask),
        Class::Disruption => attempt_refused(ask, &record).or_else(|| disruption_refused(ledger, ask)),
        Class::Request | Class::Resize => attempt_refused(ask, &record).or_else(|| request_refused(ledger, ask)),
        Class::Image => None,
        Class::Rotation => turn_refused(ledger, ask, &record),
        Class::Alert => page_refused(ask, &record),
    };
    if let Some(refused) = refused {
        return Err(refused);
    }

    // A repeated dry run counts once.
    let again = ask.simulated && record.attempt == ask.attempt;
    record.attempt = record.attempt.max(ask.attempt);
    if let Some(lock) =
        expected(ask.policy, ask.slot, ask.step, ask.remediation.clone()).filter(|_| !ask.simulated)
    {
        let services = ask.services.iter().take(MOST_SERVICES).cloned().collect();
        next.seats.push(LedgerSeat { since: ask.now.0, deadline: ask.deadline.0, previous_at, services, ..lock });
    }
    // Without a lock, nothing would show that a repeated request has been counted.
    if ask.simulated || !(ask.step.changes_the_image() || ask.allowance.is_free) {
        attempts::count(&mut record, ask.step, i32::from(!again || ask.step.spends_budget()), ask.now.0);
    }
    match ask.step.class() {
        Class::Disruption if ask.spends_budget() => next.actions.push(ActionRecord {
            policy: ask.policy.id.uid.clone(),
            remediation: ask.remediation.uid.clone(),
            slot: stands_for(ask.slot),
            at: ask.now.0,
            simulated: ask.simulated,
            other: OtherFields::default(),
        }),
        Class::Alert => (record.last_at, record.paged) = (ask.now.0, true),
        Class::Rotation | Class::Request | Class::Resize | Class::Image | Class::Disruption => {}
    }
    put_record(&mut next, record);
    if forget(&mut next, ask) {
        Ok(next)
    } else {
        // Removing an entry that a limit is based on would loosen that limit.
        let why = "the ledger of the network is full of steps that limits still count: shorten the budgets of its policies";
        Err(Refused { guard: Guard::LedgerFull, why: why.into() })
    }
}

fn attempt_refused(ask: &Ask<'_>, record: &SlotRecord) -> Option<Refused> {
    let tries = Tries::of(ask.step, &ask.policy.escalation, record)?.relax(ask.policy, &ask.allowance);
    let step = ask.step.name();
    if tries.used_up() {
        return Some(Refused { guard: Guard::Exhausted, why: format!("no {step} is left in this incident") });
    }
    let why = format!("the cooldown after the last {step} is not over");
    let rests = tries.rests_until().is_some_and(|end| end > ask.now);
    rests.then_some(Refused { guard: Guard::Cooldown, why })
}

fn request_refused(ledger: &NetworkLedgerSpec, ask: &Ask<'_>) -> Option<Refused> {
    let why = if ask.step.resizes() {
        resize_refused(ledger, ask.policy, ask.slot, ask.step)
    } else {
        slot_is_locked(ledger, ask.policy, ask.slot)
    };
    why.filter(|_| !ask.simulated).map(|why| Refused { guard: Guard::MaxConcurrent, why })
}

fn disruption_refused(ledger: &NetworkLedgerSpec, ask: &Ask<'_>) -> Option<Refused> {
    let refuse = |guard, why: String| Some(Refused { guard, why });
    let spending = Spending {
        ledger,
        policy: ask.policy,
        of_network: ask.network_budget,
        slot: ask.slot,
        simulated: ask.simulated,
        allowance: ask.allowance,
    };
    if let Some(spent) = spending.used_up(ask.now).filter(|_| ask.spends_budget()) {
        return refuse(Guard::Budget, spent.why);
    }
    if let Some(storm) = spending.storm(ask.now).filter(|_| ask.spends_budget()) {
        return refuse(Guard::Storm, storm.why);
    }
    if ask.simulated {
        return None;
    }
    let why = if ask.step == Step::Resync {
        resync_refused(ledger, ask.policy, ask.network_max, ask.slot)
    } else {
        lock_refused(ledger, ask.policy, ask.network_max, ask.slot, &ask.allowance)
    };
    why.map(|why| Refused { guard: Guard::MaxConcurrent, why })
}

/// A change of rotation disrupts no pod and counts against no budget. It is limited per incident, and to one at a time in
/// each Service.
fn turn_refused(ledger: &NetworkLedgerSpec, ask: &Ask<'_>, record: &SlotRecord) -> Option<Refused> {
    let spent = |step: RerouteStep| rerouted_enough(record, &step) && record.attempt != ask.attempt;
    if ask.step == Step::Reroute && ask.policy.escalation.reroute.is_some_and(spent) {
        let why = "no re-routing is left in this incident".into();
        return Some(Refused { guard: Guard::Exhausted, why });
    }
    if ask.simulated {
        return None;
    }
    rotation_refused(ledger, ask.policy, ask.slot, &ask.services)
        .map(|why| Refused { guard: Guard::MaxConcurrent, why })
}

/// One alert per incident. The remediation that sent it may ask again after a lost answer.
fn page_refused(ask: &Ask<'_>, record: &SlotRecord) -> Option<Refused> {
    let by_another = record.paged && record.attempt != ask.attempt;
    by_another
        .then(|| Refused { guard: Guard::Exhausted, why: "an alert was already sent in this incident".into() })
}

/// Why no action begins on a ledger that a later version has written: an unknown field may stand for a limit.
pub fn written_later(ledger: &NetworkLedgerSpec) -> Option<String> {
    let field = ledger.later_field()?;
    Some(format!(
        "a later version of Mainstay has written the field {field} into the ledger of the network: upgrade Mainstay, or \
         remove the field from the NetworkLedger"
    ))
}

/// The ledger with what it had before the cluster was restored from a backup. Without its last actions, budgets and cooldowns
/// would allow them again.
pub fn after_restore(known: &NetworkLedgerSpec, found: &NetworkLedgerSpec) -> NetworkLedgerSpec {
    let mut next = found.clone();
    for slot in &known.slots {
        if slot.attempt > record(found, &slot.policy, &slot.slot, slot.simulated).attempt {
            put_record(&mut next, slot.clone());
        }
    }
    let lost = |action: &&ActionRecord| !found.actions.iter().any(|of| of.remediation == action.remediation);
    next.actions.extend(known.actions.iter().filter(lost).cloned());
    next.actions.sort_by_key(|action| action.at);
    // The definition allows no more.
    next.actions.drain(..next.actions.len().saturating_sub(MOST_ACTIONS));
    next.slots.truncate(MOST_SLOTS);
    next
}

/// Returns what a remediation took. If `acted` is false, nothing was done, and the budget and the attempt, or the alert, are
/// returned too. `exhausted` ends the attempts of this incident.
///
/// An action counts from when it was done, which may be later than when its lock was taken; otherwise windows and cooldowns
/// would be too short.
///
/// The attempt number is not returned, because it is part of an existing name. An incident that long health has ended stays
/// ended.
pub fn release(ledger: &NetworkLedgerSpec, claim: &Claim<'_>, acted: bool, exhausted: bool) -> NetworkLedgerSpec {
    let mut next = ledger.clone();
    let lock = next.seats.iter().position(|lock| lock.remediation.uid == claim.remediation);
    let lock = lock.map(|index| next.seats.remove(index));
    let action = next.actions.iter().position(|action| action.remediation == claim.remediation);
    let of_slot = |record: &&mut SlotRecord, simulated: bool| {
        record.policy == claim.policy && record.slot == claim.slot && record.simulated == simulated
    };
    if let Some(lock) = lock {
        if let Some(record) = next.slots.iter_mut().find(|record| of_slot(record, false)) {
            let was_free = action.is_none() && Step::of_lock(&lock) == Some(Step::Restart);
            if let Some(step) = Step::of_lock(&lock).filter(|_| !acted && !was_free) {
                attempts::count(record, step, -1, lock.previous_at);
            }
            if let Some(at) = claim.acted_at.filter(|_| acted && lock.step.disrupts() && !was_free) {
                record.last_at = record.last_at.max(at.0);
            }
            record.exhausted |= exhausted && !was_free;
        }
        if let (Some(at), Some(index)) = (claim.acted_at.filter(|_| acted), action) {
            next.actions[index].at = next.actions[index].at.max(at.0);
        }
        if !acted && let Some(index) = action {
            next.actions.remove(index);
        }
    } else if acted {
        // The budget stays spent. A process of an earlier release may have given the lock to another remediation.
        if let Some(record) = next.slots.iter_mut().find(|record| of_slot(record, false) && record.restarts > 0) {
            record.exhausted |= exhausted && action.is_some();
        }
    } else if let Some(index) = action.filter(|index| next.actions[*index].simulated) {
        next.actions.remove(index);
        // The time of the step before is no longer known, so that the cooldown of the dry run stays.
        if let Some(record) = next.slots.iter_mut().find(|record| of_slot(record, true)) {
            attempts::count(record, claim.step, -1, record.last_at);
        }
    } else if claim.step == Step::Page {
        // The attempt number distinguishes this alert from a later one, which must stay recorded.
        let mine = |record: &SlotRecord| {
            record.policy == claim.policy && record.slot == claim.slot && record.attempt == claim.attempt
        };
        next.slots.iter_mut().filter(|record| mine(record)).for_each(|record| record.paged = false);
    }
    next
}

/// What was tried on a slot; a fresh record if there is none.
pub fn record(ledger: &NetworkLedgerSpec, policy: &str, slot: &str, simulated: bool) -> SlotRecord {
    let known = ledger
        .slots
        .iter()
        .find(|record| record.policy == policy && record.slot == slot && record.simulated == simulated);
    known.cloned().unwrap_or_else(|| SlotRecord {
        policy: policy.to_owned(),
        slot: slot.to_owned(),
        simulated,
        attempt: 0,
        restarts: 0,
        reroutes: 0,
        jobs: 0,
        failovers: 0,
        steps: std::collections::BTreeMap::new(),
        paged: false,
        exhausted: false,
        last_at: 0,
        other: OtherFields::default(),
    })
}

/// Formats a time span in milliseconds.
pub fn span(millis: u64) -> String {
    mainstay_resources::Duration::from_millis(millis).to_string()
}

fn put_record(ledger: &mut NetworkLedgerSpec, record: SlotRecord) {
    let same = |known: &SlotRecord| {
        known.policy == record.policy && known.slot == record.slot && known.simulated == record.simulated
    };
    match ledger.slots.iter().position(same) {
        Some(index) => ledger.slots[index] = record,
        None => ledger.slots.push(record),
    }
}

impl<'a> Ask<'a> {
    fn spends_budget(&self) -> bool {
        self.step.spends_budget() && !self.allowance.is_free
    }

    /// What this request takes, so that it can be returned.
    pub fn claim(&'a self) -> Claim<'a> {
        Claim {
            remediation: &self.remediation.uid,
            policy: &self.policy.id.uid,
            slot: self.slot,
            attempt: self.attempt,
            step: self.step,
            acted_at: None,
        }
    }
}

impl<'a> Claim<'a> {
    /// What an orphaned lock was taken for. Alerts take none.
    pub fn of(lock: &'a LedgerSeat) -> Self {
        Self {
            remediation: &lock.remediation.uid,
            policy: &lock.policy.uid,
            slot: &lock.slot,
            attempt: 0,
            // Releasing a lock goes by the lock itself, so a step of a later version may count as any.
            step: Step::of_lock(lock).unwrap_or(Step::Restart),
            acted_at: None,
        }
    }
}
