//! What upgrades and rollouts need to know.

#[derive(Clone, Debug, Default)]
pub struct UpgradeFacts {
    /// Whether it answers from a block that it cannot execute, so that its log may name an upgrade.
    pub is_halted: bool,
    /// For how long (milliseconds) it has been silent.
    pub silent_for: u64,

    /// If no source reports the next upgrade as a plan of the chain: for how long they have been asked (milliseconds).
    pub unplanned_for: Option<u64>,

    pub stop: Option<Box<UpgradeStop>>,
    /// Whether Mainstay will switch it, or has just done so.
    pub is_switched: bool,

    /// The image with which its replica worked until a short time ago, if it crashes now or a restart has not helped.
    pub better_image: Option<String>,
    /// Whether it has not worked since its template changed.
    pub is_untried: bool,
}

/// A node that stands at an upgrade, and lacks its declared image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpgradeStop {
    pub name: String,
    /// The height that a node with the new release gets beyond; `None` if this node's data have been upgraded already.
    pub height: Option<u64>,
    pub evidence: String,
    /// For how long it has stood (milliseconds).
    pub lasted: u64,
    /// Whether it is safe to switch it.
    pub is_certain: bool,
}

/// The rollout as one policy sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rollout {
    /// The names of its pods that lack the revision of their template.
    pub outdated: Vec<String>,
    pub state: RolloutState,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RolloutState {
    /// This pod (uid) is replaced now, by one of this revision and with this image.
    Next {
        uid: String,
        revision: String,
        image: String,
    },
    /// This pod (uid) is next, and hands its key to a standby first.
    Switch {
        uid: String,
        revision: String,
    },
    Waits(String),
    Stopped(String),
    /// Stopped by a member that has not signed with the revision.
    KeyReturned(String),
}
