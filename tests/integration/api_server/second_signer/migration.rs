//! The validator that a group replaces has the key until a person stops it.

use mainstay_test_support::{
    requests::{JSON, collection, create, patch, send, wait_for_object},
    wait::eventually,
};
use serde_json::{Value, json};

use super::Paging;
use crate::api_server::fixtures::{
    example::{GROUP, NAMESPACE},
    orders::INIT,
    pods::{pod, run_pod},
    signing_group::SigningGroup,
};

/// Names the workload that the group replaces, and returns its pod.
async fn describe_former(group: &SigningGroup) -> Value {
    group
        .patch(GROUP, &json!({"metadata": {"annotations": {"mainstay.dev/replaces": "statefulset/former"}}}))
        .await;
    let mut former = pod(NAMESPACE, "former-0", "former", group.node.address);
    former["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "former", "uid": "1", "controller": true}]);
    // The namespace of a group admits only restricted pods.
    former["spec"]["containers"][0]["securityContext"] = json!({"allowPrivilegeEscalation": false, "runAsNonRoot": true,
        "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}});
    former
}

#[tokio::test]
async fn former_validator_is_not_paged_while_it_runs_or_when_it_has_ended() {
    let group = SigningGroup::start().await;
    let (admin, former) = (&group.server.client, describe_former(&group).await);
    let path = run_pod(admin, &former, group.node.address).await;
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "former", "namespace": NAMESPACE},
        "spec": {"network": "demo", "role": "Validator", "selector": {"matchLabels": {"app": "former"}},
            "mode": "Observe", "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]}});
    create(admin, &policy).await;
    let paging = Paging::start(&group).await;
    group.assert_refused(&["adopt", "--head", "5", "--assert", "it is off"], "former-0").await;

    patch(admin, &format!("{path}/status"), &json!({"status": {"phase": "Succeeded"}})).await;
    let read_status = async || {
        let status = group.get(GROUP).await["status"].to_string();
        if status.contains("has stopped for good") { Ok(status) } else { Err(status) }
    };
    let status = eventually("the last step of the migration", read_status).await;
    assert!(!status.contains("former-0"), "{status}");
    assert_eq!(paging.find_page("firing", "DuplicateKey"), None);
    assert_eq!(group.get(GROUP).await["status"]["fence"], Value::Null, "it may have to restart");
}

/// As when the admission policies are switched off.
#[tokio::test]
async fn key_is_fenced_with_the_first_record_and_a_revived_pod_is_paged_before_it_answers() {
    let group = SigningGroup::start().await;
    let (admin, former) = (&group.server.client, describe_former(&group).await);
    let paging = Paging::start(&group).await;
    group.order(&INIT).await;
    let fence = json!({"secrets": [{"name": "val-key", "key": "priv_validator_key.json"}]});
    wait_for_object(admin, "a fence", GROUP, |group| group["status"]["fence"] == fence).await;

    let binding =
        "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/mainstay-system.mainstay-fence";
    drop(send(admin, "DELETE", binding, JSON, &json!({})).await);
    eventually("its pod", async || send(admin, "POST", &collection(&former), JSON, &former).await).await;
    let page = paging.wait_for_page("validator/former-0").await;
    assert!(page.contains("that this group replaces"), "{page}");
}
