//! Nodes whose head moves differently from the network's, through the whole decision logic.

use mainstay_core::{
    plan::{
        Step,
        testing::{network, policy},
    },
    policy::{NetworkPlan, Policy},
    signal::{Signal, Value},
};
use mainstay_resources::policy::Mode;

use super::{Recording, SimulationResult, run};

/// A point every ten seconds, of the node `name` and of three others at the head of the chain.
fn result(name: &str, minutes: u64, chain: impl Fn(u64) -> u64, own: impl Fn(u64) -> u64) -> SimulationResult {
    let points = (0..minutes * 6).flat_map(|at| {
        [("m-0", chain(at)), ("m-1", chain(at)), ("m-2", chain(at)), (name, own(at))].map(|(name, head)| {
            (
                name.to_owned(),
                Signal::Head,
                1_767_571_200_000 + at.cast_signed() * 10_000,
                Value::Whole(9_000 + head),
            )
        })
    });
    let network = NetworkPlan { block_time: 5_000, ..network() };
    run(
        &mut Recording::of(points).unwrap(),
        &Policy { mode: Mode::DryRun, ..policy() },
        &network,
        |_, _, _| {},
        |_, _| {},
    )
}

fn is_restarted(minutes: u64, chain: impl Fn(u64) -> u64, own: impl Fn(u64) -> u64) -> bool {
    result("a", minutes, chain, own).tracks["a"].count(Step::Restart) > 0
}

#[test]
fn node_that_keeps_falling_behind_is_restarted() {
    assert!(is_restarted(45, |at| at * 2, |at| at * 3 / 2));
    assert!(!is_restarted(15, |at| at * 2, |at| at * 3 / 2), "not within progress.within");
    assert!(!is_restarted(90, |at| 2_000 + at * 2, |at| at * 5 / 2), "it catches up");
}

#[test]
fn node_at_a_heavy_block_gets_more_time() {
    let pauses = |at: u64| (at.min(60) + at.saturating_sub(72)) * 2;
    assert!(!is_restarted(85, pauses, |at| pauses(at.min(60))));
    assert!(is_restarted(100, pauses, |at| pauses(at.min(60))));
    assert!(is_restarted(30, pauses, |at| pauses(at.min(90))), "it stands at an ordinary block");
}

#[test]
fn health_in_a_recording_does_not_depend_on_names() {
    let states = |name: &str| result(name, 10, |at| 40 + at * 35, |at| at * 35).tracks[name].health_states.clone();
    assert_eq!(states("a"), states("z"));
}
