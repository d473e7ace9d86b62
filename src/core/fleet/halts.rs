//! Why a chain stands or has paused, and what that means for a pod.
//!
//! It may stand because a pod of its owner does: the sequencer, or validators with a third of the voting power. Otherwise the time
//! counts against no pod. A block that is slow for the whole network may silence a node for as long as it executes that block, and
//! a restart would begin it again.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use mainstay_resources::{Family, policy::Role};

use super::{Fleet, Member, NetworkEntry, Partners, PolicyEntry, Scope, Touched};
use crate::{
    chain::{Chain, Motion},
    facts::{Blocked, OwnHalt},
    health::{PAUSE, RECOVERY},
    policy::{Key, reads_op_node},
    replica::{Replica, WORKS_WITHIN},
    signal::{Fault, Mono, Now, Signal, slow_block},
};

#[derive(Debug)]
pub(crate) struct KnownHalt {
    pub since: Mono,
    /// That of the pods.
    pub namespace: String,
    pub halt: OwnHalt,
    confirmed_at: Mono,
}

/// A slow machine may need this many times as long for a block as the network did.
const SLOWER_BY: u64 = 4;

/// What has been seen of the pauses of a policy's chain.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pauses {
    last: Option<Pause>,
    /// The highest head of the references when one last answered, and that time.
    references: Option<(u64, Mono)>,
    /// When that head was new.
    references_rose_at: Mono,
    /// When the network last had no head although it had had one.
    headless_at: Mono,
}

#[derive(Clone, Copy, Debug)]
struct Pause {
    height: u64,
    since: Mono,
    until: Mono,
    /// Whether the chain stood for lack of the owner's validators, so that no block was slow.
    is_own: bool,
}

impl Pauses {
    fn follow(&mut self, network: &NetworkEntry, namespace: &str, now: Mono) {
        let chain = network.chain.shown_to(namespace);
        let span = slow_block(chain.block_time());
        let highest = chain.references().filter_map(|(_, head)| head.ok()).max();
        if highest > self.references.map(|(height, _)| height) {
            self.references_rose_at = now;
        }
        if let Some(head) = highest
            && let Some((height, since)) = self.references.replace((head, now))
            && now.since(since)
                >= span.saturating_add(head.saturating_sub(height).saturating_mul(2 * chain.block_time()))
        {
            // The references were silent, and the chain has hardly moved meanwhile.
            self.last = Some(Pause { height, since, until: now, is_own: false });
        }
        match (chain.head(), chain.motion(span, now)) {
            (None, _) if chain.last_head().is_some() => self.headless_at = now,
            // The own nodes stand, and the chain does not.
            _ if chain.are_peers_ahead() => {}
            // A node that returns with an old block shows nothing of the time before.
            (Some(head), Motion::Stands { since }) if now.since(self.headless_at) >= span => {
                let was_own = self.last.is_some_and(|last| last.is_own && last.until >= since);
                let is_own = was_own || network.own_halt.is_some();
                self.last = Some(Pause { height: head.height, since, until: now, is_own });
            }
            _ => {}
        }
    }

    /// Whether the references had their last block when the target last answered, and show none since. One that stood before
    /// says nothing of the chain.
    fn are_all_silent(&self, chain: &Chain, target: &Replica, answered_at: Mono) -> bool {
        let chain = chain.shown_to(&target.pod.namespace);
        let span = slow_block(chain.block_time());
        let is_together = match self.references {
            Some(_) => self.references_rose_at.0.abs_diff(answered_at.0) < span,
            // Both fell silent before this process began.
            None => target.answers.first.is_none(),
        };
        is_together && chain.head().is_none() && chain.references().next().is_some()
    }
}

