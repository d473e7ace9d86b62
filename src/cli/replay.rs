//! `mainstay replay`: repeats a decision offline, from the inputs that its `NodeRemediation` recorded.

use std::{fmt::Write as _, process::ExitCode};

use mainstay_core::plan::{
    GuardResult,
    record::{Record, Replay},
};
use mainstay_resources::{Duration, NodeRemediation};
use serde_json::{Value, json};

use super::{
    explain::highlight,
    object_name::ObjectName,
    output::{self, Output},
    remediation,
    terminal::{self, CliError, block_on, in_lines},
};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Arguments of `mainstay replay`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// nrem/NAME in the cluster; or a file with a decision or a `NodeRemediation`, `-` for stdin
    #[arg(value_name = "FILE|nrem/NAME", required = true)]
    subject: Vec<String>,
    /// Namespace of a remediation in the cluster; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

/// Exit code 0: the same decision; 1: a different one.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let record = match (ObjectName::recognise(&args.subject)?, args.subject.as_slice()) {
        (Some(object), _) => {
            let name = object.into_name_of::<NodeRemediation>()?;
            let (_, object) = block_on(remediation::read(&name, args.namespace.as_deref()))??;
            decision(&serde_json::to_string(&object)?, &format!("nrem/{name}"))?
        }
        (None, [file]) => decision(&terminal::read(file)?, file)?,
        (None, _) => return Err("one decision is replayed at a time: name one file, or nrem/NAME".into()),
    };
    let outcome = record.replay();
    let record = in_lines(record);
    args.output.print(&value(&record, &outcome), || highlight(&text(&record, &outcome)))?;
    Ok(ExitCode::from(u8::from(outcome != Replay::Same)))
}

/// The decision in a text, which is the decision itself or a `NodeRemediation` with it.
fn decision(text: &str, file: &str) -> Result<Record, String> {
    let nothing = || {
        format!(
            "{file} contains no decision: give it the output of kubectl get nrem NAME -o yaml, or its spec.decision"
        )
    };
    let unrecorded = || {
        format!(
            "the remediation in {file} has no recorded decision: a user requested it, or the inputs did not fit into 16 KB"
        )
    };
    let unreadable = |why: String| format!("the decision in {file} cannot be read by version {VERSION}: {why}");
    mainstay_manifests::check_limits(text).map_err(|why| format!("{file} is {why}"))?;
    let of_yaml = || Some(mainstay_manifests::documents(text).0.into_iter().next()?.value);
    let value = serde_json::from_str::<Value>(text).ok().or_else(of_yaml).ok_or_else(nothing)?;
    let kept = match &value["spec"]["decision"] {
        Value::Null if value["kind"] == "NodeRemediation" => return Err(unrecorded()),
        Value::Null => value,
        Value::String(kept) if kept.is_empty() => return Err(unrecorded()),
        Value::String(kept) => serde_json::from_str(kept).map_err(|error| unreadable(error.to_string()))?,
        _ => return Err(nothing()),
    };
    if kept["engine"].is_null() {
        return Err(nothing());
    }
    let engine = kept["engine"].as_str().unwrap_or_default().to_owned();
    serde_json::from_value(kept).map_err(|error| unreadable(format!("version {engine} wrote it: {error}")))
}

fn text(record: &Record, outcome: &Replay) -> String {
    let mut page = String::new();
    let target = &record.target;
    let id = &record.policy.id;
    let _ = writeln!(page, "{} {} of policy {}/{}", record.step.name(), target.pod, id.namespace, id.name);
    let at = jiff::Timestamp::from_millisecond(record.now.server.0).unwrap_or_default();
    let _ = writeln!(page, "decided {at:.3} by mainstay {} ({})", record.engine, record.installation);
    for finding in target.health.findings.iter().filter(|finding| !finding.evidence.is_empty()) {
        let fires = if finding.firing { "fires" } else { "breaches" };
        let _ = writeln!(page, "  {} {fires}: {}", finding.rule, finding.evidence);
    }
    page.push('\n');
    for said in &record.guards {
        let _ = writeln!(page, "  {:<18} {}", said.guard.name(), words(said, record));
    }
    let _ = match outcome {
        Replay::Same => writeln!(page, "\nReplayed: same decision."),
        Replay::Differs(why) => writeln!(page, "\nReplayed: DIFFERENT decision. {why}"),
    };
    if record.engine != VERSION {
        let _ = writeln!(page, "The original decision was made by another version; this is {VERSION}.");
    }
    page
}

fn words(said: &GuardResult, record: &Record) -> String {
    match &said.held {
        None => "passes".into(),
        Some(held) => {
            let left = held.until.map(|until| until.since(record.now.mono));
            let until = left.map_or_default(|left| format!(" ({} more)", Duration::from_millis(left)));
            format!("BLOCKS: {}{until}", held.why)
        }
    }
}

fn value(record: &Record, outcome: &Replay) -> Value {
    let guards = record.guards.iter().map(|said| {
        json!({"guard": said.guard.name(), "holds": said.held.is_some(), "why": said.held.as_ref().map(|held| &held.why)})
    });
    json!({
        "engine": record.engine,
        "replayedBy": VERSION,
        "step": record.step.name(),
        "pod": record.target.pod,
        "same": *outcome == Replay::Same,
        "differs": match outcome { Replay::Same => Value::Null, Replay::Differs(why) => json!(why) },
        "guards": guards.collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A decision of version 0.1.0 from a real cluster. A later version that decides differently must change this test.
    const KEPT: &str = include_str!("replay/testdata/restart-0.1.0.json");

    fn remediation() -> String {
        let quoted = serde_json::to_string(KEPT.trim()).unwrap();
        format!("apiVersion: mainstay.dev/v1alpha1\nkind: NodeRemediation\nspec:\n  decision: {quoted}\n")
    }

    #[test]
    fn decision_of_an_earlier_version_is_repeated() {
        for text in [KEPT.to_owned(), remediation()] {
            let record = decision(&text, "x").unwrap();
            assert_eq!(record.replay(), Replay::Same);
        }
    }

    #[test]
    fn replay_text_shows_every_guard() {
        let record = decision(KEPT, "x").unwrap();
        insta::assert_snapshot!(text(&record, &record.replay()).replace(env!("CARGO_PKG_VERSION"), "VERSION"));
    }

    #[test]
    fn file_without_a_decision_is_refused() {
        let why = |text: &str| decision(text, "f.yaml").unwrap_err();
        assert!(why("{}").contains("f.yaml contains no decision"), "{}", why("{}"));
        for large in ["[".repeat(65), format!("[{}1]", "1,".repeat(3_000_000))] {
            assert!(why(&large).starts_with("f.yaml is too large"), "{}", why(&large));
        }
        assert!(why("a: [").starts_with("f.yaml is not YAML"), "{}", why("a: ["));
        assert!(why("").contains("contains no decision"));
        assert!(why("kind: NodeRemediation\nspec: {attempt: 1}").contains("has no recorded decision"));
        assert!(why("kind: NodeRemediation\nspec: {decision: ''}").contains("has no recorded decision"));
        assert!(why("kind: NodeRemediation\nspec: {decision: '{'}").contains("cannot be read"));
        assert!(why(r#"{"engine": "9.0.0", "step": "dance"}"#).contains("version 9.0.0 wrote it"));
    }
}
