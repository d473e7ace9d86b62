//! Two operators use one versioned ledger in any order, with lost compare-and-swaps and stale reads. No limit is ever
//! exceeded, as checked against a complete history.

use mainstay_core::{
    plan::{
        Guard, Step,
        ledger::{self, Ask, Refused},
    },
    policy::Policy,
    signal::Server,
};
use mainstay_resources::{NetworkLedgerSpec, SlotRecord};
use proptest::prelude::*;

use crate::policies::{HOUR, INSTALLATION, MINUTE, remediation, with_limits};

const START: i64 = 1_800_000_000_000;
const NETWORK_MAX: u32 = 2;

/// One step of one of the two operators.
#[derive(Clone, Debug)]
enum Operation {
    Read {
        operator: usize,
    },
    Take {
        operator: usize,
        policy: usize,
        slot: usize,
        page: bool,
        simulated: bool,
        health: bool,
    },
    /// Repeats an earlier request.
    Repeat {
        operator: usize,
        which: usize,
    },
    Release {
        operator: usize,
        which: usize,
        acted: bool,
        exhausted: bool,
    },
    Wait {
        minutes: i64,
    },
}

fn operations() -> impl Strategy<Value = Vec<Operation>> {
    let operator = 0..2_usize;
    let operation = prop_oneof![
        2 => operator.clone().prop_map(|operator| Operation::Read { operator }),
        4 => (operator.clone(), 0..2_usize, 0..4_usize, prop::bool::weighted(0.2), prop::bool::weighted(0.2), prop::bool::weighted(0.2))
            .prop_map(|(operator, policy, slot, page, simulated, health)| Operation::Take { operator, policy, slot, page, simulated, health }),
        1 => (operator.clone(), 0..64_usize).prop_map(|(operator, which)| Operation::Repeat { operator, which }),
        3 => (operator, 0..64_usize, any::<bool>(), prop::bool::weighted(0.1))
            .prop_map(|(operator, which, acted, exhausted)| Operation::Release { operator, which, acted, exhausted }),
        2 => (1..200_i64).prop_map(|minutes| Operation::Wait { minutes }),
    ];
    prop::collection::vec(operation, 1..160)
}

/// The request of a remediation, and its result.
#[derive(Clone, Debug)]
struct LockRequest {
    uid: String,
    policy: usize,
    slot: String,
    attempt: i32,
    page: bool,
    simulated: bool,
    health: Option<i64>,
    taken_at: Option<i64>,
    over: bool,
    given_back: bool,
}

struct Cluster {
    policies: [Policy; 2],
    ledger: NetworkLedgerSpec,
    version: u64,
    /// What each operator read last.
    read: [(NetworkLedgerSpec, u64); 2],
    requests: Vec<LockRequest>,
    now: i64,
}

impl Cluster {
    fn new() -> Self {
        let policies = [
            with_limits("policy-0", 1, &[(3, HOUR), (5, 24 * HOUR)]),
            with_limits("policy-1", 3, &[(2, 30 * MINUTE)]),
        ];
        let ledger = NetworkLedgerSpec::default();
        let read = [(ledger.clone(), 0), (ledger.clone(), 0)];
        Self { policies, ledger, version: 0, read, requests: Vec::new(), now: START }
    }

    fn ask<'a>(&'a self, request: &'a LockRequest) -> Ask<'a> {
        Ask {
            installation: INSTALLATION,
            policy: &self.policies[request.policy],
            network_max: NETWORK_MAX,
            allowance: ledger::Allowance::default(),
            network_budget: &[],
            remediation: remediation(&request.uid),
            slot: &request.slot,
            attempt: request.attempt,
            step: if request.page { Step::Page } else { Step::Restart },
            services: Vec::new(),
            simulated: request.simulated,
            long_health: request.health.map(Server),
            deadline: Server(self.now + 600_000),
            now: Server(self.now),
        }
    }

    /// A compare-and-swap: it fails if another write came since this operator read. The operator then only reads.
    fn swap(&mut self, operator: usize, next: NetworkLedgerSpec) -> bool {
        let won = self.read[operator].1 == self.version;
        if won {
            self.ledger = next;
            self.version += 1;
        }
        self.read[operator] = (self.ledger.clone(), self.version);
        won
    }

