//! The state of the failover controller: the context of the operator process, and what it remembers while it is the leader.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;

use crate::{cluster::watch::Key, controller::context::Context};

use mainstay_resources::FailoverGroup;

use super::{Site, key_use::Reported, memory::Watched};

/// Reconciles all failover groups.
pub struct Controller {
    pub ctx: Arc<Context>,
    /// Whether a taint may prove that a launcher's machine is off.
    pub node_off: bool,
    pub site: Option<Site>,
    /// What is remembered of each group.
    memory: Mutex<BTreeMap<Key, Watched>>,
    pub keys: Reported,
}

impl Controller {
    pub fn new(ctx: Arc<Context>, node_off: bool, site: Option<Site>) -> Self {
        Self { ctx, node_off, site, memory: Mutex::default(), keys: Reported::default() }
    }

    /// This site, if the group has members at several.
    pub(super) fn find_site(&self, group: &FailoverGroup) -> Option<&Site> {
        self.site.as_ref().filter(|_| group.has_sites())
    }

    pub(super) fn recall(&self, group: &Key) -> Watched {
        self.memory.lock().get(group).cloned().unwrap_or_default()
    }

    pub(super) fn remember(&self, group: &Key, what: Watched) {
        self.memory.lock().insert(group.clone(), what);
    }

    pub(super) fn forget(&self, group: &Key) {
        self.memory.lock().remove(group);
    }

    /// Forgets all groups but these.
    pub(super) fn retain(&self, groups: &BTreeSet<Key>) {
        self.memory.lock().retain(|group, _| groups.contains(group));
    }
}
