//! `mainstay demo`: shows Mainstay at work without a cluster.

use std::process::ExitCode;

use clap::builder::PossibleValuesParser;

use super::{
    crds,
    terminal::{CliError, block_on},
};
use crate::demo;

/// Arguments of `mainstay demo`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Failure to simulate
    #[arg(long, value_parser = PossibleValuesParser::new(demo::NAMES), default_value = "hung")]
    scenario: String,
    /// Exit after the scenario: with code 0 if it ended as expected, else 2
    #[arg(long)]
    once: bool,
    /// Let the full nodes be of the chain that the policy and the Network in this file describe
    #[arg(long, value_name = "FILE")]
    node: Option<String>,
}

/// Runs until the scenario or the user ends it.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let spec = args.node.as_deref().map(super::spec::read).transpose()?;
    let described = spec.map(|(policy, network)| {
        let telemetry = policy.sources.iter().map(super::explain::filled::source).collect();
        demo::Described::new(network.chain_id, policy.sources, telemetry)
    });
    block_on(demo::run(&args.scenario, args.once, crds::all(), described.transpose()?))??;
    Ok(ExitCode::SUCCESS)
}
