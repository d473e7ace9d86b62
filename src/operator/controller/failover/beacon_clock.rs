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

/// Name, genesis validators root, genesis time, seconds of a slot and slots of an epoch (Lodestar 1.22, Prysm 7.1.6).
const PUBLIC_CHAINS: [(&str, &str, u64, u64, u64); 4] = [
    ("mainnet", "0x4b363db94e286120d76eb905340fdd4e54bfe9f06bf33ff6cf5ad27f511bfe95", 1_606_824_023, 12, 32),
    ("sepolia", "0xd8ea171f3c94aea21ebc42a1ed61052acf3f9209c00e4efbaaddac09ed9b8078", 1_655_733_600, 12, 32),
    ("hoodi", "0x212f13fc4df078b6cb7db228f1c8307566dcecf900867401a92023d7ba99cb5f", 1_742_213_400, 12, 32),
    ("gnosis", "0xf5dcb5564e829aab27264b9becd5dfaa017085611224cb3036f573368dbb9d47", 1_638_993_340, 5, 16),
];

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
    // A private chain may call itself `mainnet`, so the name counts only where no node can be asked.
    if nodes.is_empty() && ctx.stores.find_unlisted_kind().is_none() {
        return find_public_chain(&chain.chain_id);
    }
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

fn find_public_chain(chain_id: &str) -> Option<BeaconClock> {
    let is_named = |name: &str| name.eq_ignore_ascii_case(chain_id);
    let (_, root, genesis_time, seconds, slots_per_epoch) =
        PUBLIC_CHAINS.into_iter().find(|(name, root, ..)| is_named(name) || is_named(root))?;
    Some(BeaconClock {
        genesis_validators_root: root.into(),
        genesis_time,
        slot_millis: seconds * 1_000,
        slots_per_epoch,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_chain_is_found_by_its_name_or_its_root() {
        let mainnet = find_public_chain("Mainnet").unwrap();
        assert_eq!(find_public_chain(&mainnet.genesis_validators_root), Some(mainnet));
        assert_eq!(find_public_chain("minimal"), None);
    }
}