    fn take(&mut self, operator: usize, which: usize) -> Result<(), TestCaseError> {
        let request = self.requests[which].clone();
        let ask = self.ask(&request);
        let Ok(next) = ledger::take(&self.read[operator].0, &ask) else { return Ok(()) };
        // A repeated request takes nothing more, even later.
        let later = Ask { now: Server(self.now + 1000), ..self.ask(&request) };
        let again = ledger::take(&next, &later).expect("the request may be repeated");
        prop_assert_eq!(&again.seats, &next.seats);
        prop_assert_eq!(&again.actions, &next.actions);
        if !request.page {
            prop_assert_eq!(&again, &next);
        }
        // What was not used is returned exactly.
        let undone = ledger::release(&next, &ask.claim(), false, false);
        let before = &self.read[operator].0;
        if request.taken_at.is_none() {
            prop_assert_eq!(&undone.seats, &before.seats);
            let kept = |action: &&mainstay_resources::ActionRecord| next.actions.contains(action);
            let before_actions: Vec<_> = before.actions.iter().filter(kept).cloned().collect();
            prop_assert_eq!(&undone.actions, &before_actions);
            let of = |ledger: &NetworkLedgerSpec| {
                ledger::record(ledger, &ask.policy.id.uid, &request.slot, request.simulated)
            };
            let was = ledger::in_this_incident(of(before), ask.long_health, ask.now);
            let is = of(&undone);
            let exact = !request.page && !request.simulated;
            let last_at = if exact { was.last_at } else { self.now };
            prop_assert_eq!(
                is,
                SlotRecord {
                    attempt: was.attempt.max(request.attempt),
                    last_at,
                    paged: was.paged && !request.page,
                    ..was
                }
            );
        }
        if self.swap(operator, next) && self.requests[which].taken_at.is_none() {
            self.requests[which].taken_at = Some(self.now);
            self.check_limits(which)?;
        }
        Ok(())
    }

    fn release(&mut self, operator: usize, which: usize, acted: bool, exhausted: bool) {
        let request = self.requests[which].clone();
        let next = ledger::release(&self.read[operator].0, &self.ask(&request).claim(), acted, exhausted);
        if self.swap(operator, next) {
            let first = !self.requests[which].over;
            self.requests[which].over = true;
            if first && !acted {
                self.requests[which].given_back = true;
            }
        }
    }

    /// Checks the limits against the complete history.
    fn check_limits(&self, newest: usize) -> Result<(), TestCaseError> {
        let seats = &self.ledger.seats;
        prop_assert!(seats.len() <= usize::try_from(NETWORK_MAX).expect("few"));
        for (index, policy) in self.policies.iter().enumerate() {
            let taken = seats.iter().filter(|lock| lock.policy.uid == policy.id.uid).count();
            prop_assert!(taken <= usize::try_from(policy.limits.max_concurrent).expect("few"));
            let newest = &self.requests[newest];
            if newest.policy != index || newest.page {
                continue;
            }
            for limit in &policy.limits.budget {
                let counts = |request: &&LockRequest| {
                    let recent = request.taken_at.is_some_and(|at| Server(self.now).since(Server(at)) < limit.per);
                    let alike = request.policy == index && request.simulated == newest.simulated && !request.page;
                    recent && alike && !request.given_back
                };
                let count = self.requests.iter().filter(counts).count();
                prop_assert!(count <= usize::try_from(limit.actions).expect("few"), "{count} of {limit:?}");
            }
        }
        let mut slots: Vec<_> = seats.iter().map(|lock| &lock.slot).collect();
        slots.sort();
        slots.dedup();
        prop_assert_eq!(slots.len(), seats.len(), "one lock per slot");
        for record in &self.ledger.slots {
            let of = self.policies.iter().find(|policy| policy.id.uid == record.policy).expect("a policy");
            let attempts = of.escalation.restart.expect("a restart step").attempts;
            prop_assert!(u32::try_from(record.restarts).is_ok_and(|restarts| restarts <= attempts));
        }
        Ok(())
    }

    fn check_attempts_rise(&self, before: &[SlotRecord]) -> Result<(), TestCaseError> {
        for was in before {
            let is = ledger::record(&self.ledger, &was.policy, &was.slot, was.simulated);
            prop_assert!(is.attempt >= was.attempt, "{was:?} {is:?}");
        }
        Ok(())
    }

