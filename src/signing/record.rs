//! The record of one signing identity: which signing term owns which heights. Every write of it is a compare-and-swap.

use std::{collections::BTreeSet, sync::Arc};

use serde::{Deserialize, Serialize};

use super::{launcher_timing::Timing, renewal::Renewal};

pub use mainstay_resources::{SigningBlock as Missing, SigningShut as Shut};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Height(pub u64);

impl Height {
    #[must_use]
    pub const fn plus(self, heights: u64) -> Self {
        Self(self.0.saturating_add(heights))
    }
}

/// The number of a signing term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Epoch(pub u64);

/// Drawn at random for every activation: after a restored backup two terms may have the same number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Activation(pub u128);

/// Drawn at random by every signer process when it starts: distinguishes two processes of one pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Boot(pub u128);

/// A signing term: its number, and which activation of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Term {
    pub epoch: Epoch,
    pub activation: Activation,
}

/// A pod of a member. Its uid identifies it: after a forced deletion, a new pod has the same name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pod {
    pub member: String,
    pub uid: String,
    /// The Kubernetes node.
    pub node: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Holder {
    pub pod: Arc<Pod>,
    /// The process in it that has claimed the signing term.
    pub boot: Option<Boot>,
}

/// What a launcher runs for as long as its hold lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LaunchedSigner {
    /// A command, which is the signer.
    Command,
    /// The key in a validator client with a key manager API.
    Key,
    /// The identity of a Solana validator.
    Identity,
}

/// How a signing term ends; fixed when it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HandOver {
    /// The key is in a remote signer, which signs only inside its window.
    Gate,
    /// A launcher starts the signer, and kills it when its hold ends.
    Launcher(LaunchedSigner, Timing),
    /// The key is in an external signer that itself refuses a second signature: only its endpoint moves.
    Label,
    /// A job of the owner ends one signing term and begins the next.
    Job,
}

impl HandOver {
    /// Whether a process of Mainstay claims the signing term. Where none does, [`super::Event::Begun`] says that the signer
    /// works.
    pub const fn is_claimed(&self) -> bool {
        matches!(self, Self::Gate | Self::Launcher(..))
    }
}

/// The phase of a signing term: first Active, then Revoking, then Fenced; the next term follows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    /// The signer may sign inside the window that it raises.
    Active(Holder),
    /// The window is frozen until it is proven that the signer cannot sign above it. Never cancelled.
    Revoking {
        holder: Holder,
        /// What only an operator can resolve.
        blocked: Option<Missing>,
    },
    /// No process can sign above the bound of this term any more.
    Fenced(Proof),
}

/// Why it is certain that a signing term signs nothing above its bound.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Proof {
    /// The signer itself refuses: it sealed the term or stopped gracefully, no process ever claimed the term, or it is an
    /// external signer that refuses a second signature.
    SignerRefuses,
    /// No remote signer signs above the frozen ceiling, whatever happens to it.
    WindowFrozen,
    /// Verified commits up to the ceiling lack the key, so they renew nothing above it.
    AbsentFromCommits,
    /// The kubelet reported that every container of the pod has ended.
    KubeletConfirmed(Arc<Pod>),
    /// The Kubernetes node is marked as switched off.
    NodeOff(Arc<Pod>),
    /// The owner's job succeeded.
    JobSucceeded,
    /// An operator confirmed it; the confirmation is stored.
    Asserted,
}

/// What a signer knew about its own signatures when its term ended, handed over with the key. That is the tower of a Solana
/// validator, or the [`super::watermark`]s of Ethereum keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Carried {
    /// The term that ended. The files are complete only for the term right after it.
    pub epoch: Epoch,
    /// The member that signed last.
    pub member: String,
    /// The files, by name. Empty if the term ended without a seal: then only that member has them.
    pub files: Vec<(String, Vec<u8>)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Record {
    pub term: Term,
    /// The last term that an operator began: it ends every lockout from before.
    pub adopted: Epoch,
    pub hand_over: HandOver,
    pub phase: Phase,
    /// The term signs only above this height,
    pub floor: Height,
    /// and only up to this one,
    pub ceiling: Height,
    /// unless commits renew its heights.
    pub renewal: Option<Renewal>,
    /// How many processes have claimed this term.
    pub claims: u32,
    /// Whether the last of them stopped gracefully, and lowered the ceiling to what was signed.
    pub lowered: bool,
    /// The highest height that the term can have signed, set once its signer signs nothing more. Binds every process.
    pub sealed: Option<Height>,
    /// Why the key is disabled, if it is.
    pub shut: Option<Shut>,
    pub carried: Option<Arc<Carried>>,
    /// The keys that the term signs with beside that of the identity; fixed when it begins.
    pub additional_keys: Arc<BTreeSet<String>>,
}

