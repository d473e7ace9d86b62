//! Reads a signer pod, and removes its finalizer.

use k8s_openapi::api::{
    coordination::v1::Lease,
    core::v1::{ContainerStatus, Pod},
};
use kube::{Api, Client, ResourceExt};
use mainstay_signing::finalizer::{Container, Ended, FINALIZER, SignerPod};
use serde_json::json;

use super::{
    Failed, Outcome,
    call::{find, patch_pod},
};

/// The namespace of the nodes' Leases.
const NODE_LEASES: &str = "kube-node-lease";

/// Reads a signer pod; `None` if it does not exist.
pub async fn read_signer_pod(actuator: &Client, namespace: &str, name: &str) -> Result<Option<SignerPod>, Failed> {
    let pods: Api<Pod> = Api::namespaced(actuator.clone(), namespace);
    Ok(find("read a signer pod", pods.get(name)).await?.as_ref().map(signer_pod))
}

/// Reads when a node's kubelet last renewed its Lease (milliseconds since the Unix epoch, by its own clock); `None` if that
/// is unknown.
pub async fn read_renewed(actuator: &Client, node: &str) -> Result<Option<i64>, Failed> {
    let lease = read_lease(actuator, node).await?;
    let spec = lease.and_then(|lease| lease.spec).filter(|spec| spec.holder_identity.as_deref() == Some(node));
    Ok(spec.and_then(|spec| spec.renew_time).map(|renewed| renewed.0.as_millisecond()))
}

/// Removes the finalizer from a pod that is being deleted, if the pod has not changed.
pub async fn remove_finalizer(actuator: &Client, namespace: &str, name: &str, signer_pod: &SignerPod) -> Outcome {
    let left: Vec<_> = signer_pod.finalizers.iter().filter(|one| *one != FINALIZER).collect();
    let (version, patch) = ((&*signer_pod.uid, &*signer_pod.version), json!({"finalizers": left}));
    patch_pod(actuator, "mainstay-failover", (namespace, name), version, patch).await
}

pub(super) async fn read_lease(actuator: &Client, node: &str) -> Result<Option<Lease>, Failed> {
    let leases: Api<Lease> = Api::namespaced(actuator.clone(), NODE_LEASES);
    find("read the Lease of a node", leases.get(node)).await
}

fn signer_pod(pod: &Pod) -> SignerPod {
    let status = pod.status.clone().unwrap_or_default();
    let spec = pod.spec.clone().unwrap_or_default();
    let statuses =
        [&status.container_statuses, &status.init_container_statuses, &status.ephemeral_container_statuses];
    let statuses: Vec<&ContainerStatus> = statuses.into_iter().flatten().flatten().collect();
    let mut names: Vec<String> = spec.containers.into_iter().map(|one| one.name).collect();
    names.extend(spec.init_containers.into_iter().flatten().map(|one| one.name));
    names.extend(spec.ephemeral_containers.into_iter().flatten().map(|one| one.name));
    // Containers that only the status lists have processes too.
    names.extend(statuses.iter().map(|status| status.name.clone()));
    names.sort_unstable();
    names.dedup();
    let ended = |name: &str| {
        let status = statuses.iter().find(|status| status.name == name)?;
        let ended = status.state.as_ref()?.terminated.as_ref()?;
        Some(Ended {
            at: ended.finished_at.as_ref().map(|at| at.0.as_millisecond()),
            reason: ended.reason.clone().unwrap_or_default(),
        })
    };
    SignerPod {
        uid: pod.uid().unwrap_or_default(),
        node: spec.node_name.unwrap_or_default(),
        // Without a timestamp the pod counts as older than any node.
        created: pod.metadata.creation_timestamp.as_ref().map_or(i64::MIN, |at| at.0.as_second()),
        deleted: pod.metadata.deletion_timestamp.is_some(),
        terminal: matches!(status.phase.as_deref(), Some("Succeeded" | "Failed")),
        version: pod.resource_version().unwrap_or_default(),
        finalizers: pod.finalizers().to_vec(),
        containers: names.into_iter().map(|name| Container { ended: ended(&name), name }).collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};
    use mainstay_signing::{Pod as Holder, Proof, finalizer::confirmed};

    fn pod() -> serde_json::Value {
        let ended = |at: &str| json!({"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": at}});
        json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "val-a-0", "namespace": "cosmos", "uid": "u1", "resourceVersion": "7",
                "deletionTimestamp": "2026-01-01T00:00:30Z", "finalizers": ["other/one", FINALIZER]},
            "spec": {"nodeName": "n1", "containers": [{"name": "signer"}], "initContainers": [{"name": "first"}]},
            "status": {"phase": "Succeeded",
                "containerStatuses": [{"name": "signer", "image": "i", "imageID": "i", "ready": false,
                    "restartCount": 0, "state": ended("2026-01-01T00:00:10Z")}],
                "initContainerStatuses": [{"name": "first", "image": "i", "imageID": "i", "ready": true,
                    "restartCount": 0, "state": ended("2026-01-01T00:00:00Z")}]},
        })
    }

    fn lease(holder: &str, renewed: &str) -> serde_json::Value {
        json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "n1"},
            "spec": {"holderIdentity": holder, "renewTime": renewed}})
    }

    #[tokio::test]
    async fn only_our_finalizer_is_removed_after_confirmation() {
        let (client, fake) = Fake::answering([
            Answer::json(200, pod()),
            Answer::json(200, lease("n1", "2026-01-01T00:00:12.000000Z")),
            Answer::json(200, pod()),
        ]);
        let signer_pod = read_signer_pod(&client, "cosmos", "val-a-0").await.unwrap().unwrap();
        let renewed = read_renewed(&client, "n1").await.unwrap();
        let holder = Arc::new(Holder { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        assert_eq!(
            confirmed(&holder, Some(&signer_pod), renewed),
            Ok(Proof::KubeletConfirmed(Arc::clone(&holder)))
        );
        assert_eq!(remove_finalizer(&client, "cosmos", "val-a-0", &signer_pod).await, Outcome::Done);
        let [_, asked, patched] = fake.requests().try_into().unwrap();
        assert_eq!(asked.line(), "GET /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/n1");
        let metadata = &patched.body["metadata"];
        assert_eq!(patched.line(), "PATCH /api/v1/namespaces/cosmos/pods/val-a-0");
        assert_eq!((&metadata["uid"], &metadata["resourceVersion"]), (&json!("u1"), &json!("7")));
        assert_eq!(metadata["finalizers"], json!(["other/one"]));
    }

    #[tokio::test]
    async fn missing_status_or_foreign_lease_proves_nothing() {
        let mut odd = pod();
        odd["status"]["initContainerStatuses"] = json!([]);
        let (client, _) = Fake::answering([
            Answer::json(200, odd),
            Answer::json(200, lease("other", "2026-01-01T00:00:12.000000Z")),
            Answer::status(404, "NotFound"),
        ]);
        let signer_pod = read_signer_pod(&client, "cosmos", "val-a-0").await.unwrap().unwrap();
        let first = signer_pod.containers.iter().find(|one| one.name == "first").unwrap();
        assert_eq!(first.ended, None);
        assert_eq!(read_renewed(&client, "n1").await.unwrap(), None);
        assert_eq!(read_renewed(&client, "n1").await.unwrap(), None);
    }
}
