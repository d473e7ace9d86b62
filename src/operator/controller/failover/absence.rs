//! Reads whether verified commits lack the key, while a signer that has not sealed may still renew its heights.

use std::{collections::BTreeMap, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use mainstay_core::{encoding::hex, pod::PodView, signal::Mono};
use mainstay_resources::FailoverGroup;
use mainstay_signer::light_client::{LightClient, Verified};
use mainstay_signing::{Height, RecentCommits, Record, Term, split};

use super::names::own_name;
use crate::controller::{chain_nodes, context::Context};

/// So many nodes are asked at once. One that answers is enough, because nothing is taken on its word.
const NODES: usize = 3;
/// A node that is slower is asked again in the next reconcile.
const WITHIN: Duration = Duration::from_secs(3);
/// Without a new verified block for so many block times, a person is needed; but not before this time (milliseconds).
const OVERDUE_AFTER: (u64, u64) = (5, 30_000);

#[derive(Clone, Debug)]
pub struct AbsenceWatch {
    term: Term,
    /// The latest verified block of each node.
    heads: BTreeMap<String, Height>,
    /// The first and the newest reading of any node.
    first_head: Option<Height>,
    newest: Option<Verified>,
    advanced_at: Mono,
    problem: Option<String>,
}

/// The chain and the key of a group with remote signers.
pub fn find_key(group: &FailoverGroup) -> Option<(String, [u8; 32])> {
    let (chain, key) = split(&group.spec.identity)?;
    Some((chain.into(), hex(key)?.try_into().ok()?))
}

pub async fn read(
    ctx: &Context,
    group: &FailoverGroup,
    pods: &[(String, PodView)],
    record: &Record,
    watch: &mut Option<AbsenceWatch>,
) -> RecentCommits {
    let plan = ctx.fleet().network_plan(&group.spec.network);
    let (Some(plan), Some((chain, key)), Some(renewal)) = (plan, find_key(group), &record.renewal) else {
        return RecentCommits::Awaited;
    };
    watch.take_if(|watch| watch.term != record.term);
    let watch = watch.get_or_insert_with(|| AbsenceWatch::new(record.term, ctx.clock.mono()));
    let members: Vec<_> = pods.iter().map(|(_, pod)| pod).collect();
    let mut nodes = chain_nodes::list(ctx, &plan, &own_name(group).0, &members);
    // The node beside a signer that does not seal has probably stopped with it.
    let signer = members.iter().find(|pod| record.holder().is_some_and(|holder| holder.pod.uid == pod.uid));
    if let Some(address) = signer.and_then(|pod| pod.ip.as_ref()).filter(|_| nodes.len() > 1) {
        nodes.retain(|node| !chain_nodes::is_at(&node.base, address));
    }
    let ask = async |node: &chain_nodes::ChainNode, known| {
        let client = LightClient { client: &ctx.probes, node: &node.base, chain: &chain, key };
        (node.base.clone(), client.read(Some(&renewal.trusted), known, renewal.heights).await)
    };
    let mut answers = FuturesUnordered::new();
    for node in nodes.iter().take(NODES) {
        answers.push(ask(node, watch.heads.get(&node.base).copied().unwrap_or_default()));
    }
    let until = tokio::time::Instant::now() + WITHIN;
    while let Ok(Some((node, answer))) = tokio::time::timeout_at(until, answers.next()).await {
        match answer {
            Ok(Some(verified)) => {
                if watch.note(node, verified, ctx.clock.mono()) {
                    break;
                }
            }
            Ok(None) => {}
            Err(why) => watch.problem = Some(why.to_string()),
        }
    }
    watch.judge(record, plan.block_time, ctx.clock.mono())
}

impl AbsenceWatch {
    fn new(term: Term, now: Mono) -> Self {
        Self { term, heads: BTreeMap::new(), first_head: None, newest: None, advanced_at: now, problem: None }
    }

    /// Returns whether no other node has shown this block yet.
    fn note(&mut self, node: String, verified: Verified, now: Mono) -> bool {
        let head = verified.validators.height;
        self.heads.insert(node, head);
        self.first_head.get_or_insert(head);
        let is_new = self.newest.as_ref().is_none_or(|newest| newest.validators.height < head);
        if is_new {
            (self.newest, self.advanced_at, self.problem) = (Some(verified), now, None);
        }
        is_new
    }

    fn judge(&self, record: &Record, block_time: u64, now: Mono) -> RecentCommits {
        let patience = block_time.saturating_mul(OVERDUE_AFTER.0).max(OVERDUE_AFTER.1);
        match &self.newest {
            Some(newest) if newest.absence.ends(record.ceiling, record.renewed_heights()) => {
                RecentCommits::Absent(newest.absence)
            }
            _ if now.since(self.advanced_at) >= patience => {
                RecentCommits::Overdue(self.problem.clone().unwrap_or_else(|| "no node shows a new block".into()))
            }
            // It may have voted for the block after the first head before it stopped.
            Some(newest)
                if newest.committed > self.first_head.map(|head| head.plus(1)) && newest.absence.commits == 0 =>
            {
                RecentCommits::Signed
            }
            _ => RecentCommits::Awaited,
        }
    }
}

#[cfg(test)]
mod tests {
    use mainstay_signing::{
        Activation, Epoch,
        renewal::{Absence, Renewal, TrustedValidators},
    };

    use super::*;

    /// The result at `now` (seconds), after readings of a head with the key's last commit, three seconds apart.
    fn judge(readings: &[(u64, u64)], now: u64) -> RecentCommits {
        let trusted = |height| TrustedValidators { height: Height(height), validators: [].into() };
        let renewal = Some(Renewal { heights: 4, trusted: trusted(1) });
        let record = Record { renewal, ..Record::adopted(Epoch(1), Activation(1), Height(100)) };
        let mut watch = AbsenceWatch::new(record.term, Mono(0));
        for (&(head, last), at) in readings.iter().zip((0..).step_by(3_000)) {
            let absence = Absence { through: Height(head - 1), commits: (head - 1 - last).min(4) };
            let committed = (absence.commits < 4).then_some(Height(last));
            watch.note("node".into(), Verified { validators: trusted(head), committed, absence }, Mono(at));
        }
        watch.judge(&record, 3_000, Mono(now * 1_000))
    }

    #[test]
    fn absence_counts_from_the_ceiling_on() {
        assert_eq!(judge(&[(100, 90)], 0), RecentCommits::Awaited);
        assert_eq!(judge(&[(110, 106)], 0), RecentCommits::Awaited);
        assert_eq!(judge(&[(111, 106)], 0), RecentCommits::Absent(Absence { through: Height(110), commits: 4 }));
    }

    #[test]
    fn signer_signs_on_only_if_blocks_after_its_revocation_have_its_key() {
        assert_eq!(judge(&[(110, 109), (111, 110), (112, 111)], 6), RecentCommits::Awaited);
        assert_eq!(judge(&[(110, 109), (113, 112)], 6), RecentCommits::Signed);
    }

    #[test]
    fn halted_chain_needs_a_person_although_its_last_commit_has_the_key() {
        assert!(matches!(judge(&[(110, 109), (113, 112), (113, 112)], 33), RecentCommits::Overdue(_)));
    }
}
