//! Which nodes are asked whether the keys of a policy sign, and what their answers mean for its validators.
//!
//! Any node of their namespace will do, so a validator is judged while its own RPC hangs. Nodes of other namespaces are not
//! asked: their owners could get a validator restarted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_resources::{
    Family,
    policy::{PortName, Role},
};

use super::{Fleet, Member, PolicyEntry, Scope, TargetKey, Touched};
use crate::{
    facts::GroupView,
    health::{Finding, HealthState, PAUSE, RECOVERY},
    keys::{Beat, LastVotes, LiveKeys, Signatures, Votes, spread},
    pod::PodView,
    policy::{Condition, EPOCH, Key, NetworkPlan, Policy, Source, SourceKind},
    replica::{Replica, roles::Signing},
    signal::{
        Fault, LastKnown, Mono, Now, Poll, Reported, Signal, Unknown, Value,
        metrics::{ATTESTATIONS, UNVERIFIED_KEYS},
    },
};

/// Commits rank after the policy's own sources: one that reads `last_signed_age` from a signer is preferred.
const AFTER_SOURCES: u8 = u8::MAX - 1;

/// Vote accounts and liveness rank before them, because those have only the validator's own view.
const BEFORE_SOURCES: u8 = 0;

/// After this time (milliseconds), a process knows why the former pod of a replica was restarted.
const FORMER_POD_SEEN_FOR: u64 = 120_000;

/// A node that is further behind (milliseconds) says nothing about the present.
const RECENT: u64 = 30_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observer<'a> {
    /// With the port and the path of its API.
    Own(&'a PodView, &'a PortName, &'a str),
    /// Its URL.
    Reference(&'a str),
}

/// Validators to ask about, and the nodes to ask in turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRequest<'a> {
    /// Addresses, identities, indices or public keys.
    pub keys: Vec<String>,
    pub nodes: Vec<Observer<'a>>,
}

/// The commit to read next, and a node that may have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitRequest<'a> {
    pub height: u64,
    pub node: Observer<'a>,
    /// Whether the node has reported that block. If not, an error is no failure of the node.
    pub has_block: bool,
}

/// For each key that was asked about, the milliseconds until each of its next proposals.
pub type Proposals = BTreeMap<String, Vec<u64>>;

impl Fleet {
    pub fn note_group(&mut self, key: &Key, group: Option<GroupView>, now: Mono) {
        if let Some(entry) = self.policies.get_mut(key) {
            entry.signatures.note_group(group, now);
        }
    }

    /// Whether the newest commits show the signatures of this pod (uid).
    pub fn is_signing(&self, uid: &str, now: Mono) -> bool {
        self.members_of(uid, Now::of(now)).any(|member| member.signed_at().is_some())
    }

