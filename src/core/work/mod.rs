//! PURE. Whether a pod does the work of its role: one file for each role, the history of what was lost, and its judge.

mod ages;
mod counters;
mod expected_duties;
mod history;
mod judge;
mod node;
pub mod optimism;
mod oracle;

mod relay_lag;
mod relayer;
mod sequencer;
mod signer;
#[cfg(test)]
mod tests;
mod validator;
mod waits;

pub use ages::ResumedAges;
pub use counters::{Circumstances, Counters};
pub use expected_duties::ExpectedDuties;
pub use history::{History, LONGEST_GAP, Loss, Proof, REMEMBERED_FOR, REPEATED, Span};
pub use judge::{CONFIRMED_AFTER, Fault, Limits, Verdict, judge};
pub use node::Observed;
pub use sequencer::Sequencing;
pub use validator::ValidatorWork;
pub use waits::{LONGEST_WAIT, PACKET_WAIT, RestartFacts, ShortWaits, Wait};

use crate::{
    chain::Chain,
    policy::{NetworkPlan, Policy, SourceKind, reads_op_node},
    signal::{LatestValues, Mono, Poll},
};
use mainstay_resources::{policy::Role, reported::Cause};

/// An unreliable pod has recovered after this long (milliseconds) without a loss.
pub const RECOVERY: u64 = 120_000;
/// A shorter failure (milliseconds) is a pause.
pub const PAUSE: u64 = 30_000;
/// A sound process shows its work this soon (milliseconds) after its first answer, a packet, or a pause of its chain.
pub const WORKS_WITHIN: u64 = 90_000;

/// Finds a network by its name.
pub type Networks<'a> = &'a dyn Fn(&str) -> Option<(&'a NetworkPlan, &'a Chain)>;

/// What the sources of a pod have shown of its work. It begins anew when they change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum RoleWork {
    #[default]
    Node,
    /// With what its counters show, if it has any.
    Signer(ValidatorWork),
    Sequencer,
    Validator(ValidatorWork),
    Relayer(Box<relayer::RelayerWork>),
    Oracle(Box<oracle::OracleWork>),
}

/// What keeps a pod from being healthy although no rule breaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct MissingWork {
    /// `None` if more than the role is needed to find it.
    pub cause: Option<Cause>,
    pub what: &'static str,
    /// If that is earlier than it has shown.
    pub since: Option<Mono>,
}

impl MissingWork {
    pub const fn new(cause: Cause, what: &'static str) -> Self {
        Self { cause: Some(cause), what, since: None }
    }

    pub const fn unexplained(what: &'static str) -> Self {
        Self { cause: None, what, since: None }
    }
}

impl RoleWork {
    pub fn new(policy: &Policy) -> Self {
        match policy.role {
            Role::FullNode | Role::Sentry => Self::Node,
            Role::Signer => Self::Signer(ValidatorWork::default()),
            Role::Validator if reads_op_node(&policy.sources) => Self::Sequencer,
            Role::Validator => Self::Validator(ValidatorWork::default()),
            Role::Relayer => Self::Relayer(Box::default()),
            Role::Oracle => Self::Oracle(Box::default()),
        }
    }

    /// Returns the values that follow from the poll.
    pub fn note_poll(
        &mut self,
        poll: &Poll,
        source: &SourceKind,
        policy: &Policy,
        networks: Networks<'_>,
    ) -> Vec<Poll> {
        match (self, source) {
            (Self::Relayer(relayer), _) => return relayer.note_poll(poll, source, policy, networks),
            (Self::Oracle(oracle), SourceKind::Feed { .. }) => {
                oracle.note_feed(
                    poll,
                    networks(&policy.network).map(|(_, chain)| chain.seen_from(&policy.id.namespace)),
                );
            }
            (Self::Oracle(oracle), _) => return Vec::from_iter(oracle.lags.measure(poll, policy, networks)),
            _ => {}
        }
        Vec::new()
    }

    /// For a relayer that gets none of the blocks of a chain: how long it may go without events.
    pub fn find_event_wait(&self) -> Option<std::time::Duration> {
        if let Self::Relayer(relayer) = self { relayer.lags.event_wait } else { None }
    }

    /// For a relayer: what could not be read of its chains.
    pub fn find_unread_chains(&self) -> Option<&str> {
        if let Self::Relayer(relayer) = self { relayer.unread.as_deref() } else { None }
    }

    /// What the pod loses now.
    pub fn find_lost_work(&self, observed: &Observed<'_>) -> Option<Span> {
        match self {
            Self::Node if observed.sequencing.is_sequencer() => {
                observed.failed_poll.or_else(|| sequencer::find_missing_blocks(observed))
            }
            Self::Node => validator::judge_by_polls(observed).or_else(|| observed.find_unconfirmed_stall()),
            Self::Signer(counted) => signer::find_lost_work(observed).or(counted.miss),
            Self::Sequencer => sequencer::find_missing_blocks(observed),
            Self::Validator(validator) => validator.find_lost_work(observed),
            Self::Relayer(_) | Self::Oracle(_) => observed.failed_poll,
        }
    }

    /// `answers_since`: the first answer of its process.
    pub fn find_missing_work(
        &self,
        policy: &Policy,
        values: &LatestValues,
        answers_since: Option<Mono>,
        now: Mono,
    ) -> Option<MissingWork> {
        match self {
            Self::Node | Self::Sequencer => None,
            Self::Validator(validator) | Self::Signer(validator) => validator.find_missing_work(),
            Self::Relayer(relayer) => relayer.find_missing_work(policy, values, answers_since, now),
            Self::Oracle(oracle) => oracle.find_missing_work(policy, values, answers_since, now),
        }
    }
}
