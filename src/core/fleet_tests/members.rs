//! Which pods a policy has, and what stays when they or the policy change.

use std::sync::Arc;

use mainstay_resources::Family;
use serde_json::json;

use crate::{
    fleet::{
        Fleet, TargetKey,
        testing::{self, network, pod, policy},
    },
    health::HealthState,
    pod::PodView,
    policy::Key,
    signal::{Mono, PeerObservation, Poll, Server, Signal, Value},
};

#[test]
fn unready_pod_is_judged_by_a_source_that_is_added_later() {
    let key = Key { namespace: "n".into(), name: "p".into() };
    let (mut fleet, now) = (Fleet::default(), Mono(1_000));
    let mut unknown_with = |more: &serde_json::Value| {
        let policies = vec![policy("p", Family::Other, more)];
        fleet.sync(vec![network("net", "Other", &["n"])], policies, &[pod("n", "u", "x")], now, now);
        fleet.tick(now);
        fleet.snapshot(&key, now, Server(0)).unwrap().targets[0].facts.health.unknown.clone()
    };
    assert!(unknown_with(&json!({})).contains("not ready"));
    let unknown = unknown_with(&json!({"telemetry": [{"name": "rpc", "cometbft": {"port": 26657}}]}));
    assert!(!unknown.contains("not ready"), "{unknown}");
}

#[test]
fn period_of_health_stays_with_its_slot_while_pods_change() {
    let key = Key { namespace: "n".into(), name: "p".into() };
    let mut fleet = Fleet::default();
    let sync = |fleet: &mut Fleet, pods: &[(&str, &str)], second: u64| {
        let named = |(name, uid): &(&str, &str)| {
            Arc::new(PodView { name: (*name).into(), ready: true, ..(*pod("n", uid, "x")).clone() })
        };
        let (pods, now): (Vec<_>, _) = (pods.iter().map(named).collect(), Mono(second * 1_000));
        let policy = policy("p", Family::CometBFT, &json!({}));
        fleet.sync(vec![network("net", "CometBFT", &["n"])], vec![policy], &pods, now, now);
        let targets = fleet.snapshot(&key, now, Server(0)).unwrap().targets;
        targets.iter().map(|target| target.facts.health_before > 0).collect::<Vec<_>>()
    };
    sync(&mut fleet, &[("b", "1"), ("c", "2")], 0);
    for second in 1..=10 {
        let now = Mono(second * 1_000);
        let values = [(Signal::Reachable, 1), (Signal::Head, second), (Signal::Syncing, 0), (Signal::Peers, 9)];
        let values = values.map(|(signal, value)| (signal, Ok(Value::Whole(value)))).into();
        let poll = Poll { asked_at: now, observed_at: now, values, ..Poll::default() };
        for uid in ["1", "2"] {
            fleet.file(&TargetKey { policy: key.clone(), uid: uid.into() }, "rpc", &poll, now);
        }
    }
    assert_eq!(sync(&mut fleet, &[("a", "3"), ("b", "4")], 11), [false, true], "b has a new pod");
    assert_eq!(
        sync(&mut fleet, &[("a", "3"), ("b", "4"), ("c", "5")], 12),
        [false, true, true],
        "c had none for a moment"
    );
}

/// Two nodes, `u1` and `u2`, of the policy `p`.
fn fleet(now: Mono) -> Fleet {
    let every = json!({"name": "rpc", "cometbft": {"port": "rpc"}, "every": "2s", "timeout": "1s"});
    let policy = testing::policy("p", Family::CometBFT, &json!({"telemetry": [every]}));
    let (network, pods) =
        (testing::network("net", "CometBFT", &["n"]), ["u1", "u2"].map(|uid| pod("n", uid, "x")));
    let mut fleet = Fleet::default();
    fleet.sync(vec![network], vec![policy], &pods, now, now);
    fleet
}

fn polled(fleet: &mut Fleet, uid: &str, reachable: u64, now: Mono) {
    let key = TargetKey { policy: Key { namespace: "n".into(), name: "p".into() }, uid: uid.into() };
    let values = vec![(Signal::Reachable, Ok(Value::Whole(reachable)))];
    fleet.file(&key, "rpc", &Poll { asked_at: now, observed_at: now, values, ..Poll::default() }, now);
}

