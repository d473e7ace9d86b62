//! Which replica each pod of a workload is, where its name does not say.
//!
//! Locks, attempts and cooldowns belong to a replica, and must pass from a pod to its replacement but not to its siblings. A
//! Deployment gives each replacement a new name, so the journal decides: a replica is the pod that its last remediation was
//! about, and once that has left, the first pod created after it. The other pods take the unused names `rpc`, `rpc.2`,
//! `rpc.3`. All of this follows from stored objects, so every process finds the same replicas.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_resources::{NodeRemediation, Phase, TargetIdentity};

use crate::{
    plan::Step,
    pod::{PodView, Replica},
    signal::Server,
};

/// How much earlier than its cause the creation of a pod may be dated (milliseconds): the times are whole seconds, and that
/// of a step is an estimate of the API server's clock.
const TOLERANCE: u64 = 5_000;

/// The last remediation of a replica.
struct LastStep<'a> {
    at: Server,
    target: &'a TargetIdentity,
}

/// The last result of [`assign_replicas`] with its input. A pod that has not changed stays the same object, by which a sync skips it.
#[derive(Debug, Default)]
pub struct Replicas {
    pods: Vec<Arc<PodView>>,
    journal: Vec<Arc<NodeRemediation>>,
    assigned: Vec<Arc<PodView>>,
}

impl Replicas {
    /// `pods`: ordered by namespace and name.
    pub fn assign(&mut self, pods: Vec<Arc<PodView>>, journal: Vec<Arc<NodeRemediation>>) -> &[Arc<PodView>] {
        if !are_same(&pods, &self.pods) || !are_same(&journal, &self.journal) {
            let find_copy = |pod: &Arc<PodView>, replica: &Replica| {
                let index = self
                    .pods
                    .binary_search_by_key(&(&pod.namespace, &pod.name), |known| (&known.namespace, &known.name))
                    .ok()?;
                let copy = &self.assigned[index];
                (Arc::ptr_eq(&self.pods[index], pod) && copy.replica.as_deref() == Some(replica))
                    .then(|| Arc::clone(copy))
            };
            *self = Self { assigned: assign(pods.clone(), &journal, find_copy), pods, journal };
        }
        &self.assigned
    }
}

fn are_same<T>(new: &[Arc<T>], known: &[Arc<T>]) -> bool {
    new.iter().map(Arc::as_ptr).eq(known.iter().map(Arc::as_ptr))
}

/// Sets the replica of each pod that is not of a `StatefulSet`. `journal`: the remediations of all policies, so that those
/// which select the same pod agree.
pub fn assign_replicas(pods: Vec<Arc<PodView>>, journal: &[Arc<NodeRemediation>]) -> Vec<Arc<PodView>> {
    assign(pods, journal, |_, _| None)
}

fn assign(
    mut pods: Vec<Arc<PodView>>,
    journal: &[Arc<NodeRemediation>],
    find_copy: impl Fn(&Arc<PodView>, &Replica) -> Option<Arc<PodView>>,
) -> Vec<Arc<PodView>> {
    let mut workloads = BTreeMap::<_, Vec<usize>>::new();
    for (index, pod) in pods.iter().enumerate() {
        if let Some(workload) = pod.workload() {
            workloads.entry((pod.namespace.as_str(), workload)).or_default().push(index);
        }
    }
    if workloads.is_empty() {
        return pods;
    }
    let (steps, mut assigned) = (last_steps(journal), Vec::new());
    for ((namespace, workload), mut members) in workloads {
        members.sort_by_key(|index| (has_left(&pods[*index]), pods[*index].created, &pods[*index].name));
        let siblings: Vec<&PodView> = members.iter().map(|index| &*pods[*index]).collect();
        let steps = steps.get(&(namespace, &*workload)).map_or(&[][..], Vec::as_slice);
        assigned.extend(members.into_iter().zip(of_workload(&workload, &siblings, steps)));
    }
    for (index, replica) in assigned {
        // Most pods stay shared with the cache.
        let differs = |replica: &Replica| {
            replica.last_target.is_some() || pods[index].slot().is_none_or(|slot| slot != replica.slot)
        };
        if let Some(replica) = replica.filter(differs) {
            match find_copy(&pods[index], &replica) {
                Some(copy) => pods[index] = copy,
                None => Arc::make_mut(&mut pods[index]).replica = Some(Box::new(replica)),
            }
        }
    }
    pods
}

