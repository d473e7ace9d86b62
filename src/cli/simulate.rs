//! `mainstay simulate`: shows what a policy would do with recorded or synthetic telemetry.

pub mod picture;
mod slashing;
mod table;
#[cfg(test)]
mod tests;

use std::{
    io::{self, IsTerminal},
    process::ExitCode,
    time::Instant,
};

use clap::{ValueEnum, builder::PossibleValuesParser};
use mainstay_analysis::{
    foresight::Foresight,
    simulation::{self, Fault, Recording, Scenario, SimulationResult},
};
use mainstay_core::{
    fleet::Fleet,
    policy::{self, NetworkPlan, Policy, Reference},
    signal::{Now, text::line},
};
use mainstay_resources::{
    Duration, Family,
    policy::{Mode, Role},
};

use super::{
    check::{self, Weight},
    explain,
    recording::{self, RecordingError, Repeats},
    terminal::{CliError, print, warn},
};

/// Arguments of `mainstay simulate`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files with the policy and, if available, its network; `-` for stdin
    #[arg(value_name = "FILE", required_unless_present = "slashing")]
    files: Vec<String>,
    /// Name of the policy; defaults to the first in the files
    #[arg(long, value_name = "NAME")]
    policy: Option<String>,
    /// Failure to simulate on a synthetic chain
    #[arg(long, value_parser = PossibleValuesParser::new(Fault::ALL.map(|(name, _)| name)), conflicts_with = "recordings", required_unless_present_any = ["recordings", "slashing"])]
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
    #[arg(long, short, value_enum, default_value_t = Output::Text)]
    output: Output,
    /// Also draw the result into this SVG file
    #[arg(long, value_name = "FILE")]
    svg: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Output {
    /// A timeline and a table
    Text,
    /// JSON
    Json,
}

/// Limit of a simulation (milliseconds): four weeks.
const LONGEST: u64 = 28 * 86_400_000;

/// Why nothing could be simulated.
#[derive(Debug, thiserror::Error)]
pub enum SimulateError {
    #[error("{0}: check the files with `mainstay check`")]
    Policy(String),
    #[error(
        "scenarios simulate only nodes that follow a chain, and the policy's role is {0:?}: use --recording instead"
    )]
    Role(Role),
    #[error("{0} is longer than four weeks: write a shorter --for")]
    Long(Duration),
    #[error("the recording lasts from {0:.0} to {1:.0}, longer than four weeks: correct its times, or cut it")]
    LongRecording(jiff::Timestamp, jiff::Timestamp),
    #[error(transparent)]
    Recording(#[from] RecordingError),
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if let Some(parameters) = args.slashing {
        print(&slashing::replay(
            parameters,
            &[&args.files[..], &args.recordings].concat(),
            args.output == Output::Json,
        )?)?;
        return Ok(ExitCode::SUCCESS);
    }
    let texts = args.files.iter().map(|file| Ok((file.clone(), super::terminal::read(file)?)));
    let texts: Vec<(String, String)> = texts.collect::<Result<_, CliError>>()?;
    let report = check::check(&texts, args.family);
    if report.errors() > 0 {
        match args.output {
            Output::Text => print(&report.to_string())?,
            Output::Json => warn(&report.to_string()),
        }
        return Ok(ExitCode::from(1));
    }
    for warning in report.findings.iter().filter(|finding| finding.weight == Weight::Warning) {
        warn(&warning.to_string());
    }
    let (mut policy, mut network) =
        subject(args, &texts.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join("\n---\n"))?;
    let result = if let Some(scenario) = &args.scenario {
        made_up(args, scenario, policy.clone(), &mut network)?
    } else {
        let recording = recording::recording(&args.recordings, args.label.as_deref(), Repeats::Refuse)
            .map_err(SimulateError::from)?;
        policy.mode = Mode::DryRun;
        recorded(recording, &policy, &mut network)?
    };
    if io::stderr().is_terminal() {
        // Clears the line of the progress.
        eprint!("\r\x1b[K");
    }
    if let Some(file) = &args.svg {
        let drawn = picture::draw(&policy.id.name, &result);
        super::terminal::write_picture(file, &drawn)?;
    }
    print(&match args.output {
        Output::Text => table::text(&policy, &network, &result, args.scenario.as_deref()),
        Output::Json => table::json(&result),
    })?;
    Ok(ExitCode::SUCCESS)
}

