//! `mainstay simulate`: shows what a policy would do with recorded or synthetic telemetry.

mod clock;
pub mod picture;
mod table;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use clap::builder::PossibleValuesParser;
use mainstay_analysis::{
    recording::{Repeats, SIGNED, with_signal},
    simulation::{self, SimulationResult},
    slashing,
};
use mainstay_core::{
    policy::{self, NetworkPlan, Policy},
    signal::text::line,
};
use mainstay_demo::drill::{self, SyntheticTelemetry};
use mainstay_manifests::check;
use mainstay_resources::{Duration, Family, policy::Mode};

use super::{
    check::to_page,
    files::read_manifests,
    output::{self, Output},
    progress::Progress,
    recording::recording,
    terminal::{CliError, print, warn},
};
use clock::Clock;

/// Arguments of `mainstay simulate`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files or folders with the policy and, if available, its network; `-` for stdin
    #[arg(value_name = "FILE", required_unless_present = "slashing")]
    files: Vec<String>,
    /// Name of the policy; defaults to the first in the files
    #[arg(long, value_name = "NAME")]
    policy: Option<String>,
    /// Failure to simulate on a synthetic chain
    #[arg(long, value_parser = PossibleValuesParser::new(drill::SCENARIOS), conflicts_with = "recordings", required_unless_present_any = ["recordings", "slashing"])]
    scenario: Option<String>,
    /// Recorded telemetry: CSV (`time,target,signal,value`) or the response of Prometheus' `query_range`; with the prefix
    /// `SIGNAL=`, every series of the file is that signal
    #[arg(long = "recording", value_name = "[SIGNAL=]FILE")]
    recordings: Vec<String>,
    /// The label of a recorded series that names its target; defaults to `pod`, or else `instance`
    #[arg(long)]
    label: Option<String>,
    /// Instead of a policy, replay the files of `mainstay signatures` under these slashing parameters
    #[arg(long, value_name = "window=BLOCKS,min-signed=SHARE", conflicts_with_all = ["scenario", "policy", "svg"])]
    slashing: Option<mainstay_core::governance::Slashing>,
    /// Number of targets in a scenario
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=100))]
    targets: u32,
    /// Duration of a scenario, such as `2h`
    #[arg(long = "for", default_value = "4h")]
    lasts: Duration,
    /// Family of the policy's network, if no file contains that network
    #[arg(long, value_parser = super::family::family)]
    family: Option<Family>,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
    /// Also draw the result into this SVG file
    #[arg(long, value_name = "FILE")]
    svg: Option<String>,
}

#[derive(Debug, thiserror::Error)]
#[error("{0}: check the files with `mainstay check`")]
struct PolicyError(String);

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if let Some(parameters) = args.slashing {
        let files = args.files.iter().chain(&args.recordings);
        let files: Vec<_> = files.map(|file| format!("{SIGNED}={}", with_signal(file).1)).collect();
        if files.is_empty() {
            return Err("--slashing needs a recording: make one with `mainstay signatures`".into());
        }
        let recording = recording(&files, None, Repeats::Refuse)?;
        let progress = Progress::show("replaying the signatures".into());
        let page = slashing::replay(parameters, &recording, args.output.is_data())?;
        drop(progress);
        print(&if args.output.is_data() {
            args.output.format(&page.parse::<serde_json::Value>()?)?
        } else {
            page
        })?;
        return Ok(ExitCode::SUCCESS);
    }
    let texts = read_manifests(&args.files)?;
    let report = check::check(&texts, args.family);
    if report.errors() > 0 {
        args.output.tell(to_page(&report));
        return Ok(ExitCode::from(1));
    }
    for finding in &report.findings {
        warn(&finding.to_string());
    }
    let (mut policy, mut network) =
        subject(args, &texts.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join("\n---\n"))?;
    let result = if let Some(scenario) = &args.scenario {
        run_scenario(args, scenario, policy.clone(), &network)?
    } else {
        let recording = recording(&args.recordings, args.label.as_deref(), Repeats::Refuse)?;
        policy.mode = Mode::DryRun;
        simulation::run_recording(recording, &policy, &mut network, progress())?
    };
    if let Some(file) = &args.svg {
        let drawn = picture::draw(&policy.id.name, &result, Clock::of(&result, args.scenario.as_deref()));
        super::terminal::write_picture(file, &drawn)?;
    }
    args.output
        .print(&table::json(&result), || table::text(&policy, &network, &result, args.scenario.as_deref()))?;
    Ok(ExitCode::SUCCESS)
}

/// The policy and its network. A missing network is replaced by a synthetic one.
fn subject(args: &Args, text: &str) -> Result<(Policy, NetworkPlan), PolicyError> {
    let wanted = |name: Option<&str>| args.policy.is_none() || args.policy.as_deref() == name;
    let object =
        mainstay_manifests::policies(text).into_iter().find(|object| wanted(object.metadata.name.as_deref()));
    let object = object.ok_or_else(|| PolicyError(format!("policy not found in {}", args.files.join(", "))))?;
    let network = mainstay_manifests::networks(text).remove(&object.spec.network);
    let family = network.as_ref().map(|network| network.spec.family).or(args.family);
    if family.is_none() {
        warn(&format!("no file has the Network {}: assuming --family CometBFT", line(&object.spec.network)));
    }
    let family = family.unwrap_or(Family::CometBFT);
    let problem = |problem: &dyn std::fmt::Display| PolicyError(problem.to_string());
    let chain = network.as_ref().map_or(family.into(), |network| policy::ChainKind::from(&network.spec));
    let mut policy = policy::validate(&object, chain).map_err(|error| problem(&error))?;
    // As in the operator: without a sink there are no alerts.
    policy.escalation.page &= !policy.sinks.is_empty();
    let mut plan = match network {
        Some(network) => policy::validate_network(&network).map_err(|error| problem(&error))?,
        None => simulation::synthetic_network(&policy),
    };
    plan.allowed_namespaces = vec![policy.id.namespace.clone()];
    Ok((policy, plan))
}

fn run_scenario(
    args: &Args,
    name: &str,
    policy: Policy,
    network: &NetworkPlan,
) -> Result<SimulationResult, CliError> {
    let drill = drill::resized_scenario(name, args.targets.try_into()?, args.lasts)?;
    Ok(simulation::run_scenario(SyntheticTelemetry::new(&drill, &policy, network), policy, network, progress())?)
}

/// Shows on a terminal how far a long simulation is.
fn progress() -> impl FnMut(u64, u64) {
    let (progress, mut shown) = (Progress::show("simulating".into()), 0);
    move |at, until| {
        if std::mem::replace(&mut shown, at / 3_600_000) != at / 3_600_000 {
            progress.update(format!("simulated {shown} of {} hours", until.div_ceil(3_600_000)));
        }
    }
}
