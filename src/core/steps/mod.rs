//! PURE. The steps, one per file. `CONTRIBUTING.md` says how to add one.

#![allow(clippy::enum_glob_use, reason = "the lists of exempt guards have up to thirty names")]

pub mod clear_packets;
pub mod dial_peers;
mod failover;
pub mod grow;
mod image;
mod job;
pub mod memory;
pub mod move_pod;
mod page;
mod plan;
mod pull;
mod request;
mod restart;
pub mod resync;
mod rollback;
pub mod rollout;
mod rotation;
mod spec;
pub mod standby;
pub mod switch_upstream;
pub mod upgrade;

use mainstay_resources::{Action, LedgerSeat, SeatStep};
pub use plan::{Plan, Right, acted_at, changed_at};
use serde::{Deserialize, Serialize};
pub use spec::{Class, Due, Situation, StepLimits, StepSpec, Timing, Verification, Words};

use crate::{plan::Place, policy::Escalation};

macro_rules! steps {
    ($($step:ident => $spec:path,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum Step { $($step,)* }

        impl Step {
            /// Every step, the gentlest first.
            pub const ALL: [Self; [$(Self::$step),*].len()] = [$(Self::$step),*];

            pub const fn spec(self) -> &'static StepSpec {
                match self { $(Self::$step => &$spec,)* }
            }
        }
    };
}

steps! {
    SwitchUpstream => switch_upstream::SPEC,
    Reroute => rotation::REROUTE,
    Rejoin => rotation::REJOIN,
    DialPeers => dial_peers::SPEC,
    ClearPackets => clear_packets::SPEC,
    Grow => grow::SPEC,
    Memory => memory::SPEC,
    Upgrade => upgrade::SPEC,
    Pull => pull::SPEC,
    Rollback => rollback::SPEC,
    Rollout => rollout::SPEC,
    Restart => restart::SPEC,
    Move => move_pod::SPEC,
    Resync => resync::SPEC,
    Job => job::SPEC,
    Failover => failover::SPEC,
    Standby => standby::SPEC,
    Page => page::SPEC,
}

/// A step that is due for a target, whatever its health.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Trigger {
    pub step: Step,
    pub evidence: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<Plan>,
}

impl Step {
    pub fn of(action: &Action) -> Self {
        Self::ALL.into_iter().find(|step| (step.spec().timing)(action).is_some()).unwrap_or(Self::Page)
    }

    /// `None` for a step of a later version.
    pub fn of_lock(lock: &LedgerSeat) -> Option<Self> {
        let has = |step: &Self| step.lock().is_some_and(|own| own == (lock.step, lock.step_name.as_str()));
        Self::ALL.into_iter().find(has)
    }

    pub const fn name(self) -> &'static str {
        self.spec().name
    }

    pub const fn class(self) -> Class {
        self.spec().class
    }

    pub const fn is_a_rotation(self) -> bool {
        matches!(self.class(), Class::Rotation)
    }

    pub const fn disrupts(self) -> bool {
        matches!(self.class(), Class::Disruption)
    }

    pub const fn resizes(self) -> bool {
        matches!(self.class(), Class::Resize)
    }

    pub const fn changes_the_image(self) -> bool {
        matches!(self.class(), Class::Image)
    }

    pub fn spends_budget(self) -> bool {
        self.disrupts() && !self.spec().exempt.contains(&crate::plan::Guard::Budget)
    }

    /// Whether a cause selects it, and not the escalation or the owner's plans.
    pub fn is_repair(self) -> bool {
        self.spec().is_planned && !matches!(self, Self::Pull | Self::Rollout)
    }

    /// Whether a change that may have been made has to be followed to its end.
    pub const fn is_irreversible(self) -> bool {
        self.disrupts() || self.resizes() || self.changes_the_image()
    }

    /// `None` if the escalation does not have it.
    pub fn limits(self, escalation: &Escalation) -> Option<StepLimits> {
        (self.spec().limits)(escalation)
    }

    /// For a step that takes the pod out of rotation or back in, where the pod is afterwards.
    pub const fn place(self) -> Option<Place> {
        match self {
            Self::Reroute => Some(Place::Out),
            Self::Rejoin => Some(Place::In),
            _ => None,
        }
    }

    /// Whether a user may request it: it is a part of the escalation, and changes something.
    pub fn can_be_requested(self) -> bool {
        self.spec().is_left.is_some() && self.class() != Class::Alert
    }

    /// Whether it needs approval in mode `Approve`.
    pub fn needs_approval(self) -> bool {
        !self.spec().exempt.contains(&crate::plan::Guard::Approval)
    }

    /// `step` and `stepName` of its concurrency lock; an alert and a change of image take none.
    pub const fn lock(self) -> Option<(SeatStep, &'static str)> {
        match (self.spec().lock, self.class()) {
            (Some(own), _) => Some((own, "")),
            (None, Class::Disruption) => Some((SeatStep::Restart, self.name())),
            (None, Class::Rotation | Class::Request | Class::Resize) => Some((SeatStep::Rejoin, self.name())),
            (None, Class::Alert | Class::Image) => None,
        }
    }
}
