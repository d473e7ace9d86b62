//! Runs the decision logic of production in a simulated chain and cluster, with thousands of seeds. Every action is checked
//! against the audit log and the true state of the simulation, never by the code under test. A failed seed prints the
//! command that shows its log.

#![allow(clippy::unwrap_used, clippy::cast_precision_loss)]

mod cluster;
mod faults;
mod guards;
mod operator;

use std::collections::{BTreeSet, VecDeque};

use fastrand::Rng;
use mainstay_core::{
    plan::Guard,
    policy::{
        BudgetLimit, Condition as Breach, NetworkPlan, Policy, Reference, Rule, Source, SourceKind, StormLimit,
        Trigger, required_healthy,
    },
    signal::Signal,
};
use mainstay_resources::{Family, HealthyShare, policy::Severity};

use crate::{
    policies::MINUTE,
    seeds::{RngExt, on_two_threads, runs},
};
use cluster::{Cluster, Condition};
use operator::Run;

const SECOND: u64 = 1_000;

fn policy(rng: &mut Rng) -> Policy {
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
        ..crate::policies::preset("rpc", "p")
    };
    policy.escalation.reroute = None;
    let restart = policy.escalation.restart.as_mut().expect("a restart");
    (restart.within, restart.attempts) = (operator::WITHIN, 2 + rng.u32(..2));
    restart.only_if_helped = false;
    (restart.cooldown, restart.backoff_max) = (40 * SECOND, 2 * MINUTE);
    let limits = &mut policy.limits;
    // In some runs no other guard covers for the one against lost telemetry.
    limits.min_healthy = if rng.one_in(4) { HealthyShare::Count(0) } else { HealthyShare::Percent(51) };
    limits.max_concurrent = 1 + rng.u32(..2);
    limits.budget = vec![BudgetLimit { actions: 2 + rng.u32(..3), per: 4 * MINUTE }];
    limits.storm = Some(StormLimit { targets: 2, per: MINUTE, cooldown: 2 * MINUTE });
    limits.warm_up = 20 * SECOND;
    limits.progress_within = 2 * MINUTE;
    limits.new_incident_after = 3 * MINUTE;
    limits.evidence_max_age = 10 * SECOND;
    let written = &mut policy.written;
    (written.attempts, written.cooldown, written.budget, written.storm, written.max_concurrent) =
        (true, true, true, true, true);
    policy
}

fn network(rng: &mut Rng) -> NetworkPlan {
    NetworkPlan {
        name: "hub".into(),
        uid: "n".into(),
        family: Family::CometBFT,
        chain_id: "hub-1".into(),
        block_time: 2 * SECOND,
        has_own_max_concurrent: true,
        allowed_namespaces: vec!["cosmos".into()],
        references: vec![Reference { name: "outside".into(), url: "http://x".into(), rest: None }],
        is_irregular: false,
        client: None,
        stalled_after: 30 * SECOND,
        max_concurrent: 1 + rng.u32(..2),
        budget: Vec::new(),
        upgrades: false,
        declared: Vec::new(),
        host_network_namespaces: Vec::new(),
    }
}

/// A run with a random policy, and its violations.
fn run(seed: u64) -> (Run, Vec<String>) {
    run_with(seed, None, |_, _| {})
}

fn run_with(
    seed: u64,
    without: Option<Guard>,
    adjust: impl Fn(&mut Policy, &mut faults::FaultPlan),
) -> (Run, Vec<String>) {
    let mut rng = Rng::with_seed(seed ^ 0xabcd);
    let (mut policy, network) = (policy(&mut rng), network(&mut rng));
    let mut cluster = Cluster::new(seed);
    adjust(&mut policy, &mut cluster.plan);
    let mut run = Run::new(cluster, policy, network, without);
    let (mut violations, mut evaluated) = (Vec::new(), VecDeque::new());
    for tick in 0..operator::ticks() {
        let before = run.cluster.evictions.len();
        evaluated.push_back(run.healthy());
        if evaluated.len() > usize::try_from(mainstay_core::remediation::LOOK_MAX_AGE / cluster::TICK).unwrap() + 2
        {
            evaluated.pop_front();
        }
        let truth = TrueState::of(&run, &evaluated);
        run.tick();
        // About as often as a policy is reconciled without any change.
        if without.is_none() && tick % 10 == 0 {
            run.watch_outages();
        }
        for index in before..run.cluster.evictions.len() {
            audit_eviction(&run, index, &truth, &mut violations);
        }
        if without.is_some() && !violations.is_empty() {
            break;
        }
    }
    // Without a guard the operators send no alerts, so that only their actions are checked.
    if without.is_none() {
        audit_final_state(&run, &mut violations);
    }
    (run, violations)
}

