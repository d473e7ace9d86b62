//! What the members' own nodes report about the chain.

use std::net::IpAddr;

use futures::future::join_all;
use mainstay_core::{encoding::hex, pod::PodView, signal::Mono};
use mainstay_signing::{Height, Share, split};
use mainstay_telemetry::cometbft::{allowed_misses as misses, height, key_address, power};

use super::{
    super::{memory::Watched, state::Controller},
    Observation,
};
use crate::controller::{chain_nodes::rpc, context::Context};

/// Governance may change how many blocks may be missed: it is read again after this time (milliseconds).
const MISSES_KNOWN: u64 = 600_000;
/// The same where no node has reported it.
const MISSES_UNKNOWN: u64 = 60_000;

/// The height of the chain according to the members' nodes: a remote signer that is down leaves no other trace.
pub async fn head(ctx: &Context, pods: &[(String, PodView)]) -> Option<Height> {
    let reported = join_all(nodes(pods).map(|(ip, port)| height(&ctx.probes, ip, port))).await;
    reported.into_iter().flatten().max().map(Height)
}

/// How much of the voting power the key has: the largest share that any member's node reports. If it were
/// underestimated, the chain could halt during a failover.
/// It is unknown below the `least` power.
pub async fn share(ctx: &Context, identity: &str, pods: &[(String, PodView)], least: u8) -> Share {
    let Some(address) = address(identity) else { return Share::Unknown };
    let reported = join_all(nodes(pods).map(|(ip, port)| power(&ctx.probes, ip, port, &address))).await;
    let reported: Vec<_> = reported.into_iter().flatten().filter(|power| power.own >= least.into()).collect();
    if reported.iter().any(|power| power.own * 3 >= power.total) {
        Share::Third
    } else if reported.is_empty() {
        Share::Unknown
    } else {
        Share::Small
    }
}

/// Asks the members' nodes regularly how many blocks a validator may miss.
pub async fn allowed_misses(of: &Controller, seen: &Observation, memory: &mut Watched) {
    let now = of.ctx.clock.mono();
    if !is_due(memory, now) {
        return;
    }
    memory.misses_asked = Some(now);
    let reported = join_all(nodes(&seen.pods).map(|(ip, port)| misses(&of.ctx.probes, ip, port))).await;
    // The lowest number, because it leads to the smaller window.
    memory.misses = reported.into_iter().flatten().min().or(memory.misses);
}

fn is_due(memory: &Watched, now: Mono) -> bool {
    let every = if memory.misses.is_some() { MISSES_KNOWN } else { MISSES_UNKNOWN };
    memory.misses_asked.is_none_or(|asked| now.since(asked) >= every)
}

fn nodes(pods: &[(String, PodView)]) -> impl Iterator<Item = (IpAddr, u16)> {
    pods.iter().filter_map(|(_, pod)| rpc(pod))
}

/// The validator's address.
fn address(identity: &str) -> Option<String> {
    let (_, key) = split(identity)?;
    Some(key_address(&hex(key)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_misses_are_asked_for_less_often() {
        let mut memory = Watched::default();
        assert!(is_due(&memory, Mono(5)));
        memory.misses_asked = Some(Mono(5));
        assert!(!is_due(&memory, Mono(4 + MISSES_UNKNOWN)) && is_due(&memory, Mono(5 + MISSES_UNKNOWN)));
        memory.misses = Some(50);
        assert!(!is_due(&memory, Mono(5 + MISSES_UNKNOWN)) && is_due(&memory, Mono(5 + MISSES_KNOWN)));
    }

    #[test]
    fn address_is_derived_from_the_key() {
        let key = "0".repeat(64);
        assert_eq!(address(&format!("hub-1.{key}")).unwrap().len(), 40);
        assert_eq!(address("hub-1.zz"), None);
    }
}
