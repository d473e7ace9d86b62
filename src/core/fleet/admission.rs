//! Which policies are evaluated: those that their network allows, as far as the memory of this process suffices. It is
//! divided between namespaces, so that many policies in one do not end the monitoring of another.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use mainstay_resources::reported::ConditionReason;

use super::Fleet;
use crate::{
    pod::PodView,
    policy::{Key, Policy, SourceKind},
    signal::Mono,
};

/// Memory (bytes) for one policy, for each IBC channel that it reads, for one target with its pod, for each of its sources, and for
/// everything else. They leave room above what `make bench NAME=scale` measures.
const POLICY: u64 = 160 << 10;
const CHANNEL: u64 = 1 << 10;
const TARGET: u64 = 24 << 10;
const SOURCE: u64 = 12 << 10;
const REST: u64 = 32 << 20;

/// The memory for targets (bytes).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Memory(u64);

impl Memory {
    /// What a limit for the whole process leaves; `None`: as much as needed.
    pub fn of(limit: Option<u64>) -> Self {
        Self(limit.map_or(u64::MAX, |limit| limit.saturating_sub(REST)))
    }
}

impl Default for Memory {
    fn default() -> Self {
        Self(u64::MAX)
    }
}

/// Why a valid policy is not evaluated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Excluded {
    NotAllowed {
        network: String,
        namespace: String,
    },
    /// Its namespace would need more than its share of the memory.
    NoMemory {
        namespace: String,
        needed: u64,
        share: u64,
    },
}

impl Excluded {
    /// The reason in a condition.
    pub const fn reason(&self) -> ConditionReason {
        match self {
            Self::NotAllowed { .. } => ConditionReason::NotAllowed,
            Self::NoMemory { .. } => ConditionReason::MemoryShare,
        }
    }
}

impl fmt::Display for Excluded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAllowed { network, namespace } => write!(
                f,
                "not evaluated: network {network} does not allow namespace {namespace}: add it to \
                 spec.allowedNamespaces of the Network"
            ),
            Self::NoMemory { namespace, needed, share } => write!(
                f,
                "not evaluated: the policies of namespace {namespace} need {} MiB, and its share of Mainstay's memory is \
                 {} MiB: use fewer policies or select fewer pods, or raise the memory limit of Mainstay",
                needed.div_ceil(1 << 20),
                share >> 20
            ),
        }
    }
}

/// A policy with the pods that it selects.
pub(super) struct Selected<'a> {
    pub key: Key,
    pub policy: Policy,
    pub pods: Vec<&'a Arc<PodView>>,
}

impl Selected<'_> {
    fn memory(&self) -> u64 {
        let count = |number: usize| u64::try_from(number).unwrap_or(u64::MAX);
        let channels = self.policy.sources.iter().map(|source| match &source.kind {
            SourceKind::Ibc(chains) => chains.iter().map(|chain| chain.channels.len()).sum(),
            _ => 0,
        });
        let of_targets = count(self.pods.len()).saturating_mul(TARGET + SOURCE * count(self.policy.sources.len()));
        of_targets.saturating_add(POLICY + CHANNEL * count(channels.sum()))
    }
}

impl Fleet {
    /// Why a valid policy is not evaluated.
    pub fn excluded(&self, policy: &Key) -> Option<&Excluded> {
        self.excluded.get(policy)
    }

    /// Selects the pods of each policy, and excludes the policies that are not evaluated.
    pub(super) fn admit<'a>(&mut self, policies: Vec<Policy>, pods: &'a [Arc<PodView>]) -> Vec<Selected<'a>> {
        let pods = PodIndex::new(pods, &policies);
        let mut excluded = BTreeMap::new();
        let mut selected = Vec::new();
        for policy in policies {
            let (key, namespace) = (Key::of(&policy), &policy.id.namespace);
            let network = self.networks.get(&policy.network);
            if network.is_some_and(|network| !network.plan.allowed_namespaces.contains(namespace)) {
                let why = Excluded::NotAllowed { network: policy.network.clone(), namespace: namespace.clone() };
                excluded.insert(key, why);
                continue;
            }
            let pods = pods.selected_by(&policy);
            selected.push(Selected { key, policy, pods });
        }
        let mut needed = BTreeMap::<String, u64>::new();
        for of in &selected {
            *needed.entry(of.key.namespace.clone()).or_default() += of.memory();
        }
        let share = share(needed.values().copied().collect(), self.memory.0);
        // Within a namespace, acting policies come first, then those that are evaluated already.
        selected.sort_by_key(|of| (Reverse(of.policy.mode), !self.policies.contains_key(&of.key)));
        let mut used = BTreeMap::<String, u64>::new();
        selected.retain(|of| {
            let namespace = &of.key.namespace;
            let used = used.entry(namespace.clone()).or_default();
            // One that is evaluated stays, although a few pods come and go.
            let room = if self.policies.contains_key(&of.key) { share.saturating_add(share / 8) } else { share };
            if *used + of.memory() <= room {
                *used += of.memory();
                return true;
            }
            let (namespace, needed) = (namespace.clone(), needed.get(namespace).copied().unwrap_or_default());
            excluded.insert(of.key.clone(), Excluded::NoMemory { namespace, needed, share });
            false
        });
        self.excluded = excluded;
        selected
    }
}

