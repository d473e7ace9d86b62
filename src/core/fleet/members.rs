//! Brings the fleet in line with the objects of the cluster: which pods are the replicas of which policies. Only the policies whose
//! pods have come or gone are regrouped.

use std::{
    borrow::Cow,
    cell::LazyCell,
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_resources::{IN_ROTATION, PROXY_OF, policy::Matching};

use super::{
    Fleet, NetworkEntry, PolicyEntry, Templates, Touched, Wanted,
    admission::{Selected, Sizes},
    probes::{PolledSources, not_polled, why_not_polled},
};
use crate::{
    chain::{Chain, MANY_NODES, Voter},
    keys::{Liveness, Signatures},
    pod::PodView,
    policy::{Key, NetworkPlan, POD_STALE_AFTER, Policy},
    replica::{PolicyAnswers, Replica, roles::ExpectedDuties},
    signal::Mono,
};

/// Among [`MANY_NODES`], the state of a healthy pod that has not changed is confirmed this often (milliseconds).
const CONFIRM_EVERY: u64 = POD_STALE_AFTER / 3;

/// For how long the past of a replica without a pod is kept (milliseconds).
const KEPT_WITHOUT_POD: u64 = 600_000;

impl Fleet {
    /// Takes over the state of the caches. Returns the probes that should be running, of the policies for which they may have changed.
    pub fn sync(
        &mut self,
        networks: Vec<NetworkPlan>,
        policies: Vec<Policy>,
        pods: &[Arc<PodView>],
        seen_at: Mono,
        now: Mono,
    ) -> BTreeMap<Key, Vec<Wanted>> {
        let are_networks_new = self.sync_networks(networks);
        let selected = self.admit(policies, pods);
        let changed = self.list_changed_policies(&selected, are_networks_new);
        self.sync_policies(&selected, now);
        let (regrouped, others): (Vec<_>, Vec<_>) = selected.into_iter().partition(|of| changed.contains(&of.key));
        if !changed.is_empty() {
            self.sync_members(&regrouped, now);
        }
        for of in regrouped.iter().chain(&others) {
            self.sync_pods(of, changed.contains(&of.key), seen_at, now);
        }
        self.note_pairs();
        self.note_labelled_workloads();
        self.note_proxies(pods);

        changed.into_iter().map(|key| (key.clone(), self.list_probes(&key))).collect()
    }

    /// The policies that cannot wait for their next regular evaluation, although no health has changed in a sync: their
    /// upstream may have changed, or a new pod may have the wrong image.
    pub fn take_urgent_policies(&mut self) -> Touched {
        Touched { policies: std::mem::take(&mut self.urgent_policies), ..Touched::default() }
    }

    /// Returns whether any has changed.
    fn sync_networks(&mut self, networks: Vec<NetworkPlan>) -> bool {
        let is_known =
            |plan: &NetworkPlan| self.networks.get(&plan.name).is_some_and(|known| *known.plan == *plan);
        let has_changed = networks.len() != self.networks.len() || !networks.iter().all(is_known);
        let names: BTreeSet<_> = networks.iter().map(|plan| plan.name.clone()).collect();
        self.networks.retain(|name, _| names.contains(name));
        for plan in networks {
            match self.networks.get_mut(&plan.name) {
                // Earlier observations do not apply to another chain or to a recreated Network.
                Some(entry) if entry.plan.uid == plan.uid && entry.plan.chain_id == plan.chain_id => {
                    entry.chain.adopt(&plan);
                    entry.plan = Arc::new(plan);
                }
                _ => {
                    let chain = Chain::new(&plan);
                    self.networks
                        .insert(plan.name.clone(), NetworkEntry { plan: Arc::new(plan), chain, own_halt: None });
                }
            }
        }
        has_changed
    }

    fn sync_policies(&mut self, selected: &[Selected<'_>], now: Mono) {
        let keys: BTreeSet<_> = selected.iter().map(|of| &of.key).collect();
        self.policies.retain(|key, _| keys.contains(key));
        for Selected { key, policy, .. } in selected {
            match self.policies.get_mut(key) {
                Some(entry) if entry.policy.id == policy.id => {
                    if *entry.policy != *policy {
                        // Latest values are stored by the position of their source, which may have changed.
                        let moved = entry.policy.sources != policy.sources || entry.policy.role != policy.role;
                        for target in entry.targets.values_mut().map(Arc::make_mut) {
                            if moved {
                                target.forget_sources(policy);
                            }
                            target.membership.need_fails &= entry.policy.needs == policy.needs && !moved;
                            target.adopt(policy, now);
                            target.membership.due = now;
                        }
                        let ports =
                            |policy: &Policy| policy.sources.iter().map(|of| of.kind.clone()).collect::<Vec<_>>();
                        if ports(&entry.policy) != ports(policy) {
                            (entry.answers, entry.polled_sources) = Default::default();
                        }
                        (entry.policy, entry.voting) = (Arc::new(policy.clone()), policy.voting_rank());
                    }
                }
                _ => {
                    self.policies.insert(
                        key.clone(),
                        PolicyEntry {
                            policy: Arc::new(policy.clone()),
                            voting: policy.voting_rank(),
                            only_follows: false,
                            head: None,
                            since: now,
                            watched_since: now,
                            unwatched_since: now,
                            late_packet: None,
                            is_resumed: false,
                            answers: PolicyAnswers::default(),
                            polled_sources: PolledSources::default(),
                            targets: BTreeMap::new(),
                            pods: Vec::new(),
                            confirmed_at: now,
                            sizes: Sizes::default(),

                            signatures: Signatures::default(),
                            liveness: Liveness::default(),
                            expected_duties: ExpectedDuties::default(),

                            between_pods: BTreeMap::new(),
                            voting_powers: BTreeMap::new(),
                            proposals: None,
                            signers: BTreeSet::new(),

                            records: BTreeMap::new(),
                            templates: Templates::default(),
                        },
                    );
                }
            }
        }
    }

    /// Gives the targets of a policy the current state of their pods.
    fn sync_pods(
        &mut self,
        Selected { key, pods: mine, .. }: &Selected<'_>,
        is_regrouped: bool,
        seen_at: Mono,
        now: Mono,
    ) {
        let Some(entry) = self.policies.get_mut(key) else { return };
        entry.between_pods.retain(|_, (_, ended_at)| now.since(entry.since.max(*ended_at)) < KEPT_WITHOUT_POD);

        entry.sizes.note(u32::try_from(mine.len()).unwrap_or(u32::MAX), now);
        let are_all_due =
            is_regrouped || mine.len() < MANY_NODES || now.since(entry.confirmed_at) >= CONFIRM_EVERY;
        if are_all_due {
            entry.confirmed_at = now;
        }
        let policy = &entry.policy;
        for pod in mine {
            let Some(target) = entry.targets.get_mut(&pod.uid) else { continue };
            if !are_all_due && Arc::ptr_eq(&target.pod, pod) && target.is_calm() {
                continue;
            }
            let target = Arc::make_mut(target);
            let serving = |pod: &PodView| (pod.is_serving(), pod.ready, pod.terminating);
            let sets_images = policy.escalation.upgrade.is_some() || policy.escalation.rollout.is_some();
            if (policy.escalation.switch_upstream.is_some() && serving(&target.pod) != serving(pod))
                || (sets_images && target.first_seen == now)
            {
                self.urgent_policies.insert(key.clone());
            }

            if mine.len() < MANY_NODES || !Arc::ptr_eq(&target.pod, pod) {
                target.membership.due = now;
            }
            target.follow_pod(policy, pod, seen_at, now);
            let network = self.networks.get(&policy.network);
            if let Some(why) = network.and_then(|network| why_not_polled(pod, &network.plan)) {
                // What was polled before the consent was withdrawn must not hide the reason.
                for (rank, source) in (1..u8::MAX).zip(&policy.sources) {
                    if !source.kind.is_a_query() {
                        target.values.forget(rank);
                    }
                }
                // After all sources: a query knows such pods, too.
                target.values.file(&not_polled(policy, why, now), u8::MAX, POD_STALE_AFTER);
            } else if pod.host_network {
                target.values.forget(u8::MAX);
            }
        }
        entry.pods = mine.iter().copied().cloned().collect();
    }
}

/// A new process may list the policies before the pods, which are not new because of that (milliseconds).
const PODS_LISTED_WITHIN: u64 = 30_000;

/// Whether a pod is the same target as before, with the same probes.
fn is_same_member(before: &Arc<PodView>, pod: &Arc<PodView>) -> bool {
    Arc::ptr_eq(before, pod)
        || ((&before.uid, &before.ip, &before.ports, before.finished)
            == (&pod.uid, &pod.ip, &pod.ports, pod.finished)
            && before.replica_name() == pod.replica_name()
            && pod.details.setup.ephemeral_volumes.is_empty())
}

impl Fleet {
    /// Policies that select the same pod share its probes and its vote. So all count as changed if such a one has, or any spec.
    fn list_changed_policies(&self, selected: &[Selected<'_>], are_networks_new: bool) -> BTreeSet<Key> {
        let list_all = || self.policies.keys().chain(selected.iter().map(|of| &of.key)).cloned().collect();
        if are_networks_new || selected.len() != self.policies.len() {
            return list_all();
        }
        let mut changed = BTreeSet::new();
        for Selected { key, policy, pods } in selected {
            let Some(entry) = self.policies.get(key).filter(|entry| *entry.policy == *policy) else {
                return list_all();
            };
            if entry.pods.len() == pods.len()
                && entry.pods.iter().zip(pods).all(|(before, pod)| is_same_member(before, pod))
            {
                continue;
            }
            let concerned = entry.pods.iter().chain(pods.iter().copied());
            if concerned.filter_map(|pod| self.selecting.get(&pod.uid)).flatten().any(|other| other != key) {
                return list_all();
            }
            changed.insert(key.clone());
        }
        changed
    }

    /// The members of failover groups that do not sign now, by namespace and pod.
    pub fn note_standbys(&mut self, standbys: BTreeSet<Key>) {
        self.standbys = standbys;
    }

    /// Whether a proxy closes its connections to a pod of this policy that has left.
    pub fn has_proxy(&self, policy: &Key) -> bool {
        self.proxied.contains(policy)
    }

    fn note_proxies(&mut self, pods: &[Arc<PodView>]) {
        let policies = pods.iter().filter_map(|pod| {
            let name = pod.labels.get(PROXY_OF).filter(|_| pod.ready)?;
            Some(Key { namespace: pod.namespace.clone(), name: name.clone() })
        });
        self.proxied = policies.collect();
    }

    /// They are remembered because all pods of a workload may be replaced at once.
    fn note_labelled_workloads(&mut self) {
        self.labelled_workloads
            .retain(|key, _| self.policies.get(key).is_some_and(|entry| entry.policy.adds_label()));
        for (key, entry) in self.policies.iter().filter(|(_, entry)| entry.policy.adds_label()) {
            let labelled = entry.targets.values().filter(|target| target.pod.labels.contains_key(IN_ROTATION));
            let names = labelled.filter_map(|target| target.pod.name_workload()).map(Cow::into_owned);
            self.labelled_workloads.entry(key.clone()).or_default().extend(names);
        }
    }

    /// Adds and removes the targets of these policies, which share no pod with the others.
    fn sync_members(&mut self, selected: &[Selected<'_>], now: Mono) {
        let is_whole = selected.len() == self.policies.len();
        if is_whole {
            self.selecting.clear();
        }
        for pod in selected.iter().filter_map(|of| self.policies.get(&of.key)).flat_map(|entry| &entry.pods) {
            self.selecting.remove(&pod.uid);
        }
        for Selected { key, pods, .. } in selected {
            for pod in pods {
                let keys = self.selecting.entry(pod.uid.clone()).or_insert_with(|| Vec::with_capacity(1));
                keys.insert(keys.partition_point(|known| known < key), key.clone());
            }
        }
        self.sync_targets(selected, now);
        let changed: BTreeSet<_> = selected.iter().map(|of| &of.policy.network).collect();
        let mut voters: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for entry in self.policies.values().filter(|entry| changed.contains(&entry.policy.network)) {
            let own = entry.targets.values().map(|target| target.membership.voter.clone());
            voters.entry(&entry.policy.network).or_default().extend(own);
        }
        for (name, network) in self.networks.iter_mut().filter(|(name, _)| is_whole || changed.contains(name)) {
            network.chain.retain(&voters.remove(name).unwrap_or_default());
        }
    }

    fn sync_targets(&mut self, selected: &[Selected<'_>], now: Mono) {
        let (claims, voters) = (Claims::of(selected), voters(selected));
        for Selected { key, pods: mine, .. } in selected {
            let Some(entry) = self.policies.get_mut(key) else { continue };
            let (policy, uids) =
                (&entry.policy, mine.iter().map(|pod| (pod.uid.as_str(), pod)).collect::<BTreeMap<_, _>>());
            // A container that Mainstay has restarted has to show by itself that it works, as a new pod does.
            let find_restart = |pod: &PodView| policy.node_container(pod)?.restarted_by.clone();
            let stays = |target: &Replica| {
                uids.get(target.uid.as_str()).is_some_and(|pod| {
                    pod.details.setup.ephemeral_volumes.is_empty()
                        || find_restart(pod).is_none_or(|by| find_restart(&target.pod) == Some(by))
                })
            };
            // The past of a replica goes from a pod that leaves, or is joined by its successor, to the next.
            let (staying, new): (Vec<&Arc<PodView>>, Vec<_>) =
                mine.iter().partition(|pod| entry.targets.get(&pod.uid).is_some_and(|of| stays(of)));
            let [staying, new] =
                [staying, new].map(|pods| pods.into_iter().map(|pod| pod.replica_name()).collect::<BTreeSet<_>>());
            let mut leaving: Vec<_> = entry
                .targets
                .values()
                .filter(|of| new.contains(&*of.name) || !(stays(of) || staying.contains(&*of.name)))
                .collect();
            leaving.sort_by_key(|target| target.first_seen);
            entry
                .between_pods
                .extend(leaving.into_iter().map(|of| (of.name.clone(), (of.interrupt(policy, now).past, now))));
            entry.targets.retain(|_, target| stays(target));
            let (namespace, blank) =
                (Arc::from(key.namespace.as_str()), LazyCell::new(|| Replica::new(policy, now)));
            for pod in mine {
                let shared = voters.get(&(policy.network.as_str(), pod.uid.as_str()));
                let votes_for = shared.map_or_else(|| policy.id.uid.as_str().into(), Arc::clone);
                let target = entry.targets.entry(pod.uid.clone()).or_insert_with(|| {
                    let mut target = blank.with_pod(pod, now.since(entry.since) > PODS_LISTED_WITHIN);
                    if let Some((past, ended_at)) = entry.between_pods.remove(&target.name) {
                        target.follow(past, policy, ended_at);
                    }
                    target.membership.voter =
                        Voter::new(Arc::clone(&votes_for), &pod.uid).in_namespace(Arc::clone(&namespace));
                    Arc::new(target)
                });
                let (of, OtherPolicies { acting, ahead, tied }) =
                    (&mut Arc::make_mut(target).membership, claims.rivals(&pod.uid, key, policy));
                (of.voter.policy, of.claimed_by, of.rivals, of.is_contested) = (votes_for, acting, ahead, tied);
            }
        }
    }
}

impl Policy {
    /// Whether Mainstay gives its pods the label for re-routing.
    pub(crate) fn adds_label(&self) -> bool {
        self.escalation.reroute.is_some_and(|step| step.add_label)
    }
}

/// The policy (uid) for which each pod votes, by network and uid of the pod: however many select a pod, it has one vote. An
/// acting policy comes first, so that one that only observes does not change the others' votes.
fn voters<'a>(selected: &'a [Selected<'a>]) -> BTreeMap<(&'a str, &'a str), Arc<str>> {
    let mut policies: Vec<_> = selected.iter().filter(|of| of.policy.votes()).collect();
    policies.sort_by_key(|of| (Reverse(of.policy.mode), &of.key));
    let mut voters = BTreeMap::new();
    for Selected { policy, pods, .. } in policies {
        let uid = Arc::from(policy.id.uid.as_str());
        for pod in pods {
            voters.entry((policy.network.as_str(), pod.uid.as_str())).or_insert_with(|| Arc::clone(&uid));
        }
    }
    voters
}

/// The policies that act on each pod (uid).
struct Claims<'a>(BTreeMap<String, Vec<(Key, &'a Policy)>>);

/// The other policies that act on one pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct OtherPolicies {
    /// All of them (`namespace/name`), whatever their priority.
    pub acting: Vec<String>,
    /// Those that block this policy: of a higher priority, or else of the same.
    pub ahead: Vec<String>,
    /// Whether those have the same priority, so that neither acts.
    pub tied: bool,
}

impl<'a> Claims<'a> {
    fn of(selected: &'a [Selected<'_>]) -> Self {
        let mut claims: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for Selected { key, policy, pods } in selected.iter().filter(|of| of.policy.mode.acts()) {
            for pod in pods {
                claims.entry(pod.uid.clone()).or_insert_with(|| Vec::with_capacity(1)).push((key.clone(), policy));
            }
        }
        Self(claims)
    }

    /// The other policies that act on a pod, relative to this one.
    fn rivals(&self, uid: &str, key: &Key, policy: &Policy) -> OtherPolicies {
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
