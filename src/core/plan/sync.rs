//! Signs of progress of a first sync, during which the head stays at genesis for days.

use serde::{Deserialize, Serialize};

use crate::signal::Mono;

/// What shows the progress of a sync, beside the head.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SyncFacts {
    /// Only the head.
    #[default]
    Head,
    /// When a number by which the node reports its progress last changed.
    MovedAt(Mono),
    /// Not even the head: the node has no block yet and reports no such number.
    Nothing,
}

impl SyncFacts {
    pub(super) fn is_head(&self) -> bool {
        *self == Self::Head
    }
}

/// How a node's head moves compared with the network's, where that changes what counts as progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Pace {
    /// Since then its head rises more slowly than the network's.
    FallsBehind(Mono),
    /// It answers, and is stuck at a block that was slow for the whole network.
    HeavyBlock,
}
