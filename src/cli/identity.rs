//! `mainstay identity`: prints the name of the `SigningIdentity` of a key, and never the key itself.

use std::{path::PathBuf, process::ExitCode};

use mainstay_core::encoding::to_lower_hex;
use mainstay_signer::{Key, process::SignerError};
use mainstay_signing::identity_name;

use super::terminal::{CliError, print};

/// Arguments of `mainstay identity`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The key: a `priv_validator_key.json` that only its owner may read
    key: PathBuf,
    /// The id of the chain that it signs for
    #[arg(long, value_name = "CHAIN_ID")]
    chain: String,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let key = Key::read(&args.key).map_err(SignerError::Key)?;
    print(&format!("{}\n", identity_name(&args.chain, &to_lower_hex(key.public()))))?;
    Ok(ExitCode::SUCCESS)
}
