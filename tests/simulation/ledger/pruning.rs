//! The ledger stays small, and no limit is loosened when it drops entries.

use fastrand::Rng;
use mainstay_core::{
    plan::{
        Guard, Step,
        ledger::{self, Ask, LONGEST},
    },
    signal::Server,
};
use mainstay_resources::{ActionRecord, NetworkLedgerSpec, OtherFields};

use crate::policies::{HOUR, INSTALLATION, remediation, with_limits};
use crate::seeds::runs;

const MOST_BYTES: usize = 64 * 1024;

fn long_name(slot: usize) -> String {
    format!("{slot:0>253}")
}

fn bytes(ledger: &NetworkLedgerSpec) -> usize {
    serde_json::to_vec(ledger).expect("plain data").len()
}

/// Thousands of steps on 500 slots with the longest names, compared with a complete history.
#[test]
fn a_bounded_ledger_allows_no_more_than_a_complete_one() {
    let policies = [
        with_limits("00000000-0000-0000-0000-000000000001", 8, &[(40, HOUR), (100, 24 * HOUR)]),
        with_limits("00000000-0000-0000-0000-000000000002", 8, &[(100, LONGEST)]),
    ];
    let (mut taken, mut counted, mut full, mut most) = (0, 0, 0, 0);
    let seeds = runs(1).div_ceil(2_500);
    for seed in 0..seeds {
        let mut rng = Rng::with_seed(seed);
        let mut ledger = NetworkLedgerSpec::default();
        let (mut now, mut history) = (1_800_000_000_000_i64, Vec::<(String, String, bool, i64)>::new());
        for number in 1..=2500 {
            now += rng.i64(0..900_000);
            let policy = rng.choice(&policies).expect("a policy");
            let slot = long_name(rng.usize(..500));
            let simulated = rng.usize(..5) == 0;
            let uid = format!("{number:0>36}");
            let ask = Ask {
                installation: INSTALLATION,
                policy,
                network_max: 16,
                allowance: ledger::Allowance::default(),
                network_budget: &[],
                remediation: remediation(&uid),
                slot: &slot,
                attempt: number,
                step: Step::Restart,
                services: Vec::new(),
                simulated,
                long_health: None,
                deadline: Server(now + 600_000),
                now: Server(now),
            };
            let same = |entry: &&(String, String, bool, i64)| entry.0 == policy.id.uid && entry.2 == simulated;
            match ledger::take(&ledger, &ask) {
                Ok(next) => {
                    taken += 1;
                    ledger = next;
                    for limit in &policy.limits.budget {
                        let recent = |at: i64| Server(now).since(Server(at)) < limit.per;
                        let count = history.iter().filter(same).filter(|entry| recent(entry.3)).count();
                        // Dry runs may be dropped for real steps.
                        let within = count < usize::try_from(limit.actions).expect("few");
                        assert!(within || simulated, "seed {seed}, action {number}: {count} of {limit:?}");
                    }
                    let step = policy.escalation.restart.expect("a restart step");
                    let last = history.iter().rev().filter(same).find(|entry| entry.1 == slot);
                    if let Some(last) = last.filter(|_| !simulated) {
                        let rested = Server(now).since(Server(last.3));
                        assert!(rested >= step.cooldown, "seed {seed}, action {number}: rested {rested}");
                    }
                    let since = history.iter().rev().filter(same).filter(|entry| entry.1 == slot);
                    let incident = since
                        .scan(now, |later, entry| {
                            let gap = Server(*later).since(Server(entry.3));
                            *later = entry.3;
                            (gap < LONGEST).then_some(())
                        })
                        .count();
                    let attempts = usize::try_from(step.attempts).expect("few");
                    assert!(incident < attempts || simulated, "seed {seed}, action {number}: {incident} tried");
                    history.push((policy.id.uid.clone(), slot.clone(), simulated, now));
                    // Half of the steps end at once, the others later.
                    if rng.usize(..2) == 0 {
                        ledger = ledger::release(&ledger, &ask.claim(), true, false);
                    }
                }
                Err(refused) => full += usize::from(refused.guard == Guard::LedgerFull),
            }
            if rng.usize(..3) == 0
                && let Some(lock) = ledger.seats.first().cloned()
            {
                ledger = ledger::release(&ledger, &ledger::Claim::of(&lock), true, false);
            }
            if taken > counted {
                counted = taken;
                let bytes = bytes(&ledger);
                most = most.max(bytes);
                assert!(bytes < MOST_BYTES, "seed {seed}, action {number}: {bytes} bytes");
            }
        }
    }
    println!("{taken} taken, {full} refused because it was full, at most {most} bytes");
    assert!(taken > 250 * seeds && full > 0 && most > 50_000);
}

