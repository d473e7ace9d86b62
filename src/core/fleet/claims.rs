//! Which policies act on a pod that several select. A policy that only observes, or only records what it would do, does not
//! block the others: trying one out never disables another.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::policy::Matching;

use super::Selected;
use crate::policy::{Key, Policy};

/// The policies that act on each pod (uid).
pub(super) struct Claims<'a>(BTreeMap<String, Vec<(Key, &'a Policy)>>);

/// The other policies that act on one pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OtherPolicies {
    /// All of them (`namespace/name`), whatever their priority.
    pub acting: Vec<String>,
    /// Those that block this policy: of a higher priority, or else of the same.
    pub ahead: Vec<String>,
    /// Whether those have the same priority, so that neither acts.
    pub tied: bool,
}

impl<'a> Claims<'a> {
    pub(super) fn of(selected: &'a [Selected<'_>]) -> Self {
        let mut claims: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for Selected { key, policy, pods } in selected.iter().filter(|of| of.policy.mode.acts()) {
            for pod in pods {
                claims.entry(pod.uid.clone()).or_insert_with(|| Vec::with_capacity(1)).push((key.clone(), policy));
            }
        }
        Self(claims)
    }

    /// The other policies that act on a pod, relative to this one.
    pub(super) fn rivals(&self, uid: &str, key: &Key, policy: &Policy) -> OtherPolicies {
        // Each has a container of its own, and `needs` says which is at fault.
        let shares_the_pod =
            |other: &Policy| [policy.need_for(other), other.need_for(policy)].contains(&Some(Matching::SamePod));
        let others =
            self.0.get(uid).into_iter().flatten().filter(|(other, of)| other != key && !shares_the_pod(of));
        let others: BTreeSet<_> = others.map(|(other, of)| (other, of.priority)).collect();
        let names = |least: i32| {
            others.iter().filter(|(_, priority)| *priority >= least).map(|(other, _)| other.to_string()).collect()
        };
        let acting = names(i32::MIN);
        let highest = others.iter().map(|(_, priority)| *priority).max();
        match highest.filter(|highest| policy.mode.acts() && *highest >= policy.priority) {
            Some(highest) => OtherPolicies { acting, ahead: names(highest), tied: highest == policy.priority },
            None => OtherPolicies { acting, ..OtherPolicies::default() },
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::{Fleet, testing},
        plan::{DecisionContext, Guard, Hours, OwnFacts, Step, all},
        signal::{Mono, Now, Server},
    };
    use mainstay_resources::{Family, NetworkLedgerSpec};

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
        let round =
            DecisionContext::new(&snapshot, "us", NetworkLedgerSpec::default(), hours, own, Now::default());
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
}
