//! PURE. The steps, each in one file or folder. `CONTRIBUTING.md` says how to add one.

#![allow(clippy::enum_glob_use, reason = "the lists of exempt guards have up to thirty names")]

pub mod clear_packets;
pub mod dial_peers;
pub mod failover;
pub mod grow;
mod image;
mod job;
pub mod memory;
pub mod move_pod;
mod page;
mod plan;
mod pull;
mod request;
pub mod restart;
pub mod resync;
mod rollback;
pub mod rollout;
pub mod rotation;
mod spec;
pub mod standby;
pub mod switch_upstream;

pub mod upgrade;

use mainstay_resources::{Action, LedgerSeat, SeatStep};

use crate::{
    pod::Place,
    policy::{Escalation, Policy, Step},
};

pub use crate::{
    journal::{acted_at, changed_at},
    policy::Right,
};
pub use plan::recovers;
use spec::write_step;
pub use spec::{About, Class, Due, Situation, StepLimits, StepSpec, Timing, Verification, Words};

impl Step {
    pub const fn spec(self) -> &'static StepSpec {
        match self {
            Self::SwitchUpstream => &switch_upstream::SPEC,
            Self::Reroute => &rotation::REROUTE,
            Self::Rejoin => &rotation::REJOIN,
            Self::DialPeers => &dial_peers::SPEC,
            Self::ClearPackets => &clear_packets::SPEC,
            Self::Grow => &grow::SPEC,
            Self::Memory => &memory::SPEC,
            Self::Upgrade => &upgrade::SPEC,
            Self::Pull => &pull::SPEC,
            Self::Rollback => &rollback::SPEC,
            Self::Rollout => &rollout::SPEC,
            Self::Restart => &restart::SPEC,
            Self::Move => &move_pod::SPEC,
            Self::Resync => &resync::SPEC,
            Self::Job => &job::SPEC,
            Self::Failover => &failover::SPEC,
            Self::Standby => &standby::SPEC,
            Self::Page => &page::SPEC,
        }
    }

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

impl Escalation {
    /// Its steps, the gentlest first.
    pub fn steps(&self) -> impl Iterator<Item = Step> {
        Step::ALL.into_iter().filter(|step| step.limits(self).is_some())
    }

    /// Its disruptive steps that any failure leads to.
    pub fn repairs(&self) -> impl Iterator<Item = Step> {
        self.steps().filter(|step| step.disrupts() && !step.spec().is_planned)
    }

    pub fn is_empty(&self) -> bool {
        self.steps().next().is_none()
    }
}

impl Policy {
    /// How long a due step may be blocked before an operator is notified (milliseconds).
    pub fn patience(&self) -> Option<u64> {
        let step = self.escalation.repairs().next().unwrap_or(Step::Reroute);
        step.limits(&self.escalation).map(|limits| limits.within)
    }
}
