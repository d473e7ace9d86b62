//! `mainstay drill`: runs the operator against simulated incidents.

mod play;

use std::{collections::BTreeMap, fmt::Write as _, path::Path, process::ExitCode};

use mainstay_core::signal::text::line;
use mainstay_demo::drill::{self, Drill, Entry, OwnPolicies, Report};
use mainstay_manifests::{check::require_valid, networks, policies};
use serde_json::json;

use super::{
    colour::{Page, Tone},
    files::read_manifests,
    output::{self, Output},
    progress::Progress,
    terminal::{self, CliError, print, warn},
};

/// Arguments of `mainstay drill`.
#[expect(clippy::struct_excessive_bools, reason = "the flags of a command")]
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Names of drills of the catalogue, or YAML files with your own; defaults to the whole catalogue
    #[arg(value_name = "NAME|FILE")]
    drills: Vec<String>,
    /// A file or folder with your Network or its policies, instead of the presets; may be repeated
    #[arg(long = "policy", value_name = "FILE")]
    policies: Vec<String>,
    /// Of the policies in these files, use those of this Network
    #[arg(long, value_name = "NAME", requires = "policies")]
    network: Option<String>,
    /// Add the steps grow, memory, move, resync, upgrade, rollout, dialPeers and clearPackets to each policy whose role allows them
    #[arg(long)]
    repairs: bool,
    /// Give full nodes one more replica and a lone relayer a standby, which no fault hits
    #[arg(long)]
    spare: bool,
    /// Give Mainstay only the rights that the chart grants by default: it reads no logs
    #[arg(long, conflicts_with = "repairs")]
    default_rights: bool,
    /// Check and list the drills, and run none
    #[arg(long)]
    list: bool,
    /// Also print what happened when; the default for a single drill
    #[arg(long, short)]
    verbose: bool,
    /// Play one drill step by step, and serve its dashboard on this port of 127.0.0.1; 0 chooses a free one
    #[arg(long, value_name = "PORT", num_args = 0..=1, require_equals = true, default_missing_value = "0")]
    #[arg(conflicts_with_all = ["list", "output"], requires = "drills")]
    dashboard: Option<u16>,
    /// Decides the order of simultaneous events, and which requests a fault hits
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let mut drills = select(&args.drills)?;
    if !args.policies.is_empty() {
        drills = with_own_policies(&drills, &args.policies, args.network.as_deref())?;
    }
    if args.spare {
        drills = drills.iter().map(Drill::with_spare).collect();
    }
    if args.repairs {
        drills = drills.iter().map(Drill::with_repairs).collect();
    }
    if args.default_rights {
        drills = drills.iter().map(Drill::with_default_rights).collect();
    }
    if let Some(port) = args.dashboard {
        let [drill] = <[Drill; 1]>::try_from(drills)
            .map_err(|all| format!("--dashboard shows one drill, and these are {}: name one", all.len()))?;
        terminal::block_on(play::play(drill, args.seed, port))??;
        return Ok(ExitCode::SUCCESS);
    }
    let width = drills.iter().map(|drill| drill.name.len()).max().unwrap_or(0).max("DRILL".len());
    if args.list {
        list(&drills, width, args.output)?;
        return Ok(ExitCode::SUCCESS);
    }
    let drills: Vec<_> = drills.iter().map(Drill::with_comparison).collect();
    let is_text = args.output == Output::Text;
    if is_text {
        print(&row(
            width,
            [
                "DRILL",
                "OUTCOME",
                "REROUTE",
                "RESTART",
                "PAGE",
                "RECOVERY",
                "BAD REQUESTS",
                "NO SERVICE",
                "PROBES ALONE",
            ],
        ))?;
    }
    let (mut reports, mut early) = (Vec::new(), BTreeMap::new());
    let progress = Progress::show(format!("0 of {} drills", drills.len()));
    drill::run_all(&drills, args.seed, |index, report| -> Result<(), CliError> {
        early.insert(index, report.map_err(|error| format!("drill {}: {error}", drills[index].name))?);
        while let Some(report) = early.remove(&reports.len()) {
            if is_text {
                progress.suspend(|| describe(&report, width, args.verbose || drills.len() == 1).print())?;
            }
            reports.push(report);
        }
        progress.update(format!("{} of {} drills", reports.len() + early.len(), drills.len()));
        Ok(())
    })?;
    drop(progress);
    args.output.print(&json!({"drills": reports}), || summary(&reports))?;
    Ok(ExitCode::from(u8::from(reports.iter().any(Report::has_failed))))
}

fn select(names: &[String]) -> Result<Vec<Drill>, CliError> {
    if names.is_empty() {
        return Ok(drill::catalogue()?);
    }
    let (catalogue, mut drills) = (drill::catalogue()?, Vec::new());
    for name in names {
        if let Some(drill) = catalogue.iter().find(|drill| drill.name == *name) {
            drills.push(drill.clone());
        } else if name == "-" || name.contains(['.', '/']) || Path::new(name).exists() {
            drills.extend(drill::parse(name, &terminal::read(name)?).map_err(|error| line(&error.to_string()))?);
        } else {
            return Err(format!("no drill or file is named {}: see `mainstay drill --list`", line(name)).into());
        }
    }
    Ok(drills)
}