/// The true state just before the operators acted.
struct TrueState {
    conditions: Vec<Condition>,
    down: usize,
    /// The slots that were healthy at some time since the oldest check that is still valid.
    healthy: BTreeSet<String>,
}

impl TrueState {
    fn of(run: &Run, evaluated: &VecDeque<BTreeSet<String>>) -> Self {
        Self {
            healthy: evaluated.iter().flatten().cloned().collect(),
            conditions: run.cluster.nodes.iter().map(|node| node.condition).collect(),
            down: run.cluster.nodes.iter().filter(|node| node.ends.is_some()).count(),
        }
    }
}

/// Checks one accepted eviction against the policy and the true state.
fn audit_eviction(run: &Run, index: usize, truth: &TrueState, violations: &mut Vec<String>) {
    let (cluster, policy) = (&run.cluster, run.policy_now());
    let act = &cluster.evictions[index];
    let (now, plan) = (act.at, &cluster.plan);
    let mut broken = |what: &str| violations.push(format!("{:.0} s: {}: {what}", now as f64 / 1000.0, act.slot));
    let node = cluster.node(&act.slot);
    let which = cluster.nodes.iter().position(|of| of.slot == act.slot).unwrap();
    let limits = &policy.limits;

    // The last check may not have seen the latest changes.
    let slack = mainstay_core::remediation::LOOK_MAX_AGE + 2 * cluster::TICK;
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
    if settled && truth.conditions[which] == Condition::Healthy && node.head + 3 >= cluster.height {
        broken("the node was healthy");
    }
    // After a fall as shallow as a reorganisation, the blocks that a node has had before are no progress.
    let made_progress = now - node.highest_since < limits.progress_within;
    if settled && truth.conditions[which] == Condition::CatchesUp && made_progress {
        broken("the node was catching up and made progress");
    }
    if now - cluster.moved_at > 20 * SECOND + slack {
        broken("the chain had halted");
    }
    if plan.stale_cache.has(now) && now - plan.stale_cache.0 > 62 * SECOND + slack {
        broken("the cache of pods was out of date");
    }
    // An outage cannot be detected in its first seconds.
    let all_settled = cluster.nodes.iter().all(|of| now - of.changed_at > 10 * SECOND + slack);
    // Of two votes the lower one counts: if most nodes are behind, another one may seem healthy.
    let evaluated: BTreeSet<String> = truth.healthy.union(&run.healthy()).cloned().collect();
    let all_unhealthy = truth.conditions.iter().all(|of| *of != Condition::Healthy) && evaluated.is_empty();
    if plan.no_telemetry.has(now) && now - plan.no_telemetry.0 > 12 * SECOND + slack
        || all_unhealthy && all_settled
    {
        broken("all targets were unhealthy, or telemetry was lost");
    }
    let unhealthy_on = |machine: u64| {
        let unhealthy = |(index, of): (usize, &cluster::Node)| {
            truth.conditions[index] == Condition::Hung && of.machine == machine
        };
        cluster.nodes.iter().enumerate().filter(|(index, of)| unhealthy((*index, of))).count()
    };
    let unhealthy_in_all = truth.conditions.iter().filter(|of| **of != Condition::Healthy).count();
    if unhealthy_on(node.machine) >= 2
        && unhealthy_on(node.machine) == unhealthy_in_all
        && truth.down == 0
        && faults_are_detectable(run)
        && !telemetry_was_wrong(plan, now)
        && !reference_was_unopposed(cluster, slack)
    {
        broken("all unhealthy targets were on one Kubernetes node");
    }
    audit_limits(&policy, &cluster.evictions[..=index], &mut broken);
    let seats = cluster.ledger.seats.iter().filter(|lock| lock.slot != act.slot).count() + 1;
    if seats > limits.max_concurrent.min(run.network.max_concurrent) as usize {
        broken("too many targets were acted on at once");
    }
    // Healthy by the evaluated rules, because that is what the guard counts.
    let required = required_healthy(limits.min_healthy, u32::try_from(cluster.nodes.len()).unwrap());
    let well = evaluated.iter().filter(|slot| **slot != act.slot).count();
    // A node that serves nothing has no capacity to protect: it may be tried, one at a time, beside a healthy one.
    let serves_nothing = !settled || matches!(truth.conditions[which], Condition::Hung | Condition::Stuck);
    let is_a_trial = serves_nothing && well > 0 && seats == 1;
    if well < required as usize && !is_a_trial {
        broken(&format!("{well} others were healthy, {required} are required"));
    }
    let journal = cluster.journals.values().find(|of| of.uid == act.uid && !of.page && !of.phase.is_final());
    if journal.is_none_or(|of| of.phase == mainstay_resources::Phase::Pending) {
        broken("no journal entry announced it");
    }
}