impl Fleet {
    /// A replica stays the cause while its pod is being replaced.
    pub(super) fn follow_own_halts(&mut self, now: Mono, touched: &mut Touched) {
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

    pub(super) fn follow_pauses(&mut self, now: Mono) {
        self.pauses.retain(|key, _| self.policies.contains_key(key));
        for (key, entry) in &self.policies {
            let Some(network) = self.networks.get(&entry.policy.network) else { continue };
            if let Some(pauses) = self.pauses.get_mut(key) {
                pauses.follow(network, &key.namespace, now);
            } else {
                self.pauses.entry(key.clone()).or_default().follow(network, &key.namespace, now);
            }
        }
    }

    /// The pods that may still execute the block at which their network has paused, as `namespace/name`.
    pub fn list_pods_in_slow_block(&self, network: &str, now: Mono) -> Vec<String> {
        let nodes =
            self.scopes(Now::of(now)).filter(|scope| scope.policy.network == network).flat_map(Scope::members);
        nodes.filter(|node| node.find_end_of_block().is_some()).map(|node| node.pod.key().to_string()).collect()
    }

    /// Since when the chain has stood because of own pods, and which these are. That is known sooner than another halt.
    fn find_own_halt(&self, known: &NetworkEntry, namespace: &str, now: Mono) -> Option<KnownHalt> {
        let (chain, block_time) = (known.chain.seen_from(namespace), known.plan.block_time);
        let has_say = |Scope { policy, .. }: &Scope<'_>| {
            policy.network == known.plan.name && (policy.role == Role::Validator || reads_op_node(&policy.sources))
        };
        let scopes = self.in_namespace(namespace).map(|(_, entry)| self.enter(entry, Now::of(now)));
        let all = scopes.filter(has_say).flat_map(Scope::members);
        let pause =
            all.clone().filter(|of| of.is_sequencer()).map(|of| of.sequencing.longest_pause(block_time)).max();
        let since = match chain.motion(pause.unwrap_or(slow_block(block_time)), now) {
            Motion::Stands { since } => since,
            Motion::Moves | Motion::Unknown => chain.stalled_since(now)?,
        };
        // One that has failed during a halt is not its cause.
        let was_there = |target: &Replica| target.known_since < since && target.healthy_at.since(since) > RECOVERY;
        let causes: Vec<_> =
            all.filter(|of| of.halts_the_chain() && (of.is_sequencer() || !was_there(of))).collect();
        let pods: BTreeSet<_> = causes.iter().map(|cause| cause.pod.key().to_string()).collect();
        let failing_need = |cause: &Member<'_>| {
            Partners::of(cause.scope).find_dependency(*cause).filter(|of| of.until.is_none()).map(|of| of.why)
        };
        let halt = OwnHalt {
            is_sequencer: causes.first()?.is_sequencer(),
            is_stopped: causes.iter().any(|cause| cause.sequencing.is_stopped()),
            failing_need: causes.iter().find_map(failing_need),
            pods: pods.into_iter().collect(),
        };
        Some(KnownHalt { since, namespace: namespace.into(), halt, confirmed_at: now })
    }

    /// By the uids of their pods. The policy of an execution client may watch the same pod, and knows less.
    pub(crate) fn list_sequencers<'a>(&'a self, network: &'a str) -> BTreeMap<&'a str, &'a Replica> {
        let mut all: Vec<_> = self.nodes_of(network).filter(|node| node.is_sequencer()).collect();
        all.sort_by_key(|node| node.sequencing.is_active.is_some());
        all.into_iter().map(|node| (node.uid.as_str(), node)).collect()
    }
}

