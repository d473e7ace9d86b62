//! Polls the references of a network. They are often public endpoints with a rate limit, and are asked only for their vote.

use std::{sync::Arc, time::Duration};

use mainstay_core::{
    policy::{NetworkPlan, Reference},
    signal::{Signal, Unknown},
};
use mainstay_telemetry::{AnySource, Asks, Demand, SharedAnswers, Source};

use super::{back_off::choose_pause, context::Context, observation::wake};

const LONGEST_POLL: Duration = Duration::from_secs(5);
const LONGEST_INTERVAL: Duration = Duration::from_secs(30);
/// A rule keeps its breach for this long while the network's head is unknown: three polls of the presets. An earlier pause
/// would turn a few refusals into a gap after which the wait for a restart begins again.
const BRIDGED_GAP: Duration = Duration::from_secs(15);

/// Runs until it is cancelled.
pub(super) async fn watch(ctx: Arc<Context>, network: NetworkPlan, reference: Reference, asks: Asks) {
    let block_time = Duration::from_millis(network.block_time);
    let (every, without_lead) = choose_intervals(block_time);
    let source =
        AnySource::of_reference(&network, &network.chain_id, &reference, &ctx.probes, every.min(LONGEST_POLL));
    let Some(source) = source else { return };
    let shared = SharedAnswers::new(network.block_time);
    let mut source = source.schedule(Demand { shared, is_reference: true, ..Demand::default() });
    let mut refusals: u32 = 0;
    let bridged_refusals = u32::try_from(BRIDGED_GAP.as_millis() / every.as_millis()).unwrap_or(0);
    loop {
        let heights = Arc::clone(&asks.borrow());
        let poll = source.poll(ctx.clock.as_ref(), &heights).await;
        let polled_at = ctx.clock.mono();
        let touched = ctx.fleet().file_reference(&network.name, &reference.name, &poll, polled_at);
        wake(&ctx, touched);
        // In the leader's steps, so that a new leader does not wait out the longer interval.
        let waited = || Duration::from_millis(ctx.clock.mono().since(polled_at));
        let is_refused = matches!(poll.value(Signal::Reachable), Some(Err(Unknown::Invalid(_))));
        refusals = if is_refused { refusals + 1 } else { 0 };
        tokio::time::sleep(choose_pause(every, refusals.saturating_sub(bridged_refusals))).await;
        while !ctx.alerts() && waited() + every / 2 < without_lead {
            tokio::time::sleep(every).await;
        }
    }
}

/// Those of the leader and of another replica. The leader times stalls by a reference, and asks twice in a block time. Once in
/// two keeps the reference's vote valid.
fn choose_intervals(block_time: Duration) -> (Duration, Duration) {
    let at_least = |seconds, every: Duration| every.clamp(Duration::from_secs(seconds), LONGEST_INTERVAL);
    (at_least(2, block_time / 2), at_least(5, block_time * 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replica_that_does_not_lead_asks_a_reference_less_often() {
        let seconds = |block_time| {
            let (leader, other) = choose_intervals(Duration::from_secs(block_time));
            (leader.as_secs(), other.as_secs())
        };
        assert_eq!([1, 6, 12, 600].map(seconds), [(2, 5), (3, 12), (6, 24), (30, 30)]);
    }
}
