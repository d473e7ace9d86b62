//! Kills the process of a remediation before and after every effect, loses every answer, lets a second process work on the
//! same entry, and checks the invariants at the end.

use fastrand::Rng;
use mainstay_core::{
    plan::{Step, ledger},
    remediation::End,
    signal::Server,
};
use mainstay_resources::Phase;

use super::{
    cluster::{Cluster, REMEDIATION, SLOT, TARGET},
    performer::{FAULTS, Fault, Mutation, Performer},
    scenario::{Aftermath, ApprovalTime, Interference, RESTART, Scenario},
};
use crate::seeds::runs;

/// The most units of work; a run that needs more does not end.
const UNITS: usize = 400;
/// The unit at which a process without faults makes the first change.
const FIRST_CHANGE: usize = 5;

/// Statistics of a sweep.
#[derive(Clone, Copy, Debug, Default)]
pub struct Totals {
    pub runs: usize,
    pub removals: usize,
    /// Budget and attempt spent without a removal, because the outcome was unknown.
    pub spent_in_doubt: usize,
    /// Removals that arrived after the lock had been released.
    pub landed_late: usize,
    /// Orphaned locks that were released.
    pub reclaimed: usize,
}

/// Every kind of step, with every event that may interfere.
pub fn scenarios() -> Vec<Scenario> {
    let mut scenarios = Vec::new();
    for after in [Aftermath::Heals, Aftermath::StaysUnhealthy, Aftermath::Unobservable] {
        scenarios.push(Scenario { after, ..RESTART });
    }
    for simulated in [false, true] {
        for interference in
            [Interference::Stop, Interference::PodIsDeleted, Interference::Recovers, Interference::ModeFlips]
        {
            for at in 0..10 {
                scenarios.push(Scenario { simulated, interference, at, ..RESTART });
            }
        }
    }
    scenarios.push(Scenario { simulated: true, ..RESTART });
    for step in [Step::Job, Step::Failover] {
        let ordered = Scenario { step, ..RESTART };
        for after in [Aftermath::Heals, Aftermath::StaysUnhealthy, Aftermath::TakesLong, Aftermath::Unobservable] {
            scenarios.push(Scenario { after, ..ordered });
        }
        for interference in
            [Interference::Stop, Interference::PodIsDeleted, Interference::Recovers, Interference::ModeFlips]
        {
            for at in [3, 4, 5, 6, 7] {
                scenarios.push(Scenario { interference, at, ..ordered });
            }
        }
    }
    for at in [0, 4, 9] {
        scenarios.push(Scenario { approval_time: ApprovalTime::At(at), ..RESTART });
        for interference in [Interference::Recovers, Interference::ModeFlips, Interference::PolicyChanges] {
            for changes in [2, 5, 8, 12] {
                scenarios.push(Scenario {
                    approval_time: ApprovalTime::At(at),
                    interference,
                    at: changes,
                    ..RESTART
                });
            }
        }
    }
    scenarios.push(Scenario { blocked: true, ..RESTART });
    scenarios.push(Scenario { pod_keeps_changing: true, ..RESTART });
    for sinks_refuse in [false, true] {
        for at in 0..8 {
            scenarios.push(Scenario {
                step: Step::Page,
                sinks_refuse,
                interference: Interference::Recovers,
                at,
                ..RESTART
            });
        }
    }
    scenarios.push(Scenario { step: Step::Page, simulated: true, ..RESTART });
    for step in Step::ALL {
        let plain = Scenario { step, ..RESTART };
        if scenarios.iter().all(|known| known.step != step) {
            scenarios.push(plain);
            scenarios.push(Scenario { interference: Interference::Stop, at: FIRST_CHANGE + 1, ..plain });
            scenarios.push(Scenario { interference: Interference::PodIsDeleted, at: FIRST_CHANGE, ..plain });
        }
        if step.spec().stages > 1 {
            scenarios.push(Scenario { interference: Interference::ShortStop, at: FIRST_CHANGE + 1, ..plain });
        }
    }
    scenarios
}

