//! Misleading objects of others do not affect a failover group.

use std::time::Duration;

use mainstay_signer::registry::Identity;
use mainstay_signing::{
    Boot, LaunchedSigner, Phase,
    finalizer::FINALIZER,
    signing::{Launcher, Me},
};
use mainstay_test_support::{
    requests::{create, dry_run, get, path_of, wait_for_condition},
    wait::eventually,
};
use serde_json::json;

use crate::api_server::fixtures::{
    example::{GROUP, KEY, NAMESPACE, pod_path},
    orders::INIT,
    signers::sync_launcher,
    signing_group::SigningGroup,
};

/// Creates a service account with these rights in the namespace, and returns its client.
async fn account_with_rights(group: &SigningGroup, resources: &[&str], verbs: &[&str]) -> kube::Client {
    let admin = &group.server.client;
    let name = resources[0];
    create(
        admin,
        &json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "rules": [{"apiGroups": ["mainstay.dev"], "resources": resources, "verbs": verbs}]}),
    )
    .await;
    create(
        admin,
        &json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name},
        "subjects": [{"kind": "ServiceAccount", "name": "dev", "namespace": NAMESPACE}]}),
    )
    .await;
    create(admin, &json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "dev", "namespace": NAMESPACE}})).await;
    group.account_client("dev", None).await
}

/// A policy in mode `Observe` reports, from a source of its own, that the key is punished. This does not disable the key.
#[tokio::test]
async fn observing_policy_cannot_disable_the_key() {
    let group = SigningGroup::start().await;
    let dev = account_with_rights(&group, &["nodehealthpolicies"], &["create"]).await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.node.power.store(1, std::sync::atomic::Ordering::SeqCst);
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "just-looking", "namespace": NAMESPACE},
        "spec": {"network": "demo", "role": "FullNode", "selector": {"matchLabels": {"app": "val"}}, "mode": "Observe",
            "telemetry": [{"name": "mine", "httpJson": {"port": "rpc", "path": "/anything"},
                "signals": [{"signal": "tombstoned", "pointer": "/result/validators/0/voting_power"}]}]}});
    eventually("the role is in force", async || dry_run(&dev, &policy).await).await;
    let path = path_of(&create(&dev, &policy).await);
    wait_for_condition(&group.server.client, &path, "Ready", "True", "").await;
    group.server.observe_for(Duration::from_secs(20)).await;
    assert!(group.record().await.unwrap().shut.is_none(), "only the chain itself proves a punishment");
}

/// Another group that names a member's `StatefulSet` does not remove the finalizer of its pod.
#[tokio::test]
async fn another_group_does_not_remove_the_finalizer_of_a_signer() {
    let group = SigningGroup::start().await;
    let admin = &group.server.client;
    group
        .patch(
            GROUP,
            &json!({"spec": {"automatic": true, "handover": {"gate": null, "launcher": {"hold": "10m"}}}}),
        )
        .await;
    let pod = pod_path("a");
    group.patch(&pod, &json!({"metadata": {"finalizers": [FINALIZER]}})).await;
    let _operator = group.server.start_failover_operator();
    let init = group.begin_order(&INIT).await;
    let offered = group.wait_for_record("the term is offered", |of| matches!(&of.phase, Phase::Active(_))).await;
    let a = offered.holder().unwrap().pod.clone();
    let identity = Identity::new(group.signer_client(&a).await, KEY);
    let mut launcher = Launcher::new(Me { pod: a.clone(), boot: Boot(7) }, LaunchedSigner::Command);
    assert!(sync_launcher(&mut launcher, &identity).await.unwrap().is_some(), "the launcher claims the term");
    group.wait_for_outcome(&init).await;
    let other = format!("demo-1.{}", "ab".repeat(32));
    create(
        admin,
        &json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": other},
        "spec": {"network": "demo", "namespace": NAMESPACE, "group": "other"}}),
    )
    .await;
    create(
        admin,
        &json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup",
        "metadata": {"name": "other", "namespace": NAMESPACE},
        "spec": {"network": "demo", "identity": other, "members": [{"name": "x", "statefulSet": "val-a"}],
            "handover": {"launcher": {}}}}),
    )
    .await;
    group.delete_by_force(&pod).await;
    let is_revoking = |record: &mainstay_signing::Record| matches!(record.phase, Phase::Revoking { .. });
    group.wait_for_record("the signer is revoked", is_revoking).await;
    group.server.observe_for(Duration::from_secs(8)).await;
    assert!(get(admin, &pod).await.is_ok() && is_revoking(&group.record().await.unwrap()), "the evidence stays");
}
