//! What the probes have to ask more often than for a healthy node.

use mainstay_resources::policy::Severity;

use super::{Fleet, NetworkEntry, Replica};
use crate::{
    health::HealthState,
    policy::{
        Condition, Policy, Rule, Trigger,
        upgrade::{Activation, Scheduled},
    },
    signal::{Mono, Signal},
};

/// A node is in doubt this long before the height of an upgrade (milliseconds), so that its halt is seen at once.
const BEFORE_UPGRADE: u64 = 60_000;
/// A node is in doubt this long after another replica has asked about it (milliseconds).
const AFTER_PEER_QUESTION: u64 = 60_000;

/// The signals that have to be read in every poll. The other rules of a preset wait for minutes or follow a change that the
/// first question shows, and their first breach is a doubt.
pub(super) fn list_urgent_signals(policy: &Policy) -> impl Iterator<Item = Signal> {
    let needs_every_poll = |rule: &&Rule| {
        !matches!(rule.condition, Condition::Diverged | Condition::Forecast(_))
            && (!rule.is_of_the_preset()
                || rule.severity == Severity::Critical
                || matches!(rule.trigger, Trigger::Samples { .. }))
    };
    let of_rules = policy.rules.iter().filter(needs_every_poll).map(|rule| rule.signal.input());
    of_rules.chain(policy.escalation.dial_peers.as_ref().map(|_| Signal::Peers))
}

impl Fleet {
    /// Another replica asks whether a pod (uid) answers. The pod may have failed a question that is rare here.
    pub fn note_peer_question(&mut self, uid: &str, now: Mono) {
        for key in self.selecting.get(uid).into_iter().flatten() {
            if let Some(target) = self.policies.get_mut(key).and_then(|entry| entry.targets.get_mut(uid)) {
                target.membership.doubted_until = now.plus(AFTER_PEER_QUESTION);
            }
        }
    }

    /// Whether a pod (uid) is not healthy, has a finding, is close to an upgrade or fails another replica, under any policy.
    pub fn is_in_doubt(&self, uid: &str, now: Mono) -> bool {
        let mut entries = self.selecting.get(uid).into_iter().flatten().filter_map(|key| self.policies.get(key));
        entries.any(|entry| {
            entry.targets.get(uid).is_some_and(|target| {
                let health = &target.health;
                health.kind != HealthState::Healthy
                    || now < target.membership.doubted_until
                    || health.findings.iter().any(|finding| finding.signal.is_some())
                    || self.networks.get(&entry.policy.network).is_some_and(|of| is_close_to_upgrade(target, of))
            })
        })
    }
}

fn is_close_to_upgrade(target: &Replica, NetworkEntry { plan, chain, .. }: &NetworkEntry) -> bool {
    let chain = chain.seen_from(&target.pod.namespace);
    let is_close = |height: u64| {
        let blocks = target.values.peak(Signal::Head).and_then(|(head, _)| height.checked_sub(head));
        blocks.is_some_and(|blocks| blocks <= (BEFORE_UPGRADE / chain.block_time().max(1)).max(2))
    };
    let mut upgrades = chain.upgrade().map(Scheduled::from).into_iter().chain(plan.scheduled());
    upgrades.any(|upgrade| matches!(upgrade.activation, Activation::Height(height) if is_close(height)))
}
