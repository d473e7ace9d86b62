//! Writes what is known of a policy's replicas for its status, and reads it in the next process: once, and only here.

use std::{collections::BTreeSet, time::Duration};

use mainstay_resources::policy::{
    LatePacket, NodeHealthPolicyStatus, PolicyHistory, Role, StoredBreach, StoredLosses, StoredPod, StoredReplica,
};

use super::{
    Fleet, PolicyEntry, TargetEntry,
    periods::{ReplicaPast, WorkPeriods},
    slot_of,
    snapshot::{had_recent_block, is_never_healthy},
};
use crate::{
    cause::Cause,
    chain::Chain,
    health::HealthState,
    policy::Key,
    signal::{HeadHistory, Mono, Now, Server, Signal, Times},
    work::{CONFIRMED_AFTER, History, LONGEST_GAP, Loss, Proof, REMEMBERED_FOR, Span},
};

mod former_release;

/// In the status of a policy.
const MOST_REPLICAS: usize = 256;
/// A shorter time without work is noise, and no reason to list a healthy replica.
const WORTH_REMEMBERING: Duration = Duration::from_secs(15);
/// Failures that add up are written this often until they call for a step: the next process would lack those since.
const WHILE_FAILURES_ADD_UP: Duration = Duration::from_secs(10);
/// If they have not done so after this time, they never will.
const ADD_UP_WITHIN: Duration = Duration::from_mins(15);

impl Fleet {
    /// Takes over what earlier processes have stored. Call it after each sync.
    pub fn resume_policy(&mut self, key: &Key, status: &NodeHealthPolicyStatus, now: Now) {
        self.restore_signers(key, &status.signers);
        self.update_records(key, &status.replicas, now);
        let Some(entry) = self.policies.get_mut(key) else { return };
        entry.expected_duties.restore(&status.expected_duties);
        entry.former_releases.restore(&status.former_images, now);
        entry.resume_findings(status);
        if !std::mem::replace(&mut entry.is_resumed, true)
            && let Some(mut history) = status.history.clone().or_else(|| former_release::read(entry, status))
        {
            if now.mono.time_since(Times::of(Server(history.written_at), now).written_at) > LONGEST_GAP {
                history.replicas.iter_mut().for_each(end_failures);
            }
            // Its answers may have come from another port.
            if status.observed_generation != Some(entry.policy.generation) {
                history.replicas.iter_mut().flat_map(|of| &mut of.pod).for_each(|pod| pod.answered_at = None);
            }
            entry.late_packet = history.late_packet.take();
            entry.resume(&history, status, now);
            if let Some((network, height)) = self
                .networks
                .get_mut(&entry.policy.network)
                .zip(history.slow_block_after)
                .filter(|_| entry.policy.votes())
            {
                network.chain.resume_in(&entry.policy.id.namespace).resume_slow_block(height.unsigned_abs());
            }
        }
        // Where signatures are judged, a stall may be one of signing, which says nothing about the chain.
        let judges_signatures = entry.policy.rules.iter().any(|rule| rule.signal == Signal::LastSignedAge);
        if status.outages.iter().any(|outage| outage.cause == Cause::Stalled.name())
            && (entry.policy.serves_clients() || (entry.policy.votes() && !judges_signatures))
            && let Some(network) = self.networks.get_mut(&entry.policy.network)
        {
            network.chain.resume_in(&entry.policy.id.namespace).resume_stall_of_a_node();
        }
    }

    /// Until when a new process should wait for its first polls, before it says anything else than the one before it did.
    pub fn find_end_of_resumption(&self, key: &Key, now: Mono) -> Option<Mono> {
        let targets = self.policies.get(key)?.targets.values();
        let unobserved = targets.filter(|target| target.state.health().kind == HealthState::Unknown);
        let resumed = unobserved.map(|target| target.state.work.history.resumed_at).filter(|at| *at > Mono(0));
        resumed.map(|at| at.after(CONFIRMED_AFTER)).find(|end| now < *end)
    }

    /// How often the history of a policy has to be written although no health changes, if it has to.
    pub fn find_interval_of_history(&self, key: &Key, now: Mono) -> Option<Duration> {
        let adds_up = |target: &TargetEntry| {
            let (work, since) = (&target.state.work, now.before(Duration::from_millis(crate::work::RECOVERY)));
            let failures = work.history.list_downtimes(since, |span| span.proof == Proof::Proven, now);
            failures.len() > 1
                && work.history.sum_downtime(since, now) >= WORTH_REMEMBERING
                && work.verdict.faults.iter().all(|of| !of.needs_step && now.time_since(of.since) < ADD_UP_WITHIN)
        };
        self.policies.get(key)?.targets.values().any(|target| adds_up(target)).then_some(WHILE_FAILURES_ADD_UP)
    }