    /// The commit that a policy needs now, with the nodes to ask in turn. Empty if none is due.
    pub fn commit_requests(&self, key: &Key, now: Mono) -> Vec<CommitRequest<'_>> {
        let scope = self.scope(key, Now::of(now)).filter(|scope| scope.policy.reads_commits());
        let due = scope.and_then(|of| Some((of, of.entry.signatures.find_urgency(of.block_time(), now)?)));
        let Some((scope, is_urgent)) = due else { return Vec::new() };
        let (signatures, spread, (highest, mut nodes)) =
            (&scope.entry.signatures, spread(scope.block_time()), scope.observers());
        nodes.retain(|(_, node)| !matches!(node, Observer::Own(pod, ..) if Some(&pod.uid) == signatures.find_failing_signer()));
        // A test network may start over.
        let next = Some(signatures.height()).filter(|height| *height <= highest + spread).unwrap_or(0) + 1;
        // The votes for the newest block are complete only in the next one.
        let due = nodes
            .into_iter()
            .filter(|(head, _)| head.abs_diff(highest) <= spread && (is_urgent || highest > next));
        let height = next.max(highest.saturating_sub(1));
        due.map(|(head, node)| CommitRequest { height, node, has_block: head >= height }).take(2).collect()
    }

    /// Stores a commit, and evaluates the health of the policy's validators.
    pub fn file_commit(&mut self, key: &Key, votes: &Votes, now: Mono) -> Touched {
        let Some(scope) = self.scope(key, Now::of(now)) else { return Touched::default() };
        let hung = scope.members().filter(|target| target.values.fault == Some(Fault::Hung));
        let hung = hung.filter_map(|target| scope.entry.signatures.key_of(&target).cloned()).collect();
        let (shared, block_time) = (scope.list_shared_keys(), scope.block_time());
        let noted = self
            .policies
            .get_mut(key)
            .and_then(|of| of.signatures.note_commit(votes, (&shared, hung), block_time, now));
        noted.map_or_default(|may_fail_over| {
            // A failover is due before the health of its target changes.
            let mut touched = self.report_signatures(key, now);
            touched.policies.extend(may_fail_over.then(|| key.clone()));
            touched
        })
    }

    pub fn vote_request(&self, key: &Key, now: Mono) -> Option<KeyRequest<'_>> {
        let scope = self.scope(key, Now::of(now)).filter(|scope| scope.policy.reads_vote_accounts())?;
        scope.key_request(scope.entry.signatures.keys.values().map(|key| key.address().into()).collect())
    }

    /// The same for vote accounts. `None` if they are no newer than the last.
    pub fn file_votes(&mut self, key: &Key, read: &LastVotes, now: Mono) -> Option<Touched> {
        let (shared, slot_time) =
            self.scope(key, Now::of(now)).map(|of| (of.list_shared_keys(), of.block_time()))?;
        self.policies.get_mut(key)?.signatures.note_vote_accounts(read, &shared, slot_time, now)?;
        Some(self.report_signatures(key, now))
    }

    pub fn liveness_request(&self, key: &Key, now: Mono) -> Option<KeyRequest<'_>> {
        let scope = self.scope(key, Now::of(now)).filter(|scope| scope.policy.reads_liveness())?;
        scope.key_request(scope.policy.declared_keys().cloned().collect())
    }

    /// The same for what beacon nodes have seen; see [`crate::keys::Liveness::note_answers`].
    pub fn file_liveness(&mut self, key: &Key, answers: &[(String, LiveKeys)], now: Mono) -> Touched {
        if let Some(entry) = self.policies.get_mut(key) {
            entry.liveness.note_answers(answers, &entry.targets, now);
        }
        self.report_signatures(key, now)
    }

    /// The pod (uid) of the active signer, its node, and the pause before the next request (milliseconds).
    pub fn pulse_request(&self, key: &Key) -> Option<(&str, Observer<'_>, u64)> {
        let scope = self.scope(key, Now::default())?;
        let (signer, (port, path)) =
            (scope.get(scope.entry.signatures.signer()?)?.replica, scope.policy.find_rpc()?);
        Some((
            &signer.uid,
            Observer::Own(&signer.pod, port, path),
            Signatures::find_pulse_pause(scope.block_time()),
        ))
    }

    pub fn file_pulse(&mut self, key: &Key, uid: &str, beat: Beat) -> Touched {
        let has_changed = self.policies.get_mut(key).is_some_and(|entry| entry.signatures.note_pulse(uid, beat));
        Touched { policies: has_changed.then(|| key.clone()).into_iter().collect(), ..Touched::default() }
    }

    /// See [`Signatures::awaits_first_miss`].
    pub fn awaits_first_miss(&self, key: &Key) -> bool {
        self.policies.get(key).is_some_and(|entry| entry.signatures.awaits_first_miss())
    }

    /// The nodes that know the validator set, and a height that they have.
    pub fn voting_power_request(&self, key: &Key, now: Mono) -> Option<(KeyRequest<'_>, u64)> {
        let scope = self
            .scope(key, Now::of(now))
            .filter(|of| of.policy.reads_commits() && of.entry.signatures.height() > 0)?;
        let keys = scope.members().filter_map(|target| scope.entry.signatures.key_of(&target).cloned());
        Some((scope.key_request(keys.collect())?, scope.entry.signatures.height()))
    }

    pub fn file_voting_powers(&mut self, key: &Key, powers: Vec<(String, u128)>) {
        if let Some(entry) = self.policies.get_mut(key) {
            entry.voting_powers = powers.into_iter().collect();
        }
    }

    /// Returns the policies whose restarts may wait for them.
    pub fn file_proposals(&mut self, key: &Key, proposals: Proposals, now: Mono) -> Touched {
        if let Some(entry) = self.policies.get_mut(key) {
            entry.proposals = Some((proposals, now));
        }
        let waiting = self.scope(key, Now::of(now)).into_iter().flat_map(Scope::with_needs);
        Touched { policies: waiting.map(|of| Key::of(of.policy)).collect(), ..Touched::default() }
    }

    /// A network of a relayer, and the nodes at which it is read: healthy ones of its namespace, and then the references.
    /// Validators are left alone, because older `CometBFT` lets consensus wait for a query.
    pub fn list_chain_nodes<'a>(
        &'a self,
        relayer: &'a Key,
        network: &str,
    ) -> Option<(&'a NetworkPlan, Vec<Observer<'a>>)> {
        let plan = &*self.networks.get(network)?.plan;
        if plan.family != Family::CometBFT || !plan.allowed_namespaces.contains(&relayer.namespace) {
            return None;
        }
        let mut nodes = Vec::new();
        for (_, entry) in self.in_namespace(&relayer.namespace) {
            let is_node = entry.policy.network == network && entry.policy.serves_clients();
            let Some((port, path)) = entry.policy.find_chain_api().filter(|_| is_node) else { continue };
            let healthy = entry.targets.values().filter(|of| of.health.kind == HealthState::Healthy);
            nodes.extend(healthy.map(|target| Observer::Own(&target.pod, port, path)));
        }
        nodes.extend(plan.references.iter().map(|reference| Observer::Reference(&reference.url)));
        Some((plan, nodes))
    }

    /// Learns from a poll which key a validator has, and whether it follows the chain.
    pub(super) fn note_validator_poll(
        &mut self,
        key: &TargetKey,
        source: &str,
        poll: &Poll,
        now: Mono,
    ) -> Option<()> {
        let block_time = self.scope(&key.policy, Now::of(now))?.block_time();
        let PolicyEntry { policy, targets, signatures, voting, .. } = self.policies.get_mut(&key.policy)?;
        let (name, kind) = (&targets.get(&key.uid)?.name, &policy.source(source)?.kind);
        match (kind, &poll.reported.address, self.networks.get(&policy.network)) {
            (SourceKind::Work { .. }, _, Some(network)) => {
                let chain = (network.chain.seen_from(&key.policy.namespace), network.plan.block_time);
                signatures.note_counters((policy, targets), &key.uid, poll, chain, now);
            }
            (SourceKind::CometBft { .. }, ..) => signatures.note_key(name, poll),
            (SourceKind::Solana { .. }, Some(identity), _) => signatures.note_identity(name, identity),
            _ => {}
        }
        if matches!(kind, SourceKind::CometBft { .. } | SourceKind::Solana { .. })
            || (policy.counts_work() && *voting == policy.rank(source))
        {
            signatures.note_head(name, poll, block_time, now);
        }
        self.report_age(&key.policy, &key.uid, now)
    }

    /// Gives a validator the signal `duties_lost`.
    pub(super) fn note_duties(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono) -> Option<()> {
        let member = self.member(&key.policy, &key.uid, Now::of(now))?;
        let rank =
            member.values.rank_of(Signal::Signing).filter(|owner| member.policy().rank(source) == Some(*owner))?;
        let is_intended = member.may_have_no_duties();
        let PolicyEntry { policy, targets, expected_duties, .. } = self.policies.get_mut(&key.policy)?;
        let (target, source) = (Arc::make_mut(targets.get_mut(&key.uid)?), policy.source(source)?);
        // A Solana validator changes its identity for maintenance, and is judged by the votes of the former one meanwhile.
        let address =
            poll.reported.address.as_deref().filter(|_| matches!(source.kind, SourceKind::CometBft { .. }));
        let replica = &target.name;
        let is_lost = match poll.whole(Signal::Signing) {
            _ if is_intended => {
                expected_duties.forget(replica);
                Some(false)
            }
            Some(0) if policy.counts_attestations() && awaits_duties(target, poll, now) => None,
            Some(0) if policy.counts_work() && !knows_the_active_set(target, now) => None,
            Some(signs) => Some(expected_duties.note(replica, (signs > 0).then_some(address.unwrap_or_default()))),
            // No hang and no sync brings a key back.
            None => expected_duties.are_lost(replica).then_some(true),
        };
        let values =
            vec![(Signal::DutiesLost, is_lost.map(|lost| Value::Whole(lost.into())).ok_or(Unknown::Unsupported))];
        target.values.file(&Poll { values, reported: Reported::default(), ..*poll }, rank, source.stale_after());
        Some(())
    }

    /// Evaluates the health of a policy's validators after news of their keys.
    fn report_signatures(&mut self, key: &Key, now: Mono) -> Touched {
        let mut touched = Touched::default();
        for (_, uid) in self.pods_of(key) {
            self.report_age(key, &uid, now);
            self.evaluate(key, &uid, now, &mut touched);
        }
        touched
    }

    /// Gives a validator its `last_signed_age`. Without duties or answers it has none, and is judged by its own sources.
    fn report_age(&mut self, key: &Key, uid: &str, now: Mono) -> Option<()> {
        let member = self.member(key, uid, Now::of(now))?;
        let (block_time, (is_idle_client, owes_attestation)) =
            (member.scope.block_time(), member.judge_attestations());
        let PolicyEntry { policy, targets, signatures, liveness, .. } = self.policies.get_mut(key)?;
        let target = Arc::make_mut(targets.get_mut(uid)?);
        let signing = signatures.find_work(target, block_time, now);
        let doubt = signing.doubt.or_else(|| liveness.find_doubt(target, block_time, now));
        target.past.is_idle_client = is_idle_client;
        target.role.note_signing(Signing { doubt, owes_attestation, ..signing });
        target.note_missing_work(policy, now);
        let (age, rank) = if policy.reads_commits() || policy.counts_work() {
            (signatures.age(target, block_time, now), AFTER_SOURCES)
        } else if policy.reads_vote_accounts() {
            (signatures.age(target, block_time, now), BEFORE_SOURCES)
        } else if policy.reads_liveness() {
            // The counter of a client with many keys shows a stop epochs before a beacon node does.
            let has_many_keys = target.waits.of("preset/unsigned").is_some();
            (liveness.age(target, block_time, now).filter(|_| !has_many_keys), BEFORE_SOURCES)
        } else if target.values.rank_of(Signal::LastSignedAge) == Some(BEFORE_SOURCES) {
            // The policy was edited.
            (None, BEFORE_SOURCES)
        } else {
            return None;
        };
        let values = vec![(Signal::LastSignedAge, age.map(Value::of_millis).ok_or(Unknown::Unsupported))];
        let stale_after = policy.sources.iter().map(Source::stale_after).max().unwrap_or(0);
        // A breach begins with its request. The time that it took to rule out chance must not delay the repair.
        let late_by = signatures.find_belated_age(target, now).map_or(0, |age| time_in_breach(policy, age));
        let asked_at = Mono(now.0.saturating_sub(late_by));
        target.values.file(&Poll { asked_at, observed_at: now, values, ..Poll::default() }, rank, stale_after);
        Some(())
    }
}

