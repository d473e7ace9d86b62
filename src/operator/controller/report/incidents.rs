//! Gathers what the accounts of a policy's incidents are made of.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_analysis::incidents::{Account, PolicyOutages, Progress};
use mainstay_core::{
    incident::Handling,
    plan::{Outlook, RecordedEvidence, Step},
    policy::Key,
};
use mainstay_resources::{IncidentStatus, NodeRemediation, PagedIncident};

use super::Decided;
use crate::controller::context::Context;

/// The incidents of one policy in one reconcile.
pub(super) struct Accounts<'a> {
    outages: PolicyOutages<'a>,

    /// By replica, for those with an outage.
    decided: BTreeMap<&'a str, &'a Decided<'a>>,
    open_steps: BTreeMap<&'a str, &'a NodeRemediation>,
    journal: &'a [Arc<NodeRemediation>],
}

impl<'a> Accounts<'a> {
    pub fn new(
        outages: PolicyOutages<'a>,

        decided: &'a [Decided<'a>],
        journal: &'a [Arc<NodeRemediation>],
    ) -> Self {
        let mut failing: Vec<_> =
            decided.iter().filter(|of| outages.outages.of(&of.target.facts.slot).is_some()).collect();
        // The last one of a replica counts: not the pod that another replaces.
        failing.sort_by_key(|of| !of.target.pod.terminating);
        let is_open = |entry: &&Arc<NodeRemediation>| {
            !entry.phase().is_final() && !matches!(Step::of(&entry.spec.action), Step::Page | Step::Pull)
        };
        Self {
            decided: failing.into_iter().map(|of| (of.target.facts.slot.as_str(), of)).collect(),
            open_steps: journal.iter().filter(is_open).map(|of| (of.spec.target.slot.as_str(), &**of)).collect(),
            outages,
            journal,
        }
    }

    /// Each with whether it has a page.
    pub fn list(&self) -> Vec<(IncidentStatus, bool)> {
        self.outages.list(|replica| self.find_progress(replica))
    }

    pub fn add_steps(&self, incident: &IncidentStatus, paged: &[PagedIncident]) -> Account {
        Account::with_steps(incident, self.journal.iter().map(AsRef::as_ref), paged)
    }

    /// `None` if the replica has no outage.
    pub fn describe_replica(&self, replica: &'a str, paged: &[PagedIncident]) -> Option<Account> {
        Some(self.add_steps(&self.outages.describe_replica(replica, self.find_progress(replica))?, paged))
    }

    fn find_progress(&self, replica: &str) -> Progress<'a> {
        let decided = self.decided.get(replica);
        Progress {
            handling: self.outages.outages.of(replica).map_or_default(|outage| outage.handling),
            target: decided.map(|of| of.target),
            decision: decided.map(|of| &of.decision),
            outlook: decided.and_then(|of| of.outlook.as_ref()),
            open_step: self.open_steps.get(replica).copied(),
        }
    }
}

/// The outage of a remediation's replica between two reconciles of its policy, as if it had a page.
pub(super) fn describe_outage_of(ctx: &Context, object: &NodeRemediation) -> Option<Account> {
    let spec = &object.spec;
    let policy = ctx.fleet().evaluated().into_iter().find(|policy| policy.id.uid == spec.policy.uid)?;
    let outlook = Outlook { blocked: RecordedEvidence::of(&spec.decision).blocked, ..Outlook::default() };
    let progress = Progress {
        handling: Handling::Alerted,
        target: None,
        decision: None,
        outlook: Some(&outlook),
        open_step: None,
    };
    let has_proxy = ctx.fleet().has_proxy(&Key::of(&policy));
    let (groups, known, journal) =
        (ctx.stores.list_groups(), ctx.known.incidents.lock(), ctx.stores.remediations.list());
    let outages = known.of(&Key::of(&policy))?;
    let eviction_obstacle = ctx.known.eviction_obstacles.get(&Key::of(&policy));
    let service_obstacle = ctx.known.service_obstacles.get(&Key::of(&policy));
    let outages = PolicyOutages {
        policy: &policy,
        outages,
        groups: &groups,
        has_sink: true,
        has_proxy,
        service_obstacle: service_obstacle.as_ref(),
        eviction_obstacle: eviction_obstacle.as_ref(),
        now: ctx.now(),
    };
    let own = journal.iter().filter(|of| of.serves(&policy.id) && of.metadata.name != object.metadata.name);
    Some(Account::with_steps(&outages.describe_replica(&spec.target.slot, progress)?, own.map(AsRef::as_ref), &[]))
}
