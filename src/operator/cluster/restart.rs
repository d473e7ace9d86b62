//! Removes a pod so that its workload recreates it.

use k8s_openapi::{
    api::{core::v1::Pod, policy::v1::Eviction},
    apimachinery::pkg::apis::meta::v1::{DeleteOptions, ObjectMeta, Preconditions},
};
use kube::{
    Api, Client,
    api::{DeleteParams, PostParams},
    core::{Status, params},
};
use mainstay_core::pod::PodView;
use mainstay_resources::RestartMethod;

use super::{Outcome, Verb, objects};
use crate::cluster::clients::{CallError, DEADLINE, deadline};

/// Which pod to remove, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestartOrder {
    pub namespace: String,
    pub pod: String,
    /// Precondition: no other pod is removed.
    pub uid: String,
    /// Precondition: the pod has not changed since it was read.
    pub resource_version: String,
    pub method: RestartMethod,
    /// In seconds, instead of the pod's own grace period.
    pub grace: Option<u32>,
}

impl RestartOrder {
    /// For the pod as it was read.
    pub fn of(pod: &PodView, method: RestartMethod) -> Self {
        Self {
            namespace: pod.namespace.clone(),
            pod: pod.name.clone(),
            uid: pod.uid.clone(),
            resource_version: pod.resource_version.clone(),
            grace: None,
            method,
        }
    }
}

/// Whether its disruption budgets would allow an eviction now. It changes nothing.
pub async fn try_eviction(actuator: &Client, pod: &PodView) -> Outcome {
    let pods = Api::namespaced(actuator.clone(), &pod.namespace);
    evict(&pods, &RestartOrder::of(pod, RestartMethod::Eviction), true).await
}

/// Removes the object without waiting for its kubelet, so that its workload makes another while it may still run.
pub async fn delete_by_force(actuator: &Client, pod: &PodView) -> Outcome {
    objects::delete(actuator, &objects::collection(&pod.namespace, "pods"), &pod.name, &pod.uid, Some(0)).await
}

/// Removes the pod if it has not changed. One attempt. A refused eviction never becomes a
/// deletion.
pub async fn restart(actuator: &Client, order: &RestartOrder) -> Outcome {
    let pods: Api<Pod> = Api::namespaced(actuator.clone(), &order.namespace);
    match order.method {
        RestartMethod::Eviction => evict(&pods, order, false).await,
        RestartMethod::Delete => delete(&pods, order).await,
    }
}

/// Posts a typed Eviction of `policy/v1`: the request of kube's `Api::evict` names no version, and that of kube 5.0.0
/// drops the preconditions without an error.
async fn evict(pods: &Api<Pod>, order: &RestartOrder, dry_run: bool) -> Outcome {
    let preconditions =
        Preconditions { uid: Some(order.uid.clone()), resource_version: Some(order.resource_version.clone()) };
    let eviction = Eviction {
        metadata: ObjectMeta {
            name: Some(order.pod.clone()),
            namespace: Some(order.namespace.clone()),
            ..ObjectMeta::default()
        },
        delete_options: Some(DeleteOptions {
            preconditions: Some(preconditions),
            grace_period_seconds: order.grace.map(Into::into),
            dry_run: dry_run.then(|| vec!["All".into()]),
            ..DeleteOptions::default()
        }),
    };
    let params = PostParams { dry_run, ..PostParams::default() };
    let call = pods.create_subresource::<_, Status>("eviction", &order.pod, &params, &eviction);
    match outcome(Verb::Evict, deadline(DEADLINE, call).await) {
        // The disruption budget is charged before the preconditions are checked, and the charge ends after two minutes
        // (Kubernetes 1.36, `eviction.go` and `DeletionTimeout`). The precondition on the version stays nevertheless: it
        // keeps a process that was paused from evicting a pod that has recovered.
        Outcome::Moved(why) => {
            Outcome::Moved(format!("{why}; a disruption budget of the pod may count the eviction for two minutes"))
        }
        outcome => outcome,
    }
}

