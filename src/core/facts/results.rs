//! What the steps of a policy have achieved. The limits of the presets follow that.

use std::collections::BTreeMap;

use mainstay_resources::policy::Role;
use serde::{Deserialize, Serialize};

use crate::signal::Mono;

/// So many repairs of one replica within a day show a fault that keeps returning.
pub const RECURRING: usize = 3;

/// A step has helped if its replica works for this long afterwards (milliseconds). A full node has siblings, or could have.
/// For any other pod, even a few minutes of work are worth a restart.
pub const fn time_to_have_helped(role: Role) -> u64 {
    match role {
        Role::FullNode | Role::Sentry => 600_000,
        Role::Validator | Role::Signer | Role::Relayer | Role::Oracle => 360_000,
    }
}

/// A fault that is back sooner after a restart (milliseconds) has returned at once. The stall of a node shows later.
pub const fn time_of_relapse(role: Role) -> u64 {
    match role {
        Role::FullNode | Role::Sentry => 180_000,
        Role::Validator | Role::Signer | Role::Relayer | Role::Oracle => 120_000,
    }
}

/// The restarts and failovers of the last day, by the uid of their remediation.
pub type Results = BTreeMap<String, StepResult>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum StepResult {
    /// A restart that is under way, or after which its replica has not worked.
    Unproven,
    /// A restart after which its replica has worked, and failed again soon.
    Relapsed,
    /// A restart whose replica works, and has not for long yet.
    Works,
    /// A restart or a failover.
    Helped,
    UnprovenFailover,
}

/// What earlier steps say about the next one for a target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct PastFacts {
    /// Whether it serves, signs or relays nothing, so that a restart takes no capacity.
    pub is_idle: bool,
    /// Whether its process has worked, and is now shown to hang or to be gone. A liveness probe would restart it every time.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_dead: bool,
    /// Whether it has failed several times lately, and worked in between.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_unreliable: bool,
    /// Whether another member of its failover group signs.
    pub is_standby: bool,
    /// The latest time from which it has worked for [`time_to_have_helped`].
    pub long_work_at: Option<Mono>,
    /// Its longest work since its last restart (milliseconds); `None` without a restart.
    pub work_since_restart: Option<u64>,
    pub trial: Trial,
}

/// What the restarts of its siblings say about an idle target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Trial {
    /// None that failed with it has been repaired.
    #[default]
    Open,
    /// It still worked after each that has not helped, so its fault is another.
    Unrelated,
    /// One that failed like it works again.
    Passed,
}

/// The repairs of one replica within a day.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recurrence {
    pub repairs: usize,
    /// The change before which it needed none, such as `its image changed from a to b`.
    pub change: Option<String>,
}