impl<'a> Scope<'a> {
    /// The highest head, and the nodes with theirs: own nodes before references, and validators last of the own.
    fn observers(self) -> (u64, Vec<(u64, Observer<'a>)>) {
        let Some(network) = self.network() else { return (0, Vec::new()) };
        let (chain, now) = (network.chain.seen_from(&self.policy.id.namespace), self.now.mono);
        let observe = |node: Member<'a>| {
            let (port, path) = node.policy().find_chain_api()?;
            // The clock of Solana falls behind for as long as its slots are slow, so only the head shows a recent block.
            let keeps_rising = node.policy().family == Family::Solana
                && node.current(Signal::Syncing, now) == Some(0)
                && node.values.last_rise(Signal::Head).is_some_and(|at| now.since(at) <= PAUSE);
            let follows =
                !node.health.quarantined() && (chain.had_recent_block(&node.membership.voter) || keeps_rising);
            Some((
                node.current(Signal::Head, now).filter(|_| follows)?,
                Observer::Own(&node.replica.pod, port, path),
            ))
        };
        let mut policies: Vec<_> = self.neighbours().collect();
        policies.sort_by_key(|other| other.policy.role == Role::Validator);
        let mut nodes: Vec<_> = policies.into_iter().flat_map(Scope::members).filter_map(observe).collect();
        // Among two votes, that of a stalled validator holds the head.
        let stalled = self.members().filter(|target| target.health.breaches(Signal::Head));
        let of_others =
            stalled.filter_map(|target| chain.view_without_blocks(&target.membership.voter, now).reference);
        // References are left out: one that claims a far higher head must not displace the own nodes.
        let highest =
            nodes.iter().map(|(head, _)| *head).chain(of_others.chain(chain.head()).map(|head| head.height)).max();
        for (name, head) in chain.references() {
            let reference = network.plan.references.iter().find(|reference| reference.name == name);
            nodes.extend(
                head.ok().zip(reference).map(|(head, reference)| (head, Observer::Reference(&reference.url))),
            );
        }
        (highest.unwrap_or(0), nodes)
    }