async fn delete(pods: &Api<Pod>, order: &RestartOrder) -> Outcome {
    let preconditions = params::Preconditions {
        uid: Some(order.uid.clone()),
        resource_version: Some(order.resource_version.clone()),
    };
    let params =
        DeleteParams { grace_period_seconds: order.grace, ..DeleteParams::default() }.preconditions(preconditions);
    let answer = deadline(DEADLINE, pods.delete(&order.pod, &params)).await;
    // The answer is the pod if it ends gracefully, and a Status if it is gone at once.
    match answer {
        Ok(answer) => answer.right().map_or(Outcome::Done, |status| outcome(Verb::Delete, Ok(status))),
        Err(error) => Outcome::of(Verb::Delete, &error),
    }
}

fn outcome(verb: Verb, answer: Result<Status, CallError>) -> Outcome {
    match answer {
        Ok(status) if status.is_success() => Outcome::Done,
        Ok(status) => Outcome::of_status(verb, &status),
        Err(error) => Outcome::of(verb, &error),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    fn order(method: RestartMethod) -> RestartOrder {
        RestartOrder {
            grace: None,
            namespace: "cosmos".into(),
            pod: "val-0".into(),
            uid: "u1".into(),
            resource_version: "41".into(),
            method,
        }
    }

    fn success() -> Answer {
        Answer::json(201, json!({"kind": "Status", "apiVersion": "v1", "status": "Success", "code": 201}))
    }

    #[tokio::test]
    async fn eviction_has_preconditions_and_no_grace_period() {
        let (client, fake) = Fake::answering([success()]);
        assert_eq!(restart(&client, &order(RestartMethod::Eviction)).await, Outcome::Done);
        let [request] = fake.requests().try_into().unwrap();
        assert_eq!(request.line(), "POST /api/v1/namespaces/cosmos/pods/val-0/eviction");
        assert_eq!(
            request.body,
            json!({
                "apiVersion": "policy/v1", "kind": "Eviction",
                "metadata": {"name": "val-0", "namespace": "cosmos"},
                "deleteOptions": {"preconditions": {"uid": "u1", "resourceVersion": "41"}},
            })
        );
    }

    #[tokio::test]
    async fn deletion_has_preconditions_and_no_grace_period() {
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "val-0"},
            "spec": {"containers": []}});
        let gone = json!({"kind": "Status", "status": "Success"});
        let (client, fake) = Fake::answering([Answer::json(200, pod), Answer::json(200, gone)]);
        assert_eq!(restart(&client, &order(RestartMethod::Delete)).await, Outcome::Done);
        assert_eq!(restart(&client, &order(RestartMethod::Delete)).await, Outcome::Done);
        let request = &fake.requests()[0];
        assert_eq!(request.line(), "DELETE /api/v1/namespaces/cosmos/pods/val-0");
        assert_eq!(request.body, json!({"preconditions": {"uid": "u1", "resourceVersion": "41"}}));
    }

    #[tokio::test(start_paused = true)]
    async fn restart_is_one_attempt_with_a_classified_outcome() {
        let budget = json!({"causes": [{"reason": "DisruptionBudget", "message": "needs 1"}]});
        let table = [
            (Answer::status(404, "NotFound"), "gone"),
            (Answer::status(409, "Conflict"), "moved"),
            (Answer::detailed(429, "TooManyRequests", budget), "blocked"),
            (Answer::status(429, "TooManyRequests"), "throttled"),
            (Answer::status(403, "Forbidden"), "refused"),
            (Answer::status(500, "InternalError"), "unknown"),
            (Answer::status(503, "ServiceUnavailable"), "unknown"),
            (Answer::text(200, "<html>"), "unknown"),
            (Answer::Hang, "unknown"),
            (Answer::Reset, "unknown"),
        ];
        for method in [RestartMethod::Eviction, RestartMethod::Delete] {
            for (answer, label) in &table {
                let (client, fake) = Fake::answering([answer.clone()]);
                let outcome = restart(&client, &order(method)).await;
                assert_eq!(outcome.label(), *label, "{method:?} {answer:?}: {outcome:?}");
                assert_eq!(fake.requests().len(), 1);
            }
        }
    }

    #[tokio::test]
    async fn failure_status_in_a_success_response_is_a_failure() {
        let body = json!({"kind": "Status", "status": "Failure", "reason": "InternalError", "code": 500, "message":
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."});
        let (client, _) = Fake::answering([Answer::json(201, body), Answer::json(201, json!({}))]);
        assert_eq!(restart(&client, &order(RestartMethod::Eviction)).await.label(), "misconfigured");
        assert_eq!(restart(&client, &order(RestartMethod::Eviction)).await.label(), "unknown");
    }
}
