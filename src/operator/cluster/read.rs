//! Live reads. Decisions start from the cache and are checked against these before an action.

use std::fmt::Display;

use futures::future::{try_join, try_join3};
use k8s_openapi::api::{
    apps::v1::StatefulSet,
    coordination::v1::Lease,
    core::v1::{ConfigMap, Node, Pod},
};
use kube::{
    Api, Client, Resource, ResourceExt,
    api::{GetParams, ObjectMeta},
    core::{PartialObjectMeta, Request},
};
use mainstay_core::{
    facts::{CronJobFacts, GroupFacts, Live, NodeFacts, PeerView, PodFacts, PodPresent, Stop, WorkloadFacts},
    pod::{Owner, Place, PodView, Rotation, Services, Switch},
    signal::Server,
};

use super::{
    Failed, GroupRef,
    call::{find, unsent},
    dependents, failover, job, services,
};

/// The annotation that stops all actions. Its value is the reason.
pub const STOP_ANNOTATION: &str = "mainstay.dev/stop";

/// The objects of the emergency stop: a `ConfigMap` of the chart, and the leader's Lease, which no tool replaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StopRef {
    /// The operator's namespace.
    pub namespace: String,
    pub name: String,
    pub lease: String,
}

/// What else a decision needs besides the pod, its workload and its node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Also<'a> {
    /// The endpoints of those of these Services that have the pod.
    pub services: Option<&'a services::ServiceList>,
    /// Whether no guard of the step asks for the workload or the node.
    pub only_pod: bool,
    /// This `CronJob`, for the remediation with this uid; empty if there is none yet.
    pub cron_job: Option<(&'a str, &'a str)>,
    /// This `FailoverGroup`.
    pub group: Option<GroupRef<'a>>,
}

/// Reads the pod, its workload, its node, the emergency stop, and what `also` asks for. A
/// read without resourceVersion is a quorum read, so each is current. Ages are relative to `now`; `protected` says whether a
/// pod belongs to Mainstay or to the cluster itself.
pub async fn read_live(
    actuator: &Client,
    namespace: &str,
    pod: &str,
    stop: &StopRef,
    now: Server,
    also: Also<'_>,
    protected: &(dyn Fn(&PodView) -> bool + Sync),
) -> Result<Live, Failed> {
    let of_pod = async {
        let found = read_pod(actuator, namespace, pod).await?;
        let surroundings = async {
            match &found {
                Some(_) if also.only_pod => Ok((WorkloadFacts::Settled, NodeFacts::Ready)),
                Some(pod) => Box::pin(try_join(read_workload(actuator, pod), read_node(actuator, pod))).await,
                None => Ok((WorkloadFacts::Settled, NodeFacts::Unfit("the pod does not exist".into()))),
            }
        };
        let with_endpoints = async {
            let Some(pod) = &found else { return Ok(PodFacts::Gone) };
            let mut facts = facts(pod, now, protected(pod));
            if let Some(services) = also.services.filter(|_| facts.rotation.place != Place::Nowhere) {
                let leaves_by_label = (facts.rotation.place, facts.rotation.switch) == (Place::In, Switch::Label);
                let by_label =
                    async { Ok(leaves_by_label && dependents::is_owned_by_label(actuator, pod).await?) };
                let (endpoints, is_owned_by_label) =
                    try_join(services.read_endpoints(actuator, pod), by_label).await?;
                facts.rotation =
                    Rotation { services: Services::Read(endpoints), is_owned_by_label, ..facts.rotation };
            }
            Ok(PodFacts::Present(facts))
        };
        Box::pin(try_join3(surroundings, read_stop(actuator, stop), with_endpoints)).await
    };
    let cron_job = async {
        let Some((name, own)) = also.cron_job else { return Ok(CronJobFacts::Unread) };
        job::read_cron_job(actuator, namespace, name, own).await
    };
    let group = async {
        let Some(of) = also.group else { return Ok(GroupFacts::Unread) };
        failover::read_group(actuator, namespace, of).await
    };
    // A check is too old to act on after ten seconds, so on a slow API server its reads must not wait for each other.
    let (((workload, node), stop, pod), cron_job, group) = Box::pin(try_join3(of_pod, cron_job, group)).await?;
    Ok(Live { stop, pod, workload, node, cron_job, group, peers: PeerView::Unread })
}

/// Reads the rotation state of a pod, and its uid; `None` if it does not exist.
pub async fn read_rotation(
    actuator: &Client,
    services: &services::ServiceList,
    namespace: &str,
    pod: &str,
    now: Server,
) -> Result<Option<(String, Rotation)>, Failed> {
    let Some(pod) = read_pod(actuator, namespace, pod).await? else { return Ok(None) };
    let services = Services::Read(services.read_endpoints(actuator, &pod).await?);
    Ok(Some((pod.uid.clone(), Rotation { services, ..pod.rotation(now) })))
}

/// Reads the metadata of an object; `None` if it does not exist.
pub async fn read_metadata<K>(actuator: &Client, namespace: &str, name: &str) -> Result<Option<ObjectMeta>, Failed>
where
    K: Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>
        + Clone
        + std::fmt::Debug
        + serde::de::DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(actuator.clone(), namespace);
    Ok(find("read the policy", api.get_metadata(name)).await?.map(|found| found.metadata))
}

/// Reads a pod; `None` if it does not exist.
pub async fn read_pod(actuator: &Client, namespace: &str, pod: &str) -> Result<Option<PodView>, Failed> {
    let request = Request::new(Pod::url_path(&(), Some(namespace))).get(pod, &GetParams::default());
    find("read the pod", actuator.request::<PodView>(request.map_err(unsent("read the pod"))?)).await
}

