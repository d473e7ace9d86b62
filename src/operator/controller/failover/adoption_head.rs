//! The height in the `mainstay adopt` commands of a group's status.

use mainstay_resources::FailoverGroup;
use mainstay_signing::status::{HEAD_PLACEHOLDER, TICK};

use super::observe::{self, Observation};
use crate::controller::context::Context;

/// The former validator may have voted for blocks that no node has reported yet.
const BLOCKS_IN_FLIGHT: u64 = 3;

/// The flag `--head`, with a height above all that a validator can have signed which stops within so many blocks.
pub async fn write_flag(ctx: &Context, group: &FailoverGroup, seen: &Observation, blocks: u64) -> String {
    let height = read_height(ctx, group, seen, blocks).await;
    height.map_or_else(|| HEAD_PLACEHOLDER.into(), |height| format!("--head {height}"))
}

/// The other validator may stop only after this status was written, so the height lasts until the next one is.
pub async fn fill_in(ctx: &Context, group: &FailoverGroup, seen: &Observation, message: &mut String) {
    if message.contains(HEAD_PLACEHOLDER) {
        let block_time = ctx.fleet().network_plan(&group.spec.network).map_or(TICK, |chain| chain.block_time);
        let flag = write_flag(ctx, group, seen, TICK.div_ceil(block_time.max(1))).await;
        *message = message.replace(HEAD_PLACEHOLDER, &flag);
    }
}

/// No lower than all that a validator can have signed which stops within so many blocks.
pub async fn read_height(ctx: &Context, group: &FailoverGroup, seen: &Observation, blocks: u64) -> Option<u64> {
    let polled = observe::find_polled_head(ctx, group);
    let head = observe::read_head(ctx, &seen.pods).await.map(|head| head.0).max(polled);
    Some(head?.saturating_add(BLOCKS_IN_FLIGHT + blocks))
}
