//! Live reads that explain an outage, where the cache of pods cannot.

use k8s_openapi::{
    api::{apps::v1::StatefulSet, core::v1::Node},
    apimachinery::pkg::apis::meta::v1::Time,
};
use kube::{Api, Client};
use mainstay_core::{facts::Machine, signal::Server};

use super::{Failed, call::find};

/// The time since which a node that does not exist is lost.
const GONE: Server = Server(0);

/// How a Kubernetes node is lost; `None` if it is ready.
pub async fn read_machine_loss(client: &Client, name: &str) -> Result<Option<&'static str>, Failed> {
    let lost_since = read_machine(client, name).await?.lost_since;
    Ok(lost_since.map(|since| if since == GONE { "is gone" } else { "is not ready" }))
}

/// Without the volumes of any pod.
pub async fn read_machine(client: &Client, name: &str) -> Result<Machine, Failed> {
    let nodes: Api<Node> = Api::all(client.clone());
    let Some(node) = find("read the node", nodes.get(name)).await? else {
        return Ok(Machine { lost_since: Some(GONE), ..Machine::default() });
    };
    let mut conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let unready = conditions.find(|of| of.type_ == "Ready" && of.status != "True");
    let since = |time: &Option<Time>| time.as_ref().map_or(GONE.plus(1), |time| Server(time.0.as_millisecond()));
    Ok(Machine {
        lost_since: unready.map(|condition| since(&condition.last_transition_time)),
        is_cordoned: node.spec.is_some_and(|spec| spec.unschedulable == Some(true)),
        ..Machine::default()
    })
}

/// Whether a `StatefulSet` lacks the pod of this name; `None` if the name belongs to none.
pub async fn read_pod_is_wanted(client: &Client, namespace: &str, pod: &str) -> Result<Option<bool>, Failed> {
    let Some((name, Ok(ordinal))) = pod.rsplit_once('-').map(|(name, ordinal)| (name, ordinal.parse::<i32>()))
    else {
        return Ok(None);
    };
    let sets: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
    Ok(find("read the StatefulSet", sets.get(name)).await?.map(|set| {
        let wanted = set.spec.replicas.unwrap_or(1);
        let start = set.spec.ordinals.as_ref().and_then(|ordinals| ordinals.start).unwrap_or(0);
        // With all its pods, this one exists and the policy no longer selects it.
        let lacks_pods = set.status.is_none_or(|status| status.replicas < wanted);
        set.metadata.deletion_timestamp.is_none()
            && lacks_pods
            && (0..wanted).contains(&ordinal.saturating_sub(start))
    }))
}
