//! What is known of each pod around an upgrade, and which one is held back.

use std::{collections::BTreeSet, sync::Arc};

use mainstay_resources::{NodeRemediation, Phase, policy::Role};

use super::{
    Fleet, NetworkEntry, PolicyEntry, Replica,
    snapshot::is_never_healthy,
    upgrade_stops::{StopSearch, last_fork},
};
use crate::{
    health::HealthState,
    plan::steps::Voter,
    plan::{Step, find_obstacle, steps::Right},
    policy::Key,
    signal::{Mono, Now, Signal, Upgrade},
    snapshot::{Plan, PolicySnapshot, UpgradeFacts},
};

impl Fleet {
    /// Takes over what the status of a network has from an earlier process: during a halt, no source may answer.
    pub fn restore_upgrades(
        &mut self,
        network: &str,
        next: Option<&Upgrade>,
        passed: Option<&Upgrade>,
        now: Mono,
    ) {
        if let Some(entry) = self.networks.get_mut(network) {
            entry.chain.restore_upgrades(next, passed, now);
        }
    }

    /// The members of failover groups that do not sign now, by namespace and pod.
    pub fn note_standbys(&mut self, standbys: BTreeSet<Key>) {
        self.standbys = standbys;
    }

    pub(super) fn is_standby(&self, target: &Replica) -> bool {
        let (namespace, name) = (&target.pod.namespace, &target.pod.name);
        self.standbys.iter().any(|pod| (&pod.namespace, &pod.name) == (namespace, name))
    }

    pub(super) fn upgrade_facts(
        &self,
        (entry, target): (&PolicyEntry, &Replica),
        network: &NetworkEntry,
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) -> UpgradeFacts {
        let search = StopSearch { policy: &entry.policy, target, network, now };
        let silence = target.health.findings.iter().find(|of| of.signal == Some(Signal::Reachable));
        UpgradeFacts {
            last_height: search.last_block().map(|(height, _)| height),
            silent_for: silence.filter(|of| !of.clearing).map_or(0, |of| now.mono.since(of.breach_since)),
            unplanned_for: search.chain().is_upgrade_unplanned().then(|| now.mono.since(entry.since)),
            is_halted: search.is_halted(),
            unexecuted_for: target.unexecuted.map_or(0, |block| block.lasted()),
            better_image: super::releases::find_better_image(entry, target, journal, now),
            is_untried: target.past.releases.former.is_some() && is_never_healthy(entry, target, now.mono),
            stop: search.find().map(Box::new),
            is_switched: false,
            last_fork: last_fork(&entry.policy, target),
            bad_release: self.find_bad_release(entry, target, journal, now),
        }
    }

    /// Follows the triggers. A node may report the cause some seconds before its switch is due.
    pub(super) fn note_switches(&self, snapshot: &mut PolicySnapshot, journal: &[Arc<NodeRemediation>]) {
        let PolicySnapshot { policy, network, targets, .. } = snapshot;
        let Some(chain) = self.chain_of(policy).filter(|_| policy.escalation.upgrade.is_some()) else {
            return;
        };
        let latest = chain.upgrade().or(chain.passed_upgrade()).map(|upgrade| &upgrade.name);
        for target in targets.iter_mut().filter(|target| target.facts.health.kind != HealthState::Healthy) {
            let Some(current) = policy.node_container(&target.pod).map(|of| &of.image) else { continue };
            let name = target.upgrade.stop.as_ref().map(|stop| &stop.name).or(latest);
            let image = match target.facts.plan_of(Step::Upgrade) {
                Some(Plan::Ready(action)) => action.upgrade.as_ref().map(|action| action.to.as_str()),
                _ => name
                    .filter(|name| !network.is_release_of(name, current))
                    .and_then(|of| network.find_image(of, current)),
            };
            let is_granted = self.is_granted(Right::Upgrade);
            let is_under_way = journal.iter().any(|of| {
                of.spec.target.uid == target.facts.uid
                    && of.spec.action.upgrade.is_some()
                    && !of.phase().is_final()
                    && of.phase() != Phase::AwaitingApproval
            });
            target.upgrade.is_switched = is_under_way
                || image.is_some_and(|image| find_obstacle(policy, &target.pod, image, is_granted).is_none());
        }
    }

    pub(super) fn list_voters<'a>(&'a self, entry: &'a PolicyEntry) -> Vec<Voter<'a>> {
        let voting = self.neighbours(entry).filter(|(_, of)| of.voting.is_some());
        let nodes = voting.flat_map(|(_, of)| of.targets.values().map(move |target| (of, &**target)));
        let describe = |(of, target): (&'a PolicyEntry, &'a Replica)| Voter {
            policy: &of.policy,
            pod: &target.pod,
            can_be_held_back: self.can_be_held_back(of, target),
            is_standby: self.is_standby(target),
            highest_head: target.values.peak(Signal::Head).map(|(head, _)| head),
        };
        nodes.map(describe).collect()
    }

    fn can_be_held_back(&self, entry: &PolicyEntry, target: &Replica) -> bool {
        let (policy, pod) = (&entry.policy, &target.pod);
        let holds_back =
            policy.mode.acts() && policy.escalation.upgrade.as_ref().is_some_and(|step| step.hold_back);
        let is_needed = || {
            let mut signing =
                self.neighbours(entry).filter(|(_, of)| matches!(of.policy.role, Role::Validator | Role::Signer));
            signing.any(|(_, of)| of.policy.need_for(policy).is_some())
        };
        let is_spare = || {
            policy.role == Role::FullNode
                && entry.targets.len() > 1
                && !self.has_signed(&Key::of(policy), pod)
                && !is_needed()
        };
        let is_switchable = !pod.terminating && !pod.ignored && pod.find_upgrade_manager().is_none();
        holds_back && is_switchable && (self.is_standby(target) || is_spare())
    }
}
