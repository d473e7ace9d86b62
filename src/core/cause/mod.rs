//! PURE. Why a target does not work: a cause, its evidence in plain words, and what a person can do.

mod effect;
mod log;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::signal::text::first_bytes;

pub use effect::{Effect, EffectKind};
pub use log::{LogEnd, LoggedCause, NeededUpgrade};
pub use mainstay_resources::reported::Cause;

/// The longest evidence (bytes).
const LONGEST: usize = 400;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Diagnosis {
    pub cause: Cause,
    pub evidence: String,
    /// What a person can do.
    pub advice: String,
    /// Whether it cannot go away by itself, nor by a restart.
    pub lasting: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guess: bool,
}

impl Diagnosis {
    /// With the usual advice for the cause.
    pub fn new(cause: Cause, evidence: impl AsRef<str>) -> Self {
        Self {
            cause,
            evidence: first_bytes(evidence.as_ref(), LONGEST).to_owned(),
            advice: advice(cause).to_owned(),
            lasting: is_lasting(cause),
            is_guess: false,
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
        Self { advice: advice.to_owned(), ..self }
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

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}{}", self.cause.name(), if self.is_guess { "a guess: " } else { "" }, self.evidence)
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

/// What a person has to keep in mind beside the advice, if the pod signs.
pub const fn caution(cause: Cause) -> Option<&'static str> {
    match cause {
        Cause::MachineLost => Some("start no second signer before that"),
        Cause::DataCorrupt | Cause::WrongState => Some("keep its signing state"),
        _ => None,
    }
}

/// What a person can usually do about a cause.
pub const fn advice(cause: Cause) -> &'static str {
    match cause {
        Cause::Hung => "read the pod's log and check its load; delete the pod if the process is stuck",
        Cause::Stalled => {
            "read the pod's log: restore its data if it rejects a block, and compare its release with the chain's"
        }
        Cause::Behind => "check its disk, CPU and peers; restore a recent snapshot if it cannot catch up",
        Cause::Failing => "read the pod's log, and that of a proxy in front of the node",
        Cause::Overloaded => "add replicas, or limit the requests of clients; a restart does not help",
        Cause::Starting => "read the pod's log and events; a restart would begin the start again",
        Cause::Upstream => "check the peers or RPC endpoints that it reads from, and give it others",
        Cause::Partner => "repair the signer or client that it needs, and the connection to it",
        Cause::MachineLost => "repair the machine, or remove its Node once it is off",
        Cause::DiskFull => "enlarge the volume, or prune the data",
        Cause::OutOfMemory => "raise the container's memory limit, or reduce its caches",
        Cause::DataCorrupt => "restore the data from a snapshot",
        Cause::WrongState => "compare its release with the chain's, then roll back or restore its data",
        Cause::UpgradeNeeded => "install the release that the chain needs",
        Cause::BadRelease => {
            "read the pod's log; go back to the former release unless this one has migrated the data, or use a later one"
        }
        Cause::ChainHalted => "follow the announcements of the chain; a restart does not help",
        Cause::Key => "find out where else the key runs and why it misses duties before it signs again",
        Cause::Wallet => "fund the wallet",
        Cause::Configuration => "correct the settings of the pod, or the telemetry of the policy",
        Cause::Unknown => "read the pod's log and events",
    }
}