fn with_own_policies(drills: &[Drill], files: &[String], network: Option<&str>) -> Result<Vec<Drill>, CliError> {
    let texts: Vec<_> = read_manifests(files)?.into_iter().map(|(_, text)| text).collect();
    let (file, text) = (files.join(", "), texts.join("\n---\n"));
    let wrong = |problem: &str| line(&format!("{file}: {problem}"));
    require_valid(&file, &text)?;
    let mut policies = policies(&text);
    policies.retain(|policy| network.is_none_or(|name| policy.spec.network == name));
    let name = &policies
        .first()
        .ok_or_else(|| {
            wrong(if network.is_some() {
                "no NodeHealthPolicy of this --network"
            } else {
                "no NodeHealthPolicy: add one"
            })
        })?
        .spec
        .network;
    if policies.iter().any(|policy| policy.spec.network != *name) {
        return Err(wrong("the policies are of several networks: choose one with --network").into());
    }
    let network = networks(&text).remove(name);
    let network =
        network.ok_or_else(|| wrong(&format!("add the Network {name}, or its file with another --policy")))?;
    let own = OwnPolicies::new(&network.spec, &policies).map_err(|problem| wrong(&problem))?;
    for sentence in own.describe_protection() {
        warn(&line(&sentence));
    }
    for part in &own.left_out {
        warn(&line(&format!("not simulated, and left out: {part}")));
    }
    let fitting: Vec<_> = drills.iter().filter_map(|drill| own.apply(drill)).collect();
    if fitting.is_empty() {
        return Err(wrong(
            "no drill fits the family, the roles and the references: choose from --list, or write one, see docs/drills.md",
        )
        .into());
    }
    if fitting.len() < drills.len() {
        let skipped = drills.len() - fitting.len();
        warn(&format!(
            "skipped {skipped} of {} drills: they need another family, role or reference",
            drills.len()
        ));
    }
    Ok(fitting)
}

fn list(drills: &[Drill], width: usize, output: Output) -> Result<(), CliError> {
    let all = drills.iter().map(|of| json!({"name": of.name, "about": of.about, "source": of.source}));
    output.print(&json!({"drills": all.collect::<Vec<_>>()}), || {
        drills
            .iter()
            .fold(String::new(), |text, of| text + &format!("{:width$}  {}\n", of.name, line(of.about.trim())))
    })
}

fn row(
    width: usize,
    [name, outcome, reroute, restart, page, recovery, bad, lost, with_probes]: [&str; 9],
) -> String {
    format!(
        "{name:width$}  {outcome:25}  {reroute:>7}  {restart:>7}  {page:>7}  {recovery:>8}  {bad:>12}  {lost:>10}  {with_probes:>12}\n"
    )
}

fn describe(report: &Report, width: usize, with_timeline: bool) -> Page {
    let times = [report.times.reroute, report.times.restart, report.times.page, report.times.recovery];
    let [reroute, restart, page, recovery] = times.map(|time| time.map_or("-".into(), |time| format!("{time}s")));
    let bad = if report.requests == 0 { "-".into() } else { report.bad_requests.to_string() };
    let minutes = |seconds: u64| format!("{}.{} min", seconds / 60, seconds % 60 / 6);
    let (lost, with_probes) =
        (minutes(report.service.lost), report.service.lost_with_probes_alone.map_or("-".into(), minutes));
    let mut text = row(
        width,
        [&report.name, report.describe_outcome(), &reroute, &restart, &page, &recovery, &bad, &lost, &with_probes],
    );
    if !report.is_expected {
        let _ = writeln!(text, "  expected: {}", json!(report.expect).as_str().unwrap_or_default());
    }
    for goal in &report.missed_goals {
        let _ = writeln!(text, "  missed the goal: {goal}");
    }
    for broken in &report.broken_promises {
        let _ = writeln!(text, "  broke {} at {}s: {}", broken.promise, broken.at, broken.how);
    }
    for (page, fault) in report.pages.iter().filter_map(|page| Some((page, page.fault?))) {
        let _ = writeln!(text, "  broke H6 (one true page) at {}s: {fault}: {}", page.at, line(&page.title));
    }
    let mut page = Page::by_line(&text, |_| if report.has_failed() { Tone::Bad } else { Tone::Plain });
    if with_timeline {
        page.append(format_timeline(&report.timeline).into());
    }
    page
}

pub(super) fn format_timeline(timeline: &[Entry]) -> String {
    timeline.iter().fold(String::new(), |text, of| text + &format!("  {:>6}s  {}\n", of.at, line(&of.text)))
}

fn summary(reports: &[Report]) -> String {
    let counts = Report::OUTCOMES
        .map(|outcome| (reports.iter().filter(|report| report.describe_outcome() == outcome).count(), outcome));
    let counts =
        counts.iter().filter(|(count, _)| *count > 0).map(|(count, outcome)| format!("{count} {outcome}"));
    let failed = reports.iter().filter(|report| report.has_failed()).count();
    format!("\n{}; {failed} of {} failed\n", counts.collect::<Vec<_>>().join(", "), reports.len())
}