/// Checks the last of these evictions against the limits on how often a policy acts.
fn audit_limits(policy: &Policy, evictions: &[cluster::Eviction], broken: &mut impl FnMut(&str)) {
    let (act, before) = evictions.split_last().expect("an eviction");
    let (now, limits, earlier) = (act.at, &policy.limits, || before.iter());
    let restart = policy.escalation.restart.expect("a restart");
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
}

/// Whether telemetry may have been wrong: it was lost, a healthy node was unreachable, or the cache lacked new pods.
fn telemetry_was_wrong(plan: &faults::FaultPlan, now: u64) -> bool {
    let mut spans = [plan.no_telemetry, plan.unreachable_node.1, plan.stale_cache].into_iter();
    spans.any(|span| span.overlaps(now.saturating_sub(20 * SECOND), now))
}

/// Whether the reference is wrong, and the second of two healthy nodes has only just caught up. Until then the reference
/// was the only vote on the first one, which therefore still counts as behind.
fn reference_was_unopposed(cluster: &Cluster, slack: u64) -> bool {
    let healthy: Vec<_> = cluster.nodes.iter().filter(|node| node.condition == Condition::Healthy).collect();
    cluster.plan.wrong_reference.has(cluster.now)
        && healthy.len() == 2
        && healthy.iter().any(|node| cluster.now - node.changed_at <= slack)
}

/// Whether all current faults have lasted long enough to be detected.
fn faults_are_detectable(run: &Run) -> bool {
    let now = run.cluster.now;
    // A fault takes effect at the beginning of its tick.
    let is_to_come = |at: u64| at / cluster::TICK > now / cluster::TICK;
    run.cluster.plan.node_faults.iter().all(|(at, ..)| is_to_come(*at) || now.saturating_sub(*at) > 30 * SECOND)
}

/// After the last fault: every target that can be repaired is healthy, and no lock or finalizer is left.
fn audit_final_state(run: &Run, violations: &mut Vec<String>) {
    let cluster = &run.cluster;
    // Remediations that began in the last minutes may still be in progress.
    let late = |of: &cluster::Journal| of.created + 3 * MINUTE > cluster::END;
    if !cluster.ledger.seats.is_empty() && !cluster.journals.values().any(late) {
        violations.push(format!("locks are left: {:?}", cluster.ledger.seats));
    }
    for (name, of) in cluster.journals.iter().filter(|(_, of)| of.held && !late(of)) {
        violations.push(format!("{name} has a finalizer in phase {:?}", of.phase));
    }
    let attempts = run.policy.escalation.restart.expect("a restart").attempts;
    let unhealthy = cluster.nodes.iter().filter(|node| node.condition != Condition::Healthy);
    let many =
        unhealthy.clone().count() * 2 > cluster.nodes.len() || cluster.nodes.len() - unhealthy.clone().count() < 2;
    for node in unhealthy {
        let tries = u32::try_from(cluster.evictions.iter().filter(|act| act.slot == node.slot).count()).unwrap();
        // An operator must help if the pod opted out, all attempts are used up, or too many nodes are unhealthy.
        let called =
            run.paged.contains(&node.slot) || cluster.journals.values().any(|of| of.page && of.slot == node.slot);
        if !node.ignored && tries < attempts && !many && !called {
            violations.push(format!("{} is unhealthy in the end, and no alert was sent", node.slot));
        }
    }
}

fn describe_run(seed: u64, run: &Run, violations: &[String]) -> String {
    format!(
        "seed {seed}: {violations:#?}\n{:?}\n{}\n  show its log: SEED={seed} cargo test --workspace --test simulation remediation::show -- --ignored --nocapture",
        run.cluster.plan,
        run.log.join("\n")
    )
}

