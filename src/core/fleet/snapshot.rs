//! The fleet state at one instant: the input of a decision.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_resources::{Family, NodeRemediation, Phase};

use super::{
    Fleet, NetworkEntry, PolicyEntry, Replica,
    attesting::awaits_first_attestation,
    chain_facts::{chain_facts, joined},
    needs::Partners,
    validators::has_stopped_answering_and_signing,
};
use crate::{
    chain::Chain,
    health::HealthState,
    plan::steps::{Due, Situation, TriggerFacts, acted_at, standby},
    pod::PodView,
    policy::{Key, Policy},
    signal::{Fault, Mono, Now, Progress, Server, Signal, Wall},
    snapshot::{
        CronJobFacts, GroupFacts, Live, NodeFacts, Pace, PeerView, PodFacts, PodPresent, PolicySnapshot, Stop,
        TargetFacts, TargetSnapshot, Trigger, UpgradeFacts, WorkloadFacts,
    },
};

/// Pod label with the zone. Kubernetes copies it from the node since 1.35; with older versions a pod template may set it.
const ZONE: &str = "topology.kubernetes.io/zone";

impl PolicySnapshot {
    fn note_triggers(&mut self, facts: &TriggerFacts<'_>, journal: &[Arc<NodeRemediation>], now: Now) {
        if self.policy.escalation.standby.is_some() {
            let situation = Situation { snapshot: self, journal, now, facts };
            let (reset, has_failed) = (standby::find_reset(&situation), standby::has_failed(&situation));
            for target in &mut self.targets {
                (target.facts.replicas_reset, target.facts.follows_failed_standby) = (reset.clone(), has_failed);
            }
            self.replicas_reset = reset;
        }
        for step in Arc::clone(&self.policy).escalation.steps() {
            let Some(trigger) = step.spec().trigger else { continue };
            for Due { target, evidence, plan } in trigger(&Situation { snapshot: self, journal, now, facts }) {
                self.targets[target].facts.triggers.push(Trigger { step, evidence, plan });
            }
        }
    }
}

impl Fleet {
    /// Without what only the journal shows.
    pub fn snapshot(&self, key: &Key, now: Mono, server: Server) -> Option<PolicySnapshot> {
        self.snapshot_with_journal(key, &[], Now { mono: now, wall: Wall(server.0), server })
    }

    /// `all`: the remediations of all namespaces.
    pub fn snapshot_with_journal(
        &self,
        key: &Key,
        all: &[Arc<NodeRemediation>],
        at: Now,
    ) -> Option<PolicySnapshot> {
        let here = all.iter().filter(|step| step.metadata.namespace.as_ref() == Some(&key.namespace));
        let journal = &here.cloned().collect::<Vec<_>>();
        let now = at.mono;
        let entry = self.policies.get(key)?;
        let network = self.networks.get(&entry.policy.network)?;
        // A pod that takes long to end must not count against the replica that its replacement already is.
        let current =
            entry.targets.values().filter(|target| !target.pod.replica.as_ref().is_some_and(|of| of.is_replaced));
        let pods = || entry.targets.values().map(|target| &*target.pod);
        let current =
            current.filter(|of| !(of.pod.terminating && entry.policy.is_idle_workload(&of.name.as_str(), pods())));
        // Sorted first, because snapshots are too large to move around.
        let mut sorted: Vec<_> = current.map(|target| (target.pod.name.as_str(), target)).collect();
        sorted.sort_by_key(|(name, _)| *name);
        // After a partition, the last poll of some pods is still one from within it.
        let any_cut_off = entry.answers.reconnected_at.is_some_and(|at| now.since(at) < crate::health::PAUSE)
            || sorted.iter().any(|(_, target)| target.answers.may_be_cut_off(&target.pod, false));
        let partners = self.partners(entry, journal, at);
        let rises = partners.list_rises_without_failing_upstream(&self.networks);
        let repaired = journal.iter().map(|step| step.spec.target.slot.as_str()).collect();
        let source = SnapshotSource {
            fleet: self,
            entry,
            network,
            partners: &partners,
            rises,
            journal,
            repaired,
            any_cut_off,
            at,
        };
        let targets = sorted.into_iter().map(|(_, target)| source.describe_target(target)).collect();
        let mut snapshot = PolicySnapshot {
            policy: Arc::clone(&entry.policy),
            network: Arc::clone(&network.plan),
            targets,
            new_targets: entry.sizes.grown(entry.since, now),
            results: crate::snapshot::Results::new(),
            limited_policies: self.list_limited_policies(entry, journal),
            group: entry.signatures.view_group(),
            peers: self.find_peers(&entry.policy),
            replicas_reset: None,
            rollout: self.find_rollout(entry, journal, at),
            unguarded_pod: entry.find_unguarded_pod(),
        };
        entry.note_rollout_switch(&mut snapshot, journal, at);
        let facts = self.gather_trigger_facts(entry, &snapshot, at);
        snapshot.note_triggers(&facts, journal, at);
        self.note_switches(&mut snapshot, journal);
        let worked_at = snapshot.note_results(entry, journal, at);
        self.note_priority(entry, &mut snapshot, &worked_at, all, at);
        Some(snapshot)
    }

