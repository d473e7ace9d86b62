use std::sync::Arc;

use mainstay_resources::{Family, NodeRemediation};
use serde_json::json;

use crate::{
    fleet::{
        Fleet, TargetKey,
        testing::{network, pod, policy},
    },
    plan::{Guard, Hours, OwnFacts, all},
    pod::{Owner, PodView},
    policy::{Key, Step},
    signal::{Mono, Now, Poll, Server, Signal, Value, Wall},
    snapshot::PolicySnapshot,
};

/// From second 100 on.
#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Works,
    Stands,
    Silent,
    /// A consensus client that stands and reports `el_offline`.
    LacksExecutionClient,
    /// An execution client that stands, says that it syncs, and is far behind.
    Syncs,
}

const END: u64 = 400;

fn at(second: u64) -> Now {
    let millis = 86_400_000 + 1_000 * second;
    Now { mono: Mono(millis), server: Server(millis.cast_signed()), wall: Wall(millis.cast_signed()) }
}

fn key(name: &str) -> Key {
    Key { namespace: "n".into(), name: name.into() }
}

fn poll(state: State, second: u64) -> Poll {
    let state = if second < 100 { State::Works } else { state };
    let head = if state == State::Works { second } else { 100 };
    let mut values = vec![(Signal::Reachable, u64::from(state != State::Silent))];
    if state != State::Silent {
        values.extend([
            (Signal::Head, 1_000 + head / 6),
            (Signal::Syncing, (state == State::Syncs).into()),
            (Signal::ExecutionOffline, (state == State::LacksExecutionClient).into()),
            (Signal::Peers, 20),
        ]);
    }
    let values = values.into_iter().map(|(signal, value)| (signal, Ok(Value::Whole(value)))).collect();
    Poll { asked_at: at(second).mono, observed_at: at(second).mono, values, ..Poll::default() }
}

/// Three pairs of a beacon node and geth, of which the first is in these states.
fn pairs(matching: &str, beacon: State, geth: State) -> Fleet {
    let name = |app: &str, ordinal| format!("{}-{ordinal}", if matching == "SamePod" { "beacon" } else { app });
    let member = |app: &str, ordinal| {
        let owner = Some(Owner { kind: "StatefulSet".into(), name: app.into(), uid: app.into() });
        Arc::new(PodView { owner, ready: true, ..(*pod("n", &name(app, ordinal), app)).clone() })
    };
    let apps: &[&str] = if matching == "SamePod" { &["beacon"] } else { &["beacon", "geth"] };
    let pods: Vec<_> = apps.iter().flat_map(|app| (0..3).map(|ordinal| member(app, ordinal))).collect();
    let spec = |network: &str, app: &str| json!({"network": network, "mode": "Enforce", "selector": {"matchLabels": {"app": app}}});
    let mut beacons = spec("consensus", "beacon");
    beacons["needs"] = json!([{"policy": "geth", "match": matching}]);
    let policies = vec![
        policy("beacon", Family::EthereumConsensus, &beacons),
        policy("geth", Family::EthereumExecution, &spec("execution", apps[apps.len() - 1])),
    ];
    let networks =
        vec![network("consensus", "EthereumConsensus", &["n"]), network("execution", "EthereumExecution", &["n"])];
    let mut fleet = Fleet::default();
    for second in (0..=END).step_by(5) {
        let now = at(second).mono;
        fleet.sync(networks.clone(), policies.clone(), &pods, now, now);
        for (app, state) in [("beacon", beacon), ("geth", geth)] {
            for ordinal in 0..3 {
                let target = TargetKey { policy: key(app), uid: name(app, ordinal) };
                let poll = poll(if ordinal == 0 { state } else { State::Works }, second);
                fleet.store(&target, "rpc", &poll, now, &mut crate::fleet::Touched::default());
            }
        }
        fleet.tick(now);
    }
    fleet
}

/// The policies that may restart their first pod, as far as its health, partners and rivals are concerned.
fn at_fault(fleet: &Fleet, journal: &[Arc<NodeRemediation>]) -> Vec<&'static str> {
    let may_restart = |name: &&str| {
        let snapshot = PolicySnapshot::take(fleet, &key(name), journal, at(END)).unwrap();
        let own = OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true };
        let ledger = mainstay_resources::NetworkLedgerSpec::default();
        let round = crate::plan::DecisionContext::new(&snapshot, "us", ledger, Hours::default(), own, at(END));
        let results = all(&round.facts(&snapshot.targets[0], &snapshot.targets[0].live), Step::Restart);
        let matters = [Guard::Conflict, Guard::Dependency, Guard::Evidence];
        results.iter().all(|result| result.held.is_none() || !matters.contains(&result.guard))
    };
    ["beacon", "geth"].into_iter().filter(may_restart).collect()
}

