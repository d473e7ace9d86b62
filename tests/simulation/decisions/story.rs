//! The scenarios of the simulated cluster.

/// What happens to the target after the step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum After {
    Heals,
    StaysSick,
    /// A job or a failover does not end in time.
    TakesLong,
    Unobservable,
}

/// An event that the remediation does not cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Elsewhere {
    Nothing,
    Stop,
    PersonDeletes,
    Recovers,
    ModeFlips,
    PolicyChanges,
}

/// The step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum What {
    Restart,
    Job,
    Failover,
    Page,
}

/// Whether approval is needed, and when it is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consent {
    NotAsked,
    /// At this unit of work.
    At(usize),
    Never,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Story {
    pub what: What,
    pub consent: Consent,
    pub simulated: bool,
    pub after: After,
    /// A disruption budget blocks the eviction.
    pub blocked: bool,
    /// The version of the pod changes between every check and action.
    pub restless: bool,
    /// No sink accepts the alert.
    pub deaf: bool,
    pub elsewhere: Elsewhere,
    /// The unit of work at which `elsewhere` happens.
    pub at: usize,
}

pub const PLAIN: Story = Story {
    what: What::Restart,
    consent: Consent::NotAsked,
    simulated: false,
    after: After::Heals,
    blocked: false,
    restless: false,
    deaf: false,
    elsewhere: Elsewhere::Nothing,
    at: 0,
};
