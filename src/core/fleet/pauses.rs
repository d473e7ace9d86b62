//! Time in which the chain stood counts against no pod. A block that is slow for the whole network may silence a node for as long
//! as it executes that block, and a restart would begin it again.

use std::time::Duration;

use mainstay_resources::Family;

use super::{Fleet, NetworkEntry, PolicyEntry, Replica, snapshot::had_recent_block};
use crate::{
    chain::{Chain, Motion},
    health::PAUSE,
    policy::Key,
    replica::WORKS_WITHIN,
    signal::{Fault, Mono, Signal, slow_block},
    snapshot::Blocked,
};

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
        let Some(known) = self.networks.get(network) else { return Vec::new() };
        let entries = self.policies.values().filter(|entry| entry.policy.network == network);
        let targets = entries.flat_map(|entry| entry.targets.values().map(move |target| (entry, target)));
        targets
            .filter(|(entry, target)| self.find_end_of_block(entry, target, &known.chain, now).is_some())
            .map(|(_, target)| format!("{}/{}", target.pod.namespace, target.pod.name))
            .collect()
    }

    /// Why a pause of the chain explains the failure of a target.
    pub(super) fn explain_by_pause(
        &self,
        entry: &PolicyEntry,
        target: &Replica,
        chain: &Chain,
        now: Mono,
    ) -> Option<Blocked> {
        let failed_at = target.health.firing().map(|finding| finding.breach_since).min()?;
        let (pauses, hangs_since) = (self.pauses.get(&Key::of(&entry.policy))?, find_start_of_hang(target));
        let all_silent = hangs_since.filter(|since| pauses.are_all_silent(chain, target, *since));
        // While the chain stands, the guard `NetworkStalled` decides: this very pod may be why it does.
        let head = chain.shown_to(&target.pod.namespace).head().map(|head| head.height);
        let resumed =
            pauses.last.filter(|pause| failed_at <= pause.until && head > Some(pause.height)).map(|pause| {
                let least = Duration::from_millis(if hangs_since.is_some() { 0 } else { WORKS_WITHIN });
                let wait = entry.describe_restart(target).find_wait().time.max(least);
                pause.until.after(wait.saturating_sub(pause.since.time_since(failed_at)))
            });
        let reasons = [
            (
                all_silent.map(|since| since.plus(entry.policy.limits.progress_within)),
                "the references fell silent together with it, so the whole chain may be busy with a block",
            ),
            (
                self.find_end_of_block(entry, target, chain, now),
                "it fell silent at a block that was slow for the whole network, and may still execute that",
            ),
            (resumed, "the chain has paused, and that time does not count against the pod"),
        ];
        reasons.into_iter().find_map(|(end, why)| Blocked::until(end.filter(|end| now < *end)?, why))
    }

    /// Until when a silent node may execute its last block, if that was the slow one. Only on `CometBFT` does the next block
    /// wait for that.
    pub(super) fn find_end_of_block(
        &self,
        entry: &PolicyEntry,
        target: &Replica,
        chain: &Chain,
        now: Mono,
    ) -> Option<Mono> {
        let (policy, values) = (&entry.policy, &target.values);
        let since = find_start_of_hang(target).filter(|_| policy.family == Family::CometBFT)?;
        let stands_at = |height| {
            values.heads.find_arrival_at(height).is_some()
                || values.peak(Signal::Head).is_some_and(|(own, _)| own == height)
        };
        let (was_silent_before, within) = (target.answers.first.is_none(), policy.limits.progress_within);
        let end = if let Some(pause) = self.pauses.get(&Key::of(policy))?.last {
            let is_at_the_block = (pause.height.saturating_sub(1)..=pause.height.saturating_add(1)).any(stands_at)
                || (was_silent_before && had_recent_block(target, chain) && since.plus(PAUSE) >= pause.since);
            let time = pause.until.since(pause.since).min(within).saturating_mul(SLOWER_BY);
            (is_at_the_block && !pause.is_own).then(|| pause.since.plus(time))
        } else {
            // An earlier process has seen the pause, and has stored only its height.
            (was_silent_before && chain.shown_to(&target.pod.namespace).heavy_heights()?.any(stands_at))
                .then(|| since.plus(within))
        };
        end.filter(|end| now < *end)
    }
}

/// The last answer of a target whose port accepts connections and no longer answers.
fn find_start_of_hang(target: &Replica) -> Option<Mono> {
    target.answers.last.filter(|_| target.values.fault == Some(Fault::Hung))
}