/// The policy and its network. A missing network is replaced by a synthetic one: only its name, family and block time
/// matter.
fn subject(args: &Args, text: &str) -> Result<(Policy, NetworkPlan), SimulateError> {
    let wanted = |name: Option<&str>| args.policy.is_none() || args.policy.as_deref() == name;
    let object = explain::policies(text).into_iter().find(|object| wanted(object.metadata.name.as_deref()));
    let object =
        object.ok_or_else(|| SimulateError::Policy(format!("policy not found in {}", args.files.join(", "))))?;
    let network = explain::networks(text).remove(&object.spec.network);
    let family = network.as_ref().map(|network| network.spec.family).or(args.family);
    if family.is_none() {
        warn(&format!("no file has the Network {}: assuming --family CometBFT", line(&object.spec.network)));
    }
    let family = family.unwrap_or(Family::CometBFT);
    let problem = |problem: &dyn std::fmt::Display| SimulateError::Policy(problem.to_string());
    let chain = network.as_ref().map_or(family.into(), |network| policy::ChainKind::from(&network.spec));
    let mut policy = policy::validate(&object, chain).map_err(|error| problem(&error))?;
    // As in the operator: without a sink there are no alerts.
    policy.escalation.page &= !policy.sinks.is_empty();
    let mut plan = match network {
        Some(network) => policy::validate_network(&network).map_err(|error| problem(&error))?,
        None => made_up_network(&policy),
    };
    plan.allowed_namespaces = vec![policy.id.namespace.clone()];
    Ok((policy, plan))
}

fn made_up_network(policy: &Policy) -> NetworkPlan {
    let block_time = match policy.family {
        Family::EthereumExecution | Family::EthereumConsensus => 12_000,
        Family::Solana => 400,
        Family::CometBFT | Family::Substrate | Family::Other => 6_000,
    };
    NetworkPlan {
        name: policy.network.clone(),
        uid: "simulated".into(),
        family: policy.family,
        chain_id: "simulated".into(),
        block_time,
        allowed_namespaces: Vec::new(),
        references: Vec::new(),
        stalled_after: (20 * block_time).max(60_000),
        max_concurrent: 1,
        budget: Vec::new(),
        upgrades: false,
    }
}

fn made_up(
    args: &Args,
    name: &str,
    policy: Policy,
    network: &mut NetworkPlan,
) -> Result<SimulationResult, SimulateError> {
    if !policy.follows_the_chain() {
        return Err(SimulateError::Role(policy.role));
    }
    if args.lasts.as_millis() > LONGEST {
        return Err(SimulateError::Long(args.lasts));
    }
    let fault = Fault::ALL.into_iter().find(|(known, _)| *known == name).map_or(Fault::Hung, |(_, fault)| fault);
    network.references = vec![reference("reference")];
    let mut stage = Scenario::new(fault, args.targets, network.block_time, args.lasts.as_millis());
    Ok(simulation::run(&mut stage, &Policy { mode: Mode::Enforce, ..policy }, network, forecasts(), progress()))
}

fn recorded(
    mut recording: Recording,
    policy: &Policy,
    network: &mut NetworkPlan,
) -> Result<SimulationResult, SimulateError> {
    let until = simulation::Stage::until(&recording);
    if until > LONGEST {
        let from = simulation::Stage::begins_at(&recording);
        let time = |at| jiff::Timestamp::from_millisecond(at).unwrap_or_default();
        return Err(SimulateError::LongRecording(time(from), time(from.saturating_add_unsigned(until))));
    }
    network.references = recording.references().map(reference).collect();
    Ok(simulation::run(&mut recording, policy, network, forecasts(), progress()))
}

fn forecasts() -> impl FnMut(&mut Fleet, &Policy, Now) {
    let mut foresight = Foresight::default();
    move |fleet, policy, now| {
        if policy.rules.iter().any(|rule| matches!(rule.condition, policy::Condition::Forecast(_))) {
            foresight.observe(fleet, policy, now);
        }
    }
}

/// Shows on a terminal how far a long simulation is.
fn progress() -> impl FnMut(u64, u64) {
    let terminal = io::stderr().is_terminal();
    let mut shown = Instant::now();
    move |at, until| {
        if terminal && shown.elapsed().as_secs() > 0 {
            shown = Instant::now();
            eprint!("\rsimulated {} of {} hours", at / 3_600_000, until.div_ceil(3_600_000));
        }
    }
}

fn reference(name: &str) -> Reference {
    Reference { name: name.to_owned(), url: "recorded".into(), rest: None }
}
