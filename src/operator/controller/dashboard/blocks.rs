//! What validators did in the last blocks, as the chain recorded it. Read from a node of the network while a page about them
//! is open: once for all its validators.

use std::collections::{BTreeMap, VecDeque};

use futures::{StreamExt as _, stream};
use mainstay_core::{
    governance::is_shared_miss,
    health::HealthState,
    signal::{Mono, Signal},
};
use mainstay_telemetry::cometbft::{Commit, commit_at};
use parking_lot::Mutex;

use super::super::context::Context;
use crate::{cluster::watch::Key, dashboard::Mark};

/// Blocks that are shown.
const SHOWN: usize = 100;
/// Requests for blocks at the same time.
const AT_ONCE: usize = 8;
/// The blocks of a network without an open page are dropped after this time (milliseconds).
const KEPT: u64 = 120_000;

/// By network.
#[derive(Default)]
pub(super) struct Blocks(Mutex<BTreeMap<String, Commits>>);

#[derive(Default)]
struct Commits {
    newest: VecDeque<Commit>,
    /// That of the last one.
    height: u64,
    used_at: Mono,
}

impl Blocks {
    /// Reads the blocks that are new.
    pub(super) async fn update(&self, ctx: &Context, network: &str) {
        let now = ctx.clock.mono();
        let known = self.0.lock().get(network).map_or(0, |commits| commits.height);
        let Some((head, base)) = find_node(ctx, network, now) else { return };
        // The votes for the newest block are complete only in the next one.
        let last = head.saturating_sub(1);
        let from = (known + 1).max(last.saturating_sub(SHOWN as u64 - 1)).max(1);
        let read = stream::iter(from..=last).map(|height| commit_at(&ctx.probes, &base, height)).buffered(AT_ONCE);
        let read: Vec<_> = read.take_while(|commit| std::future::ready(commit.is_some())).collect().await;
        self.0.lock().entry(network.to_owned()).or_default().add(from, read.into_iter().flatten().collect(), now);
    }

    /// What a validator did in the last blocks, and the height of the last one.
    pub(super) fn list_marks(&self, network: &str, address: &str) -> (Vec<Mark>, u64) {
        let list = |of: &Commits| (of.newest.iter().map(|commit| mark(commit, address)).collect(), of.height);
        self.0.lock().get(network).map_or_default(list)
    }

    pub(super) fn forget_unused(&self, now: Mono) {
        self.0.lock().retain(|_, commits| now.since(commits.used_at) < KEPT);
    }
}

impl Commits {
    /// `from`: the height of the first new block.
    fn add(&mut self, from: u64, commits: Vec<Commit>, now: Mono) {
        self.used_at = now;
        // Another page may have added them meanwhile.
        let new = usize::try_from((self.height + 1).saturating_sub(from)).unwrap_or(usize::MAX);
        if from > self.height + 1 {
            self.newest.clear();
        }
        self.height = self.height.max((from + commits.len() as u64).saturating_sub(1));
        self.newest.extend(commits.into_iter().skip(new));
        self.newest.drain(..self.newest.len().saturating_sub(SHOWN));
    }
}

fn mark(commit: &Commit, address: &str) -> Mark {
    if commit.proposer == address {
        Mark::Proposed
    } else if commit.voted.iter().any(|voted| voted == address) {
        Mark::Signed
    } else if is_shared_miss(commit.absent, commit.voted.len() + commit.absent) {
        Mark::MissedWithMany
    } else {
        Mark::MissedAlone
    }
}

/// The height and the URL of a healthy node of the network; a validator only if there is no other.
fn find_node(ctx: &Context, network: &str, now: Mono) -> Option<(u64, String)> {
    let fleet = ctx.fleet();
    let mut policies = fleet.evaluated();
    policies.retain(|policy| policy.network == network);
    policies.sort_by_key(|policy| policy.reads_commits());
    policies.iter().find_map(|policy| {
        let ((port, path), key) = (policy.find_rpc()?, Key::of(policy));
        let mut healthy = fleet.watched(&key, now).filter(|of| of.health.kind == HealthState::Healthy);
        healthy.find_map(|target| {
            let height = u64::try_from(target.micros(Signal::Head)? / 1_000_000).ok()?;
            Some((height, ctx.pod_url(&target.pod, port).ok().filter(|_| !target.pod.host_network)? + path))
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commit(voted: &[&str], absent: usize) -> Commit {
        Commit {
            proposer: "P".into(),
            voted: voted.iter().map(|of| (*of).into()).collect(),
            absent,
            ..Commit::default()
        }
    }

    #[test]
    fn a_missed_block_is_the_networks_if_many_missed_it() {
        let others: Vec<_> = ["P", "A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K"].into();
        assert_eq!(mark(&commit(&others, 1), "P"), Mark::Proposed);
        assert_eq!(mark(&commit(&others, 1), "A"), Mark::Signed);
        assert_eq!(mark(&commit(&others, 1), "X"), Mark::MissedAlone);
        assert_eq!(mark(&commit(&others, 4), "X"), Mark::MissedWithMany);
        assert_eq!(mark(&commit(&["P", "A"], 1), "X"), Mark::MissedAlone, "one of three is still alone");
    }

    #[test]
    fn blocks_are_added_once_and_a_gap_starts_anew() {
        let mut commits = Commits::default();
        let mut add = |from, count| {
            commits.add(from, vec![Commit::default(); count], Mono(0));
            (commits.newest.len(), commits.height)
        };
        assert_eq!([add(5, 3), add(6, 3), add(20, 2), add(22, 200)], [(3, 7), (4, 8), (2, 21), (SHOWN, 221)]);
    }
}