/// One process, with faults at some of its units. A late action arrives `late` units after it was sent.
pub fn run_one_process(
    scenario: Scenario,
    mutation: Mutation,
    faults: &[(usize, Fault)],
    late: usize,
) -> Result<Cluster, String> {
    let mut cluster = Cluster::new(scenario);
    let mut performer = Performer::new(mutation);
    let mut lands_at = None;
    for unit in 0..UNITS {
        let fault = faults.iter().find(|(at, _)| *at == unit).map_or(Fault::No, |(_, fault)| *fault);
        performer.unit(&mut cluster, fault)?;
        if !cluster.in_flight.is_empty() {
            let at = *lands_at.get_or_insert(unit + late);
            if unit >= at {
                deliver_late_requests(&mut cluster);
                lands_at = None;
            }
        }
        if performer.done {
            deliver_late_requests(&mut cluster);
            check(&mut cluster, faults.is_empty(), &mut Totals::default())?;
            return Ok(cluster);
        }
    }
    Err("it does not end".into())
}

/// Two processes. `next` returns which one works, its fault, and whether late actions arrive.
pub fn run_two_processes(
    scenario: Scenario,
    mutation: Mutation,
    totals: &mut Totals,
    mut next: impl FnMut(usize) -> (usize, Fault, bool),
) -> Result<(), String> {
    let mut cluster = Cluster::new(scenario);
    cluster.shared = true;
    let mut two = [Performer::new(mutation), Performer::new(mutation)];
    for unit in 0..8 * UNITS {
        let (who, fault, lands) = next(unit);
        let who = if two[who].done { 1 - who } else { who };
        two[who].unit(&mut cluster, fault)?;
        if lands {
            deliver_late_requests(&mut cluster);
        }
        if two.iter().all(|performer| performer.done) {
            deliver_late_requests(&mut cluster);
            return check(&mut cluster, false, totals);
        }
    }
    Err("it does not end".into())
}

fn deliver_late_requests(cluster: &mut Cluster) {
    for (uid, version) in std::mem::take(&mut cluster.in_flight) {
        cluster.act(&uid, version, true);
    }
}

/// Checks the invariants when all processes are done.
fn check(cluster: &mut Cluster, clean: bool, totals: &mut Totals) -> Result<(), String> {
    let entry = cluster.entry().clone();
    let must = |holds: bool, what: &str| if holds { Ok(()) } else { Err(format!("{what}: {entry:?}")) };
    must(entry.phase.is_final() && !entry.finalizer, "it ends in a final phase without a finalizer")?;
    must(cluster.removals.len() <= 1, "one pod is removed once")?;
    must(cluster.removals.iter().all(|removal| removal.uid == TARGET), "no other pod is touched")?;
    must(
        cluster.removals.iter().all(|removal| removal.journal != Phase::Pending),
        "every removal has a journal entry",
    )?;
    // A request that arrives after the verification has ended arrives after the release of the lock.
    let locked = cluster.removals.iter().all(|removal| removal.locked);
    let late = cluster.removals.iter().all(|removal| removal.late);
    must(locked || late || cluster.shared || cluster.step().changes_the_image(), "every removal has a lock")?;

    let mut reclaimed = false;
    if cluster.shared && cluster.locked() {
        // One process took the lock after the other had ended the remediation. It is released at the next check, before its
        // deadline, because the entry has ended.
        let ended = |_: &_| entry.phase.is_final();
        let doubtful: Vec<_> = ledger::doubtful(&cluster.ledger, Server(cluster.now), ended).cloned().collect();
        let end = End::of(entry.phase, &entry.reason, entry.acted_at);
        for lock in &doubtful {
            let claim = ledger::Claim::of(lock);
            cluster.ledger = ledger::release(&cluster.ledger, &claim, end.acted, end.exhausted);
        }
        reclaimed = true;
    }
    must(cluster.ledger.seats.is_empty(), "the lock is released")?;

    let (removed, spent) = (!cluster.removals.is_empty(), cluster.spent());
    let nothing_done = matches!(entry.phase, Phase::DryRun | Phase::Withdrawn | Phase::Superseded);
    let (step, made) = (cluster.step(), cluster.stages_made());
    // A step that disrupts nothing may be withdrawn with an unknown outcome: the next decision sees what is there.
    must(!(nothing_done && removed && (step.disrupts() || clean)), "a withdrawn step removed nothing")?;
    must(!(nothing_done && spent), "a withdrawn step spent nothing")?;
    must(
        !removed || spent == step.spends_budget(),
        "a repair that disrupts spends the budget, and no other step does",
    )?;
    let is_whole = made == step.spec().stages;
    must(entry.stage.is_none_or(|stage| stage <= made), "the journal has no change that was not made")?;
    must(is_whole || !removed || entry.phase != Phase::Succeeded, "half a step does not succeed")?;
    let is_hindered = cluster.stopped || cluster.shared || late || nothing_done;
    must(is_whole || is_hindered, "a step that has begun is finished")?;
    must(!(clean && spent && !removed), "only a removal spends the budget")?;
    let record = ledger::record(&cluster.ledger, &cluster.policy.id.uid, SLOT, false);
    let tried = ledger::attempts(&record, step);
    if step.spends_budget() || step.changes_the_image() || matches!(step, Step::Page | Step::Rejoin) {
        must(tried == i32::from(spent), "the attempt is spent with the budget")?;
    } else {
        // Without an entry in the budget, a lock that a second process takes after the end counts once more.
        let counted = i32::from(!nothing_done);
        must(
            tried == counted || cluster.shared && tried == 2 * counted,
            "a step that is taken spends an attempt",
        )?;
    }
    let unverified = entry.phase == Phase::Failed && entry.reason == "Unverified";
    must(!unverified || record.exhausted || step.changes_the_image(), "no attempt follows an unverified one")?;
    if cluster.step() == Step::Page {
        must(entry.phase != Phase::Succeeded || cluster.pages >= 1, "a successful alert was delivered")?;
        must(!clean || cluster.pages <= 1, "at most one alert")?;
        let reported = matches!(entry.phase, Phase::Succeeded | Phase::Failed);
        // If a process records an alert after the other has ended the remediation, the record stays.
        must(record.paged == reported || cluster.shared, "only a delivered alert is recorded")?;
        must(record.paged || !reported, "a delivered alert is recorded")?;
    }
    totals.runs += 1;
    totals.removals += cluster.removals.len();
    totals.spent_in_doubt += usize::from(spent && !removed);
    totals.landed_late += usize::from(!locked);
    totals.reclaimed += usize::from(reclaimed);
    Ok(())
}

