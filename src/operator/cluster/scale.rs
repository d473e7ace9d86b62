//! The replicas of a workload, by its `scale` subresource, as an autoscaler sets them. Nothing else of a workload is written.

use k8s_openapi::api::autoscaling::v1::Scale;
use kube::{Client, core::Request};
use mainstay_core::client::PodSetup;
use mainstay_resources::WorkloadKind;

use super::{
    Failed, Outcome, Verb,
    call::{call, posting, unsent},
    objects,
};

/// The replicas that a workload wanted when it was read.
#[derive(Clone, Debug)]
pub struct Replicas {
    pub wanted: i32,
    scale: Scale,
    collection: Request,
    name: String,
}

fn workloads(namespace: &str, kind: WorkloadKind) -> Request {
    match kind {
        WorkloadKind::Deployment => objects::workloads(namespace, "deployments"),
        WorkloadKind::StatefulSet => objects::workloads(namespace, "statefulsets"),
    }
}

/// What its next pod would be started with; `None` if there is no such workload.
pub async fn read_pod_setup(
    actuator: &Client,
    namespace: &str,
    kind: WorkloadKind,
    name: &str,
) -> Result<Option<PodSetup>, Failed> {
    let workload = objects::get(actuator, "read a workload", &workloads(namespace, kind), name).await?;
    Ok(workload.map(|workload| PodSetup::read(&workload["spec"]["template"]["spec"])))
}

pub async fn read_replicas(
    actuator: &Client,
    namespace: &str,
    kind: WorkloadKind,
    name: &str,
) -> Result<Replicas, Failed> {
    const DOING: &str = "read the replicas of a workload";
    let collection = workloads(namespace, kind);
    let request = collection.get_subresource("scale", name).map_err(unsent(DOING))?;
    let scale: Scale = call(DOING, Verb::Read, actuator.request(request)).await?;
    // The API leaves a zero out.
    let wanted = scale.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(0);
    Ok(Replicas { wanted, scale, collection, name: name.to_owned() })
}

/// Sets them, if the workload has not changed since it was read.
pub async fn scale(actuator: &Client, mut read: Replicas, replicas: i32) -> Outcome {
    if read.wanted == replicas {
        return Outcome::Done;
    }
    read.scale.spec.get_or_insert_default().replicas = Some(replicas);
    let body = serde_json::to_vec(&read.scale).unwrap_or_default();
    let request = read.collection.replace_subresource("scale", &read.name, &posting("mainstay-standby"), body);
    objects::send_expecting::<Scale>(actuator, Verb::Write, request).await
}
