//! Thousands of failovers in simulated time, each drawn by a seed, with the functions that production runs: a growing chain,
//! lagging nodes, signers that are killed, paused or orphaned, lost volumes, an API server that loses answers, two operator
//! processes, inexact clocks and false telemetry. The model checker tries every order of a few events; this tries many
//! orders of all events, and measures how long failovers take.

mod api;
mod chain;
mod cluster;
mod dice;
mod ending;
mod events;
mod faults;
mod members;
mod missing;
mod operators;
mod oracle;
mod processes;
mod report;
mod setting;

use std::{env, time::Instant};

use mainstay_signing::Missing;

use cluster::Cluster;
use dice::Dice;
use ending::End;
use faults::Fault;
pub use operators::Ordered;
pub use oracle::Cause;
use oracle::Oracle;
use report::{Report, table};
use setting::{Flaw, Setting};

/// What is simulated.
#[derive(Clone, Copy, Debug)]
enum Play {
    /// All faults, with this flaw in the protocol.
    All(Flaw),
    /// A single fault, with remote signers or with launchers.
    Alone { fault: Fault, launches: bool },
}

impl Play {
    /// The environment variables that select it.
    fn words(self) -> String {
        match self {
            Self::All(_) => String::new(),
            Self::Alone { fault, launches } => format!("ALONE={fault:?} LAUNCHER={launches} "),
        }
    }

    fn asked() -> Self {
        let Ok(name) = env::var("ALONE") else { return Self::All(Flaw::NONE) };
        let fault = Fault::OF_GATES.iter().find(|fault| format!("{fault:?}") == name).expect("ALONE is a fault");
        Self::Alone { fault: *fault, launches: env::var("LAUNCHER").is_ok_and(|text| text == "true") }
    }
}

/// A run, to its end or to the first violation.
fn run(seed: u64, play: Play, story: bool) -> (Cluster, Option<End>) {
    let mut dice = Dice(seed ^ 0x5157_3a11);
    let (setting, flaw) = match play {
        Play::All(flaw) => (Setting::draw(&mut dice, flaw), flaw),
        Play::Alone { fault, launches } => (Setting::alone(&mut dice, fault, launches), Flaw::NONE),
    };
    let mut cluster = Cluster::new(dice, setting, story);
    let mut end = None;
    // A run with a deliberate flaw continues until something is signed twice.
    let over = |oracle: &Oracle| oracle.conflicts > 0 || flaw == Flaw::NONE && !oracle.wrong.is_empty();
    while end.is_none() && !over(&cluster.oracle) && cluster.step() {
        end = cluster.end();
    }
    cluster.oracle.ends();
    if end == Some(End::NoSigner) && flaw == Flaw::NONE {
        let shown = api::shown(&cluster.api.record);
        cluster.oracle.wrong.push(format!("no member signs, without a known reason: {shown}"));
    }
    // An operator can always tell what an ended pod has signed.
    if end == Some(End::HaltedBelow) && cluster.is_within_its_epoch() && flaw == Flaw::NONE {
        let shown = api::shown(&cluster.api.record);
        cluster.oracle.wrong.push(format!("the chain waits for a pod that has ended: {shown}"));
    }
    (cluster, end)
}

/// The command that repeats a run, with its log.
fn replay(seed: u64, play: Play) -> String {
    let words = play.words();
    format!("{words}SEED={seed} cargo test --test failover one_run -- --ignored --nocapture")
}

/// The log of a run.
fn tell(seed: u64, play: Play) -> String {
    let (run, end) = run(seed, play, true);
    let (story, wrong) = (run.story.unwrap_or_default().join("\n"), run.oracle.wrong);
    format!("{story}\nseed {seed}: {end:?} {wrong:#?}\n{:?}\nagain: {}", run.setting, replay(seed, play))
}

fn runs(usual: u64) -> u64 {
    env::var("RUNS").ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

/// Simulates many seeds, none of which may violate anything.
fn play(runs: u64, play: Play) -> Report {
    let side = |seeds: std::ops::Range<u64>| {
        let (mut report, mut wrong) = (Report::default(), Vec::new());
        for seed in seeds {
            let (run, end) = run(seed, play, false);
            if !run.oracle.wrong.is_empty() {
                println!("seed {seed}: {:?}\n  again: {}", run.oracle.wrong, replay(seed, play));
                wrong.push(seed);
            }
            report.add(&run, end);
        }
        (report, wrong)
    };
    let half = runs / 2;
    let ((mut report, mut wrong), other) = std::thread::scope(|scope| {
        let other = scope.spawn(|| side(half..runs));
        (side(0..half), other.join().expect("the other half"))
    });
    report.merge(other.0);
    wrong.extend(other.1);
    assert!(wrong.is_empty(), "{} of {runs} runs went wrong: {}", wrong.len(), tell(wrong[0], play));
    report
}

// C01 to C06, W03 to W05, W09, W10, A01, A08 to A11, A16.
#[test]
fn randomised_failovers_sign_nothing_twice_and_signing_resumes() {
    let (runs, began) = (runs(300), Instant::now());
    let report = play(runs, Play::All(Flaw::NONE));
    println!("{report}in {:.1} s", began.elapsed().as_secs_f64());
    assert_eq!(report.conflicts, 0);
    assert!(report.failovers > runs && report.signatures > runs * 50, "too few events");
}

#[test]
fn failover_duration_with_a_single_fault() {
    let runs = runs(500).div_ceil(50);
    let mut rows = Vec::new();
    for (launches, all) in [(false, Fault::OF_GATES), (true, Fault::OF_LAUNCHERS)] {
        let mut all = all.to_vec();
        all.dedup();
        for fault in all {
            let report = play(runs, Play::Alone { fault, launches });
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

// W05: a launcher whose pod was deleted by force runs on, ends its command, and seals.
#[test]
fn launcher_of_a_force_deleted_pod_seals() {
    let report = play(10, Play::Alone { fault: Fault::ForceDelete, launches: true });
    assert_eq!(report.proofs.keys().collect::<Vec<_>>(), [&"SignerRefuses"]);
}

// W06, W07: the machine is off and the pod's object is gone, so nothing can be proven and an operator has to act.
#[test]
fn launcher_failover_without_evidence_waits_for_an_operator() {
    let report = play(10, Play::Alone { fault: Fault::Gone, launches: true });
    assert_eq!(report.proofs.keys().collect::<Vec<_>>(), [&"Asserted"]);
    assert!(report.blocked[&Missing::Proof] >= 10 && report.helped >= 10);
}

#[test]
#[ignore = "shows one run: make simulate-one SEED=7"]
fn one_run() {
    let seed = env::var("SEED").ok().and_then(|text| text.parse().ok()).expect("SEED is a number");
    let play = Play::asked();
    println!("{}", tell(seed, play));
    assert!(run(seed, play, false).0.oracle.wrong.is_empty());
}
