//! What validators did in the last blocks, as the chain recorded it. Read from nodes of the network while a page about the
//! validator is open.

use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
};

use futures::{StreamExt as _, stream};
use mainstay_core::{
    encoding::to_hex,
    fleet::Watched,
    governance::is_shared_miss,
    health::HealthState,
    policy::SourceKind,
    signal::{Mono, Signal},
};
use mainstay_net::address::resolve_port;
use mainstay_resources::policy::Role;
use mainstay_telemetry::cometbft::{Commit, commit, signing_key};
use sha2::{Digest, Sha256};

use super::super::context::Context;
use crate::{cluster::watch::Key, dashboard::Mark};

/// Blocks that are shown.
const SHOWN: usize = 100;
/// Requests for blocks at the same time, and in one update.
const AT_ONCE: usize = 8;
/// Blocks of a validator without an open page are dropped after this time (milliseconds).
const KEPT: u64 = 120_000;
const LEARN_EVERY: u64 = 10_000;

type Of = (Key, String);

#[derive(Default)]
pub(super) struct Blocks {
    /// The address of each validator, which a node reports only while it answers.
    addresses: Mutex<BTreeMap<Of, String>>,
    strips: Mutex<BTreeMap<Of, Strip>>,
    learned_at: Mutex<Option<Mono>>,
}

struct Strip {
    marks: VecDeque<Mark>,
    height: u64,
    used_at: Mono,
}

impl Blocks {
    /// Learns the addresses of new validators.
    pub(super) async fn learn(&self, ctx: &Context) {
        let mut unknown = Vec::new();
        {
            let (fleet, mut known, now) = (ctx.fleet(), lock(&self.addresses), ctx.clock.mono());
            let mut present = Vec::new();
            for policy in fleet.evaluated().iter().filter(|policy| policy.role == Role::Validator) {
                let key = Key { namespace: policy.id.namespace.clone(), name: policy.id.name.clone() };
                for target in fleet.watched(&key, now) {
                    let of = (key.clone(), target.slot());
                    if !known.contains_key(&of) {
                        unknown.extend(rpc(&target).map(|rpc| (of.clone(), rpc)));
                    }
                    present.push(of);
                }
            }
            present.sort();
            known.retain(|of, _| present.binary_search(of).is_ok());
        }
        let learn =
            stream::iter(unknown).map(async |(of, (ip, port))| (of, signing_key(&ctx.probes, ip, port).await));
        let learned: Vec<_> = learn.buffer_unordered(AT_ONCE).collect().await;
        let address = |public: &[u8]| to_hex(&Sha256::digest(public)[..20]).to_uppercase();
        let learned = learned.into_iter().filter_map(|(of, key)| Some((of, address(&key?.public))));
        lock(&self.addresses).extend(learned);
    }

    /// The same for a page about a validator, unless it was tried a moment ago: silent nodes take seconds.
    async fn learn_soon(&self, ctx: &Context) {
        let now = ctx.clock.mono();
        let before = lock(&self.learned_at).replace(now);
        if before.is_none_or(|before| now.since(before) >= LEARN_EVERY) {
            self.learn(ctx).await;
        } else {
            *lock(&self.learned_at) = before;
        }
    }