fn describe_failure(scenario: Scenario, faults: &dyn std::fmt::Debug, why: &str) -> String {
    format!("{why}\n  {scenario:?}\n  faults {faults:?}")
}

/// Every scenario with every fault at every unit, and every third scenario with every pair of faults.
pub fn every_crash(mutation: Mutation) -> Result<Totals, String> {
    let mut totals = Totals::default();
    let mut run = |scenario: Scenario, faults: &[(usize, Fault)], late: usize| {
        let cluster = run_one_process(scenario, mutation, faults, late)
            .map_err(|why| describe_failure(scenario, &faults, &why))?;
        totals.runs += 1;
        totals.removals += cluster.removals.len();
        totals.spent_in_doubt += usize::from(cluster.spent() && cluster.removals.is_empty());
        Ok::<_, String>(cluster.units.min(26))
    };
    for (index, scenario) in scenarios().into_iter().enumerate() {
        let units = run(scenario, &[], 0)?;
        for first in 0..units {
            for fault in FAULTS {
                for late in [0, 2, UNITS] {
                    let units = run(scenario, &[(first, fault)], late)?;
                    if index % 3 == 0 && (late == 2 || fault != Fault::Late) {
                        for second in first + 1..units {
                            for another in FAULTS {
                                run(scenario, &[(first, fault), (second, another)], late)?;
                            }
                        }
                    }
                    if fault != Fault::Late {
                        break;
                    }
                }
            }
        }
    }
    Ok(totals)
}

/// Two processes, in every order of their first `depth` units.
pub fn every_order(mutation: Mutation, depth: u32) -> Result<Totals, String> {
    let mut totals = Totals::default();
    for scenario in scenarios() {
        for order in 0..1_u32 << depth {
            let next = |unit: usize| {
                let who = u32::try_from(unit)
                    .ok()
                    .filter(|unit| *unit < depth)
                    .map_or(unit % 2, |unit| usize::from(order >> unit & 1 == 1));
                (who, Fault::No, false)
            };
            run_two_processes(scenario, mutation, &mut totals, next).map_err(|why| {
                describe_failure(
                    scenario,
                    &format_args!("none, order of the processes {order:0>16b}, from right to left"),
                    &why,
                )
            })?;
        }
    }
    Ok(totals)
}

/// Two processes in random order with random faults.
pub fn random_orders(mutation: Mutation, seeds: std::ops::Range<u64>) -> Result<Totals, String> {
    let mut totals = Totals::default();
    let scenarios = scenarios();
    for seed in seeds {
        let mut rng = Rng::with_seed(seed);
        let scenario = scenarios[rng.usize(..scenarios.len())];
        // Each process works for several units at a time, because a process that pauses for long is the dangerous one.
        let (mut who, mut turn) = (0, 0);
        let next = |_| {
            if turn == 0 {
                who = 1 - who;
                turn = 1 + rng.choice([0, 0, 1, 2, 5, 20]).expect("a length");
            }
            turn -= 1;
            let fault = if rng.usize(..6) == 0 { FAULTS[rng.usize(..FAULTS.len())] } else { Fault::No };
            (who, fault, rng.usize(..8) == 0)
        };
        run_two_processes(scenario, mutation, &mut totals, next)
            .map_err(|why| describe_failure(scenario, &format_args!("by seed {seed}"), &why))?;
    }
    Ok(totals)
}

