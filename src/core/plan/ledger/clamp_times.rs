//! Corrects ledger times that lie in the future. A clock that was ahead wrote them, and budgets, cooldowns and locks would
//! count until then. They count from now instead, which is late enough for every limit.

use mainstay_resources::NetworkLedgerSpec;

use crate::signal::Server;

/// The ledger without times in the future.
pub fn settled(ledger: &NetworkLedgerSpec, now: Server) -> NetworkLedgerSpec {
    let mut next = ledger.clone();
    let settle = |at: &mut i64| {
        if Server(*at).is_of_the_future(now) {
            *at = now.0;
        }
    };
    settle(&mut next.retired_at);
    next.actions.iter_mut().for_each(|action| settle(&mut action.at));
    for slot in &mut next.slots {
        settle(&mut slot.last_at);
        slot.steps.values_mut().for_each(|step| settle(&mut step.last_at));
    }
    for lock in &mut next.seats {
        let lasts = Server(lock.deadline).since(Server(lock.since));
        settle(&mut lock.previous_at);
        if Server(lock.since).is_of_the_future(now) {
            (lock.since, lock.deadline) = (now.0, now.plus(lasts).0);
        }
    }
    next
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{
        Guard,
        testing::{HOUR, MINUTE, SERVER, SLOT, facts},
    };

    const TEN_YEARS: i64 = 315_360_000_000;

    #[test]
    fn future_times_count_from_now() {
        let mut given = facts().budget(&[(1, HOUR)]).acted(0, false).restarted(1, 0).lock("cosmos", "p", "gaia-9");
        given.policy.limits.max_concurrent = 9;
        given.network.max_concurrent = 9;
        let ledger = &mut given.ledger;
        ledger.actions[0].at += TEN_YEARS;
        ledger.slots[0].last_at += TEN_YEARS;
        let lock = &mut ledger.seats[0];
        (lock.since, lock.deadline) = (SERVER + TEN_YEARS, SERVER + TEN_YEARS + 600_000);
        let later = |mut given: crate::plan::testing::Given| {
            given.now.server = Server(SERVER).plus(8 * HOUR);
            given
        };
        assert_eq!(later(given.clone()).held_by(), [Guard::Cooldown, Guard::Budget], "for ten years");

        given.ledger = settled(&given.ledger, Server(SERVER));
        assert_eq!(given.held_by(), [Guard::Cooldown, Guard::Budget], "it counts from now");
        assert_eq!(given.ledger.seats[0].deadline, SERVER + 600_000);
        later(given).is_restarted();
    }

    #[test]
    fn times_within_clock_skew_are_kept() {
        let given = facts().acted(0, false).restarted(1, MINUTE).lock("cosmos", "p", SLOT);
        for now in [SERVER, SERVER - 180_000, SERVER + TEN_YEARS] {
            assert_eq!(settled(&given.ledger, Server(now)), given.ledger);
        }
    }
}
