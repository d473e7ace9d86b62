//! `mainstay keep`: the watchdog process between a launcher and its command. Only a launcher starts it.

use std::{ffi::OsString, path::PathBuf, process::ExitCode};

use mainstay_signer::launcher::{
    key_file::Placement,
    watchdog::{self, WatchdogConfig},
};

use super::terminal::CliError;

/// Arguments of `mainstay keep`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// How long before its deadline the command receives SIGTERM (milliseconds)
    #[arg(long, default_value_t = 0)]
    grace: u64,
    /// The key file, as mounted from a Secret
    #[arg(long, requires = "key_to")]
    key_from: Option<PathBuf>,
    /// Where the command reads the key
    #[arg(long, requires = "key_from")]
    key_to: Option<PathBuf>,
    /// Execute the command directly, as a child of the process with this id
    #[arg(long)]
    below: Option<i32>,
    /// The command
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

/// Supervises a command, or executes it in this process.
pub fn run(args: Args) -> Result<ExitCode, CliError> {
    if let Some(parent) = args.below {
        return Err(watchdog::become_command(&args.command, parent).into());
    }
    let key = args.key_from.zip(args.key_to).map(|(from, to)| Placement { from, to });
    let duty = WatchdogConfig { command: args.command, key, grace: args.grace };
    Ok(ExitCode::from(watchdog::keep(&duty)?))
}
