//! `mainstay report`: a month or one incident, from the journal and from recorded telemetry.

mod availability;
mod incidents;
mod markdown;
mod sources;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use jiff::{Timestamp, ToSpan, civil::Date, tz::TimeZone};
use serde::Serialize;

use super::{
    recording::fetch,
    terminal::{CliError, print},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The month in UTC, such as 2026-11; defaults to the last complete one
    #[arg(long, value_parser = month)]
    month: Option<Date>,
    /// Write only the post mortem of the incident that has the remediation of this name
    #[arg(long, value_name = "NAME", conflicts_with_all = ["month", "recordings", "queries"])]
    incident: Option<String>,
    /// Report only the incidents of this network
    #[arg(long)]
    network: Option<String>,
    /// Report only the incidents of this namespace
    #[arg(long, short)]
    namespace: Option<String>,
    /// Read the journal from files of `kubectl get nrem -A -o json` or `-o yaml` instead of the cluster
    #[arg(long = "journal", value_name = "FILE", num_args = 1..)]
    journals: Vec<String>,
    /// Recorded telemetry with the signals reachable, jailed or custom/signed
    #[arg(long = "recording", value_name = "[SIGNAL=]FILE")]
    recordings: Vec<String>,
    #[command(flatten)]
    server: fetch::Server,
    /// What to print
    #[arg(long, short, value_enum, default_value_t = Output::Markdown, ignore_case = true)]
    output: Output,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Output {
    Markdown,
    Json,
}

/// From the first instant, and without the second.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
struct Period {
    from: Timestamp,
    to: Timestamp,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    version: u32,
    scope: String,
    period: Period,
    summary: Vec<incidents::Figure>,
    availability: Vec<availability::Row>,
    incidents: Vec<incidents::Incident>,
    /// What the sources cannot show.
    gaps: Vec<String>,
    sources: Vec<sources::Source>,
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
    let sources::Journal { entries: journal, source, unmatched } = sources::journal(args, now)?;
    let mut sources = vec![source];
    let mut incidents = incidents::group(&journal);
    if let Some(name) = &args.incident {
        let found = incidents.iter().find(|incident| incident.steps.iter().any(|step| step.remediation == *name));
        let incident = found.ok_or_else(|| format!("no incident has the remediation {name}: `kubectl get nrem -A` lists them; a dry run is no incident"))?;
        return Ok(match args.output {
            Output::Markdown => markdown::post_mortem(incident, "# Post mortem:") + &markdown::sources(&sources),
            Output::Json => {
                format!("{:#}\n", serde_json::json!({"version": 1, "incident": incident, "sources": sources}))
            }
        });
    }
    let first = args
        .month
        .unwrap_or_else(|| now.to_zoned(TimeZone::UTC).date().first_of_month() - 1.month())
        .to_zoned(TimeZone::UTC)?;
    let period = Period { from: first.timestamp(), to: first.checked_add(1.month())?.timestamp().min(now) };
    if period.from >= now {
        return Err("that month has not begun: name an earlier one with --month".into());
    }
    incidents.retain(|incident| (period.from..period.to).contains(&incident.began));
    let mut availability = Vec::new();
    for (recording, source) in sources::telemetry(args, period)? {
        let rows = availability::rows(&recording, period, &source.id);
        if rows.is_empty() {
            return Err(format!(
                "{} has none of the signals reachable, jailed and custom/signed",
                source.description
            )
            .into());
        }
        availability.extend(rows);
        sources.push(source);
    }
    let mut gaps = incidents::gaps(&journal, period);
    gaps.extend(unmatched);
    if availability.is_empty() {
        gaps.push("No telemetry was given, so uptime and the times without observation are unknown.".into());
    }
    let scope = args.network.as_ref().map_or("all networks".into(), |name| format!("network {name}"));
    let scope = args.namespace.iter().fold(scope, |scope, name| format!("{scope} in namespace {name}"));
    let report = Report {
        version: 1,
        scope,
        period,
        summary: incidents::summary(&incidents),
        availability,
        incidents,
        gaps,
        sources,
    };
    Ok(match args.output {
        Output::Markdown => markdown::report(&report),
        Output::Json => serde_json::to_string_pretty(&report)? + "\n",
    })
}
