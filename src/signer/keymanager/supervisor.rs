//! The supervisor for a key manager: adds the key to the client while this member is the active signer, and removes it
//! afterwards.

use tracing::{info, warn};

pub use super::options::{KeymanagerError, Options};
use super::{
    api::{ApiError, Imported, Keymanager},
    export::{Exports, recent},
    leave::Removal,
    options::{key_of, keystore},
};
use crate::backend::{self, SigningBackend, TermState};
use mainstay_signing::LaunchedSigner;

/// Runs the signer for a client until a signal ends it, or its signing term is sealed.
pub async fn run(options: Options) -> Result<(), KeymanagerError> {
    let supervisor = Supervisor::new(&options)?;
    Ok(backend::run(&options.member, supervisor).await?)
}

pub struct Supervisor<'a> {
    pub(super) options: &'a Options,
    pub(super) manager: Keymanager,
    /// Hexadecimal digits without `0x`.
    pub(super) key: String,
    pub(super) exports: Exports,
    /// When this process became the active signer (milliseconds).
    held: Option<u64>,
    /// Since when the client has lost a key that was added (milliseconds).
    missing: Option<u64>,
}

impl SigningBackend for Supervisor<'_> {
    const NAME: &'static str = "a key manager";
    const KEPT: LaunchedSigner = LaunchedSigner::Key;
    type Removal = Removal;

    fn times(&self) -> (u64, u64) {
        (self.options.grace, self.options.settle)
    }

    async fn prepare(&mut self, _term: &mut TermState, now: u64) -> Result<bool, String> {
        Ok(now.saturating_sub(*self.held.get_or_insert(now)) >= self.options.silence)
    }

    async fn add(&mut self) -> Result<(), String> {
        let history = self.exports.read().map_err(|error| {
            format!("the key is not added to the client: failed to read the history on the state volume: {error}")
        })?;
        let key = keystore(self.options).map_err(|error| error.to_string())?;
        match self.manager.import(&key, history.map(recent).as_deref()).await.map_err(|error| error.to_string())? {
            Imported::Imported => info!("the key is in the client"),
            Imported::Duplicate => warn!("the client had the key before it was added"),
        }
        Ok(())
    }

    async fn check(&mut self, now: u64) -> Result<(), String> {
        if self.manager.lists(&self.key).await.map_err(|error| error.to_string())? {
            self.missing = None;
            return Ok(());
        }
        // The client may have lost its slashing protection history together with the key.
        if now.saturating_sub(*self.missing.get_or_insert(now)) < self.options.silence {
            return Err("the client has lost its key: it is added again after the pause without signatures".into());
        }
        self.add().await
    }

    /// The client may have found the key in its own folders.
    async fn keep_out(&mut self) -> Result<(), String> {
        match self.manager.lists(&self.key).await {
            Ok(false) | Err(ApiError::Silent(_)) => Ok(()),
            Ok(true) => {
                self.take_out().await?;
                Err("the client had the key although this member is not the active signer: the key was deleted. Remove \
                     it from the client's own folders, too: two clients with one key are slashed"
                    .into())
            }
            Err(error) => Err(error.to_string()),
        }
    }

    async fn remove(&mut self, removal: &mut Removal, late: bool, now: u64) -> Result<bool, String> {
        self.leave(removal, late, now).await
    }
}

impl<'a> Supervisor<'a> {
    /// Starts with the assumption that the client does not have the key.
    pub fn new(options: &'a Options) -> Result<Self, KeymanagerError> {
        let key = key_of(options)?;
        Ok(Self {
            options,
            manager: Keymanager::new(&options.keymanager, &options.token)?,
            exports: Exports::new(&options.state, &key),
            key,
            held: None,
            missing: None,
        })
    }
}
