//! Whether a node has stopped at an upgrade. The new release of a Cosmos SDK chain must not start before the old one has
//! written `upgrade-info.json`, so only the node's own halt is certain: never the height of the chain, nor the clock.

use mainstay_resources::Phase;

use crate::{
    cause::NeededUpgrade,
    chain::NamespaceChain,
    facts::{Plan, Start, UpgradeFacts, UpgradeStop},
    fleet::{Member, NetworkEntry, Scope},
    health::HealthState,
    plan::{find_obstacle, steps::rollout::releases::find_better_image},
    policy::{
        Policy, Right, Step,
        upgrade::{Activation, Scheduled},
    },
    replica::{Replica, roles::HALTED_FOR},
    signal::{Fault, Mono, Now, Signal},
    snapshot::PolicySnapshot,
};

/// A node whose last block is this close to an activation (milliseconds) has stopped there.
const CLOSE: u64 = 60_000;
/// Without a halt, a node has stopped after this long (milliseconds), and five block times.
const STANDS_FOR: u64 = 30_000;

/// One node, and what is known of its chain.
struct StopSearch<'a> {
    policy: &'a Policy,
    target: &'a Replica,
    network: &'a NetworkEntry,
    now: Now,
}

impl StopSearch<'_> {
    fn chain(&self) -> &NamespaceChain {
        self.network.chain.seen_from(&self.policy.id.namespace)
    }

    fn find(&self) -> Option<UpgradeStop> {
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
    fn is_halted(&self) -> bool {
        let stands_at = |height| {
            self.target
                .last_block()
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
        let since = self.target.last_block().map_or(self.target.first_seen, |(_, known)| known.since);
        UpgradeStop { name: name.to_owned(), height, evidence, lasted: self.now.mono.since(since), is_certain }
    }

    fn find_halt(&self, upgrade: &Scheduled) -> Option<UpgradeStop> {
        let Activation::Height(height) = upgrade.activation else { return None };
        if self.unexecuted_height() == Some(height) {
            return Some(self.stop(&upgrade.name, Some(height), format!("it has halted for {upgrade}"), true));
        }
        let (head, _) = self.target.last_block()?;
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
        let ((head, known), values) = (self.target.last_block()?, &self.target.values);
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
                let is_outdated = self.target.last_fork(self.policy).map(|fork| fork < time);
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
            let head = self.target.last_block().map(|(head, _)| head);
            self.is_halted() && height.is_none_or(|height| head == Some(height))
        };
        let planned = self.chain().upgrade().filter(|plan| plan.name == *name).map(|plan| plan.height);
        let head = self.chain_head().max(self.target.last_block().map(|(head, _)| head));
        let is_early = planned.max(*height).zip(head).is_some_and(|(due, head)| head + self.close_blocks() < due);
        (is_confirmed && !is_early)
            .then(|| self.stop(name, *height, format!("its log asks for upgrade {name}"), true))
    }
}

pub(in crate::plan) fn describe(target: Member<'_>, network: &NetworkEntry) -> UpgradeFacts {
    let Scope { entry, policy, now, .. } = target.scope;
    let search = StopSearch { policy, target: &target, network, now };
    UpgradeFacts {
        unplanned_for: search.chain().is_upgrade_unplanned().then(|| now.mono.since(entry.since)),
        silent_for: target
            .health
            .findings
            .iter()
            .find(|of| of.signal == Some(Signal::Reachable) && !of.clearing)
            .map_or(0, |of| target.now().since(of.breach_since)),
        is_halted: search.is_halted(),
        better_image: find_better_image(target),
        is_untried: target.past.releases.former.is_some() && target.is_never_healthy(),
        stop: search.find().map(Box::new),
        is_switched: false,
    }
}

/// Says which nodes Mainstay switches. It follows the triggers. A node may report the cause some seconds before its switch is due.
pub(in crate::plan) fn note_switches(scope: Scope<'_>, snapshot: &mut PolicySnapshot) {
    let PolicySnapshot { policy, network, targets, .. } = snapshot;
    let Some(chain) = scope.chain().filter(|_| policy.escalation.upgrade.is_some()) else {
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
        let is_granted = scope.fleet.is_granted(Right::Upgrade);
        let is_under_way = scope.journal.iter().any(|of| {
            of.spec.target.uid == target.uid
                && of.spec.action.upgrade.is_some()
                && !of.phase().is_final()
                && of.phase() != Phase::AwaitingApproval
        });
        target.upgrade.is_switched = is_under_way
            || image.is_some_and(|image| find_obstacle(policy, &target.pod, image, is_granted).is_none());
    }
}