#[test]
fn a_full_ledger_refuses_steps_until_its_records_expire() {
    let policy = with_limits("00000000-0000-0000-0000-000000000001", 8, &[(1000, LONGEST)]);
    let mut ledger = NetworkLedgerSpec::default();
    let start = 1_800_000_000_000_i64;
    let mut now = start;
    let take = |ledger: &NetworkLedgerSpec, number: usize, now: i64, simulated| {
        let slot = long_name(number);
        let ask = Ask {
            installation: INSTALLATION,
            policy: &policy,
            network_max: 8,
            allowance: ledger::Allowance::default(),
            network_budget: &[],
            remediation: remediation(&format!("{number:0>36}")),
            slot: &slot,
            attempt: 1,
            step: Step::Restart,
            services: Vec::new(),
            simulated,
            long_health: None,
            deadline: Server(now + 600_000),
            now: Server(now),
        };
        ledger::take(ledger, &ask).map(|next| ledger::release(&next, &ask.claim(), true, false))
    };
    let mut number = 0;
    let refused = loop {
        now += 120_000;
        number += 1;
        match take(&ledger, number, now, false) {
            Ok(next) => ledger = next,
            Err(refused) => break refused,
        }
    };
    assert_eq!(refused.guard, Guard::LedgerFull);
    assert!(number > 100, "room for {number} slots of the longest names");
    // Nothing was dropped: the first slot still has its record.
    assert!(ledger.slots.iter().any(|record| record.slot == long_name(1)));
    // Dry runs never replace real records.
    let real = |ledger: &NetworkLedgerSpec| ledger.slots.iter().filter(|record| !record.simulated).count();
    let mut dry = ledger.clone();
    for another in 1000..1010 {
        dry = take(&dry, another, now, true).unwrap_or(dry);
    }
    assert_eq!(real(&dry), real(&ledger));
    assert_eq!(take(&dry, 1010, now, true).expect_err("full").guard, Guard::LedgerFull);
    let week = i64::try_from(LONGEST).expect("a week");
    assert!(take(&ledger, number, start + 120_000 + week - 1, false).is_err());
    // Ten records have expired; five new ones replace them.
    for another in number..number + 5 {
        ledger =
            take(&ledger, another, start + 10 * 120_000 + week, false).expect("the first records have expired");
    }
    assert!(!ledger.slots.iter().any(|record| record.slot == long_name(1)));
}

#[test]
fn real_steps_replace_dry_runs_in_a_full_ledger() {
    let policy = with_limits("00000000-0000-0000-0000-000000000001", 8, &[(100, LONGEST)]);
    let mut ledger = NetworkLedgerSpec::default();
    let now = 1_800_000_000_000_i64;
    let ask = |number: usize, simulated| {
        let slot: &'static str = Box::leak(long_name(number).into_boxed_str());
        Ask {
            installation: INSTALLATION,
            policy: &policy,
            network_max: 8,
            allowance: ledger::Allowance::default(),
            network_budget: &[],
            remediation: remediation(&format!("{number:0>36}")),
            slot,
            attempt: 1,
            step: Step::Restart,
            services: Vec::new(),
            simulated,
            long_health: None,
            deadline: Server(now),
            now: Server(now),
        }
    };
    for number in 0..100 {
        ledger = ledger::take(&ledger, &ask(number, true)).unwrap_or(ledger);
    }
    let simulated = ledger.slots.len();
    let real = ledger::take(&ledger, &ask(900, false)).expect("room is made");
    assert!(simulated > 50 && real.seats.len() == 1 && bytes(&real) < MOST_BYTES);
}

#[test]
fn an_oversized_ledger_shrinks_when_its_entries_expire() {
    let policy = with_limits("00000000-0000-0000-0000-000000000001", 8, &[(100, 24 * HOUR)]);
    let now = 1_800_000_000_000_i64;
    let mut stuffed = NetworkLedgerSpec::default();
    for number in 0..500 {
        let slot = long_name(number);
        let mut record = ledger::record(&stuffed, "another policy", &slot, false);
        (record.attempt, record.restarts, record.last_at) = (1, 1, now);
        stuffed.slots.push(record);
    }
    for number in 0..10_000 {
        stuffed.actions.push(ActionRecord {
            policy: "another policy".into(),
            remediation: format!("{number:0>36}"),
            slot: String::new(),
            at: now,
            simulated: false,
            other: OtherFields::default(),
        });
    }
    let take = |now: i64| {
        let ask = Ask {
            installation: INSTALLATION,
            policy: &policy,
            network_max: 8,
            allowance: ledger::Allowance::default(),
            network_budget: &[],
            remediation: remediation("mine"),
            slot: "gaia-0",
            attempt: 1,
            step: Step::Restart,
            services: Vec::new(),
            simulated: false,
            long_health: None,
            deadline: Server(now),
            now: Server(now),
        };
        ledger::take(&stuffed, &ask)
    };
    let week = i64::try_from(LONGEST).expect("a week");
    assert_eq!(take(now + week - 1).expect_err("too large").guard, Guard::LedgerFull);
    let small = take(now + week).expect("all entries have expired");
    assert!(bytes(&small) < MOST_BYTES && small.actions.len() == 1);
}
