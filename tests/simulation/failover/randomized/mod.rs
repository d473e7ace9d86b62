//! Thousands of failovers in simulated time, each drawn by a seed, with the functions that production runs: a growing chain,
//! lagging nodes, signers that are killed, paused or orphaned, lost volumes, an API server that loses answers, two operator
//! processes, inexact clocks and false telemetry. The model checker tries every order of a few events; this tries many
//! orders of all events, and measures how long failovers take.

mod api;
mod chain;
mod cluster;
mod events;
mod faults;
mod members;
mod mutations;
mod operators;
mod oracle;
mod parameters;
mod processes;
mod recovery;
mod report;

use std::{env, time::Instant};

use fastrand::Rng;
use mainstay_signing::Missing;

use cluster::Cluster;
use faults::Fault;
pub use operators::Ordered;
pub use oracle::Cause;
use oracle::Oracle;
use parameters::{Flaw, Parameters};
use recovery::End;
use report::{Report, table};

use crate::seeds::{on_two_threads, runs};

/// What is simulated.
#[derive(Clone, Copy, Debug)]
enum Scenario {
    /// All faults, with this flaw in the protocol.
    All(Flaw),
    /// A single fault, with remote signers or with launchers.
    SingleFault { fault: Fault, launches: bool },
}

impl Scenario {
    /// The environment variables that select it.
    fn variables(self) -> String {
        match self {
            Self::All(_) => String::new(),
            Self::SingleFault { fault, launches } => format!("FAULT={fault:?} LAUNCHER={launches} "),
        }
    }

    fn from_environment() -> Self {
        let Ok(name) = env::var("FAULT") else { return Self::All(Flaw::NONE) };
        let fault =
            Fault::OF_REMOTE_SIGNERS.iter().find(|fault| format!("{fault:?}") == name).expect("FAULT is a fault");
        Self::SingleFault { fault: *fault, launches: env::var("LAUNCHER").is_ok_and(|text| text == "true") }
    }
}

/// A run, to its end or to the first violation.
fn run(seed: u64, scenario: Scenario, log: bool) -> (Cluster, Option<End>) {
    let mut rng = Rng::with_seed(seed ^ 0x5157_3a11);
    let (parameters, flaw) = match scenario {
        Scenario::All(flaw) => (Parameters::draw(&mut rng, flaw), flaw),
        Scenario::SingleFault { fault, launches } => {
            (Parameters::single_fault(&mut rng, fault, launches), Flaw::NONE)
        }
    };
    let mut cluster = Cluster::new(rng, parameters, log);
    let mut end = None;
    // A run with a deliberate flaw continues until something is signed twice.
    let over = |oracle: &Oracle| oracle.conflicts > 0 || flaw == Flaw::NONE && !oracle.violations.is_empty();
    while end.is_none() && !over(&cluster.oracle) && cluster.step() {
        end = cluster.end();
    }
    cluster.oracle.ends();
    if end == Some(End::NoSigner) && flaw == Flaw::NONE {
        let shown = api::shown(&cluster.api.record);
        cluster.oracle.violations.push(format!("no member signs, without a known reason: {shown}"));
    }
    // An operator can always tell what an ended pod has signed.
    if end == Some(End::HaltedBelow) && cluster.is_within_its_term() && flaw == Flaw::NONE {
        let shown = api::shown(&cluster.api.record);
        cluster.oracle.violations.push(format!("the chain waits for a pod that has ended: {shown}"));
    }
    (cluster, end)
}

/// The command that repeats a run, with its log.
fn replay_command(seed: u64, scenario: Scenario) -> String {
    let words = scenario.variables();
    format!(
        "{words}SEED={seed} cargo test --workspace --test simulation randomized::show -- --ignored --nocapture"
    )
}

/// The log of a run.
fn describe_run(seed: u64, scenario: Scenario) -> String {
    let (run, end) = run(seed, scenario, true);
    let (log, violations) = (run.log.unwrap_or_default().join("\n"), run.oracle.violations);
    format!(
        "{log}\nseed {seed}: {end:?} {violations:#?}\n{:?}\nagain: {}",
        run.parameters,
        replay_command(seed, scenario)
    )
}

