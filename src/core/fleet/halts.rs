//! Whether the chain stands because a pod of its owner does: the sequencer, or validators with a third of the voting power.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::policy::Role;

use super::{Fleet, KeyRequest, NetworkEntry, PolicyEntry, Replica};
use crate::{
    chain::Motion,
    health::PAUSE,
    health::RECOVERY,
    policy::Key,
    signal::{Mono, Signal, slow_block},
    snapshot::OwnHalt,
};

/// By the address of each validator of a `CometBFT` chain.
pub(super) type VotingPowers = BTreeMap<String, u128>;

#[derive(Debug)]
pub(super) struct KnownHalt {
    pub since: Mono,
    /// That of the pods.
    pub namespace: String,
    pub halt: OwnHalt,
    confirmed_at: Mono,
}

impl Fleet {
    /// A replica stays the cause while its pod is being replaced.
    pub(super) fn follow_own_halts(&mut self, now: Mono, touched: &mut super::Touched) {
        let find = |network: &NetworkEntry| {
            let mut namespaces = network.plan.allowed_namespaces.iter();
            namespaces.find_map(|namespace| self.find_own_halt(network, namespace, now))
        };
        let found: Vec<_> = self.networks.values().map(find).collect();
        for ((name, network), found) in self.networks.iter_mut().zip(found) {
            let before = network.own_halt.take();
            touched.networks.extend((before.is_some() != found.is_some()).then(|| name.clone()));
            let lasts = |known: &KnownHalt| {
                let chain = network.chain.seen_from(&known.namespace);
                now.since(known.confirmed_at) < PAUSE
                    && (chain.motion(now.since(known.since), now) != Motion::Moves
                        || chain.stalled_since(now).is_some())
            };
            network.own_halt = found.or(before.filter(lasts));
        }
    }

    /// The nodes that know the validator set, and a height that they have.
    pub fn voting_power_request(&self, key: &Key, now: Mono) -> Option<(KeyRequest<'_>, u64)> {
        let entry = self
            .policies
            .get(key)
            .filter(|entry| entry.policy.reads_commits() && entry.signatures.height() > 0)?;
        let keys = entry.targets.values().filter_map(|target| entry.signatures.key_of(target).cloned());
        Some((self.key_request(entry, keys.collect(), now)?, entry.signatures.height()))
    }

    pub fn file_voting_powers(&mut self, key: &Key, powers: Vec<(String, u128)>) {
        if let Some(entry) = self.policies.get_mut(key) {
            entry.voting_powers = powers.into_iter().collect();
        }
    }

    /// Takes over the last head of an earlier process, since when it had that, and whether it has reported a halt.
    pub fn resume_head(&mut self, network: &str, (height, since): (u64, Mono), is_halt: bool) {
        if let Some(network) = self.networks.get_mut(network) {
            network.chain.resume_head((height, since), is_halt);
        }
    }

    /// Whether the chain cannot go on while this target is as it is.
    pub(super) fn halts_the_chain(&self, entry: &PolicyEntry, target: &Replica, now: Mono) -> bool {
        if target.is_sequencer() {
            return self.leads_the_rollup(entry, target);
        }
        if entry.voting_powers.is_empty() || !entry.is_absent(target, now) {
            return false;
        }
        let absent = self.neighbours(entry).flat_map(|(_, other)| {
            let absent = other.targets.values().filter(move |validator| other.is_absent(validator, now));
            absent.filter_map(|validator| other.find_key(validator))
        });
        let power: u128 =
            absent.collect::<BTreeSet<_>>().into_iter().filter_map(|key| entry.voting_powers.get(key)).sum();
        entry.find_key(target).is_some() && 3 * power >= entry.voting_powers.values().sum()
    }

    /// Since when the chain has stood because of own pods, and which these are. That is known sooner than another halt.
    fn find_own_halt(&self, known: &NetworkEntry, namespace: &str, now: Mono) -> Option<KnownHalt> {
        let chain = known.chain.seen_from(namespace);
        let has_say = |entry: &&PolicyEntry| {
            entry.policy.network == known.plan.name
                && (entry.policy.role == Role::Validator || crate::policy::reads_op_node(&entry.policy.sources))
        };
        let entries: Vec<_> = self.in_namespace(namespace).map(|(_, entry)| entry).filter(has_say).collect();
        let sequencers =
            entries.iter().flat_map(|entry| entry.targets.values()).filter(|target| target.is_sequencer());
        let pause = sequencers.map(|target| target.sequencing.longest_pause(known.plan.block_time)).max();
        let since = match chain.motion(pause.unwrap_or(slow_block(known.plan.block_time)), now) {
            Motion::Stands { since } => since,
            Motion::Moves | Motion::Unknown => chain.stalled_since(now)?,
        };

        let targets = entries.iter().flat_map(|entry| {
            entry.targets.values().filter(move |target| self.halts_the_chain(entry, target, now))
        });
        // One that has failed during a halt is not its cause.
        let was_there = |target: &Replica| target.known_since < since && target.healthy_at.since(since) > RECOVERY;
        let targets: Vec<_> = targets.filter(|target| target.is_sequencer() || !was_there(target)).collect();
        let is_sequencer = targets.first()?.is_sequencer();
        let is_stopped = targets.iter().any(|target| target.sequencing.is_stopped());
        let pods: BTreeSet<_> =
            targets.iter().map(|target| format!("{}/{}", target.pod.namespace, target.pod.name)).collect();
        let failing_need = entries.into_iter().find_map(|entry| {
            let target = targets.iter().find_map(|target| entry.targets.get(&target.pod.uid))?;
            self.describe_failing_need(entry, target, now)
        });
        let halt = OwnHalt { pods: pods.into_iter().collect(), is_sequencer, is_stopped, failing_need };
        Some(KnownHalt { since, namespace: namespace.into(), halt, confirmed_at: now })
    }
}

impl PolicyEntry {
    fn find_key(&self, validator: &Replica) -> Option<&str> {
        self.signatures
            .key_of(validator)
            .map(String::as_str)
            .or_else(|| self.expected_duties.key_of(&validator.name.as_str()))
    }

    /// Whether a validator does not answer, lacks its key, or has only just started again. A silence in which it has gone on
    /// signing up to the last block has not stopped the chain.
    fn is_absent(&self, validator: &Replica, now: Mono) -> bool {
        let (signed_at, answers) = (self.signatures.signed_to_the_last(validator), &validator.answers);
        // After a time of rare answers it may have hung for good.
        let has_stopped = signed_at <= answers.last && answers.last.is_some_and(|at| now.since(at) >= PAUSE);
        answers.first.is_none_or(|first| now.since(first) < PAUSE)
            || validator.health.critical().any(|finding| match finding.signal {
                Some(Signal::Reachable) => has_stopped || signed_at <= Some(finding.breach_since),
                signal => signal == Some(Signal::DutiesLost),
            })
    }
}
