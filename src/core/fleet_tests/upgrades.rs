//! Upgrades and rollouts of what no drill has: standbys, Cosmovisor, and clients that report their forks.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::Family;
use serde_json::{Value as Json, json};

use crate::{
    facts::RolloutState,
    fleet::{
        Fleet, TargetKey, Template,
        testing::{network, policy},
    },
    plan::{Readiness, steps::upgrade::explain_hold_back},
    pod::PodView,
    policy::{
        Key,
        upgrade::{Activation, Scheduled},
    },
    signal::{Mono, Now, Poll, Server, Signal, Value, Wall},
    snapshot::PolicySnapshot,
};

const NOW: Now = Now { mono: Mono(100_000), server: Server(100_000), wall: Wall(100_000) };

fn key(name: &str) -> Key {
    Key { namespace: "n".into(), name: name.into() }
}

/// A pod of the `StatefulSet` that its name begins with.
fn pod(name: &str, revision: &str, command: &str) -> Arc<PodView> {
    let (set, _) = name.split_once('-').unwrap();
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": set, "uid": set, "controller": true});
    let pod = json!({
        "metadata": {"name": name, "namespace": "n", "uid": name, "ownerReferences": [owner],
            "labels": {"app": set, "controller-revision-hash": revision}},
        "spec": {"containers": [{"name": "node", "image": "node:1", "command": ["sh", "-c", command]}]},
        "status": {"phase": "Running"}});
    Arc::new(serde_json::from_value(pod).unwrap())
}

/// The policies `full` and `val`, both with these steps. The standby is `val-0`.
fn fleet(family: Family, steps: &Json, pods: &[Arc<PodView>]) -> Fleet {
    let policies = [("full", "FullNode"), ("val", "Validator")].map(|(name, role)| {
        let selector = json!({"matchLabels": {"app": name}});
        let role = if family == Family::EthereumExecution { "FullNode" } else { role };
        policy(name, family, &json!({"role": role, "mode": "Enforce", "selector": selector, "remediation": steps}))
    });
    let (mut fleet, family) = (Fleet::default(), json!(family));
    fleet.sync(vec![network("net", family.as_str().unwrap(), &["n"])], policies.into(), pods, Mono(0), Mono(0));
    fleet.note_standbys([key("val-0")].into());
    fleet
}

fn assess(fleet: &Fleet, upgrade: &Scheduled) -> (bool, Vec<String>) {
    let snapshot = PolicySnapshot::take(fleet, &key("full"), &[], NOW).unwrap();
    let readiness = Readiness::assess(upgrade, &[snapshot], true, None);
    (readiness.is_at_risk(), readiness.explain().collect())
}

#[test]
fn standby_is_held_back_only_where_no_full_node_can_be() {
    for (names, expected) in [
        (&["full-0", "full-1", "val-0", "val-1"][..], &["full-1"][..]),
        (&["full-0", "val-0", "val-1"], &["val-0"]),
        (&["full-0", "val-1", "val-2"], &[]),
    ] {
        let pods: Vec<_> = names.iter().map(|name| pod(name, "old", "node start")).collect();
        let fleet = fleet(Family::CometBFT, &json!({"upgrade": {}}), &pods);
        let is_held_back = |name: &&str| {
            let scope = fleet.scope(&key(name.split_once('-').unwrap().0), NOW).unwrap();
            explain_hold_back(scope, name, 100, "node:2").is_some()
        };
        assert_eq!(names.iter().copied().filter(is_held_back).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn rollout_takes_the_standby_after_the_full_nodes_and_before_the_signer() {
    let mut replaced: Vec<String> = Vec::new();
    while replaced.len() < 4 {
        let revision = |name: &str| if replaced.iter().any(|of| of == name) { "new" } else { "old" };
        let pods = ["full-0", "full-1", "val-0", "val-1"].map(|name| pod(name, revision(name), "node start"));
        let mut fleet = fleet(Family::CometBFT, &json!({"rollout": {}}), &pods);
        for (set, at) in [("full", Mono(0)), ("val", Mono(0)), ("full", NOW.mono), ("val", NOW.mono)] {
            let template = Template { revision: "new".into(), is_on_delete: true, images: BTreeMap::new() };
            fleet.file_templates(&key(set), [(set.into(), template)].into(), at);
        }
        let find_next = |set| match PolicySnapshot::take(&fleet, &key(set), &[], NOW)?.rollout?.state {
            RolloutState::Next { uid, .. } | RolloutState::Switch { uid, .. } => Some(uid),
            RolloutState::Waits(_) | RolloutState::Stopped(_) | RolloutState::KeyReturned(_) => None,
        };
        let next: Vec<_> = ["full", "val"].into_iter().filter_map(find_next).collect();
        assert_eq!(next.len(), 1, "{next:?} after {replaced:?}");
        replaced.extend(next);
    }
    assert_eq!(replaced, ["full-1", "full-0", "val-0", "val-1"]);
}

#[test]
fn pod_under_cosmovisor_is_announced_and_neither_paged_nor_held_back() {
    let pods = ["full-0", "full-1"].map(|name| pod(name, "old", "exec /usr/bin/cosmovisor run start"));
    let fleet = fleet(Family::CometBFT, &json!({"upgrade": {}}), &pods);
    let upgrade = Scheduled { name: "v2".into(), activation: Activation::Height(100), halts: true };
    let (is_at_risk, lines) = assess(&fleet, &upgrade);
    assert!(!is_at_risk && lines[1].starts_with("n/full-0, n/full-1: Cosmovisor upgrades it"), "{lines:?}");
    let scope = fleet.scope(&key("full"), NOW).unwrap();
    assert_eq!(explain_hold_back(scope, "full-1", 100, "node:2"), None);
}

#[test]
fn client_that_does_not_know_a_fork_is_at_risk() {
    let pods = ["full-0", "full-1"].map(|name| pod(name, "old", "geth"));
    let mut fleet = fleet(Family::EthereumExecution, &json!({"restart": {}}), &pods);
    for (name, fork) in [("full-0", 7_000), ("full-1", 0)] {
        let values = [(Signal::Reachable, 1), (Signal::ScheduledFork, fork)];
        let values = values.into_iter().map(|(signal, value)| (signal, Ok(Value::Whole(value)))).collect();
        let poll = Poll { asked_at: NOW.mono, observed_at: NOW.mono, values, ..Poll::default() };
        fleet.file(&TargetKey { policy: key("full"), uid: name.into() }, "rpc", &poll, NOW.mono);
    }
    let fork = Scheduled { name: "fork".into(), activation: Activation::Time(Wall(7_000_000)), halts: false };
    let expected = ["1 of 2 nodes are ready", "n/full-1: node:1 does not know the fork: roll out a newer release"];
    assert_eq!(assess(&fleet, &fork), (true, expected.map(String::from).into()));
}
