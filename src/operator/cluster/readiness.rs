//! Sets the condition of a pod's readiness gate. Nothing else of a pod's status is written.
//!
//! By a strategic merge patch, which merges conditions by their type: any other patch would have to contain, and could
//! overwrite, the kubelet's conditions.

use k8s_openapi::api::core::v1::Pod;
use kube::{
    Client, Resource,
    api::{ListParams, Patch},
    core::{ObjectList, Request},
};
use mainstay_core::{
    pod::{Place, PodView, Switch, readiness},
    signal::Server,
};
use mainstay_resources::IN_ROTATION;
use serde_json::json;

use super::{Failed, Outcome, RotationOrder, Verb, call::patching, objects, read::read_pod, rotate::MANAGER};

/// Pods per page. A pod may have tens of kilobytes, and a whole page is held in memory.
const PAGE: u32 = 200;

/// Opens or closes the readiness gate, if the pod has not changed. One write sets the state, the policy and the time.
pub(super) async fn turn(actuator: &Client, order: &RotationOrder) -> Outcome {
    let (status, reason) = if order.serves { ("True", readiness::IN) } else { ("False", readiness::OUT) };
    let at = order.now.timestamp();
    let patch = json!({
        // Preconditions: another version is a conflict, and the uid of an object never changes.
        "metadata": {"uid": order.uid, "resourceVersion": order.resource_version},
        "status": {"conditions": [{
            "type": IN_ROTATION,
            "status": status,
            "reason": reason,
            "message": readiness::reported(&order.policy, order.now),
            "lastTransitionTime": at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        }]},
    });
    let pods = objects::collection(&order.namespace, "pods");
    let request = pods.patch_subresource("status", &order.pod, &patching(MANAGER), &Patch::Strategic(&patch));
    objects::send_expecting::<PodView>(actuator, Verb::Write, request).await
}

/// Opens the readiness gate of a pod that no policy has taken out of rotation. `None` if a live read shows that there is
/// nothing to open, or that the pod is protected.
pub async fn open_gate(
    actuator: &Client,
    namespace: &str,
    pod: &str,
    now: Server,
    protected: &(dyn Fn(&PodView) -> bool + Sync),
) -> Result<Option<Outcome>, Failed> {
    let Some(pod) = read_pod(actuator, namespace, pod).await? else { return Ok(None) };
    if !pod.waits_at_its_gate() || protected(&pod) {
        return Ok(None);
    }
    let order = RotationOrder { switch: Switch::Gate, policy: String::new(), ..RotationOrder::back(&pod, now) };
    Ok(Some(turn(actuator, &order).await))
}

/// The pods of a namespace, or of all, whose readiness gate Mainstay has closed.
pub(super) async fn shut(client: &Client, namespace: Option<&str>) -> Result<Vec<PodView>, kube::Error> {
    let is_shut = |pod: &PodView| {
        let rotation = pod.rotation(Server(0));
        let ours = rotation.switch == Switch::Gate && !rotation.by.is_empty();
        ours && rotation.place == Place::Out && !pod.terminating
    };
    list_pods(client, namespace, is_shut).await
}