    /// What a validator did in the last blocks, and the height of the last one. Empty for other targets.
    pub(super) async fn of(&self, ctx: &Context, policy: &Key, slot: &str) -> (Vec<Mark>, u64) {
        let of = (policy.clone(), slot.to_owned());
        if !lock(&self.addresses).contains_key(&of) {
            self.learn_soon(ctx).await;
        }
        let Some(address) = lock(&self.addresses).get(&of).cloned() else { return (Vec::new(), 0) };
        let now = ctx.clock.mono();
        let known = {
            let mut strips = lock(&self.strips);
            strips.retain(|_, strip| now.since(strip.used_at) < KEPT);
            strips.get(&of).map_or(0, |strip| strip.height)
        };
        if let Some((head, (ip, port))) = node(ctx, policy, now) {
            // The votes for the newest block are complete only in the next one.
            let last = head.saturating_sub(1);
            let from = (known + 1).max(last.saturating_sub(SHOWN as u64 - 1)).max(1);
            let read = stream::iter(from..=last).map(|height| commit(&ctx.probes, ip, port, height));
            let read: Vec<_> =
                read.buffered(AT_ONCE).take_while(|commit| std::future::ready(commit.is_some())).collect().await;
            let marks = read.iter().flatten().map(|commit| mark(commit, &address));
            self.add(&of, from, marks.collect(), now);
        }
        let strips = lock(&self.strips);
        let shown = strips.get(&of).filter(|strip| !strip.marks.iter().all(|mark| is_missed(*mark)));
        shown.map_or((Vec::new(), 0), |strip| (strip.marks.iter().copied().collect(), strip.height))
    }

    /// `from`: the height of the first new block.
    fn add(&self, of: &Of, from: u64, marks: Vec<Mark>, now: Mono) {
        let mut strips = lock(&self.strips);
        let strip = strips.entry(of.clone()).or_insert(Strip { marks: VecDeque::new(), height: 0, used_at: now });
        strip.used_at = now;
        // Another page may have added them meanwhile.
        let new = usize::try_from((strip.height + 1).saturating_sub(from)).unwrap_or(usize::MAX);
        if from > strip.height + 1 {
            strip.marks.clear();
        }
        let last = from + marks.len() as u64;
        strip.marks.extend(marks.into_iter().skip(new));
        strip.height = strip.height.max(last.saturating_sub(1));
        while strip.marks.len() > SHOWN {
            strip.marks.pop_front();
        }
    }
}

const fn is_missed(mark: Mark) -> bool {
    matches!(mark, Mark::MissedAlone | Mark::MissedWithMany)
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

/// A healthy node of the policy's network, and its height.
fn node(ctx: &Context, policy: &Key, now: Mono) -> Option<(u64, (IpAddr, u16))> {
    let fleet = ctx.fleet();
    let policies = fleet.evaluated();
    let own = policies.iter().find(|of| of.id.namespace == policy.namespace && of.id.name == policy.name)?;
    // Only in the namespaces that may use the network: all of its policies are.
    policies.iter().filter(|of| of.network == own.network).find_map(|of| {
        let key = Key { namespace: of.id.namespace.clone(), name: of.id.name.clone() };
        fleet.watched(&key, now).find_map(|target| {
            let height = target.micros(Signal::Head).and_then(|micros| u64::try_from(micros / 1_000_000).ok())?;
            let well = target.health().kind == HealthState::Healthy;
            Some((height, rpc(&target)?)).filter(|_| well)
        })
    })
}

/// The `CometBFT` RPC of a target.
fn rpc(target: &Watched<'_>) -> Option<(IpAddr, u16)> {
    let port = target.policy.sources.iter().find_map(|source| match &source.kind {
        SourceKind::CometBft { port, .. } => Some(port),
        _ => None,
    })?;
    let pod = target.pod;
    let ip = pod.ip.as_deref().filter(|_| !pod.host_network)?.parse().ok()?;
    Some((ip, resolve_port(port, &pod.ports).ok()?))
}

fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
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
        let (blocks, of) = (Blocks::default(), (Key::default(), "val-0".to_owned()));
        let shown = || lock(&blocks.strips)[&of].marks.len();
        blocks.add(&of, 5, vec![Mark::Signed; 3], Mono(0));
        blocks.add(&of, 6, vec![Mark::Proposed; 3], Mono(0));
        assert_eq!((shown(), lock(&blocks.strips)[&of].height), (4, 8));
        blocks.add(&of, 20, vec![Mark::Signed; 2], Mono(0));
        assert_eq!((shown(), lock(&blocks.strips)[&of].height), (2, 21));
        blocks.add(&of, 22, vec![Mark::Signed; 200], Mono(0));
        assert_eq!(shown(), SHOWN);
    }
}