    /// Unlike a commit, these answers are the view of one node, so the validators themselves are asked last.
    pub(crate) fn key_request(self, keys: Vec<String>) -> Option<KeyRequest<'a>> {
        keys.first()?;
        let ((highest, mut nodes), most_behind) = (self.observers(), 2 + RECENT / self.block_time().max(1));
        nodes.retain(|(head, _)| head.abs_diff(highest) <= most_behind);
        nodes.sort_by_key(|(_, node)| matches!(node, Observer::Own(pod, ..) if self.get(&pod.uid).is_some()));
        Some(KeyRequest { keys, nodes: nodes.into_iter().map(|(_, node)| node).take(3).collect() })
    }

    /// How many pods could be asked about its validators, these among them.
    pub fn count_observers(self) -> usize {
        self.neighbours().filter(|of| of.policy.find_chain_api().is_some()).map(|of| of.members().len()).sum()
    }

    /// The keys that several replicas of this namespace and network have.
    fn list_shared_keys(self) -> BTreeSet<String> {
        let mut replicas = BTreeMap::<&str, BTreeSet<&str>>::new();
        for (replica, key) in self.neighbours().flat_map(|other| &other.entry.signatures.keys) {
            replicas.entry(key.address()).or_default().insert(replica);
        }
        replicas
            .into_iter()
            .filter(|(_, replicas)| replicas.len() > 1)
            .map(|(address, _)| address.into())
            .collect()
    }
}