#[test]
fn silent_pod_is_reported_only_with_fresh_evidence() {
    let start = Mono(86_400_000);
    let mut fleet = fleet(start);
    let unknown = |said: PeerObservation, why: &str| {
        assert!(
            matches!(&said, PeerObservation::Unknown { why: said } if said.contains(why)),
            "{said:?}, not {why}"
        );
    };
    unknown(fleet.peer_observation("p", "u1", start), "not observed yet");
    polled(&mut fleet, "u1", 0, start);
    unknown(fleet.peer_observation("p", "u1", start), "no other probe");
    polled(&mut fleet, "u2", 1, start);
    polled(&mut fleet, "u1", 0, start.plus(2_000));
    assert_eq!(fleet.peer_observation("p", "u1", start.plus(2_500)), PeerObservation::Silent { age: 500 });
    assert_eq!(fleet.peer_observation("p", "u2", start.plus(2_500)), PeerObservation::Reaches { age: 2_500 });
    unknown(fleet.peer_observation("p", "u1", start.plus(9_000)), "last observed");
    for (policy, pod) in [("p", "u3"), ("q", "u1"), ("", "")] {
        unknown(fleet.peer_observation(policy, pod, start), "does not watch");
    }
}

#[test]
fn ten_thousand_policies_each_have_their_own_targets() {
    const NAMESPACES: usize = 100;
    const EACH: usize = 100;
    let namespaces: Vec<_> = (0..NAMESPACES).map(|namespace| format!("n-{namespace}")).collect();
    let namespaces: Vec<_> = namespaces.iter().map(String::as_str).collect();
    let network = testing::network("net", "Other", &namespaces);
    let (mut policies, mut pods) = (Vec::new(), Vec::<Arc<PodView>>::new());
    for (namespace, index) in (0..NAMESPACES).flat_map(|namespace| (0..EACH).map(move |index| (namespace, index)))
    {
        let namespace = format!("n-{namespace}");
        let (app, uid) = (format!("app-{index}"), format!("{namespace}/{index}"));
        let selector = json!({"selector": {"matchLabels": {"app": app}}});
        let mut policy = testing::policy(&app, Family::Other, &selector);
        (policy.id.namespace, policy.id.uid) = (namespace.clone(), uid.clone());
        policies.push(policy);
        pods.push(pod(&namespace, &uid, &app));
    }
    let mut fleet = Fleet::default();
    for second in 0..3 {
        let now = Mono(second * 1000);
        fleet.sync(vec![network.clone()], policies.clone(), &pods, now, now);
    }
    let key = Key { namespace: "n-7".into(), name: "app-42".into() };
    let snapshot = fleet.snapshot(&key, Mono(3000), crate::signal::Server(0)).unwrap();
    let targets: Vec<&str> = snapshot.targets.iter().map(|target| target.facts.uid.as_str()).collect();
    assert_eq!(targets, ["n-7/42"]);
    assert!(!snapshot.targets[0].facts.contested);
}

#[test]
fn breach_from_before_the_start_keeps_its_duration() {
    let spec = json!({ "telemetry": [{"name": "h", "prometheus": {"query": "q"}, "signals": [{"signal": "custom/queue"}]}],
        "rules": [{"name": "long", "signal": "custom/queue", "above": 5, "for": "10m"}],
    });
    let (policy, network) = (policy("p", Family::Other, &spec), network("net", "Other", &["n"]));
    let start = Mono(86_400_000);
    let mut fleet = Fleet::default();
    fleet.sync(vec![network], vec![policy], &[pod("n", "u", "x")], start, start);
    let key = TargetKey { policy: Key { namespace: "n".into(), name: "p".into() }, uid: "u".into() };
    let poll = |ago: u64| Poll {
        asked_at: Mono(start.0 - ago),
        observed_at: Mono(start.0 - ago),
        values: vec![(Signal::named("custom/queue").unwrap(), Ok(Value::Micros(9_000_000)))],
        ..Poll::default()
    };
    let kind = |fleet: &Fleet| fleet.snapshot(&key.policy, start, Server(0)).unwrap().targets[0].facts.health.kind;
    fleet.file(&key, "h", &poll(0), start);
    assert_eq!(kind(&fleet), HealthState::Suspect, "a breach with `for: 10m` has just begun");
    let history: Vec<Poll> = (0..60).rev().map(|step| poll(step * 15_000)).collect();
    fleet.remember(&key, "h", &history, start);
    assert_eq!(kind(&fleet), HealthState::Unhealthy, "it has lasted for a quarter of an hour");
}
