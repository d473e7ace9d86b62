//! The scenarios of the simulated cluster.

use mainstay_core::plan::Step;

/// What happens to the target after the step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aftermath {
    Heals,
    StaysUnhealthy,
    /// A job or a failover does not end in time.
    TakesLong,
    Unobservable,
}

/// An event that the remediation does not cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interference {
    Nothing,
    Stop,
    /// The emergency stop is lifted after a few units of work.
    ShortStop,
    PodIsDeleted,
    Recovers,
    ModeFlips,
    PolicyChanges,
}

/// Whether approval is needed, and when it is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApprovalTime {
    NotAsked,
    /// At this unit of work.
    At(usize),
    Never,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scenario {
    pub step: Step,
    pub approval_time: ApprovalTime,
    pub simulated: bool,
    pub after: Aftermath,
    /// A disruption budget blocks the eviction.
    pub blocked: bool,
    /// The version of the pod changes between every check and action.
    pub pod_keeps_changing: bool,
    /// No sink accepts the alert.
    pub sinks_refuse: bool,
    pub interference: Interference,
    /// The unit of work at which `interference` happens.
    pub at: usize,
}

pub const RESTART: Scenario = Scenario {
    step: Step::Restart,
    approval_time: ApprovalTime::NotAsked,
    simulated: false,
    after: Aftermath::Heals,
    blocked: false,
    pod_keeps_changing: false,
    sinks_refuse: false,
    interference: Interference::Nothing,
    at: 0,
};
