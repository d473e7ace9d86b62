//! A network with its head and its upgrades.

use std::sync::Arc;

use mainstay_resources::reported::Cause;

use crate::{
    chain::{ReferenceHead, Split},
    policy::{
        NetworkPlan,
        upgrade::{Activation, Scheduled},
    },
    signal::{Mono, Unknown, Upgrade, Wall},
};

/// A network at one instant.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct NetworkSnapshot {
    pub plan: Arc<NetworkPlan>,
    /// Its head according to a quorum.
    pub head: Option<ReferenceHead>,
    /// Since when it has stalled.
    pub stalled_since: Option<Mono>,
    /// Whether its head has stood for several blocks.
    pub is_pausing: bool,
    /// Whether it has stalled only according to own nodes that have no peers, and so cannot know.
    pub lacks_peers: bool,
    /// Whether it has stalled at a block for which an own node has another state than the references.
    pub has_disputed_state: bool,
    pub own_halt: Option<OwnHalt>,
    /// The last result of each reference.
    pub references: Vec<(String, Result<u64, Unknown>)>,
    /// The next upgrade by height, and whether that is near or reached.
    pub upgrade: Option<(Upgrade, bool)>,
    /// The time until then (milliseconds); 0 if the head is unknown.
    pub until_upgrade: u64,
    /// Whether its plan can no longer be read, and the chain is not at its height.
    pub is_upgrade_unconfirmed: bool,
    pub passed_upgrade: Option<Upgrade>,
    /// The Unix time in seconds of the next fork that a client knows.
    pub next_fork: Option<u64>,
    /// In milliseconds: as measured, or else as declared.
    pub block_time: u64,
    /// The same, once enough blocks have been measured.
    pub settled_block_time: Option<u64>,
    /// The disagreement between voters about the chain.
    pub split: Option<Split>,
}

/// The pods without which a stalled chain cannot go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnHalt {
    /// As `namespace/name`.
    pub pods: Vec<String>,
    pub is_sequencer: bool,
    /// Whether that says that it is not active.
    pub is_stopped: bool,
    /// What is wrong with a pod that it needs.
    pub failing_need: Option<String>,
}

impl NetworkSnapshot {
    /// The next upgrade of any kind, and the time until then (milliseconds).
    pub fn next_upgrade(&self, now: Wall) -> Option<(Scheduled, u64)> {
        let by_height = self.upgrade.as_ref().map(|(upgrade, _)| (upgrade.into(), self.until_upgrade));
        let by_time = self.plan.scheduled().chain(self.next_fork.map(|fork| self.plan.fork_at(fork)));
        let by_time = by_time.filter_map(|upgrade| match upgrade.activation {
            Activation::Time(time) => Some((upgrade, u64::try_from(time.0.checked_sub(now.0)?).ok()?)),
            Activation::Height(_) => None,
        });
        by_height.into_iter().chain(by_time).min_by_key(|(_, left)| *left)
    }

    /// The cause that the alert about a stall names.
    pub const fn cause_of_stall(&self) -> Cause {
        match &self.own_halt {
            Some(halt) if halt.is_sequencer => Cause::Stalled,
            Some(_) => Cause::Hung,
            None if self.lacks_peers => Cause::Upstream,
            None if self.has_disputed_state => Cause::WrongState,
            None => Cause::ChainHalted,
        }
    }
}

/// A failover group, as its status shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupView {
    /// The pod (uid) of the active signer; `None` during a handover.
    pub signer: Option<String>,
    pub epoch: i64,
    pub has_ready_standby: bool,
    /// Whether the node of the active signer has just stopped answering. Only a snapshot has this.
    pub is_signer_silent: bool,
    /// Whether a rollout has begun this term, so that its signer is expected to sign at once.
    pub follows_planned_switch: bool,
    /// The active signer signs only above this height. It rises within a term if its process is killed.
    pub floor: u64,
    /// While the API server is away: the last height that the active signer is known to have reserved. Above it, it
    /// signs only while commits renew its heights.
    pub last_reserved: Option<u64>,
}