    /// Without the outages, which only the leader has.
    pub fn store_history(&self, key: &Key, now: Now) -> Option<PolicyHistory> {
        let entry = self.policies.get(key)?;
        let (chain, times) = (&self.networks.get(&entry.policy.network)?.chain, Times { written_at: now.mono });
        let mut targets: Vec<_> =
            entry.targets.values().filter(|of| entry.is_worth_storing(of, now.mono)).collect();
        // Of two pods of one replica, the newer one counts.
        targets
            .sort_by_key(|of| (of.state.health().kind == HealthState::Healthy, of.pod.terminating, &of.pod.name));
        let with_pods = targets.into_iter().map(|target| {
            let pod = Some(entry.store_pod(target, chain, now.mono));
            StoredReplica {
                pod,
                ..entry.store_replica(&slot_of(&target.pod), &entry.find_past(target, now.mono), times)
            }
        });
        let without = entry.between_pods.iter().map(|(replica, past)| entry.store_replica(replica, past, times));
        let mut names = BTreeSet::new();
        let replicas = with_pods.chain(without).filter(|stored| names.insert(stored.replica.clone()));
        Some(PolicyHistory {
            written_at: now.server.0,
            watched_since: times.store(entry.watched_since),
            replicas: replicas.take(MOST_REPLICAS).collect(),
            slow_block_after: chain.seen_from(&key.namespace).paused_at().map(u64::cast_signed),
            late_packet: entry.late_packet.clone(),
            ..PolicyHistory::default()
        })
    }

    /// `None` until the stored history of the policy has been read.
    pub fn late_packet(&mut self, key: &Key) -> Option<&mut Option<LatePacket>> {
        self.policies.get_mut(key).filter(|entry| entry.is_resumed).map(|entry| &mut entry.late_packet)
    }
}

impl PolicyEntry {
    /// A replica that is left out is taken to have worked for this long, or since its container started.
    fn time_of_settled_work(&self) -> Duration {
        Duration::from_millis(self.policy.limits.new_incident_after).max(REMEMBERED_FOR)
    }

    fn is_worth_storing(&self, target: &TargetEntry, now: Mono) -> bool {
        let (history, replica) = (&target.state.work.history, slot_of(&target.pod));
        let has_recovered_lately = self.history.health[target.slot]
            .is_some_and(|work| work.former.is_some() && now.time_since(work.since) < self.time_of_settled_work());
        let failures = history.list_downtimes(Mono(0), |span| span.proof != Proof::Symptom, now);
        !target.is_calm()
            || has_recovered_lately
            || self.has_started_slowly(target)
            || failures.iter().map(|(from, until)| until.time_since(*from)).sum::<Duration>() >= WORTH_REMEMBERING
            || !history.crashes.is_empty()
            || matches!(self.policy.role, Role::Validator | Role::Signer)
            || self.memory_kills.contains_key(&*replica)
            || is_never_healthy(self, target, now)
    }

    fn store_replica(&self, replica: &str, past: &ReplicaPast, times: Times) -> StoredReplica {
        let kinds = Loss::ALL.into_iter().flat_map(|loss| Proof::ALL.map(|proof| (loss, proof)));
        let losses = kinds.filter_map(|(loss, proof)| {
            let own = past.history.list(loss).filter(|span| span.proof == proof);
            let spans: Vec<_> = own.flat_map(|span| [span.from, span.until].map(|at| times.store(at))).collect();
            (!spans.is_empty()).then(|| StoredLosses {
                loss: loss.name().into(),
                proof: proof.name().into(),
                spans,
            })
        });
        let periods = past.work.iter().flat_map(|work| [Some((work.since, work.until)), work.former]).flatten();
        StoredReplica {
            replica: replica.into(),
            losses: losses.collect(),
            work: periods.flat_map(|(since, until)| [since, until].map(|at| times.store(at))).collect(),
            key: self.signatures.store_key(replica),
            idle_client: self.idle_clients.contains(replica),
            memory_kills: self.memory_kills.get(replica).into_iter().flatten().map(|at| at.0).collect(),
            pod: None,
        }
    }

