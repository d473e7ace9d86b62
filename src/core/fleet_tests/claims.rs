//! Several policies on one pod.

use mainstay_resources::{Family, NetworkLedgerSpec};
use serde_json::json;

use crate::{
    fleet::{
        Fleet,
        testing::{self},
    },
    plan::{DecisionContext, Guard, Hours, OwnFacts, all},
    policy::{Key, Step},
    signal::{Mono, Now, Server},
};

/// One pod, and these policies (name, mode, priority, network) on it.
fn fleet(policies: &[(&str, &str, i32, &str)]) -> Fleet {
    let network = |(name, admits): (&str, &[&str])| testing::network(name, "Other", admits);
    let policy = |(name, mode, priority, network): &(&str, &str, i32, &str)| {
        let more = json!({"network": network, "mode": mode, "priority": priority});
        testing::policy(name, Family::Other, &more)
    };
    let pod = testing::pod("n", "u1", "x");
    let mut fleet = Fleet::default();
    let networks = [("net", &["n"][..]), ("closed", &["elsewhere"])].map(network).into();
    fleet.sync(networks, policies.iter().map(policy).collect(), &[pod], Mono(0), Mono(0));
    fleet
}

/// Which guard about other policies blocks the policy `name`, and its message.
fn held(fleet: &Fleet, name: &str) -> Option<(&'static str, String)> {
    let key = Key { namespace: "n".into(), name: name.into() };
    let snapshot = fleet.snapshot(&key, Mono(0), Server(0)).unwrap();
    let (hours, own) =
        (Hours::default(), OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true });
    let round = DecisionContext::new(&snapshot, "us", NetworkLedgerSpec::default(), hours, own, Now::default());
    let results = all(&round.facts(&snapshot.targets[0], &snapshot.targets[0].live), Step::Restart);
    let about_policies = |guard: Guard| ["Conflict", "Outranked"].contains(&guard.name());
    let mut held = results.into_iter().filter(|result| about_policies(result.guard));
    held.find_map(|result| Some((result.guard.name(), result.held?.why)))
}

#[test]
fn policy_on_trial_blocks_no_acting_policy() {
    for trial in ["DryRun", "Observe"] {
        for priority in [0, 10] {
            let fleet = fleet(&[("real", "Enforce", 0, "net"), ("trial", trial, priority, "net")]);
            assert_eq!(held(&fleet, "real"), None, "{trial} with priority {priority}");
            assert_eq!(held(&fleet, "trial"), None, "it records what it would do");
        }
    }
}

#[test]
fn acting_policies_block_each_other_unless_priority_decides() {
    let tie = fleet(&[("a", "Enforce", 1, "net"), ("b", "Approve", 1, "net"), ("low", "Enforce", 0, "net")]);
    for (policy, other) in [("a", "n/b"), ("b", "n/a")] {
        let (guard, why) = held(&tie, policy).unwrap();
        assert!(guard == "Conflict" && why.contains(&format!("policy {other} acts")), "{guard}: {why}");
    }
    let (guard, why) = held(&tie, "low").unwrap();
    assert!(guard == "Outranked" && why.contains("policies n/a and n/b act"), "{guard}: {why}");
    let settled = fleet(&[("a", "Enforce", 1, "net"), ("b", "Enforce", 2, "net")]);
    assert_eq!((held(&settled, "a").unwrap().0, held(&settled, "b")), ("Outranked", None));
}

#[test]
fn policy_not_admitted_by_its_network_blocks_no_other() {
    let fleet = fleet(&[("real", "Enforce", 0, "net"), ("other", "Enforce", 10, "closed")]);
    assert_eq!(held(&fleet, "real"), None);
}
