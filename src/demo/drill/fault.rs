//! PURE. The faults that a drill can have.

use mainstay_resources::{Duration, Size, reported::Cause};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// Every variant has braces, so that one rule reads a bare name and a name with parameters.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(crate) enum Fault {
    Hung {},
    Closed {},
    Slow {
        latency: Duration,
    },
    Errors {
        http: Option<u16>,
        rpc: Option<i64>,
        message: Option<String>,
    },
    Stalled {
        #[serde(default)]
        syncing: bool,
        peers: Option<u8>,
        #[serde(default)]
        at_genesis: bool,
    },
    Lagging {
        speed: Option<u8>,
        #[serde(default)]
        syncing: bool,
    },
    Syncing {
        #[serde(default)]
        first: bool,
    },
    Forked {},
    WrongState {},
    MissesDuties {},
    RefusesToSign {},
    LosesKey {},
    Backlog {},
    LosesL1 {},
    Unready {},
    Crash(Crash),
    CrashLoop(Crash),
    Starting {},
    Initializing {},
    Pending {},
    Terminating {},
    Deleted {},
    ImagePatched {
        image: String,
    },
    SnapshotTaken {},
    MachineLost {},
    KubeletDown {},
    Cordoned {},
    DiskFills {
        used: u8,
        per_hour: u8,
    },
    NeedsMemory {
        size: Size,
    },
    Overload {
        load: u16,
    },
    Rollout {
        image: Option<String>,
    },
    ScaledToZero {},
    Reapplied {},
    PolicyChanged {
        spec: Map<String, Value>,
    },
    PolicyDeleted {},
    ChainHalt {},
    Upgrade(PlannedUpgrade),
    ApiDown {},
    ApiSlow {
        latency: Duration,
    },
    OperatorDown {},
    OperatorCutOff {},
    OperatorKilled {
        at_write: u16,
        #[serde(default)]
        after: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub(crate) struct Crash {
    pub exit_code: u8,
    pub reason: String,
    pub message: String,
    pub after: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub(crate) struct PlannedUpgrade {
    /// From the plan to its height.
    pub r#in: Duration,
    /// Until the validators of other parties have switched.
    pub halt: Duration,
    pub cancelled_after: Option<Duration>,
}

impl Default for PlannedUpgrade {
    fn default() -> Self {
        Self { r#in: Duration::from_secs(300), halt: Duration::from_secs(120), cancelled_after: None }
    }
}

/// What a fault can happen to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    PodOrReference,
    Pod,
    Workload,
    Chain,
    ControlPlane,
}

impl Default for Crash {
    fn default() -> Self {
        Self { exit_code: 1, reason: "Error".into(), message: String::new(), after: None }
    }
}

impl Fault {
    /// The cause that is true of it, whatever the drill's `causes` are.
    pub fn cause(&self) -> Option<Cause> {
        Some(match self {
            Self::Forked {} | Self::WrongState {} => Cause::WrongState,
            Self::Stalled { peers: Some(0), .. } | Self::LosesL1 {} => Cause::Upstream,
            Self::Crash(crash) | Self::CrashLoop(crash) if crash.reason == "OOMKilled" => Cause::OutOfMemory,
            Self::NeedsMemory { .. } => Cause::OutOfMemory,
            Self::MachineLost {} | Self::KubeletDown {} => Cause::MachineLost,
            Self::DiskFills { .. } => Cause::DiskFull,
            Self::Overload { .. } => Cause::Overloaded,
            Self::LosesKey {} | Self::RefusesToSign {} => Cause::Key,
            Self::ChainHalt {} => Cause::ChainHalted,
            Self::OperatorCutOff {} => Cause::Configuration,
            _ => return None,
        })
    }

    /// As a file has it.
    pub fn name(&self) -> String {
        json!(self).as_object().and_then(|fault| fault.keys().next().cloned()).unwrap_or_default()
    }

    pub fn scope(&self) -> Scope {
        match self {
            Self::Crash(_)
            | Self::CrashLoop(_)
            | Self::Starting {}
            | Self::Initializing {}
            | Self::Pending {}
            | Self::Terminating {}
            | Self::Deleted {}
            | Self::ImagePatched { .. }
            | Self::SnapshotTaken {}
            | Self::MachineLost {}
            | Self::KubeletDown {}
            | Self::Cordoned {}
            | Self::DiskFills { .. }
            | Self::NeedsMemory { .. } => Scope::Pod,
            Self::Overload { .. }
            | Self::Rollout { .. }
            | Self::ScaledToZero {}
            | Self::Reapplied {}
            | Self::PolicyChanged { .. }
            | Self::PolicyDeleted {} => Scope::Workload,
            Self::ChainHalt {} | Self::Upgrade(_) => Scope::Chain,
            Self::ApiDown {}
            | Self::ApiSlow { .. }
            | Self::OperatorDown {}
            | Self::OperatorCutOff {}
            | Self::OperatorKilled { .. } => Scope::ControlPlane,
            _ => Scope::PodOrReference,
        }
    }

    /// Whether it happens, and does not last.
    pub fn is_momentary(&self) -> bool {
        matches!(
            self,
            Self::Crash(_)
                | Self::Deleted {}
                | Self::Rollout { .. }
                | Self::ImagePatched { .. }
                | Self::SnapshotTaken {}
                | Self::PolicyChanged { .. }
                | Self::PolicyDeleted {}
                | Self::Upgrade(_)
                | Self::Reapplied {}
                | Self::OperatorKilled { .. }
        )
    }

    /// Whether it is work that ends when it is done, and that a restart would lose.
    pub fn is_progress(&self) -> bool {
        matches!(self, Self::Starting {} | Self::Initializing {} | Self::Syncing { .. })
    }

    /// Whether it happens to a pod, and not to one of its processes.
    pub fn hits_all_containers(&self) -> bool {
        self.deletes_pod() || self.is_of_the_machine()
    }

    /// Whether the next pod is scheduled elsewhere.
    pub fn is_of_the_machine(&self) -> bool {
        matches!(self, Self::MachineLost {} | Self::KubeletDown {} | Self::Cordoned {})
    }

    /// Whether it begins with the deletion of the pod.
    pub fn deletes_pod(&self) -> bool {
        matches!(self, Self::Initializing {} | Self::Pending {} | Self::Terminating {} | Self::Deleted {})
    }
}