// Crashes every few seconds, long pauses, and a clock that is an hour off.
#[test]
fn no_limit_is_exceeded_with_any_fault() {
    let (runs, began) = (runs(40), std::time::Instant::now());

    let simulate = |seeds: std::ops::Range<u64>| {
        let (mut evictions, mut healed, mut unhealthy) = (0, 0, 0);
        let mut failures = Vec::new();
        for seed in seeds {
            let (run, violations) = run(seed);
            if !violations.is_empty() {
                failures.push(describe_run(seed, &run, &violations));
                println!("{}", failures[failures.len() - 1]);
            }
            if (seed + 1).is_multiple_of(2_500) {
                println!("at seed {seed} after {} s", began.elapsed().as_secs());
            }
            evictions += run.cluster.evictions.len();
            healed += usize::from(run.all_healthy());
            unhealthy += usize::from(run.cluster.evictions.is_empty());
        }
        (evictions, healed, unhealthy, failures)
    };
    let (a, b) = on_two_threads(runs, simulate);
    let (evictions, healed, idle) = (a.0 + b.0, a.1 + b.1, a.2 + b.2);
    let failures = [a.3, b.3].concat();
    println!(
        "{runs} runs, {evictions} restarts, all healthy in the end in {healed}, no restart in {idle}; {:.1} s",
        began.elapsed().as_secs_f64()
    );
    assert!(failures.is_empty(), "{} of {runs} runs: {}", failures.len(), failures[0]);
    assert!(evictions as u64 > runs / 2, "too few restarts to test the limits");
}

/// In this run three more nodes hang in the tick of an eviction, so that the unhealthy ones are on both Kubernetes nodes.
#[test]
fn audit_counts_a_fault_from_the_tick_in_which_it_takes_effect() {
    let (run, violations) = run(443);
    let (faults, evictions) = (&run.cluster.plan.node_faults, &run.cluster.evictions);
    let coincides =
        |at: u64| evictions.iter().any(|eviction| (eviction.at + 1..eviction.at + cluster::TICK).contains(&at));
    assert!(faults.iter().any(|(at, ..)| coincides(*at)), "this seed no longer shows the case");
    assert_eq!(violations, [""; 0]);
}

/// Expects no violation in the runs of these seeds, and in each an eviction for whose time `shows_case` holds.
fn check_seeds(seeds: &[u64], shows_case: impl Fn(&faults::FaultPlan, u64) -> bool) {
    for &seed in seeds {
        let (run, violations) = run(seed);
        let is_shown = run.cluster.evictions.iter().any(|eviction| shows_case(&run.cluster.plan, eviction.at));
        assert!(is_shown, "seed {seed} no longer shows the case");
        assert_eq!(violations, [""; 0], "seed {seed}");
    }
}

/// In these runs the operators could not reach a node for less than 20 s, just before an eviction.
#[test]
fn audit_counts_a_short_loss_of_telemetry() {
    check_seeds(&[16_074, 21_069, 38_588, 76_371, 96_901], |plan, at| {
        let (_, span) = plan.unreachable_node;
        span.1 <= at && at < span.0 + 20 * SECOND
    });
}

/// In these runs a healthy node on the other Kubernetes node seems to be behind, because of a wrong reference.
#[test]
fn audit_counts_a_wrong_reference_that_no_node_opposes() {
    check_seeds(&[6_392, 10_254, 20_779, 84_396, 98_290], |plan, at| plan.wrong_reference.has(at));
}

/// In this run a node has no new block for over two minutes, falls back by 60 blocks, and is evicted while it repeats them.
#[test]
fn audit_counts_no_progress_for_repeated_blocks() {
    let fell_at = 254 * SECOND;
    let (run, violations) = run_with(8_903, None, |_, plan| {
        let falls = plan.node_faults.iter_mut().filter(|(_, _, condition, _)| *condition == Condition::CatchesUp);
        falls.for_each(|(at, ..)| *at = fell_at);
    });
    let is_shown =
        run.cluster.evictions.iter().any(|eviction| (fell_at + 1..fell_at + 5 * SECOND).contains(&eviction.at));
    assert!(is_shown, "this seed no longer shows the case");
    assert_eq!(violations, [""; 0]);
}

/// In this run two of four nodes get stuck during a halt, on one Kubernetes node, and the chain goes on without them.
#[test]
fn nodes_that_stay_stuck_after_a_halt_are_paged() {
    let (run, violations) = run(51_702);
    assert_eq!(violations, [""; 0]);
    assert_eq!(run.paged.iter().collect::<Vec<_>>(), ["full-1", "full-3"]);
}

mod show {
    #[test]
    #[ignore = "prints the run of the seed in SEED"]
    fn one_run() {
        let seed = crate::seeds::seed_to_show();
        let (run, violations) = super::run(seed);
        println!("{}", super::describe_run(seed, &run, &violations));
        assert!(violations.is_empty(), "{violations:?}");
    }
}