    fn list_limited_policies(&self, entry: &PolicyEntry, journal: &[Arc<NodeRemediation>]) -> BTreeSet<String> {
        if !journal.iter().any(|step| !step.phase().is_final() && step.serves(&entry.policy.id)) {
            return BTreeSet::new();
        }
        let policies = self.policies.values().map(|other| &other.policy);
        let limited =
            policies.filter(|other| other.network == entry.policy.network && other.written.counts_steps());
        limited.map(|other| other.id.uid.clone()).collect()
    }
}

/// What the snapshots of all targets of a policy are made from.
struct SnapshotSource<'a> {
    fleet: &'a Fleet,
    entry: &'a PolicyEntry,
    network: &'a NetworkEntry,
    partners: &'a Partners<'a>,
    /// By network, when the head rose without the vote of a failing upstream.
    rises: BTreeMap<&'a str, Mono>,
    journal: &'a [Arc<NodeRemediation>],
    /// The replicas that it names.
    repaired: BTreeSet<&'a str>,
    any_cut_off: bool,
    at: Now,
}

impl<'a> SnapshotSource<'a> {
    fn describe_target(&self, target: &'a Replica) -> TargetSnapshot {
        let Self { fleet, entry, network, partners, journal, at, .. } = *self;
        let (now, state) = (at.mono, target);
        let upgrade = fleet.upgrade_facts((entry, target), network, journal, at);
        let disk_used = state.values.read(Signal::DiskUsedRatio, now);
        TargetSnapshot {
            facts: self.gather_facts(target, &upgrade),
            pod: Arc::clone(&target.pod),
            peers: state.values.read(Signal::Peers, now).whole(),
            disk_used: disk_used.known().and_then(|used| used.value.micros()?.try_into().ok()),
            is_optimistic: target.optimism.is_lasting(),
            accepts_connections: target.answers.accepts_connections(),
            timed_out_at: target.answers.timed_out_at,
            last_worked_at: state
                .health
                .critical()
                .map(|of| Mono(of.breach_since.0.saturating_sub(state.time_unnoticed(of))))
                .min(),
            logged: target.logged_cause().cloned(),
            inspection: target.inspection.clone(),
            switch_reason: partners.find_reason_to_switch(target),
            rewound_partner: partners.find_rewound_partner(target).map(|partner| partner.name.clone()),
            restart_reason: partners.find_restart_reason(target),
            missed_blocks: entry.signatures.missed_blocks(target, network.plan.block_time, now),
            is_unreliable: state.past.is_unreliable(),
            owes_attestation: state.role.signing.owes_attestation,
            overtaken_at: state.values.heads.overtaken_at(),
            lost_time: state.past.find_proven_loss(),
            hang_wait: state.waits.of("preset/silent"),
            is_stopped_sequencer: target.is_sequencer() && state.sequencing.is_stopped(),
            live: cached(&target.pod, at.server),
            chain: chain_facts(fleet, network, entry, target, &upgrade, &self.rises, now),
            upgrade,
            recurrence: self
                .repaired
                .contains(&*target.name)
                .then(|| super::recurrence::find_recurrence(entry, target, journal, at))
                .flatten(),
            joined: joined(&fleet.networks, &entry.policy, target, &self.rises, now),
            node: target.pod.node.clone().unwrap_or_default(),
            claimed_by: target.membership.claimed_by.clone(),
            zone: target.pod.labels.get(ZONE).cloned().unwrap_or_default(),
        }
    }

    fn gather_facts(&self, target: &'a Replica, upgrade: &UpgradeFacts) -> TargetFacts {
        let Self { fleet, entry, network, partners, journal, any_cut_off, at, .. } = *self;
        let policy = &entry.policy;
        TargetFacts {
            bad_release: upgrade.bad_release.clone(),
            restart_obstacle: fleet.find_sequencer_obstacle(entry, target, partners, at.mono).map(Into::into),
            dependency: partners.find_dependency(target),
            // The budget of a network is never a preset's, and a dry run would be due again at once.
            only_reconnects: network.plan.budget.is_empty()
                && policy.mode.acts()
                && partners.only_reconnects(target),
            restart_has_failed: target.health.kind != HealthState::Healthy
                && has_last_restart_failed(policy, &target.pod, journal),
            ..target_facts(fleet, entry, target, network, any_cut_off, at.mono, at.server)
        }
    }
}

