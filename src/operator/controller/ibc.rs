//! Reads the chains of a relayer. The task belongs to the policy, so what it knows outlasts the restart of a pod.

use std::{sync::Arc, time::Duration};

use futures::future::{join, join_all};
use mainstay_core::{
    fleet::TargetKey,
    policy::{Key, Source, SourceKind},
    signal::Poll,
};
use mainstay_telemetry::{
    ProbeKey,
    ibc::{Network, REQUEST_EVERY, Reader, Relayer},
};
use parking_lot::Mutex;
use tokio::{sync::mpsc, time::sleep};

use super::{commits::base_url, context::Context};

/// Runs until it is cancelled.
pub(super) async fn watch(
    ctx: Arc<Context>,
    policy: Key,
    source: Source,
    out: mpsc::Sender<(Arc<ProbeKey>, Poll)>,
) {
    let SourceKind::Ibc(chains) = &source.kind else { return };
    let relayer = Mutex::new(Relayer::new(chains, source.every, ctx.clock.mono()));
    let read = async |(place, name): (usize, &String)| {
        let mut reader = Reader::new(ctx.probes.clone(), place, Duration::from_millis(source.timeout));
        loop {
            reader.ask_next(&relayer, || find_network(&ctx, &policy, name), ctx.clock.as_ref()).await;
            sleep(REQUEST_EVERY).await;
        }
    };
    let report = async {
        loop {
            if let Some(stored) = ctx.fleet().late_packet(&policy) {
                relayer.lock().exchange_late_packet(stored);
            }
            let poll = relayer.lock().report(ctx.clock.mono(), ctx.clock.wall());
            let pods = ctx.fleet().pods_of(&policy);
            for (_, uid) in pods {
                let key = ProbeKey::new(TargetKey { policy: policy.clone(), uid }, &source);
                drop(out.send((key, poll.clone())).await);
            }
            sleep(Duration::from_millis(source.every)).await;
        }
    };
    join(join_all(chains.iter().map(|chain| &chain.network).enumerate().map(read)), report).await;
}

fn find_network(ctx: &Context, policy: &Key, name: &str) -> Option<Network> {
    let fleet = ctx.fleet();
    let (plan, nodes) = fleet.list_chain_nodes(policy, name)?;
    let urls = nodes.iter().filter_map(|node| base_url(ctx, node)).collect();
    Some(Network { chain_id: plan.chain_id.clone(), block_time: plan.block_time, urls })
}
