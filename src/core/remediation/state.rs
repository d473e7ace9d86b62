//! The states, events and effects of the state machine.

pub use crate::plan::verification::Observation;
use mainstay_resources::{Phase, reported::RemediationReason};

use crate::{
    facts::PodFacts,
    plan::{Approval, Guard},
};

/// The state of a remediation between two effects.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum State {
    /// The first check is in progress, or another one while approvals are missing.
    Looking {
        /// Whether approval was requested.
        asked: bool,
    },
    /// `AwaitingApproval` is being written.
    Asking,
    /// The concurrency lock is being taken.
    Locking {
        /// Whether the step is a dry run.
        simulated: bool,
    },
    /// `Acting` is being written.
    Announcing {
        doubt: Doubt,
    },
    /// The lock of an action that another process announced is requested again: only the ledger proves that it was taken.
    Relocking {
        /// When the takeover began.
        now: i64,
    },
    /// The last check before the action.
    Checking {
        /// How often the pod had changed.
        moved: u8,
        doubt: Doubt,
    },
    Acting {
        /// How often the pod had changed.
        moved: u8,
        /// Before this attempt.
        doubt: Doubt,
    },
    /// `Verifying` is being written.
    Accepted {
        acted_at: i64,
    },
    /// A further change of a step with several is due.
    Advancing {
        /// How many are made.
        stage: u8,
        deadline: i64,
    },
    /// That this many changes are made is being written.
    Advanced {
        stage: u8,
        deadline: i64,
    },
    Verifying {
        /// When the target must be healthy.
        deadline: i64,
    },
    Ending(End),
    /// The lock is being released.
    Releasing,
    LettingGo,
    Over,
}

/// Whether the action may have been done, or may still be, without the knowledge of this process.
///
/// Only the process that announced the action last may act: a second process that finds `Acting` in the journal announces it
/// again, which makes the journal writes of the first one fail. So a process that announced the action and got a definite
/// answer to every request knows that nothing was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Doubt {
    /// This process announced the action, and every answer was definite.
    None,
    /// This process announced the action, but another may have acted before, or an answer was lost.
    Announced,
    /// Another process announced the action. This one must announce it again before it removes a pod.
    Inherited,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct End {
    pub phase: Phase,
    /// One word, for machines.
    pub reason: String,
    /// One sentence, for users.
    pub message: String,
    /// Whether the action was done, so that budget and attempt are spent.
    pub acted: bool,
    /// Whether no attempt is left in this incident.
    pub exhausted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The result of a live read and of the guards.
    Looked {
        pod: PodFacts,
        /// The first guard that blocks the step, and why.
        refused: Option<(Guard, String)>,
        /// Whether the step is a dry run.
        simulated: bool,
        approval: Approval,
        /// By the API server's clock (milliseconds).
        now: i64,
    },
    Locked(LockOutcome),
    Written,
    Acted {
        outcome: Outcome,
        /// By the API server's clock (milliseconds).
        now: i64,
    },
    Advanced {
        progress: Progress,
        /// By the API server's clock (milliseconds).
        now: i64,
    },
    Observed {
        observation: Observation,
        /// By the API server's clock (milliseconds).
        now: i64,
    },
    Released,
    LetGo,
    /// The last effect failed, and as far as known nothing has changed.
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockOutcome {
    /// The lock is taken, or already was.
    Taken,
    Refused(Guard, String),
}

/// The result of an action.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// Accepted, or the alert was delivered.
    Done,
    /// The pod had changed: check again.
    Moved(String),
    /// A disruption budget blocks the eviction.
    Blocked(String),
    /// Another attempt would be refused too.
    Refused(String),
    /// The action may have been done: check before anything else.
    Unknown(String),
}

/// The result of a further change of a step.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Progress {
    Done,
    /// It is made, and this action needs none of the step's further changes.
    Finished,
    /// It is not due yet, or has to be repeated.
    Waits(String),
    /// It cannot be made any more.
    Failed(String),
}

/// The next thing to do.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Read live and evaluate the guards; answered by `Looked`.
    Look,
    /// Take a concurrency lock; answered by `Locked`.
    TakeLock {
        /// Whether the step is a dry run.
        simulated: bool,
    },
    /// Write the journal; answered by `Written`.
    Write(Entry),
    /// Act on this version of the pod; answered by `Acted`. The performer never repeats it.
    Act {
        /// The version of the last check; empty for an alert.
        resource_version: String,
    },
    /// Make the next change of the step, if the cluster shows that those before it have taken effect; answered by
    /// `Advanced`. It may have been made before.
    Advance {
        /// How many are made.
        stage: u8,
    },
    /// Check the target; answered by `Observed`.
    Observe {
        /// By the API server's clock (milliseconds).
        deadline: i64,
    },
    /// Release the lock; answered by `Released`.
    Release {
        /// Whether the action was done.
        acted: bool,
        /// Whether no attempt is left in this incident.
        exhausted: bool,
    },
    /// Remove the finalizer; answered by `LetGo`.
    LetGo,
    /// Resume from the journal after this time (milliseconds).
    Later(u64),
    Nothing,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The phase that begins.
    pub phase: Phase,
    /// One word, for machines.
    pub reason: String,
    /// One sentence, for users.
    pub message: String,
    /// When the phase must have ended.
    pub deadline: Option<i64>,
    pub acted_at: Option<i64>,
    /// How many changes of the step are made, if more than one.
    pub stage: Option<u8>,
    /// The replacement that was healthy.
    pub replacement: String,
}

/// What `status.reason` may be: a guard that blocked the step, or a [`RemediationReason`].
pub(super) trait Reason: Copy {
    fn name(self) -> &'static str;
}

impl Reason for Guard {
    fn name(self) -> &'static str {
        Self::name(self)
    }
}

impl Reason for RemediationReason {
    fn name(self) -> &'static str {
        Self::name(self)
    }
}

impl Entry {
    pub(super) fn of(phase: Phase, reason: impl Reason) -> Self {
        Self {
            phase,
            reason: reason.name().to_owned(),
            message: String::new(),
            deadline: None,
            acted_at: None,
            stage: None,
            replacement: String::new(),
        }
    }
}

impl End {
    /// Reconstructs the end from a final journal entry.
    pub fn of(phase: Phase, reason: &str, acted_at: Option<i64>) -> Self {
        Self {
            phase,
            reason: reason.to_owned(),
            message: String::new(),
            // Based on the phase, because a later write could lose the time of the action.
            acted: match phase {
                Phase::Succeeded | Phase::Failed | Phase::DryRun => true,
                Phase::Superseded | Phase::Withdrawn => false,
                Phase::Pending | Phase::AwaitingApproval | Phase::Acting | Phase::Verifying => acted_at.is_some(),
            },
            exhausted: reason == RemediationReason::Unverified.name(),
        }
    }
}
