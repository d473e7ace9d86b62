//! What a remote signer knows: its identity, the state on its disk, and its window.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{Activation, Boot, Epoch, Height, Pod, Progress, Record, Term};

/// One process of a remote signer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Gate {
    pub me: Me,
    /// Read when it started, with everything that it has made durable since.
    pub disk: Disk,
    /// Its part in the signing term that it saw last.
    pub part: Part,
    /// Whether it is shutting down gracefully.
    pub stopping: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Me {
    pub pod: Arc<Pod>,
    pub boot: Boot,
}

/// The part of a process in a signing term. It can claim a term only once: two processes that took it from each other again
/// and again would never sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Part {
    Idle,
    /// It tries to claim the term, until another process has claimed it.
    Bidding {
        term: Term,
        /// The number of claims before its own.
        claims: u32,
        /// Whether commits may have taken an earlier process above the ceiling.
        needs_absence: bool,
    },
    /// It has claimed the term, and does not know yet where an earlier process ends. So it can neither sign nor seal.
    AwaitingAbsence(Hold),
    /// It is the active signer.
    Holding(Hold),
    /// It has lost this term, and does not claim it again.
    Done(Term),
}

/// What a process may sign: above `start`, up to `ceiling`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hold {
    pub term: Term,
    /// No other process of this term can have signed above it.
    pub start: Height,
    /// No other term can sign from `start` up to it.
    pub ceiling: Height,
    /// How far a commit with its own signature raises `ceiling`, as the record has confirmed.
    pub renewed_heights: u64,
}

/// What is stored on the volume. It may be lost or rolled back, so it can only cause refusals, never a signature.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    pub last: Option<Entry>,
    /// The process that signs nothing more, and in which term.
    pub silent: Option<Key>,
    /// The most advanced record that was ever seen.
    pub known: Option<Known>,
    /// Why signing is locked out until an operator adopts the identity.
    #[serde(rename = "latched")]
    pub locked_out: Option<Lockout>,
}

/// Who made an entry. Entries of any other process count as lost: after a forced deletion a new pod may write to the same
/// volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Key {
    #[serde(rename = "tenure")]
    pub term: Term,
    pub boot: Boot,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    pub key: Key,
    pub at: Hrs,
    pub content: Content,
}

/// Height, round and step: signed at most once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Hrs {
    pub height: Height,
    pub round: u32,
    pub step: Step,
}

/// What a signature is for, in the order of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Step {
    Propose,
    Prevote,
    Precommit,
}

/// The content to sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Content {
    /// A digest of the sign-bytes without the timestamp.
    pub what: [u8; 32],
    /// The timestamp, in nanoseconds.
    pub when: i128,
}

/// How far the most advanced record had come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Known {
    pub progress: Progress,
    pub epoch: Epoch,
    pub activation: Activation,
}

/// Why signing is locked out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Lockout {
    /// The record is older than one that this signer has seen: it was restored from a backup.
    Restored,
    /// The chain has a signature of the key that this signer did not make, at a height that only it may sign.
    Foreign,
}

/// The limits of a signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Limits {
    /// How many heights it reserves ahead of the chain.
    pub window: u64,
    /// A height that is further above the ceiling is invalid: it would be reserved for ever.
    pub jump: u64,
    /// The highest height that the chain can have reached: a height above it is invalid, too.
    pub reach: Height,
}

impl Gate {
    pub const fn new(me: Me, disk: Disk) -> Self {
        Self { me, disk, part: Part::Idle, stopping: false }
    }

    /// The heights that it may sign now.
    pub const fn hold(&self) -> Option<Hold> {
        match self.part {
            Part::Holding(hold) => Some(hold),
            Part::Idle | Part::Bidding { .. } | Part::AwaitingAbsence(_) | Part::Done(_) => None,
        }
    }

    /// Marks its entries of a term.
    pub const fn key(&self, term: Term) -> Key {
        Key { term, boot: self.me.boot }
    }

    /// Whether it has recorded that it signs nothing more in this term.
    pub fn is_silent(&self, term: Term) -> bool {
        self.disk.silent == Some(self.key(term))
    }

    /// The highest height that was signed in this term, if this process is its active signer: it signed nothing after its
    /// last entry, and earlier processes nothing above its start.
    pub fn signed_at_most(&self, hold: &Hold) -> Height {
        let mine = self.disk.last.as_ref().filter(|entry| entry.key == self.key(hold.term));
        mine.map_or(hold.start, |entry| entry.at.height.max(hold.start))
    }
}

impl Known {
    pub(super) fn of(record: &Record) -> Self {
        let Term { epoch, activation } = record.term;
        Self { progress: record.progress(), epoch, activation }
    }

    /// Whether this record cannot be a successor of the known one.
    pub(super) fn exceeds(&self, record: &Record) -> bool {
        self.progress > record.progress()
            || self.epoch == record.term.epoch && self.activation != record.term.activation
    }
}