#[test]
fn only_the_client_at_fault_is_restarted() {
    use State::{LacksExecutionClient, Silent, Stands, Syncs, Works};
    for matching in ["SameOrdinal", "SamePod"] {
        for (beacon, geth, expected) in [
            (Stands, Stands, "beacon"),
            (Silent, Stands, "beacon"),
            (Stands, Works, "beacon"),
            (LacksExecutionClient, Silent, "geth"),
            (LacksExecutionClient, Stands, "geth"),
            (Silent, Silent, "geth"),
            (Stands, Syncs, "geth"),
            (Works, Stands, "geth"),
        ] {
            let fleet = pairs(matching, beacon, geth);
            assert_eq!(at_fault(&fleet, &[]), [expected], "{matching}: beacon node {beacon:?}, geth {geth:?}");
        }
    }
}

#[test]
fn execution_client_is_next_after_a_failed_restart_unless_it_shares_the_pod() {
    let ended = jiff::Timestamp::from_millisecond(at(END - 10).server.0).unwrap();
    let failed = json!({"metadata": {"name": "r", "namespace": "n"}, "spec": {"network": "consensus", "attempt": 1,
        "policy": {"name": "beacon", "uid": "beacon", "generation": 0},
        "target": {"slot": "beacon-0", "pod": "beacon-0", "uid": "former"},
        "action": {"restart": {"method": "Eviction", "within": "10m", "clear": "10s"}}},
        "status": {"phase": "Failed", "timeline": [{"phase": "Failed", "at": ended.to_string()}]}});
    let journal = [Arc::new(serde_json::from_value(failed).unwrap())];
    for (matching, is_next) in [("SameOrdinal", true), ("SamePod", false)] {
        let fleet = pairs(matching, State::Stands, State::Stands);
        assert_eq!(at_fault(&fleet, &journal).contains(&"geth"), is_next, "{matching}");
    }
}

#[test]
fn policy_cannot_need_itself() {
    let object = json!({"metadata": {"name": "p"}, "spec": {"network": "net", "role": "FullNode",
        "selector": {"matchLabels": {"app": "x"}}, "needs": [{"policy": "p"}]}});
    let problem = crate::policy::validate(&serde_json::from_value(object).unwrap(), Family::CometBFT).unwrap_err();
    assert_eq!(problem.place, "spec.needs[p]");
}

#[test]
fn stalled_upstream_does_not_hide_the_blocks_of_either_chain_from_its_relayer() {
    for (own, joined) in [("net", "other"), ("other", "net")] {
        for (next_upstream, moves) in [(State::Works, true), (State::Stands, false)] {
            let relayer = json!({"role": "Relayer", "network": own, "joins": [joined],
                "selector": {"matchLabels": {"app": "relayer"}}, "needs": [{"policy": "nodes", "match": "Serving"}]});
            let nodes = json!({"remediation": {"switchUpstream": {}}});
            let mut fleet = Fleet::default();
            fleet.sync(
                vec![network("net", "CometBFT", &["n"]), network("other", "CometBFT", &["n"])],
                vec![policy("relayer", Family::CometBFT, &relayer), policy("nodes", Family::CometBFT, &nodes)],
                &[pod("n", "relayer", "relayer"), pod("n", "former", "x"), pod("n", "next", "x")],
                at(0).mono,
                at(0).mono,
            );
            for second in (0..=END).step_by(5) {
                for (uid, state) in [("former", State::Stands), ("next", next_upstream)] {
                    let target = TargetKey { policy: key("nodes"), uid: uid.into() };
                    fleet.file(&target, "rpc", &poll(state, second), at(second).mono);
                }
                fleet.tick(at(second).mono);
            }
            let snapshot = PolicySnapshot::take(&fleet, &key("relayer"), &[], at(END)).unwrap();
            let (chain, other_chain) = (&snapshot.targets[0].chain, &snapshot.targets[0].joined[0]);
            let own_chain_moves = at(END).mono.since(chain.risen_at) <= chain.patience;
            assert_eq!((own_chain_moves, other_chain.moves), (moves && own == "net", moves && joined == "net"));
        }
    }
}