/// For pods that no selector finds: every pod is read, page by page.
pub(super) async fn list_pods(
    client: &Client,
    namespace: Option<&str>,
    is_wanted: impl Fn(&PodView) -> bool,
) -> Result<Vec<PodView>, kube::Error> {
    let request = Request::new(Pod::url_path(&(), namespace));
    let mut params = ListParams::default().limit(PAGE);
    let mut found = Vec::new();
    loop {
        let page = request.list(&params).map_err(kube::Error::BuildRequest)?;
        // Not `Client::request`, which would log a whole list if it cannot parse it.
        let page = match client.request_text(page).await {
            // The namespace and its role are gone, see `scope::listed`.
            Err(kube::Error::Api(status)) if status.code == 403 && namespace.is_some() => return Ok(found),
            page => page?,
        };
        let page: ObjectList<PodView> = serde_json::from_str(&page).map_err(kube::Error::SerdeError)?;
        found.extend(page.items.into_iter().filter(&is_wanted));
        match page.metadata.continue_.filter(|token| !token.is_empty()) {
            Some(token) => params = params.continue_token(&token),
            None => return Ok(found),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::cluster::{
        bring_all_back,
        fake::{Answer, Fake},
        rotate::{self, rotate},
    };

    fn order(serves: bool) -> RotationOrder {
        RotationOrder { switch: Switch::Gate, now: Server(1_800_000_000_123), ..rotate::tests::order(serves) }
    }

    /// A pod with the gate and this condition.
    fn pod(name: &str, condition: Option<[&str; 3]>) -> Value {
        let conditions: Vec<_> = condition
            .iter()
            .map(|[status, reason, message]| {
                json!({"type": IN_ROTATION, "status": status, "reason": reason, "message": message})
            })
            .collect();
        json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"namespace": "cosmos", "name": name, "uid": "u1", "resourceVersion": "41"},
            "spec": {"readinessGates": [{"conditionType": IN_ROTATION}]},
            "status": {"conditions": conditions},
        })
    }

    const SHUT: [&str; 3] = ["False", readiness::OUT, "turned by policy p1 at 5"];

    #[tokio::test]
    async fn only_the_condition_of_the_given_pod_is_written() {
        let answers = [Answer::json(200, pod("full-1", Some(SHUT))), Answer::status(409, "Conflict")];
        let (client, fake) = Fake::answering(answers);
        assert_eq!(rotate(&client, &order(false)).await, Outcome::Done);
        assert_eq!(rotate(&client, &order(true)).await.label(), "moved");
        let requests = fake.requests();
        assert_eq!(requests[0].line(), "PATCH /api/v1/namespaces/cosmos/pods/full-1/status");
        assert_eq!(requests[0].content_type, "application/strategic-merge-patch+json");
        let at = "2027-01-15T08:00:00Z";
        assert_eq!(
            requests[0].body,
            json!({"metadata": {"uid": "u1", "resourceVersion": "41"}, "status": {"conditions": [{
                "type": "mainstay.dev/in-rotation", "status": "False", "reason": "OutOfRotation",
                "message": "turned by policy p1 at 1800000000123", "lastTransitionTime": at,
            }]}})
        );
        let back = &requests[1].body["status"]["conditions"][0];
        assert_eq!((&back["status"], &back["reason"]), (&json!("True"), &json!("InRotation")));
    }

    #[tokio::test]
    async fn gate_is_opened_if_no_policy_has_decided() {
        let read = |condition| Answer::json(200, pod("full-1", condition));
        let open = ["True", readiness::IN, ""];
        let (client, fake) = Fake::answering([read(None), read(Some(open))]);
        let done = open_gate(&client, "cosmos", "full-1", Server(5), &|_| false).await.unwrap();
        assert_eq!(done, Some(Outcome::Done));
        let requests = fake.requests();
        assert_eq!(requests[0].line(), "GET /api/v1/namespaces/cosmos/pods/full-1");
        let written = &requests[1].body;
        assert_eq!(written["metadata"], json!({"uid": "u1", "resourceVersion": "41"}));
        let condition = &written["status"]["conditions"][0];
        assert_eq!(
            (&condition["status"], &condition["message"]),
            (&json!("True"), &json!(readiness::reported("", Server(5))))
        );

        for (condition, protected) in [(Some(SHUT), false), (Some(open), false), (None, true)] {
            let (client, fake) = Fake::answering([read(condition)]);
            let left = open_gate(&client, "cosmos", "full-1", Server(5), &|_| protected).await.unwrap();
            assert_eq!((left, fake.requests().len()), (None, 1), "{condition:?}");
        }
        let (client, _) = Fake::answering([Answer::status(404, "NotFound")]);
        assert_eq!(open_gate(&client, "cosmos", "full-1", Server(5), &|_| false).await.unwrap(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn refused_and_unknown_writes_are_reported() {
        for (answer, label) in [(Answer::status(403, "Forbidden"), "refused"), (Answer::Hang, "unknown")] {
            let (client, _) = Fake::answering([Answer::json(200, pod("full-1", None)), answer]);
            let reported = open_gate(&client, "cosmos", "full-1", Server(5), &|_| false).await.unwrap();
            assert_eq!(reported.unwrap().label(), label);
        }
        let (client, _) = Fake::answering([Answer::Reset]);
        assert!(open_gate(&client, "cosmos", "full-1", Server(5), &|_| false).await.is_err());
    }

    #[tokio::test]
    async fn gates_closed_by_mainstay_are_opened() {
        let theirs = pod("full-0", Some(["False", "Maintenance", "turned by policy p1 at 5"]));
        let open = pod("full-2", Some(["True", readiness::IN, "turned by policy p1 at 5"]));
        let (client, fake) = Fake::answering([
            Answer::list(&[], ""),
            Answer::list(&[theirs, pod("full-1", Some(SHUT))], "more"),
            Answer::list(&[open], ""),
            Answer::json(200, pod("full-1", None)),
        ]);
        let back = bring_all_back(&client, &["cosmos".into()], Server(7)).await.unwrap();
        assert_eq!((back, fake.requests().len()), (1, 4), "a gate that Mainstay did not close is kept");
        let requests = fake.requests();
        assert!(requests[2].query().contains("continue=more"), "{}", requests[2].query());
        assert_eq!(requests[3].line(), "PATCH /api/v1/namespaces/cosmos/pods/full-1/status");
        let condition = &requests[3].body["status"]["conditions"][0];
        assert_eq!(
            (&condition["status"], &condition["message"]),
            (&json!("True"), &json!("turned by policy p1 at 7"))
        );
    }
}
