//! Restarts that take over a concurrency lock, or spend no budget.

use super::ask;
use crate::{
    plan::{
        Guard, Step,
        ledger::{self, Ask},
        testing::{SERVER, facts, remediation},
    },
    signal::Server,
};

#[test]
fn only_the_lock_of_an_outranked_restart_is_taken_over_and_its_budget_stays_spent() {
    let given = facts();
    let held =
        ledger::take(&given.ledger, &Ask { slot: "other", ..ask(&given, Step::Restart, "first", 1) }).unwrap();
    let take_from = |uid| {
        ledger::take(
            &held,
            &Ask {
                outranked: vec![(remediation(uid).uid, Server(SERVER))],
                ..ask(&given, Step::Restart, "second", 1)
            },
        )
    };
    assert_eq!(take_from("unrelated").unwrap_err().guard, Guard::MaxConcurrent);
    let taken = take_from("first").unwrap();
    assert_eq!(
        (taken.seats.len(), &taken.seats[0].remediation, taken.actions.len()),
        (1, &remediation("second"), 2)
    );
}

#[test]
fn restart_that_only_reconnects_needs_a_lock_and_spends_nothing() {
    let given = facts();
    let reconnect = |uid| Ask { is_free: true, ..ask(&given, Step::Restart, uid, 1) };
    let held = ledger::take(&given.ledger, &reconnect("first")).unwrap();
    assert_eq!(ledger::take(&held, &reconnect("second")).unwrap_err().guard, Guard::MaxConcurrent);
    let released = ledger::release(&held, &reconnect("first").claim(), true, true);
    assert!(
        released.actions.is_empty() && released.slots.iter().all(|slot| slot.restarts == 0 && !slot.exhausted)
    );
}
