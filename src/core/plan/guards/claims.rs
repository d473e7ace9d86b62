//! Which policy and which installation may act on a pod and its network.

use std::borrow::Cow;

use mainstay_resources::{LedgerSeat, NetworkLedgerSpec};

use crate::{
    facts::{Blocked, TargetFacts},
    plan::{Facts, ledger::ownership},
    policy::Policy,
};

impl Facts<'_> {
    /// The ledger with the concurrency locks that block this step. A dry run takes none, so that the lock of another policy
    /// that acts on the same pod does not block it.
    pub(crate) fn locks_of_others(&self) -> Cow<'_, NetworkLedgerSpec> {
        let id = &self.policy.id;
        let elsewhere = |lock: &LedgerSeat| {
            lock.policy.uid == id.uid || lock.policy.namespace != id.namespace || lock.slot != self.target.slot
        };
        if !self.simulated() || self.ledger.seats.iter().all(elsewhere) {
            return Cow::Borrowed(self.ledger);
        }
        let mut ledger = self.ledger.clone();
        ledger.seats.retain(elsewhere);
        Cow::Owned(ledger)
    }
}

/// If another policy acts on the target with the same priority: which, and what to do.
pub fn contested(target: &TargetFacts, policy: &Policy) -> Option<String> {
    target.contested.then(|| {
        format!(
            "{} on this pod with the same priority ({}) as this policy, so neither acts: give one of them a higher \
             spec.priority, or let them select different pods",
            acts(&target.rivals),
            policy.priority
        )
    })
}

pub(super) fn conflict(facts: &Facts<'_>) -> Option<Blocked> {
    if let Some(why) = ownership::owned_by_another(facts.ledger, facts.installation, facts.now.server) {
        return Blocked::because(why);
    }
    if let Some(why) = contested(facts.target, facts.policy) {
        return Blocked::because(why);
    }
    // Only manual requests get this far: a policy that does not act leaves the pod to the others.
    if !facts.target.rivals.is_empty() && !facts.policy.mode.acts() {
        return Blocked::because(format!(
            "{} on this pod, and this policy does not: make the request for the policy that acts",
            acts(&facts.target.rivals)
        ));
    }
    let namespace = &facts.policy.id.namespace;
    if !facts.network.allowed_namespaces.contains(namespace) {
        return Blocked::because(format!(
            "network {} does not allow namespace {namespace}: add it to spec.allowedNamespaces of the Network",
            facts.network.name
        ));
    }
    None
}

pub(super) fn outranked(facts: &Facts<'_>) -> Option<Blocked> {
    let rivals = &facts.target.rivals;
    if rivals.is_empty() || facts.target.contested || !facts.policy.mode.acts() {
        return None;
    }
    let priority = facts.policy.priority;
    Blocked::because(format!("{} on this pod, with a higher priority than this policy's {priority}", acts(rivals)))
}

fn acts(policies: &[String]) -> String {
    match policies {
        [] => "another policy acts".to_owned(),
        [one] => format!("policy {one} acts"),
        [first, .., last] => match policies.len() - 2 {
            0 => format!("policies {first} and {last} act"),
            more => format!("policies {first}, {last} and {more} more act"),
        },
    }
}
