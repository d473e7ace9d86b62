//! `mainstay check`: finds what the API server or the operator process would refuse, without a cluster.

use std::process::ExitCode;

use mainstay_manifests::check::{Finding, Report, Weight, check};
use mainstay_resources::Family;
use serde_json::{Value, json};

use super::{
    colour::{Page, Tone},
    files::Filenames,
    output::{self, Output},
    terminal::CliError,
};

/// Arguments of `mainstay check`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files to check together: YAML with one or more documents, or JSON; folders of them; `-` for stdin
    #[arg(required_unless_present = "filenames", value_name = "PATH")]
    files: Vec<String>,
    #[command(flatten)]
    filenames: Filenames,
    /// Family of networks that are not in these files
    #[arg(long, value_parser = super::family::family)]
    family: Option<Family>,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let report = check(&args.filenames.read_with(&args.files)?, args.family);
    args.output.print(&to_data(&report), || to_page(&report))?;
    Ok(ExitCode::from(u8::from(report.errors() > 0)))
}

pub fn to_page(report: &Report) -> Page {
    let mut page = Page::default();
    for finding in &report.findings {
        page.add_line(classify(finding).1, &finding.to_string());
    }
    page.add_line(if report.errors() == 0 { Tone::Good } else { Tone::Bad }, &report.summarize());
    page
}

fn to_data(report: &Report) -> Value {
    let findings = report.findings.iter().map(|finding| {
        let Finding { file, line, object, path, message, .. } = finding;
        let severity = classify(finding).0;
        json!({"severity": severity, "file": file, "line": line, "object": object, "path": path, "message": message})
    });
    json!({
        "objects": report.objects,
        "errors": report.errors(),
        "warnings": report.count(Weight::Warning),
        "findings": findings.collect::<Vec<_>>(),
    })
}

const fn classify(finding: &Finding) -> (&'static str, Tone) {
    match finding.weight {
        Weight::Error => ("error", Tone::Bad),
        Weight::Warning => ("warning", Tone::Warning),
        Weight::Note => ("note", Tone::Plain),
    }
}