/// By namespace and workload, newest first.
fn last_steps(journal: &[Arc<NodeRemediation>]) -> BTreeMap<(&str, &str), Vec<LastStep<'_>>> {
    let mut entries: Vec<_> = journal.iter().filter_map(|entry| Some((began(entry)?, entry))).collect();
    entries.sort_by_key(|(at, entry)| Reverse((*at, entry.spec.attempt, &entry.metadata.name)));
    let replaces_the_pod = |entry: &NodeRemediation| Step::of(&entry.spec.action).spec().replaces_the_pod;
    let restarts = entries.iter().rev().filter(|(_, entry)| replaces_the_pod(entry));
    let restarted: BTreeMap<_, _> = restarts
        .filter(|(_, entry)| {
            matches!(entry.phase(), Phase::Acting | Phase::Verifying | Phase::Succeeded | Phase::Failed)
        })
        .map(|(at, entry)| (&entry.spec.target.uid, *at))
        .collect();
    // A restart finds its replacement by the former pod, so it stays the last step if that replacement is re-routed.
    let is_verified = |entry: &NodeRemediation| replaces_the_pod(entry) && entry.phase() == Phase::Verifying;
    let verified: BTreeSet<_> =
        journal.iter().filter(|entry| is_verified(entry)).map(|entry| replica_of(entry)).collect();
    entries.retain(|(_, entry)| {
        let step = Step::of(&entry.spec.action);
        !((step.is_a_rotation() || step.resizes() || step.changes_the_image())
            && verified.contains(&replica_of(entry)))
    });
    let (mut seen, mut steps) = (BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
    for (at, entry) in entries {
        let ((namespace, slot), target) = (replica_of(entry), &entry.spec.target);
        if seen.insert((namespace, slot)) {
            // An alert about a pod that is still ending may be newer than its replacement.
            let at = restarted.get(&target.uid).map_or(at, |at| *at);
            let numbered = slot.rsplit_once('.').filter(|(_, number)| number.parse::<u32>().is_ok());
            // The name of a workload may itself end in a dot and a number.
            for workload in numbered.map(|(workload, _)| workload).into_iter().chain([slot]) {
                steps.entry((namespace, workload)).or_default().push(LastStep { at, target });
            }
        }
    }
    steps
}

fn replica_of(entry: &NodeRemediation) -> (&str, &str) {
    (entry.metadata.namespace.as_deref().unwrap_or_default(), &entry.spec.target.slot)
}

/// When a step was taken, or else proposed. A user's request counts only once it is accepted: it cannot choose its replica.
fn began(entry: &NodeRemediation) -> Option<Server> {
    let mut timeline = entry.status.iter().flat_map(|status| &status.timeline);
    let acting = timeline.find(|transition| transition.phase == Phase::Acting).map(|transition| &transition.at);
    let proposed = entry.metadata.creation_timestamp.as_ref().filter(|_| !entry.spec.by_hand());
    acting.or(proposed).map(|at| Server(at.0.as_millisecond()))
}

/// The replicas of `pods`, which are sorted by age. `None`: the pod's own name.
fn of_workload(workload: &str, pods: &[&PodView], steps: &[LastStep<'_>]) -> Vec<Option<Replica>> {
    let mut replicas = vec![None; pods.len()];
    let continued = |step: &LastStep<'_>| {
        Some(Replica {
            slot: step.target.slot.clone(),
            last_target: Some(step.target.uid.clone()),
            is_replaced: false,
        })
    };
    let mut vacant = Vec::new();
    for step in steps {
        let named = pods.iter().position(|pod| pod.name == step.target.pod);
        if let Some(index) = named.filter(|index| replicas[*index].is_none()) {
            replicas[index] = continued(step);
        }
        if named.is_none_or(|index| has_left(pods[index])) {
            vacant.push((step, named));
        }
    }
    for (step, named) in vacant {
        let replaces = |(pod, replica): (&&PodView, &Option<Replica>)| {
            let is_later = pod.created.is_some_and(|created| created.plus(TOLERANCE) >= step.at);
            replica.is_none() && is_later && !has_left(pod) && !pod.has_ordinal()
        };
        if let Some(index) = pods.iter().zip(&replicas).position(replaces) {
            replicas[index] = continued(step);
            if let Some(former) = named.and_then(|index| replicas[index].as_mut()) {
                former.is_replaced = true;
            }
        }
    }
    let names =
        (1..=u32::MAX).map(|number| if number == 1 { workload.into() } else { format!("{workload}.{number}") });
    let unused = names.filter(|name| steps.iter().all(|step| step.target.slot != *name));
    let others = pods.iter().zip(&mut replicas).filter(|(pod, replica)| replica.is_none() && !pod.has_ordinal());
    for ((_, replica), slot) in others.zip(unused) {
        *replica = Some(Replica { slot, last_target: None, is_replaced: false });
    }
    replicas
}

