//! `mainstay signer --keymanager`: the keys of an Ethereum validator client.

use std::path::PathBuf;

use mainstay_signer::{keymanager::supervisor::Options, launcher::STOP, member::Member};

/// How long a new process of the client must not list the key (milliseconds): clients may load their keys late.
const SETTLE: u64 = 30_000;

#[derive(Debug, clap::Args)]
#[group(id = "key-manager")]
pub struct Args {
    /// Eth2 Keymanager API of an Ethereum validator client, which gets the keys only while this member is the active signer
    #[arg(
        long,
        value_name = "URL",
        conflicts_with = "solana",
        requires = "token",
        requires = "keystore",
        requires = "keystore_password"
    )]
    pub keymanager: Option<String>,
    /// For --keymanager: file with its bearer token
    #[arg(long, value_name = "FILE", requires = "keymanager")]
    token: Option<PathBuf>,
    /// For --keymanager with https: its certificate in PEM. No other one is trusted
    #[arg(long, value_name = "FILE", requires = "keymanager")]
    keymanager_certificate: Option<PathBuf>,
    /// For --keymanager: an EIP-2335 key store, or a folder of them. May be repeated, for 1000 keys at most
    #[arg(long, value_name = "PATH", requires = "keymanager")]
    keystore: Vec<PathBuf>,
    /// For --keymanager: file with the password, or a folder with `0xPUBKEY` or `NAME.txt` for each key store. Once for all,
    /// or once for each --keystore
    #[arg(long, value_name = "PATH", requires = "keymanager")]
    keystore_password: Vec<PathBuf>,
    /// For --keymanager: the history of the client that had the keys before (EIP-3076). No term is claimed without this file
    #[arg(long, value_name = "FILE", requires = "keymanager")]
    slashing_protection: Option<PathBuf>,
    /// For --keymanager: name of the client's program, which is stopped after its keys were removed. Without it, no signing
    /// term is sealed
    #[arg(long, value_name = "NAME", requires = "keymanager")]
    client: Option<String>,
    /// For --keymanager: pause between the signatures of two members (seconds): at least two epochs of the chain
    #[arg(long, value_name = "SECONDS", requires = "keymanager", default_value_t = 900, value_parser = clap::value_parser!(u64).range(800..=86_400))]
    silence: u64,
}

impl Args {
    pub fn options(self, member: Member, state: PathBuf) -> Options {
        // The parser requires all of them with the first.
        Options {
            member,
            keymanager: self.keymanager.unwrap_or_default(),
            token: self.token.unwrap_or_default(),
            certificate: self.keymanager_certificate,
            keystores: self.keystore,
            former_history: self.slashing_protection,
            passwords: self.keystore_password,
            state,
            client: self.client,
            silence: self.silence * 1_000,
            settle: SETTLE,
            grace: STOP,
        }
    }
}