    fn apply(&mut self, operation: &Operation) -> Result<(), TestCaseError> {
        let before = self.ledger.slots.clone();
        match *operation {
            Operation::Read { operator } => self.read[operator] = (self.ledger.clone(), self.version),
            Operation::Wait { minutes } => self.now += minutes * 60_000,
            Operation::Take { operator, policy, slot, page, simulated, health } => {
                let number = self.requests.len() + 1;
                self.requests.push(LockRequest {
                    uid: format!("nrem-{number}"),
                    policy,
                    slot: format!("gaia-{slot}"),
                    attempt: i32::try_from(number).expect("few"),
                    page,
                    simulated,
                    health: health.then_some(self.now - 1),
                    taken_at: None,
                    over: false,
                    given_back: false,
                });
                self.take(operator, number - 1)?;
            }
            Operation::Repeat { operator, which } if which < self.requests.len() && !self.requests[which].over => {
                // Only a newer attempt of the slot ends the right to ask: attempt k + 1 begins when k is final.
                let request = &self.requests[which];
                let newer = |other: &LockRequest| other.slot == request.slot && other.attempt > request.attempt;
                if !self.requests.iter().any(newer) {
                    self.take(operator, which)?;
                }
            }
            Operation::Release { operator, which, acted, exhausted } if which < self.requests.len() => {
                self.release(operator, which, acted, exhausted);
            }
            Operation::Repeat { .. } | Operation::Release { .. } => {}
        }
        self.check_attempts_rise(&before)
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, failure_persistence: None, rng_seed: proptest::test_runner::RngSeed::Fixed(8), ..ProptestConfig::default() })]

    #[test]
    fn two_operators_never_exceed_a_limit(operations in operations()) {
        let mut cluster = Cluster::new();
        for operation in &operations {
            cluster.apply(operation)?;
        }
    }
}

fn blocking_guard(result: Result<NetworkLedgerSpec, Refused>) -> Guard {
    result.expect_err("a refusal").guard
}

fn lock_request<'a>(
    policy: &'a Policy,
    uid: &str,
    attempt: i32,
    step: Step,
    simulated: bool,
    now: i64,
) -> Ask<'a> {
    Ask {
        installation: INSTALLATION,
        policy,
        network_max: 9,
        allowance: ledger::Allowance::default(),
        network_budget: &[],
        remediation: remediation(uid),
        slot: "gaia-0",
        attempt,
        step,
        services: Vec::new(),
        simulated,
        long_health: None,
        deadline: Server(now + 600_000),
        now: Server(now),
    }
}

#[test]
fn a_change_of_mode_invalidates_the_recorded_step() {
    let policy = with_limits("policy-0", 1, &[(3, HOUR)]);
    let dry =
        ledger::take(&NetworkLedgerSpec::default(), &lock_request(&policy, "a", 1, Step::Restart, true, START));
    let dry = dry.expect("a free ledger");
    assert_eq!(dry.seats.len(), 0);
    assert_eq!(
        blocking_guard(ledger::take(&dry, &lock_request(&policy, "a", 1, Step::Restart, false, START))),
        Guard::Mode
    );
    let real =
        ledger::take(&NetworkLedgerSpec::default(), &lock_request(&policy, "a", 1, Step::Restart, false, START));
    let real = real.expect("a free ledger");
    assert_eq!(
        blocking_guard(ledger::take(&real, &lock_request(&policy, "a", 1, Step::Restart, true, START))),
        Guard::Mode
    );
}

#[test]
fn one_alert_per_incident_unless_it_was_withdrawn() {
    let policy = with_limits("policy-0", 1, &[(3, HOUR)]);
    let first = lock_request(&policy, "a", 1, Step::Page, false, START);
    let paged = ledger::take(&NetworkLedgerSpec::default(), &first).expect("a free ledger");
    let second = lock_request(&policy, "b", 2, Step::Page, false, START + 1);
    assert_eq!(blocking_guard(ledger::take(&paged, &second)), Guard::Exhausted);
    assert_eq!(
        blocking_guard(ledger::take(&ledger::release(&paged, &first.claim(), true, false), &second)),
        Guard::Exhausted
    );
    let withdrawn = ledger::release(&paged, &first.claim(), false, false);
    let paged = ledger::take(&withdrawn, &second).expect("the first alert was withdrawn");
    // A late answer to the first request does not withdraw the second alert.
    assert_eq!(ledger::release(&paged, &first.claim(), false, false), paged);
}

#[test]
fn a_third_restart_of_two_is_refused_at_any_time() {
    let policy = with_limits("policy-0", 1, &[(30, HOUR)]);
    let mut ledger = NetworkLedgerSpec::default();
    let mut now = START;
    for attempt in 1..=2 {
        let uid = format!("r{attempt}");
        let ask = lock_request(&policy, &uid, attempt, Step::Restart, false, now);
        ledger =
            ledger::release(&ledger::take(&ledger, &ask).expect("within the attempts"), &ask.claim(), true, false);
        now += 86_400_000;
    }
    assert_eq!(
        blocking_guard(ledger::take(&ledger, &lock_request(&policy, "r3", 3, Step::Restart, false, now))),
        Guard::Exhausted
    );
    let healthy = Ask {
        long_health: Some(Server(now - 7_200_000)),
        ..lock_request(&policy, "r3", 3, Step::Restart, false, now)
    };
    let ledger = ledger::take(&ledger, &healthy).expect("long health since");
    assert_eq!(ledger.slots[0].restarts, 1);
}
