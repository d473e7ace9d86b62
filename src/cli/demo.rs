//! `mainstay demo`: shows Mainstay at work without a cluster.

use std::process::ExitCode;

use clap::builder::PossibleValuesParser;
use mainstay_demo::drill::{self, Outcome};
use mainstay_resources::crds;

use super::{
    progress::Progress,
    terminal::{CliError, block_on, print},
};

/// Arguments of `mainstay demo`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Failure to simulate
    #[arg(long, value_parser = PossibleValuesParser::new(mainstay_demo::NAMES.into_iter().chain(drill::REPAIRS)), default_value = "hung")]
    scenario: String,
    /// Simulate no failure, and leave the nodes without Networks and policies, as in the tutorial
    #[arg(long, conflicts_with_all = ["scenario", "once", "node", "runs"])]
    without_policies: bool,
    /// Exit after the scenario: with code 0 if it ended as expected, else 2
    #[arg(long)]
    once: bool,
    /// Simulate full nodes of the chain that the policy and the Network in this file describe
    #[arg(long, value_name = "FILE")]
    node: Option<String>,
    /// Run the scenario `disk` or `jail` this many times in simulated time, and count timely and false alerts
    #[arg(long, conflicts_with = "node", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    runs: Option<u32>,
    /// Also print the guards and the phases of each step
    #[arg(long, short)]
    verbose: bool,
}

/// Runs until the scenario or the user ends it.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if args.without_policies {
        block_on(mainstay_demo::run_without_policies(crds::all(), args.verbose))??;
        return Ok(ExitCode::SUCCESS);
    }
    if let Some(runs) = args.runs {
        return trials(&args.scenario, runs);
    }
    if drill::REPAIRS.contains(&args.scenario.as_str()) {
        let other_node =
            args.node.as_ref().map(|_| format!("--node cannot be used with --scenario {}", args.scenario));
        return other_node.map_or_else(|| show_repair(&args.scenario), |problem| Err(problem.into()));
    }
    let spec = args.node.as_deref().map(super::spec::read).transpose()?;
    let described = spec.map(|(policy, network)| {
        mainstay_demo::Described::new(network.chain_id, policy, mainstay_manifests::explain::defaults::source)
    });
    let options = mainstay_demo::Options { once: args.once, verbose: args.verbose };
    block_on(mainstay_demo::run(&args.scenario, options, crds::all(), described.transpose()?))??;
    Ok(ExitCode::SUCCESS)
}

fn show_repair(scenario: &str) -> Result<ExitCode, CliError> {
    let drill = drill::repair(scenario)?;
    print(&format!("{} This is the real operator, in simulated time.\n\n", drill.about))?;
    let report = drill::run(&drill, 1)?;
    print(&format!("{}\n{}\n", super::drill::format_timeline(&report.timeline), report.describe_outcome()))?;
    (report.outcome == Outcome::Repaired).then_some(ExitCode::SUCCESS).ok_or("expected a repair".into())
}

fn trials(scenario: &str, runs: u32) -> Result<ExitCode, CliError> {
    let shortage = match scenario {
        "disk" => mainstay_demo::Shortage::Disk,
        "jail" => mainstay_demo::Shortage::Jail,
        _ => return Err("--runs needs --scenario disk or --scenario jail".into()),
    };
    let progress = Progress::show("simulating".into());
    let tally = shortage.trials(runs, |run| progress.update(format!("run {run} of {runs}")));
    drop(progress);
    print(&tally.to_string())?;
    if tally.passes() { Ok(ExitCode::SUCCESS) } else { Err("expected 70 % in time, and no false alert".into()) }
}
