//! The block time of a network, and which of its nodes are asked about signatures.

use mainstay_resources::Family;

use crate::{
    fleet::{Fleet, TargetKey, testing},
    policy::{Key, NetworkPlan, Reference},
    signal::{Mono, Now, Poll, Signal, Value},
};

#[test]
fn solana_node_is_asked_although_the_clock_of_its_chain_is_ten_minutes_behind() {
    for (syncing, asked) in [(0, 1), (1, 0)] {
        let policy = testing::policy(
            "rpc",
            Family::Solana,
            &serde_json::json!({"selector": {"matchLabels": {"app": "rpc"}}}),
        );
        let (key, namespace, mut fleet) = (Key::of(&policy), &policy.id.namespace, Fleet::default());
        let network = testing::network(&policy.network, "Solana", &[namespace]);
        fleet.sync(vec![network], vec![policy.clone()], &[testing::pod(namespace, "u", "rpc")], Mono(0), Mono(0));
        for at in [5_000, 10_000].map(Mono) {
            let whole = [(Signal::Reachable, 1), (Signal::Head, at.0 / 400), (Signal::Syncing, syncing)];
            let mut values = Vec::from(whole.map(|(signal, value)| (signal, Ok(Value::Whole(value)))));
            values.push((Signal::BlockTimeSkew, Ok(Value::Micros(600_000_000))));
            let target = TargetKey { policy: key.clone(), uid: "u".into() };
            fleet.file(
                &target,
                &policy.sources[0].name,
                &Poll { asked_at: at, observed_at: at, values, ..Poll::default() },
                at,
            );
        }
        assert_eq!(
            fleet
                .scope(&key, Now::of(Mono(10_000)))
                .unwrap()
                .key_request(vec!["key".into()])
                .map_or(0, |request| request.nodes.len()),
            asked
        );
    }
}

#[test]
fn new_process_goes_on_with_the_stored_block_time() {
    let plan = Fleet::default().pace(testing::network("net", "CometBFT", &[]), Some(12_000));
    assert_eq!(plan.block_time, 12_000);
}

#[test]
fn measured_block_time_replaces_the_default_and_a_far_longer_one() {
    for (declared, real, used) in [
        (6_000, 1_000, 1_000),
        (6_000, 5_000, 6_000),
        (6_000, 12_000, 12_000),
        (6_000, 60_000, 30_000),
        (5_000, 1_000, 1_000),
        (5_000, 12_000, 5_000),
    ] {
        let reference = Reference { name: "a".into(), url: String::new(), rest: None };
        let plan = NetworkPlan { references: vec![reference], ..testing::network("net", "CometBFT", &[]) };
        let (plan, mut fleet) = (plan.with_block_time(declared), Fleet::default());
        for at in (0..600_000).step_by(1_000).map(Mono) {
            fleet.sync(vec![fleet.pace(plan.clone(), None)], Vec::new(), &[], at, at);
            let values = vec![
                (Signal::Head, Ok(Value::Whole(100 + at.0 / real))),
                (Signal::BlockTimeSkew, Ok(Value::Micros(0))),
            ];
            fleet.file_reference(
                "net",
                "a",
                &Poll { asked_at: at, observed_at: at, values, ..Poll::default() },
                at,
            );
            fleet.tick(at);
        }
        assert_eq!(fleet.pace(plan, None).block_time, used, "{declared} {real}");
    }
}
