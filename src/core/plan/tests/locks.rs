//! Restarts that pass a concurrency lock, or spend no budget.

use super::ask;
use crate::plan::{
    Guard, Step,
    ledger::{self, Allowance, Ask},
    testing::{facts, remediation},
};

#[test]
fn only_the_lock_of_an_outranked_restart_is_passed() {
    let given = facts();
    let held =
        ledger::take(&given.ledger, &Ask { slot: "other", ..ask(&given, Step::Restart, "first", 1) }).unwrap();
    let pass = |uid| {
        let allowance = Allowance { outranks: &[remediation(uid).uid], ..Allowance::default() };
        ledger::take(&held, &Ask { allowance, ..ask(&given, Step::Restart, "second", 1) })
    };
    assert_eq!(pass("unrelated").unwrap_err().guard, Guard::MaxConcurrent);
    let taken = pass("first").unwrap();
    assert_eq!((taken.seats.len(), taken.actions.len()), (2, 2));
}

#[test]
fn restart_that_only_reconnects_needs_a_lock_and_spends_nothing() {
    let given = facts();
    let reconnect = |uid| Ask {
        allowance: Allowance { is_free: true, ..Allowance::default() },
        ..ask(&given, Step::Restart, uid, 1)
    };
    let held = ledger::take(&given.ledger, &reconnect("first")).unwrap();
    assert_eq!(ledger::take(&held, &reconnect("second")).unwrap_err().guard, Guard::MaxConcurrent);
    let released = ledger::release(&held, &reconnect("first").claim(), true, true);
    assert!(
        released.actions.is_empty() && released.slots.iter().all(|slot| slot.restarts == 0 && !slot.exhausted)
    );
}
