//! `mainstay copy-key`: copies a key to where the signer reads it. For an init container, whose image has no shell.

use std::{path::PathBuf, process::ExitCode};

use mainstay_signer::{Key, process::SignerError};

use super::terminal::{CliError, print};

/// Arguments of `mainstay copy-key`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The key, as mounted from a Secret: a `priv_validator_key.json`
    from: PathBuf,
    /// The file to write, on a volume of medium Memory
    to: PathBuf,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let key = Key::copy(&args.from, &args.to).map_err(SignerError::Key)?;
    print(&format!("copied the key of the validator {}\n", key.address()))?;
    Ok(ExitCode::SUCCESS)
}
