//! PURE. Stores the replicas and the outages of a policy in its status, and loads them in the next process: once, and only here.

mod migrate;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use mainstay_resources::{
    policy::{LatePacket, NodeHealthPolicyStatus, PolicyState, Role},
    reported::Cause,
};
use serde::{Deserialize, Serialize};

use crate::{
    fleet::{Fleet, Member, PolicyEntry, Scope},
    health::HealthState,
    incident::Outages,
    keys::KeyRecord,
    policy::Key,
    replica::{CONFIRMED_AFTER, LONGEST_GAP, REMEMBERED_FOR, Replica, RestartFacts},
    signal::{Mono, Now, Server, Signal},
};

const VERSION: i32 = 1;
/// In the status of a policy. Its outages need less than the bytes of its replicas.
const MOST_REPLICAS: usize = 256;
const MOST_BYTES_OF_REPLICAS: usize = 256 << 10;
/// Failures that add up, or that an earlier process has seen, are written this often until they call for a step.
const WHILE_WAITING: Duration = Duration::from_secs(10);
/// Any other running wait was written at most this long before its process ended.
const WRITTEN_WITHIN: Duration = Duration::from_secs(30);

/// All that the next process gets to know of a policy.
#[serde_with::skip_serializing_none]
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct State {
    /// That of the policy. Its ports may have changed with another.
    generation: i64,
    watched_since: Mono,
    /// Whether any pod has answered.
    has_answered: bool,
    /// Those with something to remember, and how many others were healthy.
    replicas: Vec<Replica>,
    settled: usize,
    /// By replica.
    keys: BTreeMap<String, KeyRecord>,
    /// The last height after which the network needed unusually long for a block.
    slow_block_after: Option<u64>,
    late_packet: Option<LatePacket>,
    /// Only the leader has them.
    pub outages: Outages,
    #[serde(skip)]
    written_at: Mono,
}

impl State {
    /// `None` if this version cannot read it.
    pub fn read(stored: &PolicyState, now: Now) -> Option<Self> {
        // Times from before this process's clock began would all be the same.
        let written_at = now.mono_at(Server(stored.written_at)).max(Mono(now.mono.0 / 2));
        let state: Self = written_at.as_origin(|| serde_json::from_str(&stored.data)).ok()?;
        (stored.version == VERSION).then_some(Self { written_at, ..state })
    }

    pub fn write(&self, now: Now) -> PolicyState {
        let data = now.mono.as_origin(|| serde_json::to_string(self)).unwrap_or_default();
        PolicyState { version: VERSION, written_at: now.server.0, data }
    }

    /// Whether the next process would lack more than some time with `known`. What has only been forgotten is not worth a write.
    pub fn has_news(&self, known: &Self) -> bool {
        fn outline(state: &State) -> BTreeSet<impl Ord> {
            let facts = state.replicas.iter().map(|of| {
                let (past, key) = (&of.past, state.keys.get(&of.name).map(KeyRecord::address));
                (
                    &of.name,
                    &of.uid,
                    of.restarts,
                    of.has_worked_before,
                    key,
                    past.is_idle_client,
                    &past.memory_kills,
                )
            });
            facts.collect()
        }
        !self.outages.is_like(&known.outages) || !outline(self).is_subset(&outline(known))
    }
}

impl Fleet {
    /// Takes over what earlier processes have stored. Call it after each sync.
    pub fn resume_policy(&mut self, key: &Key, status: &NodeHealthPolicyStatus, now: Now) {
        self.restore_signers(key, &status.signers);
        self.update_records(key, &status.replicas, now);
        let Some(entry) = self.policies.get_mut(key) else { return };
        entry.expected_duties.restore(&status.expected_duties);
        if std::mem::replace(&mut entry.is_resumed, true) {
            return;
        }
        let Some(state) = entry.read_state(status, now) else { return };
        let (policy, network) = (&entry.policy, self.networks.get_mut(&entry.policy.network));
        // Where signatures are judged, a stall may be one of signing, which says nothing about the chain.
        let judges_signatures = policy.rules.iter().any(|rule| rule.signal == Signal::LastSignedAge);
        let has_stalled_node = state.outages.all().any(|(_, outage)| outage.diagnosis.cause == Cause::Stalled)
            && (policy.serves_clients() || (policy.votes() && !judges_signatures));
        let slow_block_after = state.slow_block_after.filter(|_| policy.votes());
        if let Some(network) = network.filter(|_| has_stalled_node || slow_block_after.is_some()) {
            let chain = network.chain.resume_in(&key.namespace);
            slow_block_after.inspect(|height| chain.resume_slow_block(*height));
            if has_stalled_node {
                chain.resume_stall_of_a_node();
            }
        }
        entry.resume(state, now);
    }

    /// For a process that has just become the leader.
    pub fn resume_outages(&self, key: &Key, status: &NodeHealthPolicyStatus, now: Now) -> Option<Outages> {
        let state = self.policies.get(key)?.read_state(status, now)?;
        Some(state.outages.resume(&state.replicas, now.mono.time_since(state.written_at), now.mono))
    }

    /// Whether a new process waits for its first polls, before it says anything else than the one before it did.
    pub fn is_resuming(&self, key: &Key, now: Mono) -> bool {
        self.policies.get(key).into_iter().flat_map(|entry| entry.targets.values()).any(|target| {
            target.health.kind == HealthState::Unknown
                && target.resumed_at > Mono(0)
                && now < target.resumed_at.after(CONFIRMED_AFTER)
        })
    }

    /// How often the state of a policy has to be written although no health changes, if it has to.
    pub fn find_interval_of_state(&self, key: &Key, now: Mono) -> Option<Duration> {
        let mut targets = self.policies.get(key)?.targets.values();
        targets
            .any(|target| target.has_failures_that_add_up(now) || target.has_resumed_wait())
            .then_some(WHILE_WAITING)
    }

