//! PURE. Why a target does not work: a cause, its evidence in plain words, and what a person can do.

mod advice;
mod effect;
mod log;

use derive_more::Display;
use serde::{Deserialize, Serialize};

use crate::signal::text::first_bytes;

pub use advice::{PodKind, advise_against_recurrence, describe_caution};
pub use effect::{Effect, EffectKind};
pub use log::{LogEnd, LoggedCause, NeededUpgrade};
pub use mainstay_resources::reported::Cause;

/// The longest evidence (bytes).
const LONGEST: usize = 400;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Display, Serialize, Deserialize)]
#[display("{}: {}{evidence}", cause.name(), if *is_guess { "a guess: " } else { "" })]
#[serde(rename_all = "camelCase")]
pub struct Diagnosis {
    pub cause: Cause,
    pub evidence: String,
    /// In place of the usual advice for its cause and its pod. Read it through [`Self::advise`].
    #[serde(rename = "advice")]
    pub(crate) own_advice: String,
    /// Whether it cannot go away by itself, nor by a restart.
    pub lasting: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guess: bool,
    /// Whether its pod has shown a signing key or may have one, whatever its role.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_sign: bool,
}

impl Diagnosis {
    /// With the usual advice for the cause.
    pub fn new(cause: Cause, evidence: impl AsRef<str>) -> Self {
        Self {
            cause,
            evidence: first_bytes(evidence.as_ref(), LONGEST).to_owned(),
            own_advice: String::new(),
            lasting: is_lasting(cause),
            is_guess: false,
            may_sign: false,
        }
    }

    /// It may choose the wording of a page, and a step that can be undone.
    pub fn guess(cause: Cause, evidence: impl AsRef<str>) -> Self {
        Self { lasting: false, is_guess: true, ..Self::new(cause, evidence) }
    }

    /// Whether it is at most a symptom or a guess.
    pub const fn is_vague(&self) -> bool {
        self.depth() < 3
    }

    #[must_use]
    pub fn with_advice(self, advice: &str) -> Self {
        Self { own_advice: advice.to_owned(), ..self }
    }

    /// How much it explains: 0 nothing, 1 a symptom, 2 a guess at the reason for a symptom, 3 that reason.
    pub const fn depth(&self) -> u8 {
        match self.cause {
            Cause::Unknown | Cause::Starting => 0,
            Cause::Hung | Cause::Stalled | Cause::Behind | Cause::Failing => 1,
            _ if self.is_guess => 2,
            _ => 3,
        }
    }
}

const fn is_lasting(cause: Cause) -> bool {
    use Cause::{BadRelease, Configuration, DataCorrupt, DiskFull, Key, UpgradeNeeded, Wallet, WrongState};
    matches!(
        cause,
        DiskFull | DataCorrupt | WrongState | UpgradeNeeded | BadRelease | Key | Wallet | Configuration
    )
}

/// A cause in two or three words, for titles.
pub const fn label(cause: Cause) -> &'static str {
    match cause {
        Cause::Hung => "hung process",
        Cause::Stalled => "stalled process",
        Cause::Behind => "slow sync",
        Cause::Failing => "failing process",
        Cause::Overloaded => "overload",
        Cause::Starting => "unfinished start",
        Cause::Upstream => "failing upstream",
        Cause::Partner => "failing partner",
        Cause::MachineLost => "machine lost",
        Cause::DiskFull => "disk full",
        Cause::OutOfMemory => "out of memory",
        Cause::DataCorrupt => "damaged data",
        Cause::WrongState => "wrong state",
        Cause::UpgradeNeeded => "upgrade needed",
        Cause::BadRelease => "bad release",
        Cause::ChainHalted => "chain halted",
        Cause::Key => "problem with its key",
        Cause::Wallet => "wallet nearly empty",
        Cause::Configuration => "wrong configuration",
        Cause::Unknown => "cause unknown",
    }
}
