//! Takes the snapshot of a policy: asks each guard and each step for the facts that it needs of each replica.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_resources::policy::Role;

use super::{
    guards::{duty, pace, quorum, removal},
    steps::{Due, Situation, dial_peers, restart, rollout, standby, upgrade},
};
use crate::{
    chain::ReferenceHead,
    facts::{
        ChainFacts, CronJobFacts, GroupFacts, JoinedFacts, Live, NodeFacts, PeerView, PodFacts, PodPresent,
        Results, Stop, TargetFacts, Trigger, UpgradeFacts, WorkloadFacts,
    },
    fleet::{Fleet, Member, NetworkEntry, Partners, Scope},
    health::PAUSE,
    journal::Journal,
    pod::PodView,
    policy::{Key, Right},
    replica::Replica,
    signal::{Fault, Mono, Now, Server, Signal},
    snapshot::{PolicySnapshot, Target, UnderWay},
};

impl PolicySnapshot {
    /// `all`: the remediations of all namespaces. `None` if the policy or its network is not evaluated.
    pub fn take(fleet: &Fleet, key: &Key, all: Journal<'_>, now: Now) -> Option<Self> {
        let here = all.iter().filter(|step| step.metadata.namespace.as_ref() == Some(&key.namespace));
        let journal: Vec<_> = here.cloned().collect();
        let scope @ Scope { entry, policy, .. } = Scope { journal: &journal, ..fleet.scope(key, now)? };
        // A pod that takes long to end must not count against the replica that its replacement already is.
        let pods = || entry.targets.values().map(|target| &*target.pod);
        let is_left_over = |of: &Replica| {
            of.pod.replica.as_ref().is_some_and(|of| of.is_replaced)
                || (of.pod.terminating && policy.is_idle_workload(&of.name, pods()))
        };
        let mut replicas: Vec<_> = entry.targets.values().filter(|of| !is_left_over(of)).collect();
        replicas.sort_by_key(|replica| &replica.pod.name);
        let partners = Partners::of(scope);
        let shared = Shared {
            network: scope.network()?,
            rises: partners.list_rises_without_failing_upstream(),
            partners,
            // After a partition, the last poll of some pods is still one from within it.
            any_cut_off: entry.answers.reconnected_at.is_some_and(|at| now.mono.since(at) < PAUSE)
                || replicas.iter().any(|of| of.answers.may_be_cut_off(&of.pod, false)),
            repaired: journal.iter().map(|step| step.spec.target.slot.as_str()).collect(),
        };
        let has_step = journal.iter().any(|step| !step.phase().is_final() && step.serves(&policy.id));
        let limited = fleet
            .scopes(now)
            .filter(|of| has_step && of.policy.network == policy.network && of.policy.written.counts_steps());
        let mut snapshot = Self {
            policy: Arc::clone(&entry.policy),
            network: Arc::clone(&shared.network.plan),
            targets: replicas.into_iter().map(|replica| shared.describe(replica)).collect(),
            new_targets: entry.sizes.grown(entry.since, now.mono),
            results: Results::new(),
            limited_policies: limited.map(|other| other.policy.id.uid.clone()).collect(),
            group: entry.signatures.view_group(),
            replicas_reset: None,
            rollout: rollout::order::find_rollout(scope),
            unguarded_pod: rollout::order::find_unguarded_pod(scope),
            peers: dial_peers::find_peers(scope),
        };
        rollout::group::note_switch(scope, &mut snapshot);
        snapshot.note_triggers(scope);
        upgrade::stops::note_switches(scope, &mut snapshot);
        let worked_at = restart::results::note_results(scope, &mut snapshot);
        restart::priority::note_priority(scope, &mut snapshot, &worked_at, all);
        Some(snapshot)
    }

    fn note_triggers(&mut self, scope: Scope<'_>) {
        let Scope { journal, now, policy, .. } = scope;
        if policy.escalation.standby.is_some() {
            let situation = Situation { snapshot: self, journal, now, scope };
            let (reset, has_failed) = (standby::find_reset(&situation), standby::has_failed(&situation));
            for target in &mut self.targets {
                (target.facts.replicas_reset, target.facts.follows_failed_standby) = (reset.clone(), has_failed);
            }
            self.replicas_reset = reset;
        }
        for (step, trigger) in policy.escalation.steps().filter_map(|step| Some((step, step.spec().trigger?))) {
            for Due { target, evidence, plan } in trigger(&Situation { snapshot: self, journal, now, scope }) {
                self.targets[target].facts.triggers.push(Trigger { step, evidence, plan });
            }
        }
    }
}

