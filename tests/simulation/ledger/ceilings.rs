//! Two operators with stale reads, each of which believes that every step has helped and every trial has passed. The ceilings
//! hold all the same.

use mainstay_core::{
    facts::{Results, StepResult},
    plan::{
        Guard, Step,
        ledger::{self, Allowance, Ask, CEILING_OF_POLICY, CEILING_OF_REPLICA, MOST_TOGETHER},
    },
    policy::Policy,
    signal::Server,
};
use mainstay_resources::NetworkLedgerSpec;

use crate::policies::{INSTALLATION, preset, remediation};

const START: i64 = 1_800_000_000_000;
const REQUESTS: i32 = 400;

fn ask<'a>(policy: &'a Policy, results: &'a Results, slot: &'a str, number: i32) -> Ask<'a> {
    let now = Server(START + i64::from(number) * 60_000);
    Ask {
        installation: INSTALLATION,
        policy,
        network_max: 1,
        network_budget: &[],
        remediation: remediation(&format!("{number:036}")),
        slot,
        attempt: number,
        step: Step::Restart,
        services: Vec::new(),
        simulated: false,
        allowance: Allowance {
            long_work_at: Some(now),
            results: Some(results),
            is_idle: true,
            further_actions: 1_000,
            goes_ahead: true,
            ..Allowance::default()
        },
        long_health: None,
        deadline: now.plus(600_000),
        now,
    }
}

fn all_have_helped() -> Results {
    (0..=REQUESTS).map(|number| (format!("{number:036}"), StepResult::Helped)).collect()
}

#[test]
fn ceilings_hold_whatever_two_operators_believe() {
    let (policy, results) = (preset("rpc", "p"), all_have_helped());
    for (seed, replicas) in (0..12).zip([1, 3, 200].into_iter().cycle()) {
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut stored, mut taken, mut most_locks) = (NetworkLedgerSpec::default(), Vec::new(), 0);
        let mut read = [stored.clone(), stored.clone()];
        for number in 1..=REQUESTS {
            let (operator, slot) = (random.usize(..2), format!("rpc-{}", random.usize(..replicas)));
            let next = ledger::take(&read[operator], &ask(&policy, &results, &slot, number));
            if let Some(next) = next.ok().filter(|_| read[operator] == stored) {
                stored = next;
                taken.push(slot);
            }
            most_locks = most_locks.max(stored.seats.len());
            if let Some(lock) = stored.seats.first().filter(|_| random.u8(..4) == 0) {
                stored = ledger::release(&stored, &ledger::Claim::of(lock), true, false);
            }
            read[operator] = stored.clone();
        }
        let of_one = |slot: &String| taken.iter().filter(|other| *other == slot).count();
        assert!(taken.iter().map(of_one).max() <= Some(CEILING_OF_REPLICA.actions as usize), "seed {seed}");
        assert!(taken.len() <= CEILING_OF_POLICY.actions as usize, "seed {seed}");
        assert!(most_locks <= MOST_TOGETHER as usize, "seed {seed}");
        let least =
            (replicas * CEILING_OF_REPLICA.actions as usize).min(CEILING_OF_POLICY.actions as usize) * 2 / 3;
        assert!(taken.len() >= least, "seed {seed}: only {} restarts", taken.len());
    }
}

#[test]
fn large_policies_leave_room_in_the_ledger_for_a_small_one() {
    let (results, mut stored, mut refusal) = (Results::new(), NetworkLedgerSpec::default(), None);
    let policies = ["a", "b"].map(|uid| preset("rpc", &uid.repeat(36)));
    for number in 1..=REQUESTS {
        let slot = format!("full-nodes-of-the-archive-{number}");
        let request = ask(&policies[usize::from(number % 2 == 0)], &results, &slot, number);
        match ledger::take(&stored, &request) {
            Ok(next) => stored = ledger::release(&next, &request.claim(), true, false),
            Err(refused) => refusal = Some(refused.guard),
        }
    }
    assert_eq!(refusal, Some(Guard::LedgerFull));
    ledger::take(&stored, &ask(&preset("validator", "v"), &results, "validator-0", REQUESTS + 1)).expect("room");
}