/// Simulates many seeds, none of which may violate anything.
fn simulate(runs: u64, scenario: Scenario) -> Report {
    let simulate_seeds = |seeds: std::ops::Range<u64>| {
        let (mut report, mut violations) = (Report::default(), Vec::new());
        for seed in seeds {
            let (run, end) = run(seed, scenario, false);
            if !run.oracle.violations.is_empty() {
                println!("seed {seed}: {:?}\n  again: {}", run.oracle.violations, replay_command(seed, scenario));
                violations.push(seed);
            }
            report.add(&run, end);
        }
        (report, violations)
    };
    let ((mut report, mut violations), other) = on_two_threads(runs, simulate_seeds);
    report.merge(other.0);
    violations.extend(other.1);
    assert!(
        violations.is_empty(),
        "{} of {runs} runs went wrong: {}",
        violations.len(),
        describe_run(violations[0], scenario)
    );
    report
}

#[test]
fn randomised_failovers_sign_nothing_twice_and_signing_resumes() {
    let (runs, began) = (runs(300), Instant::now());
    let report = simulate(runs, Scenario::All(Flaw::NONE));
    println!("{report}in {:.1} s", began.elapsed().as_secs_f64());
    assert_eq!(report.conflicts, 0);
    assert!(report.failovers > runs && report.signatures > runs * 50, "too few events");
}

// In this run, one of two overlapping pauses ends. A launcher that is still paused must not become an orphan too: no proof
// covers both at once.
#[test]
fn machine_is_paused_until_its_last_process_continues() {
    assert_eq!(run(47_739, Scenario::All(Flaw::NONE), false).0.oracle.violations, [""; 0]);
}

#[test]
fn failover_duration_with_a_single_fault() {
    let runs = runs(500).div_ceil(50);
    let mut rows = Vec::new();
    for (launches, all) in [(false, Fault::OF_REMOTE_SIGNERS), (true, Fault::OF_LAUNCHERS)] {
        let mut all = all.to_vec();
        all.dedup();
        for fault in all {
            let report = simulate(runs, Scenario::SingleFault { fault, launches });
            let times = report.times();
            // The active signer seals, so there is nothing to wait for.
            assert!(launches || fault != Fault::Switch || times.time(90) <= 10_000, "{times}");
            rows.push((fault, launches, times));
        }
    }
    for launches in [false, true] {
        let these = rows.iter().filter(|(_, of, times)| *of == launches && times.len() > 0);
        let these = these.map(|(fault, _, times)| (format!("{fault:?}"), times.clone()));
        println!("{}", table(if launches { "launcher" } else { "remote signer" }, these));
    }
}

// It is cut off from the API server for three minutes, which is longer than its window.
#[test]
fn signer_that_commits_renew_outlasts_the_api_server_and_is_soon_replaced() {
    let lost = simulate(20, Scenario::SingleFault { fault: Fault::PowerOff, launches: false });
    assert_eq!(lost.proofs.keys().collect::<Vec<_>>(), [&"AbsentFromCommits"]);
    let without_api = simulate(20, Scenario::SingleFault { fault: Fault::Cut, launches: false });
    assert_eq!(without_api.failovers, 0);
}

// A launcher whose pod was deleted by force runs on, ends its command, and seals.
#[test]
fn launcher_of_a_force_deleted_pod_seals() {
    let report = simulate(10, Scenario::SingleFault { fault: Fault::ForceDelete, launches: true });
    assert_eq!(report.proofs.keys().collect::<Vec<_>>(), [&"SignerRefuses"]);
}

// The machine is off and the pod's object is gone, so nothing can be proven and an operator has to act.
#[test]
fn launcher_failover_without_evidence_waits_for_an_operator() {
    let report = simulate(10, Scenario::SingleFault { fault: Fault::Gone, launches: true });
    assert_eq!(report.proofs.keys().collect::<Vec<_>>(), [&"Asserted"]);
    assert!(report.blocked[&Missing::Proof] >= 10 && report.interventions >= 10);
}

mod show {
    use super::{Scenario, describe_run, run};

    #[test]
    #[ignore = "prints the run of the seed in SEED"]
    fn one_run() {
        let (seed, scenario) = (crate::seeds::seed_to_show(), Scenario::from_environment());
        println!("{}", describe_run(seed, scenario));
        assert_eq!(run(seed, scenario, false).0.oracle.violations, [""; 0]);
    }
}
