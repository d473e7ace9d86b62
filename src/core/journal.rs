//! PURE. Questions about the remediations that have been recorded.

use std::sync::Arc;

use mainstay_resources::NodeRemediation;

use crate::signal::Server;

pub type Journal<'a> = &'a [Arc<NodeRemediation>];

pub fn acted_at(entry: &NodeRemediation) -> Option<Server> {
    entry.status.as_ref()?.acted_at.map(Server)
}

/// When its status was last written.
pub fn changed_at(entry: &NodeRemediation) -> Option<Server> {
    Some(Server(entry.status.as_ref()?.timeline.last()?.at.0.as_millisecond()))
}

/// How long after its announcement an action may still arrive (milliseconds): an announcement is valid for ten seconds, and
/// a request may take ten more.
pub const LANDS_WITHIN: i64 = 20_000;
