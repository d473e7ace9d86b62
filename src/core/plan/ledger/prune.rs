//! Keeps the ledger small: entries that no limit is based on are removed, and if that is not enough, the step is refused.

use mainstay_resources::{ActionRecord, NetworkLedgerSpec, SlotRecord};

use super::{
    Ask, HOUR, LONGEST,
    attempts::{attempts, last_step_at},
    budget::{CEILING_OF_POLICY, stands_for},
};
use crate::{plan::Step, signal::Server};

/// The largest ledger as JSON (bytes): 64 KiB, less what the metadata of the object needs.
const MOST_BYTES: usize = 60 * 1024;
/// The most entries of each list, as in the schema.
const MOST_LOCKS: usize = 64;
pub(super) const MOST_ACTIONS: usize = 256;
pub(super) const MOST_SLOTS: usize = 256;

/// The limits of a preset grow with its pods. With more actions than these, it leaves a quarter of the ledger to other policies.
const FEW_ACTIONS: usize = 8;

/// Removes entries that no limit is based on, and no more than necessary. Returns whether the ledger fits.
pub(super) fn forget(ledger: &mut NetworkLedgerSpec, ask: &Ask<'_>) -> bool {
    // A limit of a later version may be based on any entry.
    if ledger.later_field().is_some() {
        return fits(ledger, 4);
    }
    // The budget windows of other policies are unknown, so that the longest possible one counts. At least one hour, because
    // an action also identifies a remediation that asks twice.
    let of_network = ask.network_budget.iter().map(|limit| limit.per).max().unwrap_or(0);
    let own = ask.policy.longest_budget().max(of_network).max(HOUR);
    let NetworkLedgerSpec { actions, seats, .. } = &mut *ledger;
    actions.retain(|action| {
        let window = if action.policy == ask.policy.id.uid { own } else { LONGEST };
        let locked = || seats.iter().any(|lock| lock.remediation.uid == action.remediation);
        ask.now.since(Server(action.at)) < window || locked()
    });
    let is_own = |policy: &String| *policy == ask.policy.id.uid;
    let has_many = ledger.actions.iter().filter(|action| is_own(&action.policy)).count() > FEW_ACTIONS;
    let quarters = if has_many && !ask.allowance.is_dead && ask.spends_budget() && !ask.policy.written.budget {
        3
    } else {
        4
    };
    // The presets count for a day, and none of their limits keeps a dead process dead.
    let is_spare = |policy: &String, at: Server| {
        ask.allowance.limited_policies.is_some_and(|limited| !limited.contains(policy))
            && (ask.allowance.is_dead || ask.now.since(at) >= CEILING_OF_POLICY.per)
            && !ask.simulated
    };
    while !fits(ledger, quarters) {
        let idle = |record: &SlotRecord| {
            Step::ALL.into_iter().all(|step| attempts(record, step) == 0) && !record.paged && !record.exhausted
        };
        let over = |record: &SlotRecord| ask.now.since(last_step_at(record)) >= LONGEST;
        let is_asking = |record: &SlotRecord| record.policy == ask.policy.id.uid && record.slot == ask.slot;
        let held = |record: &SlotRecord| {
            ledger.seats.iter().any(|lock| lock.policy.uid == record.policy && lock.slot == record.slot)
        };
        // The re-routings of a large outage must leave room for restarts. One too many of them can be undone.
        let only_rerouted =
            |record: &SlotRecord| !ask.simulated && idle(&SlotRecord { reroutes: 0, ..record.clone() });
        // Its next fault would give those restarts back.
        let was_helped = |record: &SlotRecord| {
            let (written, slot) = (ask.policy.written, stands_for(&record.slot));
            let mut own = ledger.actions.iter().filter(|action| is_own(&action.policy) && action.slot == slot);
            is_own(&record.policy)
                && !(written.attempts || written.cooldown)
                && only_rerouted(&SlotRecord { restarts: 0, ..record.clone() })
                && ask.allowance.results.is_some()
                && own.all(|action| !ask.allowance.counts(action))
        };
        let only_restarted = |record: &SlotRecord| {
            is_spare(&record.policy, last_step_at(record))
                && only_rerouted(&SlotRecord { restarts: 0, paged: false, ..record.clone() })
        };
        let is_spare_action = |action: &ActionRecord| {
            is_spare(&action.policy, Server(action.at))
                && ask.now.since(Server(action.at)) >= of_network
                && ledger.seats.iter().all(|lock| lock.remediation.uid != action.remediation)
        };
        let forgettable = (0..ledger.slots.len()).filter(|index| {
            let record = &ledger.slots[*index];
            (idle(record) || over(record) || only_rerouted(record) || was_helped(record) || only_restarted(record))
                && !is_asking(record)
                && !held(record)
        });
        let rank = |record: &SlotRecord| (!idle(record) && !over(record), record.last_at);
        let record = forgettable.min_by_key(|index| rank(&ledger.slots[*index]));
        let lacks_records = record.is_none() || !is_within(ledger.actions.len(), MOST_ACTIONS, quarters);
        if let Some(index) = ledger.actions.iter().position(is_spare_action).filter(|_| lacks_records) {
            ledger.actions.remove(index);
        } else if let Some(index) = record {
            ledger.slots.remove(index);
        } else if ask.simulated || !forget_simulated(ledger) {
            return false;
        }
    }
    true
}

/// Dry runs make room for real steps, never the reverse.
fn forget_simulated(ledger: &mut NetworkLedgerSpec) -> bool {
    let before = ledger.slots.len() + ledger.actions.len();
    ledger.actions.retain(|action| !action.simulated);
    ledger.slots.retain(|record| !record.simulated);
    ledger.slots.len() + ledger.actions.len() < before
}

/// Whether it fits into so many quarters of its room.
fn fits(ledger: &NetworkLedgerSpec, quarters: usize) -> bool {
    ledger.seats.len() <= MOST_LOCKS
        && is_within(ledger.actions.len(), MOST_ACTIONS, quarters)
        && is_within(ledger.slots.len(), MOST_SLOTS, quarters)
        && serde_json::to_vec(ledger).is_ok_and(|json| is_within(json.len(), MOST_BYTES, quarters))
}

const fn is_within(used: usize, most: usize, quarters: usize) -> bool {
    4 * used <= quarters * most
}
