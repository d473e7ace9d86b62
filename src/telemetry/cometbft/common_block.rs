//! A block on which several nodes agree, as state sync needs it.
//!
//! It has to be below the snapshot. The light client skips forwards, but fetches every header on the way back, and a
//! snapshot that is not verified within 30 s is rejected (CometBFT 0.38, `light/client.go`, `statesync/syncer.go`). The
//! RPC does not list snapshots, so the block is as old as is safe.

use std::collections::BTreeSet;

use futures::future::join_all;
use mainstay_core::signal::Hash;
use mainstay_net::{Client, Deadline};
use mainstay_resources::TrustedBlock;
use serde::Deserialize;
use serde_json::Value;

use super::status::{CAP, SyncInfo, WITHIN, status_at};
use crate::{
    ask::uri_outcome,
    number::{self, Decimal},
};

/// So many blocks below the head are tried. Snapshots are some hundred to some ten thousand blocks apart.
const DEPTHS: [u64; 6] = [80_000, 20_000, 5_000, 2_000, 500, 0];
/// Far within the usual trust period of a week (seconds).
const OLDEST: i64 = 48 * 3_600;

#[derive(Deserialize)]
struct Status {
    sync_info: SyncInfo,
}

/// `None` if no node answers, or two differ. `bases`: the addresses of their RPC.
pub async fn common_block(client: &Client, bases: &[String]) -> Option<TrustedBlock> {
    let answers = join_all(bases.iter().map(|base| status_at::<Status>(client, base))).await;
    let ranges = || answers.iter().flatten().map(|status| &status.sync_info);
    let head = ranges().map(|range| range.latest_block_height.0).min()?;
    let earliest = ranges().filter_map(|range| Some(range.earliest_block_height.as_ref()?.0)).min().unwrap_or(1);
    let ask_all = |height| join_all(bases.iter().map(move |base| block_at(client, base, height)));
    let mut blocks = Vec::new();
    for answers in join_all(choose_heights(earliest, head).into_iter().map(ask_all)).await {
        let mut answers = answers.into_iter().flatten();
        let Some(mut block) = answers.next() else { continue };
        for other in answers {
            block.servers.extend((other.hash == block.hash).then_some(other.servers)?);
        }
        blocks.push(block);
    }
    let not_before = blocks.last()?.time.map(|newest| newest - OLDEST);
    let mut usable = blocks.into_iter().filter(|block| block.time >= not_before);
    let oldest = usable.next()?;
    Some(TrustedBlock { newer: usable.collect(), ..oldest })
}

fn choose_heights(earliest: u64, head: u64) -> BTreeSet<u64> {
    // A node that prunes must still have the block when it is asked. The first block has the time of the genesis file.
    let margin = if earliest > 1 { head.saturating_sub(earliest) / 10 } else { 0 };
    let lowest = (earliest + margin).max(2).min(head);
    DEPTHS.into_iter().map(|depth| head.saturating_sub(depth).max(lowest)).collect()
}

async fn block_at(client: &Client, base: &str, height: u64) -> Option<TrustedBlock> {
    let url = format!("{base}/blockchain?minHeight={height}&maxHeight={height}");
    let answer = client.get(&url, Deadline::within(WITHIN), CAP).await.ok()?;
    let result: Value = uri_outcome(&answer.body).ok()?;
    let has_height =
        |meta: &&Value| Decimal::deserialize(&meta["header"]["height"]).is_ok_and(|found| found.0 == height);
    let meta = result["block_metas"].as_array()?.iter().find(has_height)?;
    Some(TrustedBlock {
        height,
        hash: Hash::of_hex(meta["block_id"]["hash"].as_str()?)?.to_string().to_uppercase(),
        servers: vec![base.to_owned()],
        time: Some(number::time(meta["header"]["time"].as_str()?).ok()? / 1_000_000),
        newer: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heights_reach_as_far_down_as_the_nodes_will_have_blocks() {
        for (earliest, head, lowest) in [(1, 900_000, 820_000), (897_000, 900_000, 897_300), (1, 30, 2), (0, 1, 1)]
        {
            let heights = choose_heights(earliest, head);
            assert_eq!((heights.first(), heights.last()), (Some(&lowest), Some(&head)));
        }
    }
}
