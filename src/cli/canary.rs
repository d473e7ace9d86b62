//! `mainstay canary`: where a changed policy in mode `DryRun` decides otherwise than the one that it is to replace.

use std::process::ExitCode;

use mainstay_analysis::canary::{Comparison, compare};
use mainstay_resources::policy::Mode;

use super::{
    explain::live::{Found, find},
    terminal::{CliError, block_on, print},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name of the policy in use
    current: String,
    /// The name of its changed copy, which runs beside it as a dry run
    changed: String,
    /// Their namespace; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
}

/// Exit code 0: no difference; 1: differences.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let [current, changed] = [&args.current, &args.changed]
        .map(|name| block_on(find(name.trim_start_matches("nhp/"), args.namespace.as_deref())));
    let (
        Found { policy: current, remediations: taken, .. },
        Found { policy: changed, remediations: recorded, .. },
    ) = (current??, changed??);
    if changed.spec.mode != Mode::DryRun || current.spec.mode == Mode::Observe {
        return Err(
            format!("{} needs mode DryRun, and {} any mode but Observe", args.changed, args.current).into()
        );
    }
    let Comparison { since, same, differences } = compare(&current, &taken, &changed, recorded);
    print(&format!("since {since}: the same decisions: {same}, differences: {}\n", differences.len()))?;
    differences.iter().try_for_each(|line| print(&format!("  {line}\n")))?;
    if same + differences.len() == 0 {
        print("Neither policy has decided anything yet: wait for an incident, or use `mainstay simulate`.\n")?;
    }
    Ok(ExitCode::from(u8::from(!differences.is_empty())))
}
