//! The validator that a group replaces has the key until a person stops it.

use mainstay_test_support::{
    requests::{create, patch},
    wait::eventually,
};
use serde_json::json;

use super::Paging;
use crate::api_server::fixtures::{
    example::{GROUP, NAMESPACE},
    pods::{pod, run_pod},
    signing_group::SigningGroup,
};

#[tokio::test]
async fn former_validator_is_not_paged_while_it_runs_or_when_it_has_ended() {
    let group = SigningGroup::start().await;
    let admin = &group.server.client;
    group
        .patch(GROUP, &json!({"metadata": {"annotations": {"mainstay.dev/replaces": "statefulset/former"}}}))
        .await;
    let mut former = pod(NAMESPACE, "former-0", "former", group.node.address);
    former["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "former", "uid": "1", "controller": true}]);
    // The namespace of a group admits only restricted pods.
    former["spec"]["containers"][0]["securityContext"] = json!({"allowPrivilegeEscalation": false, "runAsNonRoot": true,
        "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}});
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
}