/// At its last answer, whichever process got that.
pub(super) fn had_recent_block(target: &Replica, chain: &Chain) -> bool {
    chain.had_recent_block(&target.membership.voter) || (target.had_recent_block && target.first_head.is_none())
}

/// Whether this pod has not been seen healthy once, or has not done any work.
pub(super) fn is_never_healthy(entry: &PolicyEntry, target: &Replica, now: Mono) -> bool {
    !target.has_worked_before
        && (target.past.work.is_none_or(|health| health.until <= target.known_since)
            || target.awaits_first_block(&entry.policy)
            || awaits_first_attestation(entry, target, now)
            || entry.signatures.awaits_first_rise(target))
}

/// Whether the rises of an unhealthy node's head were no catching up that a restart would discard.
fn has_no_sync_to_lose(fleet: &Fleet, policy: &Policy, target: &Replica, chain: &Chain, now: Mono) -> bool {
    let (health, heads) = (&target.health, &target.values.heads);
    let fires = |signal| health.firing().any(|finding| finding.signal == Some(signal) && !finding.clearing);
    let was_near = || heads.was_near_the_head() == Some(true) || had_recent_block(target, chain);
    let lags =
        health.findings.iter().any(|finding| matches!(finding.signal, Some(Signal::Head | Signal::HeadLag)));
    // Its stalls have put it behind, and it has gained nothing since.
    let has_dropped_back = target.has_worked()
        && matches!(heads.trend(), Progress::Loses { .. })
        && health
            .firing()
            .any(|of| of.signal == Some(Signal::Head) && heads.far_behind_since() > Some(of.breach_since));
    let signs_nothing = || fleet.is_standby(target) || has_stopped_answering_and_signing(policy, target, now);
    match heads.progress() {
        _ if health.kind != HealthState::Unhealthy => false,
        _ if has_dropped_back => true,

        Progress::Stands { .. } if fires(Signal::Head) || fires(Signal::Reachable) => was_near(),
        _ if !policy.serves_clients() && !signs_nothing() => false,
        Progress::Loses { .. } if fires(Signal::Reachable) => true,
        _ => !lags && was_near(),
    }
}

pub(super) fn has_last_restart_failed(policy: &Policy, pod: &PodView, journal: &[Arc<NodeRemediation>]) -> bool {
    let replica = pod.replica_name();
    let restarts = journal.iter().filter(|step| {
        step.spec.action.restart.is_some() && step.serves(&policy.id) && step.spec.target.slot == replica
    });
    restarts.max_by_key(|step| acted_at(step)).is_some_and(|last| last.phase() == Phase::Failed)
}

