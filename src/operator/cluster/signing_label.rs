//! Reads and sets the label by which a Service selects the member that signs. Nothing else of a pod is written.

use k8s_openapi::api::core::v1::{Pod, Service};
use kube::{Api, Client, ResourceExt, api::ListParams};
use mainstay_resources::SIGNING;
use serde_json::json;

use super::{
    Failed, Outcome, Verb,
    call::{call, list, patch_pod},
};

/// The most pods that are read. With more, nothing is known.
const MOST: u32 = 500;

/// A pod as it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelledPod {
    pub name: String,
    /// Precondition: no other pod is changed.
    pub uid: String,
    /// Precondition: the pod has not changed since it was read.
    pub version: String,
}

/// The pods of a namespace whose label is `true`.
pub async fn labelled_pods(actuator: &Client, namespace: &str) -> Result<Vec<LabelledPod>, Failed> {
    const DOING: &str = "list the pods with the label mainstay.dev/signing";
    let pods: Api<Pod> = Api::namespaced(actuator.clone(), namespace);
    let params = ListParams::default().labels(&format!("{SIGNING}=true")).limit(MOST);
    let listed = list(DOING, MOST, pods.list_metadata(&params)).await?;
    let wearer = |pod: &kube::core::PartialObjectMeta<Pod>| LabelledPod {
        name: pod.name_any(),
        uid: pod.uid().unwrap_or_default(),
        version: pod.resource_version().unwrap_or_default(),
    };
    Ok(listed.iter().map(wearer).collect())
}

/// Sets the label of a pod to `true` or `false`, if the pod has not changed.
pub async fn set_signing_label(actuator: &Client, namespace: &str, pod: &LabelledPod, signs: bool) -> Outcome {
    let patch = json!({"labels": {SIGNING: signs.to_string()}});
    patch_pod(actuator, "mainstay-failover", (namespace, &pod.name), (&pod.uid, &pod.version), patch).await
}

/// What is wrong with the Service for the signing member, and how to correct it; `None` if it is correct.
pub async fn service_error(actuator: &Client, namespace: &str, name: &str) -> Result<Option<String>, Failed> {
    let services: Api<Service> = Api::namespaced(actuator.clone(), namespace);
    // A list, because Mainstay already has the permission to list Services.
    let params = ListParams::default().fields(&format!("metadata.name={name}"));
    let listed = call("read the Service of the signer", Verb::Read, services.list(&params)).await?;
    let Some(service) = listed.items.into_iter().find(|service| service.name_any() == name) else {
        return Ok(Some(format!("handover.label.service: there is no Service {name} in this namespace")));
    };
    let selector = service.spec.and_then(|spec| spec.selector).unwrap_or_default();
    if selector.get(SIGNING).is_some_and(|value| value == "true") {
        return Ok(None);
    }
    Ok(Some(format!(
        "handover.label.service: Service {name} selects every member: add {SIGNING}: \"true\" to its spec.selector"
    )))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    #[tokio::test]
    async fn only_the_label_of_the_given_pod_is_written() {
        let list = json!({"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadataList", "metadata": {},
            "items": [{"metadata": {"name": "val-a-0", "uid": "u1", "resourceVersion": "41"}}]});
        let written = json!({"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata", "metadata": {}});
        let answers =
            [Answer::json(200, list), Answer::json(200, written), Answer::status(409, "Conflict"), Answer::Reset];
        let (client, fake) = Fake::answering(answers);
        let [pod] = labelled_pods(&client, "cosmos").await.unwrap().try_into().unwrap();
        assert_eq!(set_signing_label(&client, "cosmos", &pod, false).await, Outcome::Done);
        assert_eq!(set_signing_label(&client, "cosmos", &pod, false).await.label(), "moved");
        assert_eq!(set_signing_label(&client, "cosmos", &pod, true).await.label(), "unknown");
        let requests = fake.requests();
        assert!(
            requests[0].query().contains("labelSelector=mainstay.dev%2Fsigning%3Dtrue"),
            "{}",
            requests[0].query()
        );
        assert_eq!(requests[1].line(), "PATCH /api/v1/namespaces/cosmos/pods/val-a-0");
        let expected = json!({"metadata": {"uid": "u1", "resourceVersion": "41", "labels": {SIGNING: "false"}}});
        assert_eq!(requests[1].body, expected);
    }

    #[tokio::test]
    async fn service_that_selects_every_member_is_invalid() {
        let service = |selector: Value| {
            Answer::list(&[json!({"metadata": {"name": "signer"}, "spec": {"selector": selector}})], "")
        };
        let table = [
            (service(json!({"app": "val", SIGNING: "true"})), None),
            (service(json!({"app": "val"})), Some("selects every member: add mainstay.dev/signing: \"true\"")),
            (service(json!({SIGNING: "yes"})), Some("selects every member")),
            (service(Value::Null), Some("selects every member")),
            (Answer::list(&[], ""), Some("no Service signer")),
        ];
        for (answer, expected) in table {
            let (client, fake) = Fake::answering([answer]);
            let reported = service_error(&client, "cosmos", "signer").await.unwrap();
            assert_eq!(reported.is_some(), expected.is_some(), "{reported:?}");
            assert!(reported.unwrap_or_default().contains(expected.unwrap_or_default()));
            assert!(fake.requests()[0].query().contains("fieldSelector=metadata.name%3Dsigner"));
        }
        let (client, _) = Fake::answering([Answer::status(403, "Forbidden")]);
        assert!(service_error(&client, "cosmos", "signer").await.is_err());
    }
}