/// The facts about a pod that the guards use.
fn facts(pod: &PodView, now: Server, protected: bool) -> PodPresent {
    PodPresent {
        uid: pod.uid.clone(),
        resource_version: pod.resource_version.clone(),
        terminating: pod.terminating,
        ignored: pod.ignored,
        controlled: pod.owner.is_some(),
        protected,
        host_network: pod.host_network,
        crash_loop: pod.waiting_reason == "CrashLoopBackOff",
        grace: pod.grace,
        age: pod.started.map_or(0, |started| now.since(started)),
        rotation: pod.rotation(now),
    }
}

async fn read_workload(actuator: &Client, pod: &PodView) -> Result<WorkloadFacts, Failed> {
    let Some(owner) = pod.owner.as_ref().filter(|owner| owner.kind == "StatefulSet") else {
        return Ok(WorkloadFacts::Settled);
    };
    let sets: Api<StatefulSet> = Api::namespaced(actuator.clone(), &pod.namespace);
    let set = find("read the StatefulSet", sets.get(&owner.name)).await?;
    Ok(rollout(set.as_ref(), owner, pod))
}

/// Whether the pod's `StatefulSet` forbids to remove it. The current revision changes only when every pod has the new one and is
/// ready, so a missing pod alone is no rollout. Pods below a `partition` are recreated with the current revision (Kubernetes
/// 1.36, `newVersionedStatefulSetPod`), so that a canary can stay for as long as its owner wants.
fn rollout(set: Option<&StatefulSet>, owner: &Owner, pod: &PodView) -> WorkloadFacts {
    let Some(set) = set.filter(|set| set.metadata.uid.as_ref() == Some(&owner.uid)) else {
        return WorkloadFacts::RollingOut(format!(
            "its StatefulSet {} is gone and would not recreate it",
            owner.name
        ));
    };
    if set.metadata.deletion_timestamp.is_some() {
        return WorkloadFacts::RollingOut(format!("its StatefulSet {} is being deleted", owner.name));
    }
    let status = set.status.clone().unwrap_or_default();
    if status.observed_generation < set.metadata.generation {
        return WorkloadFacts::RollingOut(
            "its StatefulSet has changed and its controller has not processed that yet".into(),
        );
    }
    let (update, current) = (status.update_revision.as_deref(), status.current_revision.as_deref());
    let strategy = set.spec.update_strategy.as_ref();
    let partition = strategy.and_then(|strategy| strategy.rolling_update.as_ref()?.partition).unwrap_or(0);
    let start = set.spec.ordinals.as_ref().and_then(|ordinals| ordinals.start).unwrap_or(0);
    let ordinal = pod.name.rsplit('-').next().and_then(|ordinal| ordinal.parse::<i32>().ok());
    let next = if ordinal.is_some_and(|ordinal| ordinal < start + partition) { current } else { update };
    if next != pod.revision() {
        return WorkloadFacts::RollingOut(format!(
            "it has revision {} and would be recreated with {}",
            pod.revision().unwrap_or("none"),
            next.unwrap_or("none")
        ));
    }
    // Under OnDelete the current revision never changes, even after all pods have the new one.
    let on_delete = strategy.and_then(|strategy| strategy.type_.as_deref()) == Some("OnDelete");
    let due = status.replicas - partition;
    let is_parked = partition > 0 && status.updated_replicas.unwrap_or(0) >= due;
    if !on_delete && !is_parked && update != current {
        return WorkloadFacts::Updated(format!(
            "{} of {due} pods have revision {}",
            status.updated_replicas.unwrap_or(0),
            update.unwrap_or("none")
        ));
    }
    WorkloadFacts::Settled
}

async fn read_node(actuator: &Client, pod: &PodView) -> Result<NodeFacts, Failed> {
    let Some(name) = &pod.node else {
        return Ok(NodeFacts::Unfit("the pod is not scheduled yet".into()));
    };
    let nodes: Api<Node> = Api::all(actuator.clone());
    let node = find("read the node", nodes.get(name)).await?;
    Ok(unfit(node.as_ref()).map_or(NodeFacts::Ready, |why| NodeFacts::Unfit(format!("node {name} {why}"))))
}

fn unfit(node: Option<&Node>) -> Option<&'static str> {
    let Some(node) = node else { return Some("is gone") };
    if node.spec.as_ref().is_some_and(|spec| spec.unschedulable == Some(true)) {
        return Some("is cordoned");
    }
    let conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let ready = conditions.into_iter().any(|condition| condition.type_ == "Ready" && condition.status == "True");
    (!ready).then_some("is not ready")
}

/// A missing `ConfigMap` counts as an active emergency stop.
pub async fn read_stop(actuator: &Client, stop: &StopRef) -> Result<Stop, Failed> {
    let maps: Api<PartialObjectMeta<ConfigMap>> = Api::namespaced(actuator.clone(), &stop.namespace);
    let leases: Api<PartialObjectMeta<Lease>> = Api::namespaced(actuator.clone(), &stop.namespace);
    let doing = "read the emergency stop";
    let both = try_join(find(doing, maps.get(&stop.name)), find(doing, leases.get(&stop.lease)));
    let (Some(map), lease) = Box::pin(both).await? else {
        return Ok(Stop::Stopped(format!("its ConfigMap {stop} does not exist")));
    };
    Ok(
        match map.annotations().get(STOP_ANNOTATION).or_else(|| lease.as_ref()?.annotations().get(STOP_ANNOTATION))
        {
            None => Stop::Go,
            Some(why) if why.is_empty() => Stop::Stopped("no reason was given".into()),
            Some(why) => Stop::Stopped(super::outcome::bounded(why)),
        },
    )
}

impl Display for StopRef {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

#[cfg(test)]
mod tests;
