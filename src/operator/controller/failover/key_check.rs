//! Reads the chain for `mainstay_signing::key_check`, while the next term would be the first of a key in its group.

use futures::future::join_all;
use mainstay_core::{encoding::hex, policy::NetworkPlan, signal::Mono};
use mainstay_resources::{FailoverGroup, Family};
use mainstay_signing::{
    Height, Term,
    key_check::{ChainWatch, KeyCheck, Pace, Reading},
    split,
};
use mainstay_telemetry::key_activity::{self, Activity, Query, is_readable};

use super::{key_use::list_unanswered, names::own_name, observe::Reads, state::Controller};
use crate::controller::{chain_nodes, context::Context};

/// The pause between two readings that are costly for a node (milliseconds). Commits are read in every reconcile.
const COSTLY_EVERY: u64 = 20_000;
/// By so many heights, nodes that are in sync may differ.
const SPREAD: u64 = 5;

#[derive(Clone, Debug)]
pub struct Progress {
    /// It is valid for this record, order and keys only.
    about: (Term, Option<Height>, Vec<Vec<u8>>),
    watch: ChainWatch,
    last: Option<(KeyCheck, Mono)>,
}

pub async fn check(
    controller: &Controller,
    group: &FailoverGroup,
    reads: &Reads,
    progress: &mut Option<Progress>,
) -> KeyCheck {
    let (ctx, declared) = (&controller.ctx, &reads.declared);
    let Some(record) = reads.record().filter(|record| record.holder().is_none() && record.shut.is_none()) else {
        return KeyCheck::Passed;
    };
    let own = split(&group.spec.identity).map(|(_, key)| key).filter(|_| record.awaits_first_term());
    let added = reads.next_keys.difference(&record.additional_keys).map(String::as_str);
    let keys: Vec<_> = own.into_iter().chain(added).filter_map(hex).collect();
    let Some(first) = keys.first() else { return KeyCheck::Passed };
    let Some(chain) = ctx.fleet().network_plan(&group.spec.network) else {
        return if declared.skips_chain {
            KeyCheck::Passed
        } else {
            KeyCheck::Unread("the Network is not evaluated")
        };
    };
    let lacks_orders = ctx.stores.failover.as_ref().is_some_and(|stores| !stores.orders.is_ready());
    if lacks_orders || ctx.stores.find_unlisted_kind().is_some() {
        return KeyCheck::Unread("orders, policies or pods are not listed yet");
    }
    if !is_readable(chain.family, first) {
        return KeyCheck::Passed;
    }
    let about = (record.term, declared.head, keys);
    progress.take_if(|progress| progress.about != about);
    let progress = progress.get_or_insert_with(|| Progress {
        about,
        watch: ChainWatch::new(record, declared.head),
        last: None,
    });
    let found = match &progress.last {
        _ if declared.skips_chain => KeyCheck::Passed,
        Some((last, at)) if chain.family != Family::CometBFT && ctx.clock.mono().since(*at) < COSTLY_EVERY => {
            last.clone()
        }
        _ => {
            let found = read_chain(ctx, group, reads, &chain, progress).await;
            progress.last = Some((found.clone(), ctx.clock.mono()));
            found
        }
    };
    let unanswered = list_unanswered(ctx, &controller.keys, group, &chain, &reads.ignored_pods());
    if unanswered.is_empty() || matches!(found, KeyCheck::Signed(_)) {
        found
    } else {
        KeyCheck::Unanswered(unanswered)
    }
}

async fn read_chain(
    ctx: &Context,
    group: &FailoverGroup,
    reads: &Reads,
    chain: &NetworkPlan,
    progress: &mut Progress,
) -> KeyCheck {
    let Progress { about: (.., keys), watch, .. } = progress;
    let members: Vec<_> = reads.pods.iter().map(|(_, pod)| pod).collect();
    let nodes = chain_nodes::list(ctx, chain, &own_name(group).0, &members);
    let (since, read_through) = (watch.since().0, watch.read_through.0);
    let query = Query { family: chain.family, chain: &chain.chain_id, keys, since, read_through };
    let answers = join_all(nodes.iter().map(|node| key_activity::read(&ctx.probes, &node.base, query))).await;
    let Some(reading) = combine(&answers.into_iter().flatten().collect::<Vec<_>>()) else {
        // The members may be the only nodes, and start only with their term. A remote signer reads the commits itself.
        let is_new_and_alone = !watch.is_adoption() && nodes.iter().all(|node| node.is_member);
        return if is_new_and_alone {
            KeyCheck::Passed
        } else {
            KeyCheck::Unread("no node that is in sync answers")
        };
    };
    if let Some(Height(height)) = reading.signature {
        tracing::warn!(identity = group.spec.identity, height, since, "the key has signed outside of its group");
    }
    let pace =
        Pace { block_time: chain.block_time, window: reads.window(), has_floor: chain.family == Family::CometBFT };
    watch.note(&reading, pace, ctx.clock.mono().0)
}

/// One node is enough to show a signature. That there is none, only a node at the highest head can show.
fn combine(answers: &[Activity]) -> Option<Reading> {
    let head = answers.iter().map(|answer| answer.head).max()?;
    Some(Reading {
        head: Height(head),
        read_through: Height(answers.iter().map(|answer| answer.read_through).max()?),
        is_complete: answers.iter().any(|answer| answer.is_complete && head - answer.head <= SPREAD),
        signature: answers.iter().find_map(|answer| answer.signature).map(Height),
        span: answers.iter().map(|answer| answer.span).max()?,
    })
}
