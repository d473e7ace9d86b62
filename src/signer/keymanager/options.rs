//! The configuration of the signer for a key manager, and the files of its key.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use mainstay_signing::split;
use zeroize::Zeroizing;

use super::api::Keystore;
use crate::member::{Member, StartError};

#[derive(Clone, Debug)]
pub struct Options {
    pub member: Member,
    /// URL of the client's key manager.
    pub keymanager: String,
    pub token: PathBuf,
    /// The key store (EIP-2335).
    pub keystore: PathBuf,
    pub password: PathBuf,
    /// The folder of the state that must survive a restart.
    pub state: PathBuf,
    /// Name of the client's program. Without it the end of a signing term cannot be proven.
    pub client: Option<String>,
    /// The pause without signatures between two members (milliseconds). All duties of the former one are over after it.
    pub silence: u64,
    /// For how long a new process of the client must not list the key before the key counts as removed (milliseconds).
    pub settle: u64,
    /// How long before the end of its time the key is removed (milliseconds).
    pub grace: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum KeymanagerError {
    #[error("failed to read {}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("{} has the public key {public}, but the identity is {identity}: this is another key", path.display())]
    OtherKey {
        path: PathBuf,
        /// Empty if the key store has none.
        public: String,
        identity: String,
    },
    #[error("failed to create the HTTP client: {0}")]
    Client(#[from] reqwest::Error),
    #[error(transparent)]
    Start(#[from] StartError),
}

fn text(path: &Path) -> Result<Zeroizing<String>, KeymanagerError> {
    let read = fs::read_to_string(path).map(Zeroizing::new);
    read.map_err(|error| KeymanagerError::File { path: path.to_owned(), error })
}

pub(super) fn keystore(options: &Options) -> Result<Keystore, KeymanagerError> {
    let password = text(&options.password)?;
    let password = Zeroizing::new(password.trim_end_matches(['\r', '\n']).to_owned());
    Ok(Keystore { json: text(&options.keystore)?, password })
}

/// The public key in the key store. It must be that of the identity.
pub(super) fn key_of(options: &Options) -> Result<String, KeymanagerError> {
    let json = text(&options.keystore)?;
    let store: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
    let public = store["pubkey"].as_str().unwrap_or_default().to_ascii_lowercase();
    let public = public.strip_prefix("0x").unwrap_or(&public).to_owned();
    match split(&options.member.identity) {
        Some((_, key)) if key == public => Ok(public),
        _ => Err(KeymanagerError::OtherKey {
            path: options.keystore.clone(),
            public,
            identity: options.member.identity.clone(),
        }),
    }
}
