//! `mainstay learn`: proposes thresholds from history.

mod page;

use std::process::ExitCode;

use mainstay_analysis::{
    foresight::{
        has_default_goal,
        learn::{by_signal, learn},
    },
    recording::Repeats,
};
use mainstay_core::signal::Signal;
use mainstay_manifests::{PolicyFile, documents};
use serde_json::json;

use super::{
    output::{self, Output},
    progress::Progress,
    recording::{fetch, recording},
    terminal::{self, CliError, block_on, warn},
};

/// Gets the rules if the user names no policy.
const NEW_POLICY: &str = "apiVersion: mainstay.dev/v1alpha1\nkind: NodeHealthPolicy\nmetadata: {name: learned}\n\
    spec: {network: my-network, role: FullNode, selector: {matchLabels: {app: my-node}}, mode: Observe}";

#[derive(Debug, clap::Args)]
pub struct Args {
    /// CSV (`time,target,signal,value`) or responses of Prometheus' `query_range`; `-` for stdin
    #[arg(value_name = "[SIGNAL=]RECORDING", required_unless_present = "queries", conflicts_with = "queries")]
    recordings: Vec<String>,
    #[command(flatten)]
    server: fetch::Server,
    /// How many days to read from the server
    #[arg(long, default_value_t = 14, conflicts_with = "recordings", value_parser = clap::value_parser!(i64).range(1..=90))]
    days: i64,
    /// The label of a series that names its target; defaults to `pod`, or else `instance`
    #[arg(long)]
    label: Option<String>,
    /// A file with the one policy to add the rules to; without it, a new policy is made
    #[arg(long, value_name = "FILE")]
    policy: Option<String>,
    /// Write the policy into this new file instead of printing it
    #[arg(long, value_name = "FILE")]
    write: Option<String>,
    /// Also draw the normal ranges and thresholds into this SVG file
    #[arg(long, value_name = "FILE")]
    svg: Option<String>,
    /// What to print. Text is the policy, with the reasons as comments; JSON and YAML have both as data
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if let Some(file) = args.write.as_ref().filter(|file| std::path::Path::new(file).exists()) {
        return Err(format!("{file} exists, and its comments would be lost: name a new file with --write").into());
    }
    let mut lessons = Vec::new();
    let manifest = match &args.policy {
        Some(file) => PolicyFile::parse(file, &terminal::read(file)?)?,
        None => PolicyFile::parse("", NEW_POLICY)?,
    };
    let history = if args.recordings.is_empty() {
        block_on(args.server.fetch(args.days, jiff::Timestamp::now().as_second(), args.label.as_deref()))??
    } else {
        recording(&args.recordings, args.label.as_deref(), Repeats::AllowFew)?
    };
    let progress = Progress::show("learning".into());
    let signals = by_signal(&history);
    if history.samples().iter().any(|(_, signal, _)| signal == Signal::Head)
        && !signals.contains_key(&Signal::HeadLag)
    {
        warn(
            "head_lag is not learned: it needs the heads of several nodes at the same times, as a range query returns them",
        );
    }
    for (signal, targets) in signals {
        let name = signal.name();
        if has_default_goal(signal) {
            warn(&format!("{name} has no normal range, because it runs out: the operator forecasts it"));
        } else if let Some(lesson) = learn(signal, &targets) {
            lessons.push(lesson);
        } else {
            warn(&format!("{name} has less than a day of history"));
        }
    }
    drop(progress);
    if lessons.is_empty() {
        return Err("nothing was learned: record a day or more of a quantity such as peers or rpc_latency, or of the heads of several nodes".into());
    }
    if let Some(file) = &args.svg {
        terminal::write_picture(file, &page::picture(&lessons))?;
    }
    let policy = manifest.with_rules(lessons.iter().filter_map(|lesson| Some(&lesson.proposal.as_ref()?.0)))?;
    // Files first: a closed pipe ends the command.
    if let Some(file) = &args.write {
        terminal::write(file, &policy)?;
    }
    let account = lessons.iter().map(page::text).collect::<String>()
        + "The rules only warn. Try them with `mainstay simulate` before you raise their severity.\n";
    let manifests: Vec<_> = documents(&policy).0.into_iter().map(|document| document.value).collect();
    let data = json!({"signals": lessons.iter().map(page::to_data).collect::<Vec<_>>(), "manifests": manifests});
    args.output.print(&data, || {
        if args.write.is_some() { account } else { format!("{}---\n{policy}", as_comments(&account)) }
    })?;
    Ok(ExitCode::SUCCESS)
}

/// So that the whole output is YAML.
fn as_comments(text: &str) -> String {
    text.lines().map(|line| format!("# {line}").trim_end().to_owned() + "\n").collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn picture_does_not_replace_a_recording() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let name = file.path().to_str().unwrap();
        for (former, after) in [("time,a", "time,a"), ("<svg></svg>", "<svg/>")] {
            terminal::write(name, former).unwrap();
            assert_eq!(terminal::write_picture(name, "<svg/>").is_ok(), former != after);
            assert_eq!(terminal::read(name).unwrap(), after);
        }
    }
}
