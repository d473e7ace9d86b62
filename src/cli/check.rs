//! `mainstay check`: finds what the API server or the operator process would refuse, without a cluster.

use std::process::ExitCode;

use mainstay_manifests::check::check;
use mainstay_resources::Family;

use super::terminal::{CliError, print};

/// Arguments of `mainstay check`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files to check: YAML with one or more documents, or JSON; `-` for stdin
    #[arg(required = true, value_name = "FILE")]
    files: Vec<String>,
    /// Family of networks that are not in these files
    #[arg(long, value_parser = super::family::family)]
    family: Option<Family>,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let files = args.files.iter().map(|name| Ok((name.clone(), super::terminal::read(name)?)));
    let report = check(&files.collect::<Result<Vec<_>, CliError>>()?, args.family);
    print(&report.to_string())?;
    Ok(if report.errors() == 0 { ExitCode::SUCCESS } else { ExitCode::from(1) })
}
