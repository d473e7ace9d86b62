//! The configuration of the signer for a key manager, and why it may not start.

use std::{io, path::PathBuf};

use super::keystores::KeystoreError;
use crate::member::{Member, StartError};

#[derive(Clone, Debug)]
pub struct Options {
    pub member: Member,
    /// URL of the client's key manager.
    pub keymanager: String,
    pub token: PathBuf,
    /// The certificate of the key manager, if its URL is `https`.
    pub certificate: Option<PathBuf>,
    /// Key stores (EIP-2335), or folders of them.
    pub keystores: Vec<PathBuf>,
    /// The history of the client that had the keys before the group.
    pub former_history: Option<PathBuf>,
    /// Their passwords, or folders of them: one for all, or one for each of `keystores`.
    pub passwords: Vec<PathBuf>,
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
    #[error(transparent)]
    Keystore(#[from] KeystoreError),
    #[error(
        "--keystore has {found}, but not the key of the identity {identity}: mount its key store, or correct --identity"
    )]
    OtherKey { found: String, identity: String },
    #[error("failed to read the signing state in {}: {error}", path.display())]
    State { path: PathBuf, error: io::Error },
    #[error("failed to create the HTTP client: {0}")]
    Client(String),
    #[error(transparent)]
    Start(#[from] StartError),
}
