//! What a snapshot says of the chains that a target depends on.

use std::collections::BTreeMap;

use mainstay_resources::policy::Role;

use super::{Fleet, NetworkEntry, PolicyEntry, Replica, snapshot::had_recent_block};
use crate::{
    chain::ReferenceHead,
    health::HealthState,
    policy::Policy,
    signal::{Fault, Mono, Signal, Upgrade},
    snapshot::{ChainFacts, JoinedFacts, UpgradeFacts},
};

pub(super) fn chain_facts(
    fleet: &Fleet,
    network: &NetworkEntry,
    entry: &PolicyEntry,
    target: &Replica,
    upgrade: &UpgradeFacts,
    rises: &BTreeMap<&str, Mono>,
    now: Mono,
) -> ChainFacts {
    let policy = &entry.policy;
    let stops_the_other_voter = target.values.fault == Some(Fault::Hung) && fleet.is_lone_pair(entry);
    let view = network.chain.view_without_blocks(&target.membership.voter, now);
    let every = policy.sources.iter().map(|source| source.every).max().unwrap_or(0);
    let own = || target.values.peak(Signal::Head).map_or(0, |(height, _)| height);
    let head = view.reference.map_or_else(own, |head| head.height);
    let near = view.upgrade.filter(|upgrade| is_near(upgrade, head, network));
    ChainFacts {
        known: view.reference.is_some() && !stops_the_other_voter,
        risen_at: find_last_rise(view.reference, network, rises, now).unwrap_or_default(),
        patience: (5 * network.plan.block_time).max(3 * every).max(5_000),
        missed_upgrade: upgrade.stop.as_ref().filter(|_| near.is_none()).map(|stop| stop.evidence.clone()),
        upgrade: near.map(|upgrade| (upgrade.name, upgrade.height)),
        split: view.split,
        moved_at_last_answer: target.answers.last.is_some()
            && (!policy.votes() || had_recent_block(target, &network.chain)),
        witnessed_halt: None,
        is_in_slow_block: fleet.find_end_of_block(entry, target, &network.chain, now).is_some(),
        pause: fleet.explain_by_pause(entry, target, &network.chain, now),
        needs_target: (target.membership.need_fails && fleet.signs_for_lone_node(entry))
            || (network.own_halt.is_some()
                && (policy.role == Role::Validator || target.is_sequencer())
                && target.health.kind != HealthState::Healthy
                && fleet.halts_the_chain(entry, target, now)),
    }
}

/// `None` without a head. `rises`: by network, when the head rose without the vote of a failing upstream.
fn find_last_rise(
    head: Option<ReferenceHead>,
    network: &NetworkEntry,
    rises: &BTreeMap<&str, Mono>,
    now: Mono,
) -> Option<Mono> {
    let risen_at = head?.risen_at.max(rises.get(network.plan.name.as_str()).copied().unwrap_or_default());
    Some(if network.chain.is_between_blocks(now) { now } else { risen_at })
}

/// The other networks that a policy depends on.
pub(super) fn joined(
    networks: &BTreeMap<String, NetworkEntry>,
    policy: &Policy,
    target: &Replica,
    rises: &BTreeMap<&str, Mono>,
    now: Mono,
) -> Vec<JoinedFacts> {
    // A rule may fire sooner than a halt is certain, so a block since its breach is required as well.
    let breach = target.health.firing().map(|finding| finding.breach_since).min();
    let facts = policy.joins.iter().map(|name| {
        let head = networks.get(name).and_then(|entry| entry.chain.head());
        let patience = networks.get(name).map_or(0, |entry| (5 * entry.plan.block_time).max(15_000));
        let risen_at = networks.get(name).and_then(|network| find_last_rise(head, network, rises, now));
        JoinedFacts {
            network: name.clone(),
            known: head.is_some(),
            moves: risen_at.is_some_and(|at| now.since(at) <= patience && Some(at) > breach),
            has_halted: risen_at.is_some_and(|at| at > Mono(0) && now.since(at) > patience)
                || networks.get(name).is_some_and(|network| network.chain.stalled_since(now).is_some()),
            healing: false,
        }
    });
    facts.collect()
}

/// Whether an upgrade blocks actions: from two minutes of blocks before its height, and at least ten blocks, until the
/// chain has passed it.
pub(super) fn is_near(upgrade: &Upgrade, head: u64, network: &NetworkEntry) -> bool {
    let ahead = (120_000 / network.chain.block_time()).max(10);
    network.plan.upgrades && (head..=head.saturating_add(ahead)).contains(&upgrade.height)
}

#[cfg(test)]
mod tests {
    use mainstay_resources::Family;
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::{
            TargetKey,
            testing::{network, pod, policy},
        },
        policy::Key,
        signal::{Poll, Server, Value},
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
}