#[test]
fn after_any_crash_one_removal_and_no_lock_remain() {
    let totals = every_crash(Mutation::None).unwrap_or_else(|why| panic!("{why}"));
    println!("{totals:?}");
    assert!(totals.runs > 50_000 && totals.removals > 10_000, "{totals:?}");
}

#[test]
fn two_processes_in_every_order_act_like_one() {
    // About as many orders of each scenario as other tests have seeds.
    let depth = runs(128).ilog2().min(12);
    let totals = every_order(Mutation::None, depth).unwrap_or_else(|why| panic!("{why}"));
    println!("{totals:?}");
    assert!(totals.runs > 100 << depth && totals.removals > totals.runs / 10, "{totals:?}");
}

#[test]
fn two_processes_with_random_crashes_and_pauses_act_like_one() {
    let runs = runs(1_000);
    let totals = random_orders(Mutation::None, 0..12 * runs).unwrap_or_else(|why| panic!("{why}"));
    println!("{totals:?}");
    assert!(totals.removals as u64 > runs && totals.spent_in_doubt > 0, "{totals:?}");
}

#[test]
fn every_step_succeeds_with_all_its_changes() {
    for step in Step::ALL {
        let cluster = run_one_process(Scenario { step, ..RESTART }, Mutation::None, &[], 0).expect("a run");
        let made = u32::from(cluster.stages_made()) + cluster.pages;
        assert_eq!((cluster.entry().phase, made), (Phase::Succeeded, step.spec().stages.into()), "{step:?}");
    }
}

#[test]
fn step_that_is_stopped_between_its_stages_continues_or_fails_in_time() {
    let steps: Vec<_> = Step::ALL.into_iter().filter(|step| step.spec().stages > 1).collect();
    assert_ne!(steps.len(), 0);
    for step in steps {
        for crash in FIRST_CHANGE + 1..FIRST_CHANGE + 12 {
            let end = |interference| {
                let scenario = Scenario { step, interference, at: FIRST_CHANGE + 1, ..RESTART };
                let run = run_one_process(scenario, Mutation::None, &[(crash, Fault::CrashesAfter)], 0);
                run.map(|cluster| (cluster.entry().phase, cluster.stages_made()))
            };
            assert_eq!(end(Interference::Stop), Ok((Phase::Failed, 1)), "{step:?} {crash}");
            assert_eq!(
                end(Interference::ShortStop),
                Ok((Phase::Succeeded, step.spec().stages)),
                "{step:?} {crash}"
            );
        }
    }
}