/// What is found once for all targets of a policy.
struct Shared<'a> {
    partners: Partners<'a>,
    network: &'a NetworkEntry,
    /// By network, when the head rose without the vote of a failing upstream.
    rises: BTreeMap<&'a str, Mono>,
    any_cut_off: bool,
    /// The replicas that the journal names.
    repaired: BTreeSet<&'a str>,
}

impl<'a> Shared<'a> {
    fn describe(&self, replica: &'a Arc<Replica>) -> Target {
        let target = self.partners.scope.member(replica);
        let upgrade = upgrade::stops::describe(target, self.network);
        Target {
            replica: Arc::clone(replica),
            facts: self.gather_facts(target),
            live: cached(&replica.pod, target.scope.now.server),
            chain: self.describe_chain(target, &upgrade),
            joined: target.policy().joins.iter().map(|name| self.describe_joined(target, name)).collect(),
            upgrade,
            recurrence: self
                .repaired
                .contains(&*replica.name)
                .then(|| restart::results::find_recurrence(target))
                .flatten(),
            under_way: UnderWay::default(),
        }
    }

    /// What is left at its default comes from the journal, the outages or the steps of all targets together.
    fn gather_facts(&self, target: Member<'a>) -> TargetFacts {
        let (Scope { fleet, entry, policy, now, .. }, pod, work) = (target.scope, &*target.pod, target.past.work);
        let (steps, (syncing, sync)) = (&policy.escalation, pace::find_sync(target));
        let silence = target.health.grounds().find(|finding| finding.signal == Some(Signal::Reachable));
        let is_silent = silence.is_some_and(|finding| target.answers.last <= Some(finding.breach_since));
        let asks_for_keys = steps.r#move.is_some() || steps.resync.is_some() || steps.job.is_some();
        let has_signed = asks_for_keys && target.has_signed();
        TargetFacts {
            slot: target.name.clone(),
            pod: pod.name.clone(),
            uid: pod.uid.clone(),
            health: target.health.clone(),
            syncing,
            sync,
            pace: pace::find_pace(target, syncing),
            head_risen_at: pace::find_last_rise(&target, syncing),
            start: target.find_start(policy, entry.answers, fleet.is_granted(Right::Logs), now),
            running_for: pod.running_since.map(|since| now.server.since(since)),
            hung: target.values.fault == Some(Fault::Hung) && is_silent && !target.answers.sends_errors(now.mono),
            down: !pod.ready && is_silent,
            cut_off: target.answers.may_be_cut_off(pod, self.any_cut_off),
            never_healthy: target.is_never_healthy(),
            restart_has_failed: !target.is_healthy() && restart::results::has_last_restart_failed(target),
            // The budget of a network is never a preset's, and a dry run would be due again at once.
            only_reconnects: self.network.plan.budget.is_empty()
                && policy.mode.acts()
                && self.partners.only_reconnects(target),
            has_short_wait: target.has_short_wait(),
            first_seen: target.first_seen,
            healthy_since: work.map_or(target.first_seen, |work| work.since),
            health_before: work.map_or(0, |work| work.until.since(work.since)),
            has_signed,
            signing_state: (has_signed && steps.resync.is_some())
                .then(|| policy.locate_signing_state(pod).ok())
                .flatten(),
            possible_key: asks_for_keys.then(|| policy.explain_possible_key(pod)).flatten(),
            overlap_risk: (steps.r#move.is_some() || steps.standby.is_some())
                .then(|| removal::find_overlap_risk(fleet, policy, pod))
                .flatten(),
            ephemeral_data: removal::find_ephemeral_data(fleet, policy, pod),
            logged_fault: target.logged_cause().filter(|of| of.forbids_restart()).map(|of| of.evidence.clone()),
            refusal_to_sign: target.find_refusal(policy),
            restart_obstacle: restart::sequencers::find_obstacle(target, &self.partners).map(Into::into),
            quorum: quorum::find_quorum(target),
            bad_release: rollout::releases::find_bad_release(target),
            dependency: self.partners.find_dependency(target),
            duty: duty::find_duty(target),
            contested: target.membership.is_contested,
            rivals: target.membership.rivals.clone(),
            ..TargetFacts::default()
        }
    }

    fn describe_chain(&self, target: Member<'_>, upgrade: &UpgradeFacts) -> ChainFacts {
        let (network, scope @ Scope { policy, .. }) = (self.network, target.scope);
        let view = network.chain.view_without_blocks(&target.membership.voter, target.now());
        let every = policy.sources.iter().map(|source| source.every).max().unwrap_or(0);
        let own = || target.values.peak(Signal::Head).map_or(0, |(height, _)| height);
        let head = view.reference.map_or_else(own, |head| head.height);
        let near = view.upgrade.filter(|upgrade| network.is_near(upgrade, head));
        let stops_the_other_voter = target.values.fault == Some(Fault::Hung) && scope.is_lone_pair();
        let may_halt_it = network.own_halt.is_some() && (policy.role == Role::Validator || target.is_sequencer());
        ChainFacts {
            known: view.reference.is_some() && !stops_the_other_voter,
            risen_at: self.find_last_rise(view.reference, network).unwrap_or_default(),
            patience: (5 * network.plan.block_time).max(3 * every).max(5_000),
            missed_upgrade: upgrade.stop.as_ref().filter(|_| near.is_none()).map(|stop| stop.evidence.clone()),
            upgrade: near.map(|upgrade| (upgrade.name, upgrade.height)),
            split: view.split,
            moved_at_last_answer: target.answers.last.is_some() && (!policy.votes() || target.had_recent_block()),
            witnessed_halt: None,
            is_in_slow_block: target.find_end_of_block().is_some(),
            pause: target.explain_by_pause(),
            needs_target: (target.membership.need_fails && scope.signs_for_lone_node())
                || (may_halt_it && !target.is_healthy() && target.halts_the_chain()),
        }
    }

    /// A rule may fire sooner than a halt is certain, so a chain moves only if it has made a block since the breach.
    fn describe_joined(&self, target: Member<'_>, name: &str) -> JoinedFacts {
        let (network, now) = (target.scope.fleet.networks.get(name), target.now());
        let breach = target.health.firing().map(|finding| finding.breach_since).min();
        let head = network.and_then(|network| network.chain.head());
        let patience = network.map_or(0, |network| (5 * network.plan.block_time).max(15_000));
        let risen_at = network.and_then(|network| self.find_last_rise(head, network));
        JoinedFacts {
            network: name.into(),
            known: head.is_some(),
            moves: risen_at.is_some_and(|at| now.since(at) <= patience && Some(at) > breach),
            has_halted: risen_at.is_some_and(|at| at > Mono(0) && now.since(at) > patience)
                || network.is_some_and(|network| network.chain.stalled_since(now).is_some()),
            healing: false,
        }
    }

    /// `None` without a head.
    fn find_last_rise(&self, head: Option<ReferenceHead>, network: &NetworkEntry) -> Option<Mono> {
        let risen_at = head?.risen_at.max(self.rises.get(network.plan.name.as_str()).copied().unwrap_or_default());
        let now = self.partners.scope.now.mono;
        Some(if network.chain.is_between_blocks(now) { now } else { risen_at })
    }
}

/// The state of a pod according to the cache. Values that are not cached are set to the best case; a proposal reads them
/// live.
fn cached(pod: &PodView, server: Server) -> Live {
    Live {
        stop: Stop::Go,
        pod: PodFacts::Present(PodPresent {
            uid: pod.uid.clone(),
            resource_version: pod.resource_version.clone(),
            terminating: pod.terminating,
            ignored: pod.ignored,
            controlled: pod.owner.is_some(),
            protected: false,
            host_network: pod.host_network,
            crash_loop: pod.waiting_reason == "CrashLoopBackOff",
            grace: pod.grace,
            age: pod.started.map_or(0, |started| server.since(started)),
            rotation: pod.rotation(server),
        }),
        workload: WorkloadFacts::Settled,
        node: NodeFacts::Ready,
        cron_job: CronJobFacts::Unread,
        group: GroupFacts::Unread,
        peers: PeerView::Unread,
    }
}