/// The most that one namespace may use: those that need less leave the rest to the others.
fn share(mut needed: Vec<u64>, all: u64) -> u64 {
    needed.sort_unstable();
    let (mut left, mut others) = (all, u64::try_from(needed.len()).unwrap_or(u64::MAX));
    for need in needed {
        if need > left / others {
            return left / others;
        }
        left -= need;
        others -= 1;
    }
    u64::MAX
}

/// Namespace, label and value. The empty label has all pods of the namespace.
type Label<'a> = (&'a str, &'a str, &'a str);

struct PodIndex<'a>(BTreeMap<Label<'a>, Vec<&'a Arc<PodView>>>);

impl<'a> PodIndex<'a> {
    pub fn new(pods: &'a [Arc<PodView>], policies: &[Policy]) -> Self {
        let used: BTreeSet<_> =
            policies.iter().flat_map(|policy| policy.selector.required()).map(|(key, _)| key).collect();
        let mut index = BTreeMap::<_, Vec<_>>::new();
        for pod in pods.iter().filter(|pod| !pod.finished || pod.blocks_its_replacement()) {
            let labels = pod.labels.iter().map(|(key, value)| (key.as_str(), value.as_str()));
            for (key, value) in labels.filter(|(key, _)| used.contains(key)).chain([("", "")]) {
                index.entry((pod.namespace.as_str(), key, value)).or_default().push(pod);
            }
        }
        Self(index)
    }

    pub fn selected_by(&self, policy: &Policy) -> Vec<&'a Arc<PodView>> {
        let with =
            |key, value| self.0.get(&(policy.id.namespace.as_str(), key, value)).map_or(&[][..], Vec::as_slice);
        let choices = policy
            .selector
            .required()
            .map(|(key, values)| values.iter().map(|value| with(key, value.as_str())).collect());
        let fewest = choices
            .chain([vec![with("", "")]])
            .min_by_key(|lists| lists.iter().map(|pods| pods.len()).sum::<usize>());
        fewest
            .into_iter()
            .flatten()
            .flatten()
            .copied()
            .filter(|pod| policy.selector.matches(&pod.labels))
            .collect()
    }
}

/// A target is new for this long (milliseconds).
pub const GROWTH: u64 = 600_000;

/// Targets found within this time (milliseconds) after their policy are not new.
const SETTLED: u64 = 60_000;
/// Counts that change faster than this (milliseconds) are merged into the larger one.
const APART: u64 = 5_000;

/// The latest numbers of targets, each with the time from which it applied.
#[derive(Debug, Default)]
pub(crate) struct Sizes(Vec<(Mono, u32)>);

impl Sizes {
    pub fn note(&mut self, count: u32, now: Mono) {
        match self.0.last_mut() {
            Some((_, last)) if *last == count => {}
            Some((at, last)) if now.since(*at) < APART => *last = count.max(*last),
            _ => self.0.push((now, count)),
        }
        // Counts that ended before the period that `grown` looks at.
        let old = self.0.iter().skip(1).take_while(|(at, _)| now.since(*at) > 2 * GROWTH).count();
        self.0.drain(..old);
    }