#[test]
fn every_scenario_ends_in_the_expected_phase() {
    let end = |scenario| {
        let cluster = run_one_process(scenario, Mutation::None, &[], 0).unwrap_or_else(|why| panic!("{why}"));
        (cluster.entry().phase, cluster.entry().reason.clone(), cluster.removals.len(), cluster.pages)
    };
    let is = |phase, reason: &str, removals, pages| (phase, reason.to_owned(), removals, pages);
    assert_eq!(end(RESTART), is(Phase::Succeeded, "Healthy", 1, 0));
    assert_eq!(
        end(Scenario { after: Aftermath::StaysUnhealthy, ..RESTART }),
        is(Phase::Failed, "StillUnhealthy", 1, 0)
    );
    assert_eq!(end(Scenario { after: Aftermath::Unobservable, ..RESTART }), is(Phase::Failed, "Unverified", 1, 0));
    assert_eq!(end(Scenario { simulated: true, ..RESTART }), is(Phase::DryRun, "DryRun", 0, 0));
    assert_eq!(end(Scenario { blocked: true, ..RESTART }), is(Phase::Withdrawn, "DisruptionBudget", 0, 0));
    assert_eq!(end(Scenario { pod_keeps_changing: true, ..RESTART }), is(Phase::Withdrawn, "Moved", 0, 0));
    let job = Scenario { step: Step::Job, ..RESTART };
    assert_eq!(end(job), is(Phase::Succeeded, "Healthy", 1, 0));
    assert_eq!(end(Scenario { after: Aftermath::StaysUnhealthy, ..job }), is(Phase::Failed, "JobFailed", 1, 0));
    let failover = Scenario { step: Step::Failover, ..RESTART };
    assert_eq!(end(failover), is(Phase::Succeeded, "HandedOver", 1, 0));
    assert_eq!(
        end(Scenario { after: Aftermath::StaysUnhealthy, ..failover }),
        is(Phase::Failed, "OrderRefused", 1, 0)
    );
    assert_eq!(end(Scenario { after: Aftermath::TakesLong, ..failover }), is(Phase::Failed, "NotInTime", 1, 0));
    assert_eq!(
        end(Scenario { after: Aftermath::Unobservable, ..failover }),
        is(Phase::Failed, "Unverified", 1, 0)
    );
    let asked = |approval_time| Scenario { approval_time, ..RESTART };
    assert_eq!(end(asked(ApprovalTime::At(9))), is(Phase::Succeeded, "Healthy", 1, 0));
    assert_eq!(end(asked(ApprovalTime::Never)), is(Phase::Withdrawn, "Expired", 0, 0));
    let changed = Scenario { interference: Interference::PolicyChanges, at: 5, ..asked(ApprovalTime::At(9)) };
    assert_eq!(end(changed), is(Phase::Withdrawn, "Approval", 0, 0));
    assert_eq!(end(Scenario { step: Step::Page, ..RESTART }), is(Phase::Succeeded, "Paged", 0, 1));
    assert_eq!(
        end(Scenario { step: Step::Page, sinks_refuse: true, ..RESTART }),
        is(Phase::Withdrawn, "NotDelivered", 0, 0)
    );
    let stopped = Scenario { interference: Interference::Stop, at: 4, ..RESTART };
    assert_eq!(end(stopped), is(Phase::Withdrawn, "EmergencyStop", 0, 0));
    let deleted = Scenario { interference: Interference::PodIsDeleted, at: 4, ..RESTART };
    assert_eq!(end(deleted), is(Phase::Superseded, "Moved", 0, 0));
}

// A user has set an entry to a later phase.
#[test]
fn only_the_ledger_proves_that_there_is_a_lock() {
    let end = |phase: Phase, full: bool| {
        let mut cluster = Cluster::new(RESTART);
        cluster.journal[0].phase = phase;
        cluster.journal[0].deadline = Some(cluster.now + 60_000);
        if full {
            cluster.take(false, "another").expect("a free lock");
        }
        let mut performer = Performer::new(Mutation::None);
        while !performer.done {
            performer.unit(&mut cluster, Fault::No).unwrap_or_else(|why| panic!("{why}"));
        }
        (cluster.removals.len(), cluster.removals.iter().all(|removal| removal.locked), cluster.locked())
    };
    for phase in [Phase::Pending, Phase::AwaitingApproval, Phase::Acting] {
        assert_eq!(end(phase, false), (1, true, false), "{phase:?}");
        assert_eq!(end(phase, true).0, 0, "{phase:?}: another remediation holds the lock");
    }
    for phase in [Phase::Verifying, Phase::Succeeded, Phase::Failed, Phase::Withdrawn, Phase::DryRun] {
        assert_eq!(end(phase, false), (0, true, false), "{phase:?}: nothing is done");
    }
}

#[test]
fn steps_that_cannot_begin_in_time_are_withdrawn() {
    let end = |phase: Phase, waited: i64| {
        let mut cluster = Cluster::new(RESTART);
        cluster.now += waited;
        cluster.journal[0].phase = phase;
        if phase == Phase::Acting {
            cluster.take(false, REMEDIATION).expect("a free lock");
        }
        let mut performer = Performer::new(Mutation::None);
        while !performer.done {
            performer.unit(&mut cluster, Fault::No).unwrap_or_else(|why| panic!("{why}"));
        }
        (cluster.entry().phase, cluster.entry().reason.clone(), cluster.removals.len(), cluster.locked())
    };
    assert_eq!(end(Phase::Pending, 119_000), (Phase::Succeeded, "Healthy".to_owned(), 1, false));
    assert_eq!(end(Phase::Pending, 120_000), (Phase::Withdrawn, "Expired".to_owned(), 0, false));
    // An announced action that nothing continued for long is not done any more, but may have been done.
    assert_eq!(end(Phase::Acting, 239_000), (Phase::Succeeded, "Healthy".to_owned(), 1, false));
    assert_eq!(end(Phase::Acting, 240_000), (Phase::Failed, "StillUnhealthy".to_owned(), 0, false));
}
