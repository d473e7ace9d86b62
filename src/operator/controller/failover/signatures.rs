//! Whether the chain shows signatures of the current term. A signer that reserves heights may still sign none.

use futures::{StreamExt, stream::FuturesUnordered};
use mainstay_core::{encoding::hex, signal::Mono};
use mainstay_resources::{FailoverGroup, Family};
use mainstay_signing::{Record, split};
use mainstay_telemetry::key_activity::{self, Activity, Query, is_readable};

use super::{names::own_name, observe::Observation};
use crate::controller::{chain_nodes, context::Context};

/// The pause between two readings of commits, and of anything more costly (milliseconds).
const EVERY: (u64, u64) = (4_000, 60_000);
/// Of the keys of a validator client. Some may have exited.
const SAMPLE: usize = 16;

#[derive(Clone, Debug, Default)]
pub struct Signatures {
    /// `None` while that is unknown.
    pub are_on_chain: Option<bool>,
    asked_at: Option<Mono>,
    /// Signatures up to this height are too old, or may be those of the former signer.
    since: Option<u64>,
}

impl Signatures {
    pub async fn ask(&mut self, ctx: &Context, group: &FailoverGroup, seen: &Observation, record: &Record) {
        let (Some(chain), now) = (ctx.fleet().network_plan(&group.spec.network), ctx.clock.mono()) else { return };
        let own = split(&group.spec.identity).map(|(_, key)| key);
        let keys: Vec<_> = own
            .into_iter()
            .chain(record.additional_keys.iter().map(String::as_str))
            .filter_map(hex)
            .filter(|key| is_readable(chain.family, key))
            .take(SAMPLE)
            .collect();
        let every = if chain.family == Family::CometBFT { EVERY.0 } else { EVERY.1 };
        if keys.is_empty() || self.asked_at.is_some_and(|at| now.since(at) < every) {
            return;
        }
        self.asked_at = Some(now);
        let members: Vec<_> = seen.pods.iter().map(|(_, pod)| pod).collect();
        let nodes = chain_nodes::list(ctx, &chain, &own_name(group).0, &members);
        let since = self.since.or(seen.facts.head.map(|head| head.0)).unwrap_or(0).max(record.floor.0);
        let query = Query { family: chain.family, chain: &chain.chain_id, keys: &keys, since, read_through: 0 };
        // The first answer of a node at the head counts, so that one that hangs does not delay an order.
        let answers: FuturesUnordered<_> =
            nodes.iter().take(4).map(|node| key_activity::read(&ctx.probes, &node.base, query)).collect();
        let least = seen.facts.head.map_or(0, |head| head.0.saturating_sub(1));
        let mut answers =
            answers.filter_map(|answer| std::future::ready(answer.filter(|activity| activity.head >= least)));
        let answer = tokio::time::timeout(std::time::Duration::from_secs(5), answers.next()).await;
        self.note(answer.ok().flatten(), since);
    }

    fn note(&mut self, answer: Option<Activity>, since: u64) {
        let Some(Activity { head, signature, is_complete, span, .. }) = answer else {
            (self.are_on_chain, self.since) = (None, None);
            return;
        };
        // Ethereum shows whole epochs, and only twice its length is sure to hold one.
        let span = span.saturating_mul(2);
        if self.since.is_none() {
            self.since = Some(head);
        } else if signature.is_some() || (is_complete && head > since.saturating_add(span)) {
            (self.are_on_chain, self.since) =
                (Some(signature.is_some()), Some(since.max(head.saturating_sub(span + 1))));
        } else if !is_complete {
            (self.are_on_chain, self.since) = (None, Some(head));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_recent_signatures_of_this_term_count() {
        let mut signatures = Signatures::default();
        // The head, the key's last signature, and what follows.
        for (head, signed, expected) in [
            (10, 9, None),
            (12, 9, None),
            (14, 13, Some(true)),
            (20, 13, Some(true)),
            (21, 13, Some(false)),
            (23, 22, Some(true)),
        ] {
            let since = signatures.since.unwrap_or(0);
            signatures.note(
                Some(Activity {
                    head,
                    read_through: head,
                    is_complete: true,
                    signature: (signed > since).then_some(signed),
                    span: 3,
                }),
                since,
            );
            assert_eq!(signatures.are_on_chain, expected, "{head}");
        }
        signatures.note(None, 0);
        assert_eq!(signatures.are_on_chain, None);
    }
}
