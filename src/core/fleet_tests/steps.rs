//! Facts of guards and steps that no drill can set up.

use std::sync::Arc;

use mainstay_resources::{Family, Standby};
use serde_json::json;

use crate::{
    fleet::{
        Fleet, TargetKey,
        testing::{self, network, pod, policy},
    },
    health::HealthState,
    plan::{steps::failover::fitness::rank_standby, verification::observe},
    policy::{Key, NetworkPlan},
    remediation::Observation,
    signal::{Mono, Now, Poll, Server, Signal, Unknown, Value},
};

#[test]
fn joined_chain_needs_a_block_after_the_breach() {
    let relayer = json!({"role": "Relayer", "joins": ["other"],
            "telemetry": [{"name": "s", "prometheus": {"query": "q"}, "signals": [{"signal": "custom/queue"}]}],
            "rules": [{"name": "long", "signal": "custom/queue", "above": 5, "for": "3s"}]});
    let nodes = json!({"network": "other", "selector": {"matchLabels": {"app": "y"}}});
    let at = |second: u64| Mono(86_400_000 + 1_000 * second);
    let key = |name: &str| Key { namespace: "n".into(), name: name.into() };
    for (last_block, moves) in [(19, false), (25, true)] {
        let mut fleet = Fleet::default();
        fleet.sync(
            vec![network("net", "Other", &["n"]), network("other", "CometBFT", &["n"])],
            vec![policy("relayer", Family::Other, &relayer), policy("nodes", Family::CometBFT, &nodes)],
            &[pod("n", "relayer", "x"), pod("n", "nodes", "y")],
            at(0),
            at(0),
        );
        for second in 1..=28 {
            let queue = Value::Micros(if second < 22 { 0 } else { 9_000_000 });
            for (name, source, signal, value) in [
                ("nodes", "rpc", Signal::Head, Value::Whole(second.min(last_block))),
                ("relayer", "s", Signal::named("custom/queue").unwrap(), queue),
            ] {
                let (now, values) = (at(second), vec![(signal, Ok(value))]);
                let poll = Poll { asked_at: now, observed_at: now, values, ..Poll::default() };
                fleet.file(&TargetKey { policy: key(name), uid: name.into() }, source, &poll, now);
            }
            fleet.tick(at(second));
        }
        let target = &fleet.snapshot(&key("relayer"), at(28), Server(0)).unwrap().targets[0];
        assert_eq!(target.facts.health.kind, HealthState::Unhealthy);
        assert_eq!((target.joined[0].known, target.joined[0].moves), (true, moves));
        assert!(!target.joined[0].has_halted, "its next block is not late yet");
    }
}

#[test]
fn sequencer_of_the_chain_under_another_network_blocks_a_restart() {
    for (chain_id, is_blocked) in [("x", true), ("y", false)] {
        let family = Family::EthereumExecution;
        let (own, mut other) = (policy("a", family, &json!({})), policy("b", family, &json!({"network": "far"})));
        other.id.namespace = "other".into();
        let far = NetworkPlan { chain_id: chain_id.into(), ..network("far", "EthereumExecution", &["other"]) };
        let (mut fleet, key, now) = (Fleet::default(), Key::of(&own), Mono(1_000));
        let pods = [pod("n", "a", "x"), pod("other", "b", "x")];
        fleet.sync(vec![network("net", "EthereumExecution", &["n"]), far], vec![own, other], &pods, now, now);
        for target in fleet.policies.values_mut().flat_map(|entry| entry.targets.values_mut()) {
            Arc::make_mut(target).sequencing.active_at = Some(1);
        }
        let obstacle = &fleet.snapshot(&key, now, Server(0)).unwrap().targets[0].facts.restart_obstacle;
        assert_eq!(obstacle.as_ref().is_some_and(|why| why.contains("second active")), is_blocked);
    }
}

#[test]
fn repair_of_a_validator_is_verified_by_its_head_only_if_it_has_one() {
    let key = Key { namespace: "n".into(), name: "p".into() };
    for (head, is_verified) in [(Err(Unknown::Unsupported), true), (Ok(Value::Whole(7)), false)] {
        let (mut fleet, now, pod) = (Fleet::default(), Mono(1_000), pod("n", "new", "x"));
        let rules = json!({"role": "Validator",
                "rules": [{"name": "preset/stalled", "disabled": true}, {"name": "preset/behind", "disabled": true}]});
        let policy = policy("p", Family::EthereumConsensus, &rules);
        fleet.sync(vec![network("net", "EthereumConsensus", &["n"])], vec![policy], &[Arc::clone(&pod)], now, now);
        let values = vec![(Signal::Reachable, Ok(Value::Whole(1))), (Signal::Head, head)];
        let poll = Poll { asked_at: now, observed_at: now, values, ..Poll::default() };
        fleet.file(&TargetKey { policy: key.clone(), uid: "new".into() }, "rpc", &poll, now);
        let observation = observe(
            fleet.scope(&key, Now::of(now)),
            |scope| scope.find_successor(&pod.replica_name(), "new", true),
            None,
        );
        assert_eq!(matches!(observation, Observation::Healthy { .. }), is_verified, "{observation:?}");
    }
}

#[test]
fn member_may_sign_for_a_key_that_is_close_to_jail_but_not_for_a_tombstoned_one() {
    for (signal, may_sign) in [(Signal::MissedRatio, true), (Signal::Tombstoned, false)] {
        let (mut fleet, mut pod, now) = (Fleet::default(), testing::pod("n", "a", "x"), Mono(1_000));
        std::sync::Arc::make_mut(&mut pod).node = Some("machine".into());
        let policy = testing::policy("members", Family::CometBFT, &json!({"role": "Validator"}));
        let target = TargetKey { policy: Key::of(&policy), uid: "a".into() };
        let network = testing::network("net", "CometBFT", &["n"]);
        fleet.sync(vec![network], vec![policy], std::slice::from_ref(&pod), now, now);
        for at in (1..10).map(|poll| now.plus(5_000 * poll)) {
            let values = [Signal::Reachable, signal].map(|signal| (signal, Ok(Value::Whole(1)))).to_vec();
            fleet.file(&target, "rpc", &Poll { asked_at: at, observed_at: at, values, ..Poll::default() }, at);
        }
        assert_eq!(fleet.policies[&target.policy].targets["a"].health.kind, HealthState::Unhealthy);
        let fitness = rank_standby(&fleet, &pod, &Standby::default(), now.plus(45_000));
        assert_eq!(fitness.is_ok(), may_sign, "{fitness:?}");
    }
}
