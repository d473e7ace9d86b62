//! Finds the clock of a beacon chain, which signers need for the watermarks of their keys.

use futures::future::join_all;
use mainstay_core::signal::Mono;
use mainstay_resources::FailoverGroup;
use mainstay_signing::{Phase, Record, watermark::BeaconClock};
use mainstay_telemetry::key_activity::read_beacon_spec;

use super::names::own_name;
use crate::controller::{chain_nodes, context::Context};

/// The time between two attempts (milliseconds).
const EVERY: u64 = 10_000;

#[derive(Clone, Debug, Default)]
pub struct ClockSearch {
    asked: Option<Mono>,
    /// With the name of its Network.
    found: Option<(String, BeaconClock)>,
}

impl ClockSearch {
    /// From the record, from memory, or from beacon nodes. A revocation does not wait for those.
    pub async fn find(&mut self, ctx: &Context, group: &FailoverGroup, record: &Record) -> Option<BeaconClock> {
        group.spec.handover.keymanager.as_ref()?;
        let (network, now) = (&group.spec.network, ctx.clock.mono());
        let remembered = self.found.take().filter(|(of, _)| of == network).map(|(_, clock)| clock);
        let mut clock = BeaconClock::of(record).or(remembered);
        let is_due = self.asked.is_none_or(|asked| now.since(asked) >= EVERY);
        if clock.is_none() && is_due && !matches!(record.phase, Phase::Revoking { .. }) {
            self.asked = Some(now);
            clock = ask_beacon_nodes(ctx, group).await;
        }
        self.found = clock.clone().map(|clock| (network.clone(), clock));
        clock
    }
}

/// All nodes that answer have to agree: a watermark in the future would stay in the clients' databases.
async fn ask_beacon_nodes(ctx: &Context, group: &FailoverGroup) -> Option<BeaconClock> {
    let chain = ctx.fleet().network_plan(&group.spec.network)?;
    let nodes = chain_nodes::list(ctx, &chain, &own_name(group).0, &[]);
    let answers =
        join_all(nodes.iter().map(|node| read_beacon_spec(&ctx.probes, &node.base, &chain.chain_id))).await;
    let mut clocks = answers.into_iter().flatten().map(|spec| BeaconClock {
        genesis_validators_root: spec.genesis_validators_root,
        genesis_time: spec.genesis_time,
        slot_millis: spec.slot_millis,
        slots_per_epoch: spec.slots_per_epoch,
    });
    let first = clocks.next()?;
    clocks.all(|other| other == first).then_some(first)
}