    fn store_pod(&self, target: &TargetEntry, chain: &Chain, now: Mono) -> StoredPod {
        let (state, times) = (&target.state, Times { written_at: now });
        let breaches = state.list_breaches(now).map(|(rule, (since, lasted))| StoredBreach {
            rule: rule.name.clone(),
            since: times.store(since),
            lasted: lasted.cast_signed(),
        });
        StoredPod {
            uid: target.pod.uid.clone(),
            restarts: target.pod.restarts.cast_signed(),
            since: times.store(target.known_since),
            crashes: state.work.history.crashes.iter().map(|at| times.store(*at)).collect(),
            answered_at: target.answers.last.map(|at| times.store(at)),
            had_recent_block: had_recent_block(target, chain),
            has_worked: !is_never_healthy(self, target, now),
            works: target.only_suspected,
            saw_start: target.answers.saw_start,
            start_took: self.has_started_slowly(target).then(|| target.start.took.as_secs().cast_signed()),
            closed_at: target.answers.closed_at.map(|at| times.store(at)),
            head: state.latest_values.heads.store(times),
            breaches: breaches.collect(),
            counters: self.signatures.store_counters(target),
            ages: target.resumed_ages.store(&state.latest_values),
        }
    }

    fn resume(&mut self, history: &PolicyHistory, status: &NodeHealthPolicyStatus, now: Now) {
        let times = Times::of(Server(history.written_at), now);
        (self.watched_since, self.unwatched_since) = (times.load(history.watched_since), times.written_at);
        let settled = self.list_settled_replicas(history, status, now);
        for stored in history.replicas.iter().chain(&settled) {
            let replica = &stored.replica;
            self.signatures.resume_key(replica, stored.key.as_ref(), now.mono);
            self.idle_clients.extend(stored.idle_client.then(|| replica.clone()));
            if !stored.memory_kills.is_empty() {
                self.memory_kills
                    .insert(replica.clone(), stored.memory_kills.iter().copied().map(Server).collect());
            }
            let mut past = load_past(stored, times, now.mono);
            if let Some(pod) = stored.pod.as_ref().filter(|pod| self.targets.contains_key(&pod.uid)) {
                self.resume_pod(pod, past, times, now.mono);
            } else {
                let was_unreliable = past.is_unreliable(now.mono);
                past.end_pod(&self.policy, was_unreliable);
                self.between_pods.insert(replica.clone(), past);
            }
        }
        let mut pasts = std::mem::take(&mut self.between_pods);
        for target in self.targets.values_mut().filter(|target| target.state.work.history.resumed_at == Mono(0)) {
            if let Some(past) = pasts.remove(&*slot_of(&target.pod)) {
                self.history.health[target.slot] = past.work;
                target.state.work.history = past.begin_pod(target.first_seen, &target.state.work.history);
            }
        }
        self.between_pods = pasts;
    }

    /// The pods that the history leaves out because they were healthy. Nothing is assumed if there are more than were.
    fn list_settled_replicas(
        &self,
        history: &PolicyHistory,
        status: &NodeHealthPolicyStatus,
        now: Now,
    ) -> Vec<StoredReplica> {
        let written_at = Server(history.written_at).min(now.server);
        let listed: BTreeSet<_> = history.replicas.iter().filter_map(|of| Some(&of.pod.as_ref()?.uid)).collect();
        let longest = i64::try_from(self.time_of_settled_work().as_millis()).unwrap_or(i64::MAX);
        let describe = |target: &TargetEntry| {
            let started =
                target.pod.running_since.filter(|at| *at < written_at && !listed.contains(&target.pod.uid))?;
            let since = written_at.since(started).cast_signed().min(longest).min(history.watched_since);
            let pod = StoredPod {
                uid: target.pod.uid.clone(),
                restarts: target.pod.restarts.cast_signed(),
                since,
                answered_at: Some(0),
                had_recent_block: true,
                has_worked: true,
                works: true,
                ..StoredPod::default()
            };
            let replica = slot_of(&target.pod).into_owned();
            Some(StoredReplica { replica, work: vec![since, 0], pod: Some(pod), ..StoredReplica::default() })
        };
        let settled: Vec<_> = self.targets.values().filter_map(|target| describe(target)).collect();
        let is_of_these_pods = status.observed_generation == Some(self.policy.generation)
            && i32::try_from(settled.len()).is_ok_and(|count| count <= status.counts.healthy);
        if is_of_these_pods { settled } else { Vec::new() }
    }

