//! Whether a node has stopped at an upgrade. The new release of a Cosmos SDK chain must not start before the old one has
//! written `upgrade-info.json`, so only the node's own halt is certain: never the height of the chain, nor the clock.

use mainstay_resources::Family;

use super::{NetworkEntry, Replica};
use crate::{
    cause::NeededUpgrade,
    chain::NamespaceChain,
    health::HealthState,
    policy::{
        Policy,
        upgrade::{Activation, Scheduled},
    },
    replica::roles::HALTED_FOR,
    signal::{Fault, LastKnown, Mono, Now, Signal, Wall},
    snapshot::{Start, UpgradeStop},
};

/// A node whose last block is this close to an activation (milliseconds) has stopped there.
const CLOSE: u64 = 60_000;
/// Without a halt, a node has stopped after this long (milliseconds), and five block times.
const STANDS_FOR: u64 = 30_000;

/// One node, and what is known of its chain.
pub(super) struct StopSearch<'a> {
    pub policy: &'a Policy,
    pub target: &'a Replica,
    pub network: &'a NetworkEntry,
    pub now: Now,
}

impl StopSearch<'_> {
    pub fn chain(&self) -> &NamespaceChain {
        self.network.chain.seen_from(&self.policy.id.namespace)
    }

    pub fn find(&self) -> Option<UpgradeStop> {
        let (Self { policy, target, network: NetworkEntry { plan, .. }, .. }, chain) = (self, self.chain());
        if target.health.kind == HealthState::Healthy && !self.is_halted() {
            return None;
        }
        let reported =
            [chain.upgrade_reported_by(&target.membership.voter), chain.upgrade(), chain.passed_upgrade()];
        let known = reported.into_iter().flatten().map(Scheduled::from).chain(plan.scheduled());
        let known = known.chain(chain.passed_fork().map(|fork| plan.fork_at(fork)));
        let stops = known.filter_map(|of| if of.halts { self.find_halt(&of) } else { self.find_missed_fork(&of) });
        let image = &policy.node_container(&target.pod)?.image;
        let stops = stops.chain(self.find_logged()).filter(|stop| !plan.is_release_of(&stop.name, image));
        stops.max_by_key(|stop| (stop.is_certain, plan.find_image(&stop.name, image).is_some()))
    }

    /// Whether it answers, and has stood for a while at a block that it cannot execute, or at the height of the plan.
    pub fn is_halted(&self) -> bool {
        let stands_at = |height| {
            self.last_block()
                .is_some_and(|(head, known)| head == height && known.until.since(known.since) >= HALTED_FOR)
        };
        self.unexecuted_height().is_some() || self.chain().upgrade().is_some_and(|of| stands_at(of.height))
    }

    fn is_fresh(&self, at: Mono) -> bool {
        self.now.mono.since(at) <= self.policy.limits.evidence_max_age
    }

    fn unexecuted_height(&self) -> Option<u64> {
        self.target.unexecuted.filter(|block| block.is_halt() && self.is_fresh(block.until)).map(|of| of.height)
    }

    pub fn last_block(&self) -> Option<(u64, LastKnown)> {
        let known = self.target.values.last_known(Signal::Head).max_by_key(|known| known.until)?;
        Some((u64::try_from(known.micros / 1_000_000).ok()?, known))
    }

    fn answers(&self) -> bool {
        self.target.values.read(Signal::Head, self.now.mono).whole().is_some()
    }

    /// It may migrate its data for the new release.
    fn is_starting(&self) -> bool {
        let Self { target, .. } = self;
        target.pod.waiting_reason != "CrashLoopBackOff"
            && target.answers.start(&target.pod, target.values.fault) != Start::Done
    }

    fn chain_head(&self) -> Option<u64> {
        self.chain()
            .view_without_blocks(&self.target.membership.voter, self.now.mono)
            .reference
            .map(|head| head.height)
    }

    fn close_blocks(&self) -> u64 {
        (CLOSE / self.chain().block_time()).max(2)
    }

    fn stop(&self, name: &str, height: Option<u64>, evidence: String, is_certain: bool) -> UpgradeStop {
        let since = self.last_block().map_or(self.target.first_seen, |(_, known)| known.since);
        UpgradeStop { name: name.to_owned(), height, evidence, lasted: self.now.mono.since(since), is_certain }
    }

    fn find_halt(&self, upgrade: &Scheduled) -> Option<UpgradeStop> {
        let Activation::Height(height) = upgrade.activation else { return None };
        if self.unexecuted_height() == Some(height) {
            return Some(self.stop(&upgrade.name, Some(height), format!("it has halted for {upgrade}"), true));
        }
        let (head, _) = self.last_block()?;
        let is_there = if self.answers() {
            let state = self.target.values.read(Signal::AppHash, self.now.mono);
            head == height && (self.target.unexecuted.is_some() || state.known().is_none())
        } else {
            let is_close = head <= height && height - head <= self.close_blocks();
            is_close && !self.is_starting() && !self.may_reach_its_halt(upgrade)
        };
        (is_there && self.chain_head() > Some(height))
            .then(|| self.stop(&upgrade.name, Some(height), format!("it has stopped at {upgrade}"), false))
    }

    /// A hung node has not halted yet. A restart gets it there, which helps only if it is then switched.
    fn may_reach_its_halt(&self, upgrade: &Scheduled) -> bool {
        self.target.values.fault == Some(Fault::Hung)
            && self.policy.escalation.upgrade.is_some()
            && self.network.plan.images_of(&upgrade.name).next().is_some()
    }

    /// For an upgrade whose release may run ahead, so that a switch cannot come too early.
    fn find_missed_fork(&self, upgrade: &Scheduled) -> Option<UpgradeStop> {
        let ((head, known), values) = (self.last_block()?, &self.target.values);
        let stands_for = STANDS_FOR.max(5 * self.chain().block_time());
        if self.now.mono.since(known.since) < stands_for || self.is_starting() {
            return None;
        }
        let goes_on = self.chain_head() > Some(head + self.close_blocks());
        let has_missed = match upgrade.activation {
            Activation::Height(height) => head.abs_diff(height) <= self.close_blocks() && goes_on,
            Activation::Time(time) => {
                let skew = values.last_known(Signal::BlockTimeSkew).find(|skew| skew.until >= known.since);
                let made_at = skew.map_or(self.now.wall_of(known.since).0.into(), |skew| {
                    i128::from(self.now.wall_of(skew.until).0) - skew.micros / 1000
                });
                let is_close = made_at.abs_diff(time.0.into()) <= CLOSE.max(stands_for).into();
                let is_outdated = last_fork(self.policy, self.target).map(|fork| fork < time);
                is_close
                    && self.now.wall > time
                    && is_outdated != Some(false)
                    && (goes_on || is_outdated == Some(true))
            }
        };
        let evidence = || format!("it has missed {upgrade}, and stands at height {head}");
        has_missed.then(|| self.stop(&upgrade.name, Some(head), evidence(), true))
    }

    /// Others can get any text into a log, so the line counts only if the node has halted or exited, and not before the
    /// chain's own plan is due.
    fn find_logged(&self) -> Option<UpgradeStop> {
        let Self { policy, target, .. } = self;
        let logged = target.inspection.as_ref()?.logged.as_ref()?;
        let NeededUpgrade { name, height } = logged.needed_upgrade.as_ref()?;
        let is_confirmed = if logged.has_exited {
            target.logged_cause().is_some() && policy.node_container(&target.pod)?.running_since.is_none()
        } else {
            let head = self.last_block().map(|(head, _)| head);
            self.is_halted() && height.is_none_or(|height| head == Some(height))
        };
        let planned = self.chain().upgrade().filter(|plan| plan.name == *name).map(|plan| plan.height);
        let head = self.chain_head().max(self.last_block().map(|(head, _)| head));
        let is_early = planned.max(*height).zip(head).is_some_and(|(due, head)| head + self.close_blocks() < due);
        (is_confirmed && !is_early)
            .then(|| self.stop(name, *height, format!("its log asks for upgrade {name}"), true))
    }
}

/// The last fork that its client has had ahead; time 0 for none, and `None` if it does not report forks.
pub(super) fn last_fork(policy: &Policy, target: &Replica) -> Option<Wall> {
    let is_ethereum = matches!(policy.family, Family::EthereumExecution | Family::EthereumConsensus);
    let (seconds, _) = target.values.peak(Signal::ScheduledFork).filter(|_| is_ethereum)?;
    Some(Wall(i64::try_from(seconds.saturating_mul(1000)).unwrap_or(i64::MAX)))
}
