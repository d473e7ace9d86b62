//! `mainstay signer --solana`: the identity of a Solana validator.

use std::path::PathBuf;

use mainstay_signer::{launcher::STOP, member::Member, solana::supervisor::Options};

/// How long the tower must not change before it counts as the last one (milliseconds): one round of the validator's replay.
const SETTLE: u64 = 10_000;

#[derive(Debug, clap::Args)]
#[group(id = "solana-validator")]
pub struct Args {
    /// Ledger folder of a Solana validator (Agave), with `admin.rpc` and its towers. The validator gets the
    /// staked identity only while this member is the active signer
    #[arg(long, value_name = "DIR", requires = "keypair", requires = "unstaked")]
    pub solana: Option<PathBuf>,
    /// For --solana: key pair of the staked identity, which the validator reads at the same path
    #[arg(long, value_name = "FILE", requires = "solana")]
    keypair: Option<PathBuf>,
    /// For --solana: key pair of the unstaked identity with which the validator starts
    #[arg(long, value_name = "FILE", requires = "solana")]
    unstaked: Option<PathBuf>,
    /// For --solana: name of the validator's program, which is stopped if it does not give up the identity
    #[arg(long, value_name = "NAME", requires = "solana", default_value = "agave-validator")]
    validator: String,
    /// For --solana: the validator's --tower folder, if its towers are not in the ledger
    #[arg(long, value_name = "DIR", requires = "solana")]
    tower: Option<PathBuf>,
    /// For --solana: accept an identity that has a vote history but no tower, which was tested on no real validator
    #[arg(long, requires = "solana")]
    experimental: bool,
}

impl Args {
    pub fn options(self, member: Member, state: PathBuf) -> Options {
        // The parser requires all of them with the first.
        Options {
            member,
            ledger: self.solana.unwrap_or_default(),
            tower: self.tower,
            experimental: self.experimental,
            keypair: self.keypair.unwrap_or_default(),
            unstaked: self.unstaked.unwrap_or_default(),
            state,
            program: self.validator,
            settle: SETTLE,
            grace: STOP,
        }
    }
}
