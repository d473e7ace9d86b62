//! Events: what happens, to which process, and when.

use std::cmp::Ordering;

use mainstay_signing::signing::Ask;

use super::api::{Put, Reply, Request};

/// A process that talks to the API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    Process(usize),
    Operator(usize),
}

/// What a process does once something is durable.
#[derive(Clone, Debug)]
pub enum After {
    Rest,
    Put(Box<Put>),
    Sign(Box<Ask>),
}

#[derive(Clone, Debug)]
pub enum Event {
    Round,
    RoundEnds,
    Asks(usize, Box<Ask>),
    Durable(usize, After),
    /// A process has verified the commits up to this height.
    Shown(usize, u64),
    /// Ignored if the turn has changed since.
    Looks(Actor, u32),
    Arrives(Box<Request>),
    Replies(Actor, u32, Box<Reply>),
    TimesOut(Actor, u32),
    /// A hold may have ended.
    Expires(usize),
    Resumes(Actor),
    Joined(Actor),
    Starts(usize),
    Ends(usize),
    /// A pod that was being deleted is gone, and another one is created.
    Replaced(usize),
    OperatorStarts(usize),
    Fault,
    Restored,
    FaultsStop,
    /// An operator intervenes.
    Intervention,
}

impl Event {
    /// The process that must not be paused for it.
    pub const fn of(&self) -> Option<Actor> {
        match self {
            Self::Looks(actor, _) | Self::Replies(actor, ..) | Self::TimesOut(actor, _) => Some(*actor),
            Self::Asks(which, _) | Self::Shown(which, _) | Self::Durable(which, _) | Self::Expires(which) => {
                Some(Actor::Process(*which))
            }
            _ => None,
        }
    }
}

/// A scheduled event. Of several at the same time, the one that was scheduled first comes first.
#[derive(Clone, Debug)]
pub struct Due {
    pub at: u64,
    pub order: u64,
    pub event: Event,
}

impl PartialEq for Due {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Due {}

impl PartialOrd for Due {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Due {
    /// The first one due is the greatest, as the heap returns the greatest first.
    fn cmp(&self, other: &Self) -> Ordering {
        (other.at, other.order).cmp(&(self.at, self.order))
    }
}
