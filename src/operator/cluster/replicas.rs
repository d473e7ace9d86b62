//! Reads the pods of this installation. This is the only read of pods in the operator's own namespace.

use k8s_openapi::api::core::v1::Pod;
use kube::{Client, Resource, api::ListParams, core::Request};
use mainstay_core::pod::PodView;

use super::{
    Failed,
    call::{list, unsent},
};

const DOING: &str = "read the replicas";
/// The labels that the chart sets on every operator pod, whatever the release is called.
const LABELS: &str = "app.kubernetes.io/name=mainstay,app.kubernetes.io/component=operator";
/// The label that distinguishes the releases in one namespace.
const INSTANCE: &str = "app.kubernetes.io/instance";
/// The most pods that are read. With more, nothing is known.
const MOST: u32 = 100;

/// The other ready replicas of the installation and shard that the pod `own` belongs to. Empty if there is no such pod.
pub async fn other_replicas(actuator: &Client, namespace: &str, own: &str) -> Result<Vec<PodView>, Failed> {
    // Finished pods stay in the list until they are deleted.
    let params = ListParams::default().labels(LABELS).fields("status.phase=Running").limit(MOST);
    let request = Request::new(Pod::url_path(&(), Some(namespace))).list(&params);
    let items: Vec<PodView> = list(DOING, MOST, actuator.request(request.map_err(unsent(DOING))?)).await?;
    let group = |pod: &PodView| [INSTANCE, mainstay_resources::SHARD].map(|label| pod.labels.get(label).cloned());
    let Some(instance) = items.iter().find(|pod| pod.name == own).map(group) else {
        return Ok(Vec::new());
    };
    let other = |pod: &PodView| pod.name != own && group(pod) == instance;
    Ok(items.into_iter().filter(|pod| other(pod) && pod.ready && !pod.terminating).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    fn pod(name: &str, instance: &str, ready: &str) -> Value {
        json!({"metadata": {"namespace": "system", "name": name, "labels": {INSTANCE: instance}},
            "spec": {"containers": [{"ports": [{"name": "http", "containerPort": 8080}]}]},
            "status": {"phase": "Running", "podIP": "10.0.0.1", "conditions": [{"type": "Ready", "status": ready}]}})
    }

    async fn others(items: &[Value], own: &str) -> Vec<String> {
        let (client, _) = Fake::answering([Answer::list(items, "")]);
        other_replicas(&client, "system", own).await.unwrap().into_iter().map(|pod| pod.name).collect()
    }

    #[tokio::test]
    async fn other_replicas_are_ready_pods_of_the_same_release() {
        let mut leaving = pod("m-4", "m", "True");
        leaving["metadata"]["deletionTimestamp"] = json!("2026-11-01T10:00:00Z");
        let all = [
            pod("m-1", "m", "True"),
            pod("m-2", "m", "True"),
            pod("m-3", "m", "False"),
            leaving,
            pod("other-1", "other", "True"),
        ];
        assert_eq!(others(&all, "m-1").await, ["m-2"]);
        assert_eq!(others(&all, "m-3").await, ["m-1", "m-2"], "its own readiness does not matter");
        assert_eq!(others(&all, "laptop").await, Vec::<String>::new(), "not a pod of the installation");
        assert_eq!(others(&all[..1], "m-1").await, Vec::<String>::new());
        assert_eq!(others(&[], "m-1").await, Vec::<String>::new());
    }

    #[tokio::test]
    async fn replicas_are_read_in_their_own_namespace_only() {
        let (client, fake) =
            Fake::answering([Answer::list(&[pod("m-1", "m", "True"), pod("m-2", "m", "True")], "")]);
        let found = other_replicas(&client, "system", "m-1").await.unwrap();
        assert_eq!(found[0].ports, [(Some("http".to_owned()), 8080)]);
        let request = &fake.requests()[0];
        assert_eq!(request.line(), "GET /api/v1/namespaces/system/pods");
        for part in ["component%3Doperator", "fieldSelector=status.phase%3DRunning", "limit=100"] {
            assert!(request.query().contains(part), "{}", request.query());
        }
        assert!(!request.query().contains("resourceVersion"), "which could be answered from a cache");
    }

    #[tokio::test(start_paused = true)]
    async fn incomplete_list_is_an_error() {
        let answers =
            [Answer::list(&[], "x"), Answer::status(403, "Forbidden"), Answer::text(200, "<html>"), Answer::Hang];
        for answer in answers {
            let (client, _) = Fake::answering([answer]);
            assert_eq!(other_replicas(&client, "system", "m-1").await.unwrap_err().doing, DOING);
        }
    }
}