/// How far a record has come. Every valid write increases it, so a record restored from a backup is recognised by a lower
/// value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Progress {
    epoch: Epoch,
    phase: u8,
    sealed: bool,
    claims: u32,
    /// Compared before the ceiling, so that a graceful stop may lower that.
    lowered: bool,
    ceiling: Height,
    shut: Option<Shut>,
    blocked: Option<Missing>,
    /// The height of the trusted validators.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    trusted: Option<Height>,
}

impl Record {
    /// The first record after an operator's order. `floor` must be no lower than the last height that the key has signed.
    pub fn adopted(epoch: Epoch, activation: Activation, floor: Height) -> Self {
        Self {
            term: Term { epoch, activation },
            adopted: epoch,
            hand_over: HandOver::Gate,
            phase: Phase::Fenced(Proof::Asserted),
            floor,
            ceiling: floor,
            renewal: None,
            claims: 0,
            lowered: false,
            sealed: None,
            shut: None,
            carried: None,
            additional_keys: Arc::default(),
        }
    }

    /// Whether no term has followed an `init` or `adopt` yet.
    pub fn awaits_first_term(&self) -> bool {
        self.adopted == self.term.epoch && self.holder().is_none()
    }

    /// What was handed over to the signer of this term; `None` where it may be incomplete.
    pub fn inherited(&self) -> Option<&Carried> {
        let before = |carried: &&Carried| carried.epoch.0.checked_add(1) == Some(self.term.epoch.0);
        self.carried.as_deref().filter(before)
    }

    /// What is handed over if no process has signed in this term: what it had received itself.
    pub fn passed_on(&self) -> Option<Arc<Carried>> {
        self.inherited().map(|carried| Arc::new(Carried { epoch: self.term.epoch, ..carried.clone() }))
    }

    /// The highest height that this term can have signed, or can sign without another raise. It may have signed more while
    /// it [`Self::needs_absence`].
    pub fn bound(&self) -> Height {
        self.sealed.unwrap_or(self.ceiling).max(self.floor)
    }

    /// The lowest floor of a next term if the pod of this uid has stopped for good; `None` if that is not enough. A remote
    /// signer must be revoked first: until then another process of its pod may claim the term.
    pub fn outlived(&self, uid: &str) -> Option<Height> {
        let named = self.holder().is_some_and(|holder| holder.pod.uid == uid);
        let still = self.hand_over != HandOver::Gate || !matches!(self.phase, Phase::Active(_));
        let least = if self.is_tight() { self.bound() } else { self.floor };
        (named && still).then_some(least)
    }

    /// Whether a signer without a window may run: neither a seal nor a proof says that it has stopped.
    pub fn may_run(&self) -> bool {
        self.hand_over != HandOver::Gate && self.holder().is_some() && self.claims > 0 && self.sealed.is_none()
    }

    /// The active signer; while the term is revoked, the former one.
    pub const fn holder(&self) -> Option<&Holder> {
        match &self.phase {
            Phase::Active(holder) | Phase::Revoking { holder, .. } => Some(holder),
            Phase::Fenced(_) => None,
        }
    }

    /// Whether its bound is what was signed, and not only what may have been: then the next term need not wait.
    pub const fn is_tight(&self) -> bool {
        self.sealed.is_some() || self.lowered || self.claims == 0
    }

    /// Whether the next term may end in this way. Each way stores what was signed in a different place, the window or the
    /// signer, so only an operator can begin a term that ends in another way.
    pub fn leads_to(&self, next: HandOver) -> bool {
        let begun_by_hand = self.adopted == self.term.epoch;
        let same = match (self.hand_over, next) {
            (HandOver::Launcher(one, _), HandOver::Launcher(other, _)) => one == other,
            (one, other) => std::mem::discriminant(&one) == std::mem::discriminant(&other),
        };
        begun_by_hand || same
    }

    pub fn progress(&self) -> Progress {
        // Without `..`: a field that is forgotten here could be reset unnoticed.
        let Self {
            term,
            adopted: _,
            hand_over: _,
            phase,
            floor: _,
            ceiling,
            renewal: _,
            claims,
            lowered,
            sealed,
            shut,
            carried: _,
            additional_keys: _,
        } = self;
        let (rank, blocked) = match phase {
            Phase::Active(_) => (0, None),
            Phase::Revoking { blocked, .. } => (1, *blocked),
            Phase::Fenced(Proof::AbsentFromCommits) => (3, None),
            Phase::Fenced(_) => (2, None),
        };
        Progress {
            epoch: term.epoch,
            phase: rank,
            sealed: sealed.is_some(),
            claims: *claims,
            lowered: *lowered,
            ceiling: *ceiling,
            shut: *shut,
            blocked,
            trusted: self.trusted_height(),
        }
    }
}
