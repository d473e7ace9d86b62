//! What Mainstay and the authors of policies may do for the upstream and the standby of a relayer, at a real API server.

use mainstay_operator::cluster::{self, Outcome};
use mainstay_resources::WorkloadKind;
use mainstay_test_support::{
    chart::NAMESPACE,
    requests::{MERGE, create, dry_run, get, path_of, send, wait_for_rejection},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    control_plane::RESTRICTED_TOKEN,
    installation::{
        create_namespace, grant_to_all, install_admission_policies, install_definitions, install_roles,
    },
    server::ApiServer,
};

fn workload(kind: WorkloadKind, name: &str, replicas: u32) -> Value {
    json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": "default"},
        "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}})
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn operator_scales_only_between_zero_and_one_and_only_what_it_has_read() {
    let server = ApiServer::real().await;
    let values = json!({"standby": {"enabled": true, "workloads": ["default/relayer", "default/large"]}});
    let (admin, own) = (&server.client, server.client_with_token(RESTRICTED_TOKEN));
    create_namespace(admin, NAMESPACE).await;
    install_roles(&server, &values).await;
    install_admission_policies(&server, &values, &["-standby"]).await;
    for kind in [WorkloadKind::Deployment, WorkloadKind::StatefulSet] {
        let (relayer, large) =
            (create(admin, &workload(kind, "relayer", 1)).await, create(admin, &workload(kind, "large", 5)).await);
        let to_zero = json!({"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "large", "namespace": "default"}});
        let path = format!("{}/scale?dryRun=All", path_of(&large));
        wait_for_rejection("between zero and one", async || {
            send(&own, "PUT", &path, "application/json", &to_zero).await
        })
        .await;

        let read =
            async || cluster::read_replicas(&own, "default", kind, "relayer").await.map_err(|why| why.to_string());
        let before = eventually("the role", async || read().await).await;
        for replicas in [0, 1] {
            assert_eq!(cluster::scale(&own, read().await.unwrap(), replicas).await, Outcome::Done);
            assert_eq!(get(admin, &path_of(&relayer)).await.unwrap()["spec"]["replicas"], replicas);
        }
        assert_eq!(cluster::scale(&own, before, 0).await.label(), "moved");
        assert_eq!(cluster::scale(&own, read().await.unwrap(), 2).await.label(), "refused");

        create(admin, &workload(kind, "retired-validator", 0)).await;
        let unlisted = cluster::read_replicas(&own, "default", kind, "retired-validator").await.unwrap();
        let outcome = cluster::scale(&own, unlisted, 1).await.to_string();
        assert!(outcome.contains("standby.workloads"), "{outcome}");
    }
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn policy_has_a_standby_only_if_its_author_may_scale() {
    let server = ApiServer::real().await;
    let (admin, author) = (&server.client, server.client_with_token(RESTRICTED_TOKEN));
    install_definitions(admin).await;
    install_admission_policies(&server, &json!({}), &["-enforce"]).await;
    let policy = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "relayer", "namespace": "default"},
        "spec": {"network": "hub", "role": "Relayer", "mode": "Enforce", "selector": {"matchLabels": {"app": "relayer"}},
            "remediation": {"standby": {"primary": "relayer", "secondary": "spare"}}}});
    let usual = json!([{"apiGroups": ["mainstay.dev"], "resources": ["nodehealthpolicies"], "verbs": ["create"]},
        {"apiGroups": [""], "resources": ["pods"], "verbs": ["delete"]}]);
    grant_to_all(admin, "author", usual).await;
    wait_for_rejection("Mainstay would scale workloads", async || dry_run(&author, &policy).await).await;
    grant_to_all(
        admin,
        "scales",
        json!([{"apiGroups": ["apps"], "resources": ["deployments/scale"], "verbs": ["update"]}]),
    )
    .await;
    eventually("the policy is accepted", async || dry_run(&author, &policy).await).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn operator_may_move_the_label_of_the_upstream() {
    let server = ApiServer::real().await;
    let (admin, own) = (&server.client, server.operator_client());
    install_admission_policies(&server, &json!({}), &["-rotation"]).await;
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "node-0", "namespace": "default"},
        "spec": {"containers": [{"name": "c", "image": "i"}]}});
    let path = path_of(&create(admin, &pod).await) + "?dryRun=All";
    let other_value = json!({"metadata": {"labels": {"mainstay.dev/serving": "yes"}}});
    wait_for_rejection("mainstay.dev/serving", async || send(&own, "PATCH", &path, MERGE, &other_value).await)
        .await;

    let read = async || cluster::read_pod(admin, "default", "node-0").await.unwrap().unwrap();
    let at = mainstay_core::signal::Server;
    for (serves, now, times) in [(true, 5, (Some(at(5)), None)), (false, 9, (None, Some(at(9))))] {
        assert_eq!(cluster::set_serving(&own, &read().await, serves, at(now)).await, Outcome::Done);
        let pod = read().await;
        assert_eq!((pod.is_serving(), (pod.serving_since, pod.serving_until)), (serves, times));
    }
}
