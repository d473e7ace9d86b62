//! `mainstay report`: a month or one incident, from the journal and from recorded telemetry.

mod sources;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use jiff::{Timestamp, ToSpan, civil::Date, tz::TimeZone};
use mainstay_analysis::report::{Period, Report, markdown};
use mainstay_resources::NodeRemediation;

use super::{
    namespaces::NamespaceFilter,
    object_name::parse_name,
    output::{self, Output},
    progress::Progress,
    recording::fetch,
    terminal::{CliError, print},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The month in UTC, such as 2026-11; defaults to the last complete one
    #[arg(long, value_parser = month)]
    month: Option<Date>,
    /// Instead of a month, the last so many days until now
    #[arg(long, conflicts_with = "month", value_parser = clap::value_parser!(u8).range(1..=31))]
    days: Option<u8>,
    /// Write only the post mortem of this incident, or of the one that has this remediation: NAME or nrem/NAME
    #[arg(long, value_name = "NAME", num_args = 1..=2, action = clap::ArgAction::Set, conflicts_with_all = ["month", "days", "recordings", "queries"])]
    incident: Option<Vec<String>>,
    /// Report only the incidents of this network
    #[arg(long)]
    network: Option<String>,
    #[command(flatten)]
    filter: NamespaceFilter,
    /// Read the journal from files of `kubectl get nrem,nhp -A -o json` or `-o yaml` instead of the cluster
    #[arg(long = "journal", value_name = "FILE", num_args = 1..)]
    journals: Vec<String>,
    /// Recorded telemetry with the signals reachable, jailed or custom/signed
    #[arg(long = "recording", value_name = "[SIGNAL=]FILE")]
    recordings: Vec<String>,
    #[command(flatten)]
    server: fetch::Server,
    /// Also name the rules that fired
    #[arg(long, short)]
    verbose: bool,
    /// What to print
    #[arg(long, short, default_value = "markdown", ignore_case = true)]
    #[arg(value_parser = output::accept(&[Output::Markdown, Output::Json, Output::Yaml]))]
    output: Output,
}

fn month(text: &str) -> Result<Date, &'static str> {
    let date = text.trim().split_once(['-', '/', '.']).and_then(|(first, second)| {
        let (year, month) = if first.len() == 4 { (first, second) } else { (second, first) };
        Date::new(year.parse().ok().filter(|year| *year >= 1970)?, month.parse().ok()?, 1).ok()
    });
    date.ok_or("write a year and a month, such as 2026-11")
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    print(&page(args, Timestamp::now())?)?;
    Ok(ExitCode::SUCCESS)
}

fn page(args: &Args, now: Timestamp) -> Result<String, CliError> {
    let incident = args.incident.as_deref().map(parse_name::<NodeRemediation>).transpose()?;
    let journal = sources::journal(args, now)?;
    if let Some(name) = &incident {
        let (incidents, sources) = (journal.list_incidents(), [journal.source]);
        let found = incidents
            .iter()
            .find(|incident| incident.id == *name || incident.steps.iter().any(|step| step.remediation == *name));
        let incident = found.ok_or_else(|| format!("no incident has the remediation {name}: `kubectl get nrem -A` lists them; dry runs and rollouts are no incidents"))?;
        if args.output.is_data() {
            return args
                .output
                .format(&serde_json::json!({"version": 1, "incident": incident, "sources": sources}));
        }
        return Ok(markdown::post_mortem(incident, &sources, now, args.verbose));
    }
    let first = args
        .month
        .unwrap_or_else(|| now.to_zoned(TimeZone::UTC).date().first_of_month() - 1.month())
        .to_zoned(TimeZone::UTC)?;
    let period = match args.days {
        Some(days) => Period { from: now.checked_sub((24 * i64::from(days)).hours())?, to: now },
        None => Period { from: first.timestamp(), to: first.checked_add(1.month())?.timestamp().min(now) },
    };
    if period.from >= now {
        return Err("that month has not begun: name an earlier one with --month".into());
    }
    let scope = args.network.as_ref().map_or("all networks".into(), |name| format!("network {name}"));
    let scope = args.filter.namespace().iter().fold(scope, |scope, name| format!("{scope} in namespace {name}"));
    let telemetry = sources::telemetry(args, period)?;
    let _progress = Progress::show("writing the report".into());
    let report = Report::new(scope, period, journal, telemetry)?;
    if args.output.is_data() { args.output.format(&report) } else { Ok(markdown::report(&report, args.verbose)) }
}
