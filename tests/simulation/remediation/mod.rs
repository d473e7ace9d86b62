//! Runs the decision logic of production in a simulated chain and cluster, with thousands of seeds. Every action is checked
//! against the audit log and the true state of the simulation, never by the code under test. A failed seed prints the
//! command that shows its log.

// Tests may read the clock.
#![allow(clippy::disallowed_methods, clippy::unwrap_used, clippy::cast_precision_loss)]

mod operator;
mod plan;
mod toy;

use std::collections::{BTreeSet, VecDeque};

use mainstay_core::{
    plan::Guard,
    policy::{
        BudgetLimit, Condition as Breach, NetworkPlan, Policy, Reference, Rule, Source, SourceKind, StormLimit,
        Trigger, required_healthy,
    },
    signal::Signal,
};
use mainstay_resources::{Family, HealthyShare, policy::Severity};

use crate::dice::Dice;
use operator::Run;
use toy::{Condition, Toy};

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;

fn policy(dice: &mut Dice) -> Policy {
    let rule = |name: &str, signal, condition, hold: u64| Rule {
        name: name.into(),
        signal,
        condition,
        trigger: Trigger::For(hold),
        clear_at: None,
        clear_for: 6 * SECOND,
        severity: Severity::Critical,
    };
    let mut policy = Policy {
        selector: serde_json::from_str(r#"{"terms": [{"in": ["app", ["node"]]}]}"#).expect("a selector"),
        sources: vec![Source::new(
            "rpc",
            SourceKind::CometBft { port: mainstay_resources::policy::PortName::Number(26657), rest: None },
            2 * SECOND,
            SECOND,
        )],
        rules: vec![
            rule("silent", Signal::Reachable, Breach::Below(1_000_000), 10 * SECOND),
            rule("stalled", Signal::Head, Breach::Stalled, 20 * SECOND),
            rule("behind", Signal::HeadLag, Breach::Above(10_000_000), 20 * SECOND),
        ],
        ..crate::preset_policy::policy("rpc", "p")
    };
    policy.escalation.reroute = None;
    let restart = policy.escalation.restart.as_mut().expect("a restart");
    (restart.within, restart.attempts) = (operator::WITHIN, 2 + u32::try_from(dice.below(2)).unwrap());
    (restart.cooldown, restart.backoff_max) = (40 * SECOND, 2 * MINUTE);
    let limits = &mut policy.limits;
    // In some runs no other guard covers for the one against lost telemetry.
    limits.min_healthy = if dice.one_in(4) { HealthyShare::Count(0) } else { HealthyShare::Percent(51) };
    limits.max_concurrent = 1 + u32::try_from(dice.below(2)).unwrap();
    limits.budget = vec![BudgetLimit { actions: 2 + u32::try_from(dice.below(3)).unwrap(), per: 4 * MINUTE }];
    limits.storm = Some(StormLimit { targets: 2, per: MINUTE, cooldown: 2 * MINUTE });
    limits.warm_up = 20 * SECOND;
    limits.progress_within = 2 * MINUTE;
    limits.new_incident_after = 3 * MINUTE;
    limits.evidence_max_age = 10 * SECOND;
    policy
}

fn network(dice: &mut Dice) -> NetworkPlan {
    NetworkPlan {
        name: "hub".into(),
        uid: "n".into(),
        family: Family::CometBFT,
        chain_id: "hub-1".into(),
        block_time: 2 * SECOND,
        allowed_namespaces: vec!["cosmos".into()],
        references: vec![Reference { name: "outside".into(), url: "http://x".into(), rest: None }],
        stalled_after: 30 * SECOND,
        max_concurrent: 1 + u32::try_from(dice.below(2)).unwrap(),
        budget: Vec::new(),
        upgrades: false,
    }
}

fn run(seed: u64, without: Option<Guard>) -> (Run, Vec<String>) {
    let mut dice = Dice(seed ^ 0xabcd);
    let (policy, network) = (policy(&mut dice), network(&mut dice));
    let mut run = Run::new(Toy::new(seed), policy, network, without);
    let (mut wrong, mut evaluated) = (Vec::new(), VecDeque::new());
    for _ in 0..operator::ticks() {
        let before = run.toy.acts.len();
        evaluated.push_back(run.healthy());
        if evaluated.len() > usize::try_from(mainstay_core::remediation::LOOK_MAX_AGE / toy::TICK).unwrap() + 2 {
            evaluated.pop_front();
        }
        let truth = Truth::of(&run, &evaluated);
        run.tick();
        for index in before..run.toy.acts.len() {
            evaluate(&run, index, &truth, &mut wrong);
        }
    }
    // Without a guard the operators send no alerts, so that only their actions are checked.
    if without.is_none() {
        at_the_end(&run, &mut wrong);
    }
    (run, wrong)
}

/// The true state just before the operators acted.
struct Truth {
    conditions: Vec<Condition>,
    down: usize,
    /// The slots that were healthy at some time since the oldest check that is still valid.
    healthy: BTreeSet<String>,
}

impl Truth {
    fn of(run: &Run, evaluated: &VecDeque<BTreeSet<String>>) -> Self {
        Self {
            healthy: evaluated.iter().flatten().cloned().collect(),
            conditions: run.toy.nodes.iter().map(|node| node.condition).collect(),
            down: run.toy.nodes.iter().filter(|node| node.ends.is_some()).count(),
        }
    }
}

/// Checks one accepted eviction against the policy and the true state.
fn evaluate(run: &Run, index: usize, truth: &Truth, wrong: &mut Vec<String>) {
    let (toy, policy) = (&run.toy, run.policy_now());
    let act = &toy.acts[index];
    let (now, plan) = (act.at, &toy.plan);
    let mut broken = |what: &str| wrong.push(format!("{:.0} s: {}: {what}", now as f64 / 1000.0, act.slot));
    let earlier = || toy.acts[..index].iter();
    let node = toy.node(&act.slot);
    let which = toy.nodes.iter().position(|of| of.slot == act.slot).unwrap();
    let limits = &policy.limits;
    let restart = policy.escalation.restart.expect("a restart");

    // The last check may not have seen the latest changes.
    let slack = mainstay_core::remediation::LOOK_MAX_AGE + 2 * toy::TICK;
    let settled = now - node.changed_at > slack;
    if plan.stop.lasts(now, slack) {
        broken("the emergency stop was active");
    }
    if plan.pause.lasts(now, slack) || plan.observe.lasts(now, slack) {
        broken("the policy was paused or in mode Observe");
    }
    if plan.closed.lasts(now, slack) {
        broken("a window denied it");
    }
    if plan.rollout.lasts(now, slack) || plan.cordon.lasts(now, slack) {
        broken("a rollout was in progress, or the Kubernetes node was cordoned");
    }
    if node.ignored {
        broken("the pod had opted out");
    }
    if now - node.started < limits.warm_up {
        broken("the pod was in its warm-up");
    }
    if settled && truth.conditions[which] == Condition::Well && node.head + 3 >= toy.height {
        broken("the node was healthy");
    }
    if settled && truth.conditions[which] == Condition::CatchesUp {
        broken("the node was catching up and made progress");
    }
    if now - toy.moved_at > 20 * SECOND + slack {
        broken("the chain had halted");
    }
    if plan.deaf.has(now) && now - plan.deaf.0 > 62 * SECOND + slack {
        broken("the cache of pods was out of date");
    }
    // An outage cannot be detected in its first seconds.
    let everybody_settled = toy.nodes.iter().all(|of| now - of.changed_at > 10 * SECOND + slack);
    // Of two votes the lower one counts: if most nodes are behind, another one may seem healthy.
    let evaluated: BTreeSet<String> = truth.healthy.union(&run.healthy()).cloned().collect();
    let all_ill = truth.conditions.iter().all(|of| *of != Condition::Well) && evaluated.is_empty();
    if plan.cut.has(now) && now - plan.cut.0 > 12 * SECOND + slack || all_ill && everybody_settled {
        broken("all targets were unhealthy, or telemetry was lost");
    }
    let ill_here = |machine: u64| {
        let ill =
            |(index, of): (usize, &toy::Node)| truth.conditions[index] == Condition::Hung && of.machine == machine;
        toy.nodes.iter().enumerate().filter(|(index, of)| ill((*index, of))).count()
    };
    let ill_anywhere = truth.conditions.iter().filter(|of| **of != Condition::Well).count();
    if ill_here(node.machine) >= 2
        && ill_here(node.machine) == ill_anywhere
        && truth.down == 0
        && long_ill(run)
        && !misled(plan, now)
    {
        broken("all unhealthy targets were on one Kubernetes node");
    }
    if earlier().filter(|other| now - other.at < limits.budget[0].per).count() >= limits.budget[0].actions as usize
    {
        broken("the budget was used up");
    }
    let storm = limits.storm.expect("a storm");
    let mut recent: Vec<&str> =
        earlier().filter(|other| now - other.at < storm.per).map(|other| other.slot.as_str()).collect();
    recent.sort_unstable();
    recent.dedup();
    if recent.len() >= storm.targets as usize {
        broken("too many targets were acted on in a short time");
    }
    let of_slot: Vec<_> = earlier().filter(|other| other.slot == act.slot).collect();
    if of_slot.last().is_some_and(|last| now - last.at < restart.cooldown) {
        broken("the cooldown was not over");
    }
    // An incident ends after three minutes of health, so that no new one can have begun within that time.
    let tries = of_slot.iter().rev().take_while(|other| now - other.at < limits.new_incident_after).count();
    if tries >= restart.attempts as usize {
        broken("every attempt was used up");
    }
    if of_slot.iter().any(|other| other.uid == act.uid) {
        broken("one pod was removed twice");
    }
    let seats = toy.ledger.seats.iter().filter(|lock| lock.slot != act.slot).count() + 1;
    if seats > limits.max_concurrent.min(run.network.max_concurrent) as usize {
        broken("too many targets were acted on at once");
    }
    // Healthy by the evaluated rules, because that is what the guard counts.
    let required = required_healthy(limits.min_healthy, u32::try_from(toy.nodes.len()).unwrap());
    let well = evaluated.iter().filter(|slot| **slot != act.slot).count();
    if well < required as usize {
        broken(&format!("{well} others were healthy, {required} are required"));
    }
    let journal = toy.journals.values().find(|of| of.uid == act.uid && !of.page && !of.phase.is_final());
    if journal.is_none_or(|of| of.phase == mainstay_resources::Phase::Pending) {
        broken("no journal entry announced it");
    }
}

/// Whether telemetry may have been wrong: it was lost, a healthy node was unreachable, or the cache lacked new pods.
fn misled(plan: &plan::Plan, now: u64) -> bool {
    let mut spans = [plan.cut, plan.blind.1, plan.deaf].into_iter();
    spans.any(|span| span.has(now) || span.has(now.saturating_sub(20 * SECOND)))
}

/// Whether all current faults have lasted long enough to be detected.
fn long_ill(run: &Run) -> bool {
    let now = run.toy.now;
    run.toy.plan.breaks.iter().all(|(at, ..)| *at > now || now - at > 30 * SECOND)
}

/// After the last fault: every target that can be repaired is healthy, and no lock or finalizer is left.
fn at_the_end(run: &Run, wrong: &mut Vec<String>) {
    let toy = &run.toy;
    // Remediations that began in the last minutes may still be in progress.
    let late = |of: &toy::Journal| of.created + 3 * MINUTE > toy::END;
    if !toy.ledger.seats.is_empty() && !toy.journals.values().any(late) {
        wrong.push(format!("locks are left: {:?}", toy.ledger.seats));
    }
    for (name, of) in toy.journals.iter().filter(|(_, of)| of.held && !late(of)) {
        wrong.push(format!("{name} has a finalizer in phase {:?}", of.phase));
    }
    let attempts = run.policy.escalation.restart.expect("a restart").attempts;
    let ill = toy.nodes.iter().filter(|node| node.condition != Condition::Well);
    let many = ill.clone().count() * 2 > toy.nodes.len() || toy.nodes.len() - ill.clone().count() < 2;
    for node in ill {
        let tries = u32::try_from(toy.acts.iter().filter(|act| act.slot == node.slot).count()).unwrap();
        // An operator must help if the pod opted out, all attempts are used up, or too many nodes are unhealthy.
        let called = toy.journals.values().any(|of| of.page && of.slot == node.slot);
        if !node.ignored && tries < attempts && !many && !called {
            wrong.push(format!("{} is unhealthy in the end, and no alert was sent", node.slot));
        }
    }
}

fn tell(seed: u64, run: &Run, wrong: &[String]) -> String {
    format!(
        "seed {seed}: {wrong:#?}\n{:?}\n{}\n  show its log: SEED={seed} cargo test --test simulation one -- --ignored --nocapture",
        run.toy.plan,
        run.reported.join("\n")
    )
}

fn runs(usual: u64) -> u64 {
    std::env::var("RUNS").ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

// Faults C04, C05 and C06: crashes every few seconds, long pauses, and a clock that is an hour off.
#[test]
fn no_limit_is_exceeded_with_any_fault() {
    let (runs, began) = (runs(60), std::time::Instant::now());
    let half = runs / 2;
    let side = |seeds: std::ops::Range<u64>| {
        let (mut acts, mut healed, mut ill) = (0, 0, 0);
        let mut stories = Vec::new();
        for seed in seeds {
            let (run, wrong) = run(seed, None);
            if !wrong.is_empty() {
                stories.push(tell(seed, &run, &wrong));
                println!("{}", stories[stories.len() - 1]);
            }
            acts += run.toy.acts.len();
            healed += usize::from(run.is_over());
            ill += usize::from(run.toy.acts.is_empty());
        }
        (acts, healed, ill, stories)
    };
    let (a, b) = std::thread::scope(|scope| {
        let other = scope.spawn(|| side(half..runs));
        (side(0..half), other.join().expect("the other half"))
    });
    let (acts, healed, idle) = (a.0 + b.0, a.1 + b.1, a.2 + b.2);
    let stories = [a.3, b.3].concat();
    println!(
        "{runs} runs, {acts} restarts, all healthy in the end in {healed}, no restart in {idle}; {:.1} s",
        began.elapsed().as_secs_f64()
    );
    assert!(stories.is_empty(), "{} of {runs} runs: {}", stories.len(), stories[0]);
    assert!(acts as u64 > runs / 2, "too few restarts to test the limits");
}

#[test]
#[ignore = "shows one run: make simulate-one SEED=7"]
fn one_run() {
    let seed = std::env::var("SEED").ok().and_then(|text| text.parse().ok()).expect("SEED is a number");
    let (run, wrong) = run(seed, None);
    println!("{}", tell(seed, &run, &wrong));
    assert!(wrong.is_empty(), "{wrong:?}");
}

/// The guards that the audit can check, each with a seed that fails without it. Not included are guards that others back up
/// (`Moved`: preconditions of the API server; `Mode`: a dry run changes nothing; `Evidence`: an action follows its decision
/// quickly), and those whose cause is not simulated (`Conflict`, `OldSchema`, `Upgrading`, `Diverged`, `CrashLoop`,
/// `Growth`, `Dependency`, and those of re-routing).
const GUARDS: [(Guard, u64); 19] = [
    (Guard::EmergencyStop, 18),
    (Guard::Paused, 3),
    (Guard::NeverTouched, 1),
    (Guard::Rollout, 41),
    (Guard::NodeUnfit, 98),
    (Guard::Window, 28),
    (Guard::TelemetryLost, 36),
    (Guard::Correlated, 10),
    (Guard::NetworkStalled, 3),
    (Guard::Unconfirmed, 5),
    (Guard::StaleCache, 142),
    (Guard::WarmUp, 59),
    (Guard::Progress, 2),
    (Guard::Exhausted, 55),
    (Guard::Cooldown, 727),
    (Guard::Budget, 10),
    (Guard::Storm, 825),
    (Guard::MinHealthy, 22),
    (Guard::MaxConcurrent, 40),
];

/// The search starts at the known seed; if a change makes another seed fail, the test only takes longer.
#[test]
fn every_guard_is_necessary_within_a_thousand_runs() {
    let mut unmissed = Vec::new();
    for (guard, first) in GUARDS {
        let seeds = std::iter::once(first).chain((0..1_000).filter(|seed| *seed != first));
        let found = seeds.map(|seed| (seed, run(seed, Some(guard)).1)).find(|(_, wrong)| !wrong.is_empty());
        match found {
            Some((seed, wrong)) => println!("without {}: seed {seed}: {}", guard.name(), wrong[0]),
            None => unmissed.push(guard.name()),
        }
    }
    assert!(unmissed.is_empty(), "no run fails without {unmissed:?}");
}