fn has_left(pod: &PodView) -> bool {
    pod.terminating || pod.finished
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::pod::Owner;

    fn pod(kind: &str, name: &str, created_minute: i64) -> PodView {
        PodView {
            name: name.into(),
            created: Some(Server(created_minute * 60_000)),
            owner: Some(Owner { kind: kind.into(), name: "hub".into(), uid: "o".into() }),
            ..PodView::default()
        }
    }

    fn restart(slot: &str, pod: &str, minute: u8, by: &str) -> Arc<NodeRemediation> {
        let entry = json!({"metadata": {"creationTimestamp": format!("1970-01-01T00:{minute:02}:00Z")},
            "spec": {"network": "n", "policy": {"name": "p", "uid": "p", "generation": 1}, "attempt": 1, "action": {},
                "target": {"slot": slot, "pod": pod, "uid": pod}, "requestedBy": by}});
        Arc::new(serde_json::from_value(entry).unwrap())
    }

    fn slots(pods: &[PodView], journal: &[Arc<NodeRemediation>]) -> Vec<String> {
        let pods = assign_replicas(pods.iter().cloned().map(Arc::new).collect(), journal);
        pods.iter().map(|pod| pod.slot().unwrap().into_owned()).collect()
    }

    #[test]
    fn replica_passes_to_the_replacement_and_never_to_a_sibling() {
        let [a, b, c] = [("a", 0), ("b", 1), ("c", 11)].map(|(name, minute)| pod("DaemonSet", name, minute));
        let (first, second) = ("daemonset-hub", "daemonset-hub.2");
        assert_eq!(slots(&[a.clone(), b.clone()], &[]), [first, second]);
        let journal = [restart(first, "a", 10, "mainstay")];
        assert_eq!(slots(std::slice::from_ref(&b), &journal), [second]);
        let leaving = PodView { terminating: true, ..a };
        assert_eq!(slots(&[leaving, b.clone(), c.clone()], &journal), [first, second, first]);
        assert_eq!(slots(&[b, c], &journal), [second, first]);
    }

    #[test]
    fn replica_that_was_scaled_away_does_not_take_the_replacement_of_another() {
        let journal =
            [restart("daemonset-hub", "a", 5, "mainstay"), restart("daemonset-hub.2", "b", 10, "mainstay")];
        assert_eq!(slots(&[pod("DaemonSet", "c", 11)], &journal), ["daemonset-hub.2"]);
    }

    #[test]
    fn slot_that_numbered_pods_shared_in_a_release_stays_with_the_last_one_restarted() {
        let [zero, one] = ["hub-0", "hub-1"].map(|name| pod("CosmosFullNode", name, 20));
        let shared = "cosmosfullnode-hub";
        assert_eq!(slots(&[zero.clone(), one.clone()], &[]), ["hub-0", "hub-1"]);
        let journal = [restart(shared, "hub-0", 5, "mainstay"), restart(shared, "hub-1", 10, "mainstay")];
        assert_eq!(slots(&[zero.clone(), one], &journal), ["hub-0", shared]);
        assert_eq!(slots(&[zero], &journal), ["hub-0"]);
    }

    #[test]
    fn request_of_a_user_cannot_choose_its_replica() {
        let journal = [restart("daemonset-hub.7", "a", 10, "alice")];
        assert_eq!(slots(&[pod("DaemonSet", "a", 0)], &journal), ["daemonset-hub"]);
    }
}