    fn resume_pod(&mut self, stored: &StoredPod, past: ReplicaPast, times: Times, now: Mono) {
        let Some(target) = self.targets.get_mut(&stored.uid) else { return };
        let ReplicaPast { mut history, mut work, .. } = past;
        target.known_since = times.load(stored.since);
        history.pod_since = if history.spans().is_empty() { Mono(0) } else { target.known_since };
        history.crashes = stored.crashes.iter().map(|at| times.load(*at)).collect();
        let crashes = target.pod.restarts.saturating_sub(stored.restarts.unsigned_abs());
        history.note_crashes(crashes.min(self.policy.count_exits(&target.pod)), now);
        if crashes == 0 {
            target.answers.resume(
                stored.answered_at.map(|at| times.load(at)),
                stored.saw_start,
                &mut self.answers,
            );
            target.had_recent_block = stored.had_recent_block;
            target.answers.closed_at = stored.closed_at.map(|at| times.load(at));
            if let Some(head) = &stored.head {
                target.state.latest_values.heads = HeadHistory::load(head, times, now);
            }
            target.resumed_ages.load(&stored.ages, now.time_since(times.written_at));
            self.signatures.resume_counters(target, &stored.counters, now);
            // The time in which no process has watched counts as work: a restart too many costs less than a pod that stays down.
            if let Some(work) = work.as_mut().filter(|_| stored.works) {
                (work.until, target.only_suspected) = (now, true);
            }
        } else {
            target.answers.resume(None, true, &mut self.answers);
        }
        for StoredBreach { rule, since, lasted } in &stored.breaches {
            target.state.resume_breach(rule, times.load(*since), lasted.unsigned_abs());
        }
        target.has_worked_before = stored.has_worked;
        target.start.took = Duration::from_secs(stored.start_took.unwrap_or(0).unsigned_abs().min(86_400));
        target.healthy_at = work.map(|work| work.until).filter(|at| *at > target.known_since).unwrap_or_default();
        (target.state.work.history, self.history.health[target.slot]) = (history, work);
        target.note_missing_work(&self.policy, now);
    }

    /// What a pod that hangs cannot show again.
    fn resume_findings(&mut self, status: &NodeHealthPolicyStatus) {
        for listed in &status.targets {
            let Some(target) = self.targets.values_mut().find(|target| target.pod.name == listed.pod) else {
                continue;
            };
            let is_same_run = listed.since.as_ref().is_some_and(|since| {
                target.pod.running_since.is_some_and(|at| at <= Server(since.0.as_millisecond()))
            });
            if listed.cause == Cause::Key.name() && is_same_run {
                target.inherited_refusal.get_or_insert_with(|| listed.cause_message.clone());
            }
            if listed.stopped_sequencer {
                target.state.work.sequencing.is_active.get_or_insert(false);
            }
        }
    }
}

/// A head or a counter that has not moved still shows that a failure has lasted.
fn end_failures(replica: &mut StoredReplica) {
    let open = replica.losses.iter().filter(|losses| losses.proof == Proof::Unobserved.name());
    let open: Vec<_> = open.map(|losses| losses.loss.clone()).collect();
    replica.losses.retain(|losses| !open.contains(&losses.loss));
    if let Some(key) = &mut replica.key {
        (key.missed_blocks, key.missed_for) = (0, 0);
    }
    if let Some(pod) = &mut replica.pod {
        pod.breaches.clear();
    }
}

/// What a later release has added is left out.
fn load_past(stored: &StoredReplica, times: Times, now: Mono) -> ReplicaPast {
    let pairs = |all: &[i64]| -> Vec<_> {
        let pairs = all.as_chunks::<2>().0.iter().filter(|pair| pair[0] >= pair[1]);
        pairs.map(|pair| (times.load(pair[0]), times.load(pair[1]))).collect()
    };
    let spans = stored.losses.iter().filter_map(|StoredLosses { loss, proof, spans }| {
        let loss = Loss::ALL.into_iter().find(|known| known.name() == loss)?;
        let proof = Proof::ALL.into_iter().find(|known| known.name() == proof)?;
        Some(pairs(spans).into_iter().map(move |(from, until)| Span {
            loss,
            proof,
            from,
            until,
            observed_at: from,
        }))
    });
    let mut history = History::of_spans(spans.flatten().collect());
    history.resumed_at = now;
    let periods = pairs(&stored.work);
    let work =
        periods.first().map(|&(since, until)| WorkPeriods { since, until, former: periods.get(1).copied() });
    ReplicaPast { history, work, until: now }
}