fn target_facts(
    fleet: &Fleet,
    entry: &PolicyEntry,
    target: &Replica,
    network: &NetworkEntry,
    any_cut_off: bool,
    now: Mono,
    server: Server,
) -> TargetFacts {
    let (policy, chain) = (&entry.policy, &network.chain);
    let health = target.past.work;
    let (syncing, sync) = target.find_sync(&policy, now);
    let values = &target.values;
    // Agave reports that it is behind, whether or not it catches up.
    let has_stopped = matches!(values.heads.progress(), Progress::Stands { .. })
        && values.heads.was_near_the_head() == Some(true);
    let falls_behind = matches!(values.heads.trend(), Progress::Loses { .. });
    let syncing = syncing && !(policy.family == Family::Solana && (has_stopped || falls_behind));
    let head = || values.read(Signal::Head, now).whole();
    let heavy = chain
        .seen_from(&policy.id.namespace)
        .heavy_heights()
        .is_some_and(|heights| head().is_some_and(|head| heights.contains(&head)));
    let pace = if heavy {
        Some(Pace::HeavyBlock)
    } else if let Some(pace) = entry
        .signatures
        .pace(target, fleet.block_time(policy), now)
        .filter(|pace| !(falls_behind && matches!(pace, Pace::CatchesUp(_))))
    {
        Some(pace)
    } else if fleet.fails_only_to_answer(entry, target, now) {
        Some(Pace::Signs)
    } else if !syncing && has_no_sync_to_lose(fleet, policy, target, chain, now) {
        Some(Pace::InStep)
    } else if let Progress::Loses { since } = values.heads.trend() {
        Some(Pace::FallsBehind(since))
    } else {
        None
    };
    // A sync that starts over has time for its first progress.
    let reached_at =
        |(height, at): (u64, Mono)| values.heads.find_arrival_at(height).map_or(at, |first| first.min(at));
    let risen_at =
        if syncing { values.peak(Signal::Head).map(reached_at) } else { values.last_rise(Signal::Head) };
    let mut silences = target.health.grounds().filter(|finding| finding.signal == Some(Signal::Reachable));
    let is_silent = silences.next().is_some_and(|finding| target.answers.last <= Some(finding.breach_since));
    let asks_for_keys = policy.escalation.r#move.is_some()
        || policy.escalation.resync.is_some()
        || policy.escalation.job.is_some();
    let has_signed = asks_for_keys && fleet.has_signed(&Key::of(policy), &target.pod);
    TargetFacts {
        pace,
        pod: target.pod.name.clone(),
        uid: target.pod.uid.clone(),
        health: target.health.clone(),
        syncing,
        sync,
        head_risen_at: risen_at.unwrap_or(target.known_since),
        start: target.find_start(
            policy,
            entry.answers,
            fleet.is_granted(crate::plan::steps::Right::Logs),
            Now { mono: now, wall: Wall(0), server },
        ),
        running_for: target.pod.running_since.map(|since| server.since(since)),
        hung: values.fault == Some(Fault::Hung) && is_silent && !target.answers.sends_errors(now),
        down: !target.pod.ready && is_silent,
        cut_off: target.answers.may_be_cut_off(&target.pod, any_cut_off),
        never_healthy: is_never_healthy(entry, target, now),
        first_seen: target.first_seen,
        healthy_since: health.map_or(target.first_seen, |health| health.since),
        health_before: health.map_or(0, |health| health.until.since(health.since)),
        has_signed,
        signing_state: (has_signed && policy.escalation.resync.is_some())
            .then(|| policy.locate_signing_state(&target.pod).ok())
            .flatten(),
        rollout_switch: None,
        possible_key: asks_for_keys.then(|| policy.explain_possible_key(&target.pod)).flatten(),
        overlap_risk: (policy.escalation.r#move.is_some() || policy.escalation.standby.is_some())
            .then(|| fleet.find_overlap_risk(policy, &target.pod))
            .flatten(),
        ephemeral_data: fleet.find_ephemeral_data(policy, &target.pod),
        logged_fault: target.logged_cause().filter(|of| of.forbids_restart()).map(|of| of.evidence.clone()),
        refusal_to_sign: target.find_refusal(policy),
        bad_release: None,
        restart_obstacle: None,
        quorum: fleet.find_quorum(entry, target, now),
        restart_has_failed: false,
        only_reconnects: false,
        has_short_wait: target.has_short_wait(),
        past: crate::snapshot::PastFacts::default(),
        outranks: Vec::new(),
        by_hand: false,
        stopped: None,
        follows_failed_standby: false,
        replicas_reset: None,
        dependency: None,
        duty: fleet.find_duty(entry, target, now),
        withdrawn: Vec::new(),
        triggers: Vec::new(),
        awaits_verification: false,
        outage: crate::snapshot::OutageFacts::default(),
        contested: target.membership.is_contested,
        rivals: target.membership.rivals.clone(),
        slot: target.name.clone(),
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

#[cfg(test)]
mod tests {
    use crate::signal::Unknown;
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::{
            TargetKey,
            testing::{network, pod, policy},
        },
        remediation::Observation,
        signal::{Poll, Value},
    };
    use mainstay_resources::Family;

    #[test]
    fn repair_of_a_validator_is_verified_by_its_head_only_if_it_has_one() {
        let key = Key { namespace: "n".into(), name: "p".into() };
        for (head, is_verified) in [(Err(Unknown::Unsupported), true), (Ok(Value::Whole(7)), false)] {
            let (mut fleet, now, pod) = (Fleet::default(), Mono(1_000), pod("n", "new", "x"));
            let rules = json!({"role": "Validator",
                "rules": [{"name": "preset/stalled", "disabled": true}, {"name": "preset/behind", "disabled": true}]});
            let policy = policy("p", Family::EthereumConsensus, &rules);
            fleet.sync(
                vec![network("net", "EthereumConsensus", &["n"])],
                vec![policy],
                &[Arc::clone(&pod)],
                now,
                now,
            );
            let values = vec![(Signal::Reachable, Ok(Value::Whole(1))), (Signal::Head, head)];
            let poll = Poll { asked_at: now, observed_at: now, values, ..Poll::default() };
            fleet.file(&TargetKey { policy: key.clone(), uid: "new".into() }, "rpc", &poll, now);
            let observation = fleet.observe(&key, &pod.replica_name(), "new", true, now);
            assert_eq!(matches!(observation, Observation::Healthy { .. }), is_verified, "{observation:?}");
        }
    }
}
