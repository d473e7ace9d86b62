//! Two Ethereum nodes with the preset's rules, which are polled at different moments, on a chain that skips slots.

use mainstay_resources::Family;
use serde_json::json;

use crate::{
    fleet::{
        Fleet, TargetKey,
        testing::{network, pod, policy},
    },
    health::HealthState,
    policy::Key,
    signal::{Mono, Poll, Signal, Value},
};

const BEGAN: u64 = 1_000_000;

/// The states other than `Healthy` that the second node gets, each with its first second. Of each twelve slots, the last
/// `skipped` have no block. That node gets blocks 1.5 s after the first, and none from `stalls_at` (milliseconds) on.
fn follow(family: Family, slot_time: u64, skipped: u64, stalls_at: u64) -> Vec<(HealthState, u64)> {
    let (mut fleet, policy) = (Fleet::default(), policy("p", family, &json!({})));
    let (key, plan) =
        (Key::of(&policy), network("net", &format!("{family:?}"), &["n"]).with_block_time(slot_time));
    fleet.sync(vec![plan], vec![policy], &["a", "b"].map(|uid| pod("n", uid, "x")), Mono(BEGAN), Mono(BEGAN));
    let mut states = Vec::new();
    for at in (0..900_000).step_by(1_000) {
        let now = Mono(BEGAN + at);
        let polled = match at % 5_000 {
            0 => Some(("a", at)),
            1_000 => Some(("b", at.min(stalls_at).saturating_sub(1_500))),
            _ => None,
        };
        if let Some((uid, until)) = polled {
            let filled = (0..=until / slot_time).filter(|slot| slot % 12 < 12 - skipped);
            let slot = filled.clone().max().unwrap();
            let head = if family == Family::EthereumConsensus { slot } else { filled.count() as u64 };
            let values = vec![
                (Signal::Reachable, Ok(Value::Whole(1))),
                (Signal::Head, Ok(Value::Whole(head))),
                (Signal::BlockTimeSkew, Ok(Value::of_millis(at - slot * slot_time))),
            ];
            let poll = Poll { asked_at: now, observed_at: now, values, ..Poll::default() };
            fleet.file(&TargetKey { policy: key.clone(), uid: uid.into() }, "rpc", &poll, now);
        }
        fleet.tick(now);
        let kind = fleet.policies[&key].targets["b"].health.kind;
        states.extend((at > 10_000 && kind != HealthState::Healthy).then_some((kind, at / 1_000)));
    }
    states.dedup_by_key(|(kind, _)| *kind);
    states
}

#[test]
fn skipped_slots_make_no_node_suspect() {
    for family in [Family::EthereumConsensus, Family::EthereumExecution] {
        for (slot_time, skipped) in [(12_000, 1), (12_000, 3), (12_000, 7), (3_000, 1), (3_000, 3), (2_000, 7)] {
            assert_eq!(follow(family, slot_time, skipped, u64::MAX), [], "{family:?} {slot_time} {skipped}");
        }
    }
}

#[test]
fn stall_at_a_skipped_slot_counts_from_the_next_block() {
    // The node has the block of second 120. The next is that of second 144, which the other's poll at 145 shows.
    let states = follow(Family::EthereumConsensus, 12_000, 1, 130_000);
    assert_eq!(states, [(HealthState::Suspect, 151), (HealthState::Unhealthy, 145 + 180)]);
}
