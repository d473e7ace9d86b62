//! `mainstay canary`: where a changed policy in mode `DryRun` decides otherwise than the one that it is to replace.

use std::process::ExitCode;

use mainstay_analysis::canary::{Comparison, compare};
use mainstay_resources::{NodeHealthPolicy, policy::Mode};
use serde_json::json;

use super::{
    colour::{Page, Tone},
    explain::live::find,
    object_name::parse_name,
    output::{self, Output},
    terminal::{CliError, block_on},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The policy in use: NAME or nhp/NAME
    current: String,
    /// Its changed copy, which runs beside it as a dry run
    #[arg(required = true)]
    changed: Vec<String>,
    /// Their namespace; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

/// Exit code 0: no difference; 1: differences.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let names = parse_names(args)?;
    let [current, changed] = names.each_ref().map(|name| block_on(find(name, args.namespace.as_deref())));
    let (current, changed) = (current??, changed??);
    if changed.policy.spec.mode != Mode::DryRun || current.policy.spec.mode == Mode::Observe {
        return Err(format!("{} needs mode DryRun, and {} any mode but Observe", names[1], names[0]).into());
    }
    let Comparison { since, same, differences } =
        compare(&current.policy, &current.remediations, &changed.policy, changed.remediations);
    let data = json!({"current": names[0], "changed": names[1], "since": since, "same": same, "differences": differences});
    args.output.print(&data, || {
        let mut page =
            Page::from(format!("since {since}: the same decisions: {same}, differences: {}\n", differences.len()));
        for difference in &differences {
            page.add_line(Tone::Warning, &format!("  {difference}"));
        }
        if same + differences.len() == 0 {
            page.add_line(
                Tone::Plain,
                "Neither policy has decided anything yet: wait for an incident, or use `mainstay simulate`.",
            );
        }
        page
    })?;
    Ok(ExitCode::from(u8::from(!differences.is_empty())))
}

/// `A B`, `nhp/A nhp/B`, `nhp A B` or `nhp A nhp B`.
fn parse_names(args: &Args) -> Result<[String; 2], CliError> {
    let words = [std::slice::from_ref(&args.current), &args.changed].concat();
    let (current, changed) = words.split_at(if words.len() == 2 { 1 } else { 2 });
    Ok([parse_name::<NodeHealthPolicy>(current)?, parse_name::<NodeHealthPolicy>(changed)?])
}