impl Member<'_> {
    /// Whether the chain cannot go on while it is as it is. A sequencer has to be the only one, or to have made the last blocks.
    pub(crate) fn halts_the_chain(self) -> bool {
        let Scope { fleet, entry, policy, .. } = self.scope;
        if self.is_sequencer() {
            let is_behind =
                |other: &Replica| other.uid == self.uid || other.sequencing.active_at < self.sequencing.active_at;
            return fleet.list_sequencers(&policy.network).into_values().all(is_behind);
        }
        if entry.voting_powers.is_empty() || !entry.is_absent(&self, self.now()) {
            return false;
        }
        let absent =
            self.scope.neighbours().flat_map(Scope::members).filter(|of| of.scope.entry.is_absent(of, self.now()));
        let keys: BTreeSet<_> = absent.filter_map(|of| of.scope.entry.find_key(&of)).collect();
        let power: u128 = keys.into_iter().filter_map(|key| entry.voting_powers.get(key)).sum();
        entry.find_key(&self).is_some() && 3 * power >= entry.voting_powers.values().sum()
    }

    /// Why a pause of the chain explains its failure.
    pub(crate) fn explain_by_pause(self) -> Option<Blocked> {
        let failed_at = self.health.firing().map(|finding| finding.breach_since).min()?;
        let (pauses, hangs_since) =
            (self.scope.fleet.pauses.get(&Key::of(self.policy()))?, find_start_of_hang(&self));
        let chain = &self.scope.network()?.chain;
        let all_silent = hangs_since.filter(|since| pauses.are_all_silent(chain, &self, *since));
        // While the chain stands, the guard `NetworkStalled` decides: this very pod may be why it does.
        let head = self.scope.chain()?.head().map(|head| head.height);
        let resumed =
            pauses.last.filter(|pause| failed_at <= pause.until && head > Some(pause.height)).map(|pause| {
                let least = Duration::from_millis(if hangs_since.is_some() { 0 } else { WORKS_WITHIN });
                let wait = self.describe_restart().find_wait().time.max(least);
                pause.until.after(wait.saturating_sub(pause.since.time_since(failed_at)))
            });
        let reasons = [
            (
                all_silent.map(|since| since.plus(self.policy().limits.progress_within)),
                "the references fell silent together with it, so the whole chain may be busy with a block",
            ),
            (
                self.find_end_of_block(),
                "it fell silent at a block that was slow for the whole network, and may still execute that",
            ),
            (resumed, "the chain has paused, and that time does not count against the pod"),
        ];
        reasons.into_iter().find_map(|(end, why)| Blocked::until(end.filter(|end| self.now() < *end)?, why))
    }

    /// Until when a silent node may execute its last block, if that was the slow one. Only on `CometBFT` does the next block
    /// wait for that.
    pub(crate) fn find_end_of_block(self) -> Option<Mono> {
        let (policy, values) = (self.policy(), &self.values);
        let since = find_start_of_hang(&self).filter(|_| policy.family == Family::CometBFT)?;
        let stands_at = |height| {
            values.heads.find_arrival_at(height).is_some()
                || values.peak(Signal::Head).is_some_and(|(own, _)| own == height)
        };
        let (was_silent_before, within) = (self.answers.first.is_none(), policy.limits.progress_within);
        let end = if let Some(pause) = self.scope.fleet.pauses.get(&Key::of(policy))?.last {
            let is_at_the_block = (pause.height.saturating_sub(1)..=pause.height.saturating_add(1)).any(stands_at)
                || (was_silent_before && self.had_recent_block() && since.plus(PAUSE) >= pause.since);
            let time = pause.until.since(pause.since).min(within).saturating_mul(SLOWER_BY);
            (is_at_the_block && !pause.is_own).then(|| pause.since.plus(time))
        } else {
            // An earlier process has seen the pause, and has stored only its height.
            (was_silent_before && self.scope.chain()?.heavy_heights()?.any(stands_at)).then(|| since.plus(within))
        };
        end.filter(|end| self.now() < *end)
    }
}

impl PolicyEntry {
    fn find_key(&self, validator: &Replica) -> Option<&str> {
        self.signatures
            .key_of(validator)
            .map(String::as_str)
            .or_else(|| self.expected_duties.key_of(validator.name.as_str()))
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

/// The last answer of a target whose port accepts connections and no longer answers.
fn find_start_of_hang(target: &Replica) -> Option<Mono> {
    target.answers.last.filter(|_| target.values.fault == Some(Fault::Hung))
}
