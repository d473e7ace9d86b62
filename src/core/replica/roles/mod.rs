//! Whether a pod does the work of its role. Only these files and the waits ask what its role is.

mod counters;
mod expected_duties;
mod node;
pub mod optimism;
mod oracle;
mod relay_lag;
mod relayer;
mod sequencer;
#[cfg(test)]
mod tests;
mod unexecuted;
mod validator;

use std::time::Duration;

pub use counters::{Circumstances, Counters};
pub use expected_duties::ExpectedDuties;
use mainstay_resources::{policy::Role, reported::Cause};
pub use sequencer::Sequencing;
pub use unexecuted::{HALTED_FOR, UnexecutedBlock};
pub use validator::Signing;

use super::{LONGEST_WAIT, Loss, REPEATED, Replica, WORKS_WITHIN, waits};
use crate::{
    chain::{Chain, NetworkView},
    health::PAUSE,
    policy::{NetworkPlan, Policy, SourceKind, reads_op_node},
    signal::{Mono, Poll, Progress, Signal},
};

/// What is wrong with a signer that has no source, if its validator shows that.
pub const UNANSWERED: &str = "its validator misses blocks while it waits for a signature";

/// Finds a network by its name.
pub type Networks<'a> = &'a dyn Fn(&str) -> Option<(&'a NetworkPlan, &'a Chain)>;

/// A loss, with the signal of the work that is lost.
type Lost = (Signal, Loss);

/// What the sources of a pod have shown of its work. It begins anew when they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoleWork {
    kind: Kind,
    head: node::HeadWatch,
    /// For validators, and for signers with counters.
    pub signing: Signing,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Kind {
    #[default]
    Node,
    Signer,
    Sequencer,
    Validator,
    Relayer(Box<relayer::RelayerWork>),
    Oracle(Box<oracle::OracleWork>),
}

/// What keeps a pod from being healthy although no rule breaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
        let kind = match policy.role {
            Role::FullNode | Role::Sentry => Kind::Node,
            Role::Signer => Kind::Signer,
            Role::Validator if reads_op_node(&policy.sources) => Kind::Sequencer,
            Role::Validator => Kind::Validator,
            Role::Relayer => Kind::Relayer(Box::default()),
            Role::Oracle => Kind::Oracle(Box::default()),
        };
        Self { kind, ..Self::default() }
    }

    pub(super) const fn adopt(&mut self, policy: &Policy) {
        self.head.adopt(policy);
    }

    /// Whether its work is to answer clients.
    pub(super) fn is_node(&self) -> bool {
        self.kind == Kind::Node
    }

    /// Takes over what the chain or its counters show.
    pub fn note_signing(&mut self, signing: Signing) {
        if matches!(self.kind, Kind::Validator | Kind::Signer) {
            self.signing = signing;
        }
    }

    /// Whether failures on this signal cost it work, and so add up. A validator that answers only now and then may sign all the same.
    pub(super) fn loses_work_by(&self, signal: Signal) -> bool {
        signal != Signal::Reachable || !matches!(self.kind, Kind::Validator | Kind::Sequencer)
    }

    /// Returns the values that follow from the poll.
    pub fn note_poll(
        &mut self,
        poll: &Poll,
        source: &SourceKind,
        policy: &Policy,
        networks: Networks<'_>,
    ) -> Vec<Poll> {
        match (&mut self.kind, source) {
            (Kind::Relayer(relayer), _) => return relayer.note_poll(poll, source, policy, networks),
            (Kind::Oracle(oracle), SourceKind::Feed { .. }) => {
                oracle.note_feed(
                    poll,
                    networks(&policy.network).map(|(_, chain)| chain.seen_from(&policy.id.namespace)),
                );
            }
            (Kind::Oracle(oracle), _) => return Vec::from_iter(oracle.lags.measure(poll, policy, networks)),
            _ => {}
        }
        Vec::new()
    }

    /// For a relayer that gets none of the blocks of a chain: how long it may go without events.
    pub(super) fn find_event_wait(&self) -> Option<Duration> {
        if let Kind::Relayer(relayer) = &self.kind { relayer.lags.event_wait } else { None }
    }

    /// For a relayer: what could not be read of its chains.
    pub fn find_unread_chains(&self) -> Option<&str> {
        if let Kind::Relayer(relayer) = &self.kind { relayer.unread.as_deref() } else { None }
    }
}

impl Policy {
    /// Such as tmkms, which has no port.
    pub fn has_signers_without_source(&self) -> bool {
        self.role == Role::Signer && self.sources.is_empty()
    }
}

impl Replica {
    /// What the pod loses now. One that starts, or gains in a sync, loses nothing.
    pub(super) fn find_lost_work(&mut self, view: &NetworkView, now: Mono) -> Option<Lost> {
        self.follow_head(view.block_time, now);
        let syncs = self.values.last_known(Signal::Syncing).any(|of| of.micros != 0);
        let (signing, missing_blocks) = (&self.role.signing, || self.find_missing_blocks(view.block_time, now));
        match self.role.kind {
            _ if self.is_starting() || (syncs && self.values.heads.trend() == Progress::Gains) => None,
            Kind::Node if !self.sequencing.is_sequencer() => {
                self.judge_by_polls(now).or_else(|| self.find_unconfirmed_stall(view, now))
            }
            Kind::Node | Kind::Sequencer => self.judge_by_polls(now).or_else(missing_blocks),
            Kind::Signer => {
                self.find_failed_poll(now).or_else(|| self.find_failed_check(now)).or(signing.find_miss())
            }
            Kind::Validator if signing.is_seen_on_chain => signing.find_miss(),
            Kind::Validator => self.judge_by_polls(now),
            Kind::Relayer(_) | Kind::Oracle(_) => self.find_failed_poll(now),
        }
    }

    /// Call it after each poll, each change of its pod, and each change of a pod that it needs.
    pub fn note_missing_work(&mut self, policy: &Policy, now: Mono) {
        self.sequencing.is_declared = (policy.only_sequencer || self.pod.details.setup.sequencer.is_enabled)
            && reads_op_node(&policy.sources);
        let (need_fails, answers_since) = (self.membership.need_fails, self.answers.first);
        self.missing_work = match &self.role.kind {
            _ if need_fails && policy.has_signers_without_source() => {
                Some(MissingWork::new(Cause::Hung, UNANSWERED))
            }
            _ if need_fails && !policy.needs.is_empty() => {
                Some(MissingWork::unexplained("a pod that it needs fails"))
            }
            _ if policy.sources.is_empty() => {
                (!self.pod.ready).then_some(MissingWork::unexplained("its pod is not ready"))
            }
            Kind::Node | Kind::Sequencer => None,
            Kind::Validator | Kind::Signer => self.role.signing.find_missing_work(),
            Kind::Relayer(relayer) => relayer.find_missing_work(policy, &self.values, answers_since, now),
            Kind::Oracle(oracle) => oracle.find_missing_work(policy, &self.values, answers_since, now),
        };
    }
}