impl Member<'_> {
    /// While its key signs: a time after which it has.
    pub(crate) fn signed_at(self) -> Option<Mono> {
        self.scope.entry.signatures.signed_at(&self, self.scope.block_time(), self.now())
    }

    /// Whether it signs in spite of what is wrong with `failing`: itself, or a pod that it needs.
    pub(crate) fn still_signs(self, failing: &Replica) -> bool {
        use Signal::{BeaconNodes, ExecutionOffline, Head, HeadLag, LastSignedAge, Reachable, SignerAnswers};
        let signed_at = self.signed_at().or_else(|| self.scope.entry.liveness.signed_at(&self, self.now()));
        // A signature from before such a fault proves nothing.
        let may_stop_it = |of: &&Finding| {
            matches!(
                of.signal,
                Some(Reachable | Head | HeadLag | LastSignedAge | BeaconNodes | ExecutionOffline | SignerAnswers)
            )
        };
        signed_at
            .is_some_and(|at| failing.health.firing().filter(may_stop_it).all(|finding| finding.breach_since < at))
    }

    /// See [`Replica::has_worked_and_died`].
    pub(crate) fn is_dead(self) -> bool {
        self.has_worked_and_died(self.policy(), self.scope.entry.signatures.find_last_signature(&self), self.now())
    }

    /// Whether its pod has not been seen healthy once, or has not done any work.
    pub(crate) fn is_never_healthy(self) -> bool {
        !self.has_worked_before
            && (self.past.work.is_none_or(|work| work.until <= self.known_since)
                || self.awaits_first_block(self.policy())
                || self.awaits_first_attestation()
                || self.scope.entry.signatures.awaits_first_rise(&self))
    }

    /// A new Ethereum validator client is healthy for two epochs although it does nothing.
    pub(crate) fn awaits_first_attestation(self) -> bool {
        let (entry, count) = (self.scope.entry, self.last(ATTESTATIONS));
        let by_counters =
            || count == Some(0) && (self.may_get_duties(self.now()) || self.last(Signal::Signing) != Some(0));
        // A beacon node shows an attestation up to two epochs late, so its own count is believed. Only a client that had stopped
        // attesting may count false ones.
        let is_believed = count > Some(0)
            && (self.has_worked_before || self.first_seen.since(entry.since) > FORMER_POD_SEEN_FOR)
            && !self.past.is_idle_client;
        entry.policy.counts_attestations()
            && !is_believed
            && entry.liveness.awaits_first(&self, self.now()).unwrap_or_else(by_counters)
    }

    /// Whether a client has stopped attesting, and whether it still owes an attestation after its restart although it has duties.
    fn judge_attestations(self) -> (bool, bool) {
        let has_stopped = self.policy().counts_attestations() && self.health.breaches(Signal::LastSignedAge);
        let duties = self.values.last_known(Signal::Signing).next().filter(|_| !self.pod.terminating);
        let is_excused = |duties: LastKnown| {
            let waits_for_doppelgangers = duties.micros == 0 && duties.until.since(duties.since) >= EPOCH;
            waits_for_doppelgangers || !self.awaits_first_attestation()
        };
        let stays_idle = self.past.is_idle_client && !duties.is_some_and(is_excused);
        (has_stopped || stays_idle, !has_stopped && stays_idle && duties.is_some_and(|duties| duties.micros != 0))
    }

    /// Whether its owner has said so, a failover group decides who signs, or another replica has its key.
    fn may_have_no_duties(self) -> bool {
        let has = |holder: Member<'_>, key| holder.scope.entry.signatures.address_of(&holder) == Some(key);
        let lost_key =
            self.scope.entry.expected_duties.key_of(&self.name).filter(|key| !key.is_empty() && !has(self, *key));
        let mut others = self.scope.neighbours().flat_map(Scope::members).filter(|other| other.uid != self.uid);
        self.pod.details.expects_no_duties
            || self.policy().escalation.failover.is_some()
            || self.is_in_group()
            || lost_key.is_some_and(|key| others.any(|holder| has(holder, key)))
    }
}

