//! Reads every header of a `CometBFT` chain once, and the blocks that have evidence.

use std::{collections::BTreeMap, ops::RangeInclusive, time::Duration};

use mainstay_net::Client;
use mainstay_telemetry::{
    Endpoint,
    cometbft::evidence::{PAGE, read_headers, read_offenders},
};

use crate::controller::chain_nodes::ChainNode;

/// A new leader reads so many pages of the past, one in each call, for the time in which no process watched.
const PAST_PAGES: u64 = 50;
/// The most pages of new headers in one call.
const NEW_PAGES: usize = 10;
/// After so many calls, a failure is reported.
pub const ATTEMPTS: u32 = 6;
const HEADERS_WITHIN: Duration = Duration::from_secs(3);
const BLOCK_WITHIN: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub struct BlockScan {
    /// The lowest and the highest header that was read.
    read: Option<(u64, u64)>,
    past_pages: u64,
    /// The blocks with evidence that are still to be read, with the attempts so far.
    pending: BTreeMap<u64, u32>,
    /// The calls in a row in which no node has returned headers.
    pub failures: u32,
}

impl BlockScan {
    /// Returns blocks with evidence, each with the addresses that it accuses; without them if it cannot be read.
    pub async fn advance(&mut self, client: &Client, nodes: &[ChainNode]) -> Vec<(u64, Option<Vec<String>>)> {
        self.read_new(client, nodes).await;
        self.read_past(client, nodes).await;
        let mut found = Vec::new();
        for (height, attempts) in std::mem::take(&mut self.pending) {
            let mut offenders = None;
            for node in nodes {
                offenders = read_offenders(&endpoint(client, node, BLOCK_WITHIN), height).await;
                if offenders.is_some() {
                    break;
                }
            }
            if offenders.is_some() || attempts + 1 >= ATTEMPTS {
                found.push((height, offenders));
            } else {
                self.pending.insert(height, attempts + 1);
            }
        }
        found
    }

    async fn read_new(&mut self, client: &Client, nodes: &[ChainNode]) {
        let head = nodes.iter().filter_map(|node| node.head).max();
        // The chain has started over, or the next headers may be pruned by now.
        let is_far = |top: u64| head.is_some_and(|head| head.abs_diff(top) > PAST_PAGES * PAGE);
        if self.read.take_if(|(_, top)| is_far(*top) || self.failures >= ATTEMPTS).is_some() {
            self.past_pages = 0;
        }
        for _ in 0..NEW_PAGES {
            let top = self.read.map(|(_, top)| top);
            if head.zip(top).is_some_and(|(head, top)| head <= top) {
                return;
            }
            // From a known header on, because a request for heights that do not exist yet is an error.
            let wanted = top.map(|top| top..=top.saturating_add(PAGE - 1));
            let ahead: Vec<_> = nodes.iter().filter(|node| node.head.is_none() || node.head > top).collect();
            let Some(reached) = self.read_page(client, &ahead, wanted.clone()).await else {
                self.failures = self.failures.saturating_add(1);
                return;
            };
            self.failures = 0;
            if wanted.is_none_or(|wanted| reached < *wanted.end()) {
                return;
            }
        }
    }

    async fn read_past(&mut self, client: &Client, nodes: &[ChainNode]) {
        if let Some((bottom @ 2.., _)) = self.read.filter(|_| self.past_pages < PAST_PAGES && self.failures == 0) {
            self.past_pages += 1;
            let nodes: Vec<_> = nodes.iter().collect();
            self.read_page(client, &nodes, Some(bottom.saturating_sub(PAGE).max(1)..=bottom - 1)).await;
        }
    }

    /// Asks the nodes in turn. Returns the highest height of the first answer.
    async fn read_page(
        &mut self,
        client: &Client,
        nodes: &[&ChainNode],
        wanted: Option<RangeInclusive<u64>>,
    ) -> Option<u64> {
        for node in nodes {
            let Some(headers) = read_headers(&endpoint(client, node, HEADERS_WITHIN), wanted.clone()).await else {
                continue;
            };
            let is_new = |height: &u64| self.read.is_none_or(|(bottom, top)| !(bottom..=top).contains(height));
            self.pending.extend(headers.with_evidence.into_iter().filter(is_new).map(|height| (height, 0)));
            let (low, high) = headers.heights.into_inner();
            self.read = Some(self.read.map_or((low, high), |(bottom, top)| (bottom.min(low), top.max(high))));
            return Some(high);
        }
        None
    }
}

fn endpoint(client: &Client, node: &ChainNode, within: Duration) -> Endpoint {
    Endpoint::new(client.clone(), Ok(node.base.clone()), within)
}