    /// Without the outages.
    pub fn find_state(&self, key: &Key, now: Mono) -> Option<State> {
        let scope @ Scope { entry, policy, .. } = self.scope(key, Now::of(now))?;
        let chain = &scope.network()?.chain;
        let is_unsettled = |target: &Member<'_>| {
            matches!(policy.role, Role::Validator | Role::Signer)
                || target.has_unsettled_past(policy, entry.time_of_settled_work(), now)
                || has_started_slowly(*target)
                || target.is_never_healthy()
        };
        let mut targets: Vec<_> = scope.members().filter(is_unsettled).collect();
        let settled = entry.targets.len() - targets.len();
        // Of two pods of one replica, the newer one counts.
        targets.sort_by_key(|of| (of.is_healthy(), of.pod.terminating, &of.replica.pod.name));
        let with_pods = targets.into_iter().map(|target| {
            let mut stored = target.interrupt(policy, now);
            (stored.had_recent_block, stored.has_worked_before) =
                (target.had_recent_block(), !target.is_never_healthy());
            stored
        });
        let without = entry.between_pods.iter().map(|(name, (past, _))| Replica::without_pod(name, past));
        let (mut names, mut bytes) = (BTreeSet::new(), 0);
        let replicas =
            with_pods.chain(without).filter(|stored| names.insert(stored.name.clone())).take_while(|stored| {
                bytes += now.as_origin(|| serde_json::to_vec(stored)).map_or(0, |json| json.len());
                bytes <= MOST_BYTES_OF_REPLICAS
            });
        let replicas: Vec<_> = replicas.take(MOST_REPLICAS).collect();
        let keys =
            replicas.iter().filter_map(|of| Some((of.name.clone(), entry.signatures.keys.get(&of.name)?.clone())));
        Some(State {
            generation: policy.generation,
            watched_since: entry.watched_since,
            has_answered: scope.any_answered(),
            keys: keys.collect(),
            replicas,
            settled,
            slow_block_after: chain.seen_from(&key.namespace).paused_at(),
            late_packet: entry.late_packet.clone(),
            ..State::default()
        })
    }

    /// `None` until the stored state of the policy has been read.
    pub fn late_packet(&mut self, key: &Key) -> Option<&mut Option<LatePacket>> {
        self.policies.get_mut(key).filter(|entry| entry.is_resumed).map(|entry| &mut entry.late_packet)
    }
}

impl PolicyEntry {
    fn read_state(&self, status: &NodeHealthPolicyStatus, now: Now) -> Option<State> {
        let pods: Vec<_> = self.targets.values().map(|target| &*target.pod).collect();
        State::read(&status.state.clone().or_else(|| migrate::migrate(status, &pods, now))?, now)
    }

    /// A replica that is left out is taken to have worked for this long, or since its container started.
    fn time_of_settled_work(&self) -> Duration {
        Duration::from_millis(self.policy.limits.new_incident_after).max(REMEMBERED_FOR)
    }

    fn resume(&mut self, state: State, now: Now) {
        let (gap, is_same_policy) =
            (now.mono.time_since(state.written_at), state.generation == self.policy.generation);
        let settled = self.list_settled_replicas(&state, now).filter(|_| is_same_policy).unwrap_or_default();
        (self.watched_since, self.unwatched_since, self.late_packet) =
            (state.watched_since, state.written_at, state.late_packet);
        self.answers.ever |= state.has_answered && is_same_policy;
        let keys = state.keys.into_iter().map(|(replica, key)| (replica, key.resume(gap > LONGEST_GAP, now.mono)));
        self.signatures.keys.extend(keys);
        for mut stored in state.replicas.into_iter().chain(settled) {
            // After a long gap, only a head or a counter that has not moved shows that a failure has lasted.
            stored
                .past
                .meters
                .retain(|(_, meter)| gap <= LONGEST_GAP + WRITTEN_WITHIN || meter.gap_since().is_none());
            stored.answers.last.take_if(|_| !is_same_policy);
            match self.targets.get_mut(&stored.uid) {
                Some(target) => {
                    Arc::make_mut(target).resume(stored, &self.policy, &mut self.answers, gap, now.mono);
                }
                None => drop(self.between_pods.insert(stored.name, (stored.past, state.written_at))),
            }
        }
        for target in self.targets.values_mut().filter(|target| target.resumed_at == Mono(0)) {
            if let Some((past, ended_at)) = self.between_pods.remove(&target.name) {
                Arc::make_mut(target).follow(past, &self.policy, ended_at);
            }
        }
    }

    /// The pods that were left out because they were healthy. `None` if there are more than were.
    fn list_settled_replicas(&self, state: &State, now: Now) -> Option<Vec<Replica>> {
        let listed: BTreeSet<_> = state.replicas.iter().map(|of| &of.uid).collect();
        let earliest = state.written_at.before(self.time_of_settled_work()).max(state.watched_since);
        let settled = self.targets.values().filter(|target| !listed.contains(&target.uid)).filter_map(|target| {
            let started = Some(now.mono_at(target.pod.running_since?)).filter(|at| *at < state.written_at)?;
            Some(Replica::of_settled_work(&target.pod, started.max(earliest), state.written_at))
        });
        Some(settled.collect::<Vec<_>>()).filter(|settled| settled.len() <= state.settled)
    }
}

/// Whether its start was slow enough to make its wait longer.
fn has_started_slowly(target: Member<'_>) -> bool {
    !target.start.took.is_zero() && {
        let facts = target.describe_restart();
        facts.find_wait() != RestartFacts { start: Duration::ZERO, ..facts }.find_wait()
    }
}