    /// How many more targets there are than ten minutes ago, or than shortly after the policy was first seen. The comparison
    /// is with the maximum of the ten minutes before that, so that recreated pods do not count as new, however long that
    /// took.
    pub fn grown(&self, since: Mono, now: Mono) -> u32 {
        let settled = since.plus(SETTLED);
        if now < settled {
            return 0;
        }
        let then = Mono(now.0.saturating_sub(GROWTH)).max(settled);
        let before = Mono(then.0.saturating_sub(GROWTH));
        let mut most = 0;
        for (index, (at, count)) in self.0.iter().enumerate() {
            let ends = self.0.get(index + 1).map_or(Mono(u64::MAX), |(next, _)| *next);
            if *at <= then && ends > before {
                most = most.max(*count);
            }
        }
        self.0.last().map_or(0, |(_, count)| count.saturating_sub(most))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::{TargetKey, testing},
        signal::{Mono, Poll, Reading, Signal, Value},
    };
    use mainstay_resources::{Family, policy::Mode};

    const NOW: Mono = Mono(1_000_000);

    fn policy(namespace: &str, name: &str, mode: Mode) -> Policy {
        let mut policy = testing::policy(name, Family::CometBFT, &json!({"mode": mode}));
        (policy.id.namespace, policy.id.uid) = (namespace.into(), format!("{namespace}/{name}"));
        policy
    }

    fn height(fleet: &mut Fleet, namespace: &str, name: &str, uid: &str, height: u64) {
        let target = TargetKey { policy: Key { namespace: namespace.into(), name: name.into() }, uid: uid.into() };
        let values = vec![(Signal::Reachable, Ok(Value::Whole(1))), (Signal::Head, Ok(Value::Whole(height)))];
        fleet.file(&target, "rpc", &Poll { asked_at: NOW, observed_at: NOW, values, ..Poll::default() }, NOW);
    }

    fn head(fleet: &Fleet) -> Option<(u64, u32)> {
        fleet.network("net", NOW).unwrap().head.map(|head| (head.height, head.of))
    }

    #[test]
    fn namespace_that_a_network_does_not_allow_has_no_vote_and_no_probe() {
        let mut fleet = Fleet::default();
        let network = testing::network("net", "CometBFT", &["n"]);
        let policies = vec![policy("n", "own", Mode::Observe), policy("m", "foreign", Mode::Observe)];
        let pods = [testing::pod("n", "a", "x"), testing::pod("m", "b", "x")];
        fleet.sync(vec![network], policies, &pods, NOW, NOW);
        height(&mut fleet, "m", "foreign", "b", 999);
        assert_eq!(head(&fleet), None);
        height(&mut fleet, "n", "own", "a", 100);
        assert_eq!(head(&fleet), Some((100, 1)));
        let why = fleet.excluded(&Key { namespace: "m".into(), name: "foreign".into() }).unwrap().to_string();
        assert_eq!(
            why,
            "not evaluated: network net does not allow namespace m: add it to spec.allowedNamespaces of the Network"
        );
        assert!(fleet.list_signing_policies().is_empty() && fleet.evaluated().len() == 1);
    }

    #[test]
    fn pod_under_many_policies_has_one_vote_and_one_probe_for_each_source() {
        let mut fleet = Fleet::default();
        let network = testing::network("net", "CometBFT", &["n"]);
        let names: Vec<_> = (0..20).map(|index| format!("p{index}")).collect();
        let mut policies: Vec<_> = names.iter().map(|name| policy("n", name, Mode::Observe)).collect();
        policies.push(policy("n", "real", Mode::Enforce));
        let mut pods = ["a", "b"].map(|uid| testing::pod("n", uid, "x")).to_vec();
        for pod in &mut pods {
            Arc::make_mut(pod).ip = Some("192.0.2.1".into());
        }
        let sources = policies[0].sources.len();
        let wanted: Vec<_> =
            fleet.sync(vec![network], policies, &pods, NOW, NOW).into_values().flatten().collect();
        assert_eq!(wanted.len(), 2 * sources);
        height(&mut fleet, "n", "p0", "a", 100);
        assert_eq!(head(&fleet), Some((100, 1)));
        // The poll of the shared probe counts for each policy.
        let read = |name: &str| {
            let target = TargetKey { policy: Key { namespace: "n".into(), name: name.into() }, uid: "a".into() };
            fleet.read(&target, Signal::Head, NOW)
        };
        assert_eq!(read("real"), read("p7"));
        assert!(matches!(read("real"), Reading::Known(_)));
    }