/// For how long (milliseconds) this `last_signed_age` has been above the limits of the policy's rules.
fn time_in_breach(policy: &Policy, age: u64) -> u64 {
    let limits = policy.rules.iter().filter_map(|rule| match (rule.signal, rule.condition) {
        (Signal::LastSignedAge, Condition::Above(micros)) => Some(micros.unsigned_abs() / 1000),
        _ => None,
    });
    age.saturating_sub(limits.max().unwrap_or(age))
}

/// Some nodes learn of their duties a while after their start, and forget them during a sync.
fn knows_the_active_set(target: &Replica, now: Mono) -> bool {
    let values = &target.values;
    target.answers.first.is_some_and(|first| now.since(first) >= RECOVERY)
        && values.read(Signal::Syncing, now).whole() != Some(1)
        && values.heads.was_near_the_head() != Some(false)
}

/// A validator client has no duties while it waits for doppelgangers, or lacks a beacon node.
fn awaits_duties(target: &Replica, poll: &Poll, now: Mono) -> bool {
    let is_positive = |signal| Some(poll.value(signal)?.as_ref().ok()?.micros()? > 0);
    target.membership.need_fails
        || is_positive(Signal::BeaconNodes) == Some(false)
        || is_positive(UNVERIFIED_KEYS) == Some(true)
        || (target.may_get_duties(now) && is_positive(ATTESTATIONS) != Some(true))
}