    #[test]
    fn namespace_with_too_many_targets_does_not_end_the_monitoring_of_others() {
        let mut fleet = Fleet::within(Memory(4 << 20));
        let network = testing::network("net", "CometBFT", &["big", "small"]);
        let mut policies = vec![policy("small", "own", Mode::Observe), policy("big", "acts", Mode::Enforce)];
        policies.extend((0..50).map(|index| policy("big", &format!("w{index}"), Mode::Observe)));
        let mut pods: Vec<_> = (0..10).map(|index| testing::pod("big", &format!("b{index}"), "x")).collect();
        pods.push(testing::pod("small", "s", "x"));
        fleet.sync(vec![network], policies, &pods, NOW, NOW);
        let excluded = |namespace: &str, name: &str| {
            fleet.excluded(&Key { namespace: namespace.into(), name: name.into() }).map(Excluded::reason)
        };
        assert_eq!((excluded("small", "own"), excluded("big", "acts")), (None, None));
        assert_eq!(excluded("big", "w49"), Some(ConditionReason::MemoryShare));
        assert!(fleet.evaluated().len() > 2);
    }

    #[test]
    fn policies_without_pods_count_against_the_share_of_their_namespace() {
        let mut fleet = Fleet::within(Memory(4 << 20));
        let policies = (0..100).map(|index| policy("n", &format!("p{index}"), Mode::Observe)).collect();
        fleet.sync(vec![testing::network("net", "CometBFT", &["n"])], policies, &[], NOW, NOW);
        assert!((1..50).contains(&fleet.evaluated().len()));
        assert!(!fleet.evaluated().iter().any(|policy| fleet.has_replicas(&Key::of(policy))));
    }

    #[test]
    fn small_shares_leave_the_rest_to_the_others() {
        assert_eq!(share(vec![10, 20, 30], 60), u64::MAX);
        assert_eq!(share(vec![10, 100, 200], 110), 50);
        assert_eq!(share(vec![100, 100], 100), 50);
        assert_eq!(share(Vec::new(), 0), u64::MAX);
    }

    #[test]
    fn pod_on_the_network_of_its_node_is_unknown_with_the_reason() {
        let mut fleet = Fleet::default();
        let network = testing::network("net", "CometBFT", &["n"]);
        let mut pods = [testing::pod("n", "a", "x")];
        let pod = Arc::make_mut(&mut pods[0]);
        (pod.ip, pod.host_network) = (Some("192.0.2.1".into()), true);
        let wanted: Vec<_> = fleet
            .sync(vec![network], vec![policy("n", "own", Mode::Enforce)], &pods, NOW, NOW)
            .into_values()
            .flatten()
            .collect();
        assert_eq!(wanted.len(), 0);
        let target = TargetKey { policy: Key { namespace: "n".into(), name: "own".into() }, uid: "a".into() };
        let reading = fleet.read(&target, Signal::Head, NOW);
        assert!(
            matches!(&reading, Reading::Unknown(why) if why.to_string().contains("hostNetwork")),
            "{reading:?}"
        );
    }

    const MINUTE: u64 = 60_000;

    fn sizes(noted: &[(u64, u32)]) -> Sizes {
        let mut sizes = Sizes::default();
        for (minute, count) in noted {
            sizes.note(*count, Mono(minute * MINUTE));
        }
        sizes
    }

    fn grown(noted: &[(u64, u32)], minute: u64) -> u32 {
        sizes(noted).grown(Mono(0), Mono(minute * MINUTE))
    }

    #[test]
    fn targets_found_with_a_new_policy_are_not_new() {
        assert_eq!(grown(&[(0, 40)], 0), 0);
        assert_eq!(grown(&[(0, 40)], 2), 0);
    }

    #[test]
    fn later_targets_are_new_for_ten_minutes() {
        let widened = [(0, 2), (30, 22)];
        assert_eq!((grown(&widened, 30), grown(&widened, 39), grown(&widened, 40)), (20, 20, 0));
    }

    #[test]
    fn recreated_pods_are_not_new() {
        let rollout = [(0, 5), (30, 4), (31, 5), (32, 4), (33, 5)];
        assert!((30..60).all(|minute| grown(&rollout, minute) == 0));
        let recreated = [(0, 5), (30, 0), (34, 5)];
        assert!((34..60).all(|minute| grown(&recreated, minute) == 0), "not even after minutes without a pod");
    }

    #[test]
    fn fleet_reduced_long_ago_counts_as_growing_again() {
        assert_eq!(grown(&[(0, 20), (10, 2), (60, 20)], 61), 18);
    }

    #[test]
    fn flapping_count_uses_little_memory() {
        let mut sizes = Sizes::default();
        for second in 0..36_000 {
            sizes.note(3 + second % 2, Mono(u64::from(second) * 1000));
        }
        assert!(sizes.0.len() <= 256, "{}", sizes.0.len());
    }
}
