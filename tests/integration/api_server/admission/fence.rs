//! What may start beside a group that has a signing record.

use mainstay_test_support::requests::{MERGE, create, dry_run, path_of, send, wait_for_rejection};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, GROUP, NAMESPACE, member_pod, member_set},
    manifests::merge,
    server::ApiServer,
};

const HAS_THE_KEY: &str = "has the key of the failover group val";
const IS_REPLACED: &str = "the failover group val has replaced";

/// The namespace of a group admits only restricted pods.
fn describe_spec(container: &Value, volume: Option<Value>) -> Value {
    let mut node = json!({"name": "node", "image": "node", "securityContext": {"allowPrivilegeEscalation": false,
        "runAsNonRoot": true, "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}});
    merge(&mut node, container);
    json!({"containers": [node], "volumes": Vec::from_iter(volume)})
}

fn describe_pod(spec: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"generateName": "other-", "namespace": NAMESPACE}, "spec": spec})
}

fn describe_workload(kind: &str, name: &str, spec: &Value) -> Value {
    let labels = json!({"app": name});
    json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}}})
}

fn mount(mut volume: Value, sub_path: Option<&str>) -> Value {
    volume["name"] = json!("key");
    describe_spec(
        &json!({"volumeMounts": [{"name": "key", "mountPath": "/key", "subPath": sub_path}]}),
        Some(volume),
    )
}

async fn raise_fence(example: &Example) {
    let secrets = json!([{"name": "keys", "key": "mine"}, {"name": "whole"}]);
    example.patch(&format!("{GROUP}/status"), &json!({"status": {"fence": {"secrets": secrets}}})).await;
    let pod = describe_pod(&mount(json!({"secret": {"secretName": "whole"}}), None));
    wait_for_rejection(HAS_THE_KEY, async || dry_run(&example.server.client, &pod).await).await;
}

#[track_caller]
fn assert_answer(answer: &Result<Value, String>, refusal: Option<&str>, object: &Value) {
    let is_right = refusal.map_or(answer.is_ok(), |words| answer.as_ref().is_err_and(|why| why.contains(words)));
    assert!(is_right, "{answer:?} for {object}");
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn only_members_get_the_entries_with_the_key() {
    let example = Example::install(ApiServer::real().await).await;
    let admin = &example.server.client;
    let only = |key: &str| json!([{"key": key, "path": "key.json"}]);
    let variable = |name: &str, key: &str| {
        describe_spec(
            &json!({"env": [{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": name, "key": key}}}]}),
            None,
        )
    };
    let mut in_init_container = mount(json!({"secret": {"secretName": "keys"}}), None);
    in_init_container["initContainers"] = in_init_container["containers"].clone();
    in_init_container["containers"] = describe_spec(&json!({"name": "main"}), None)["containers"].take();
    let specs = [
        (mount(json!({"secret": {"secretName": "keys"}}), None), true),
        (mount(json!({"secret": {"secretName": "keys"}}), Some("mine")), true),
        (mount(json!({"secret": {"secretName": "keys"}}), Some("theirs")), false),
        (mount(json!({"secret": {"secretName": "keys", "items": only("mine")}}), Some("key.json")), true),
        (mount(json!({"secret": {"secretName": "keys", "items": only("theirs")}}), None), false),
        (mount(json!({"secret": {"secretName": "whole", "items": only("any")}}), None), true),
        (mount(json!({"secret": {"secretName": "other"}}), None), false),
        (mount(json!({"projected": {"sources": [{"configMap": {"name": "keys"}}]}}), None), false),
        (
            mount(
                json!({"projected": {"sources": [{"configMap": {"name": "a"}}, {"secret": {"name": "keys"}}]}}),
                None,
            ),
            true,
        ),
        (in_init_container, true),
        (variable("keys", "mine"), true),
        (variable("keys", "theirs"), false),
        (variable("whole", "any"), true),
        (describe_spec(&json!({"envFrom": [{"secretRef": {"name": "keys"}}]}), None), true),
        (
            describe_spec(
                &json!({"envFrom": [{"configMapRef": {"name": "keys"}}], "env": [{"name": "A", "value": "b"}]}),
                None,
            ),
            false,
        ),
    ];
    let before_the_first_record = describe_pod(&specs[0].0);
    assert_answer(&dry_run(admin, &before_the_first_record).await, None, &before_the_first_record);

    raise_fence(&example).await;
    for (spec, has_key) in &specs {
        let workloads =
            ["StatefulSet", "Deployment", "DaemonSet"].map(|kind| describe_workload(kind, "other", spec));
        for object in workloads.into_iter().chain([describe_pod(spec)]) {
            assert_answer(&dry_run(admin, &object).await, has_key.then_some(HAS_THE_KEY), &object);
        }
    }
    let (mut elsewhere, mut member, mut new_member) =
        (describe_pod(&specs[0].0), member_pod("a", "1"), member_set("a"));
    elsewhere["metadata"]["namespace"] = json!("default");
    new_member["metadata"]["name"] = json!("val-c");
    for spec in [&mut member["spec"], &mut new_member["spec"]["template"]["spec"]] {
        let volume = spec["volumes"].as_array_mut().unwrap().iter_mut().find(|of| of["name"] == "secret").unwrap();
        volume["secret"]["secretName"] = json!("whole");
    }
    for object in [elsewhere, member, new_member] {
        assert_answer(&dry_run(admin, &object).await, None, &object);
    }
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn replaced_workload_cannot_start_wherever_its_key_is() {
    let example = Example::install(ApiServer::real().await).await;
    let (admin, spec) = (&example.server.client, describe_spec(&json!({}), None));
    raise_fence(&example).await;
    for (kind, owner, owner_name) in
        [("StatefulSet", "StatefulSet", "old"), ("Deployment", "ReplicaSet", "old-5d4f8")]
    {
        let (mut workload, mut pod) = (describe_workload(kind, "old", &spec), describe_pod(&spec));
        pod["metadata"]["labels"] = json!({"pod-template-hash": "5d4f8"});
        pod["metadata"]["ownerReferences"] =
            json!([{"apiVersion": "apps/v1", "kind": owner, "name": owner_name, "uid": "1", "controller": true}]);
        assert_answer(&dry_run(admin, &pod).await, None, &pod);
        let replaces = format!("{}/old", kind.to_lowercase());
        example.patch(GROUP, &json!({"metadata": {"annotations": {"mainstay.dev/replaces": replaces}}})).await;
        wait_for_rejection(IS_REPLACED, async || dry_run(admin, &pod).await).await;
        assert_answer(&dry_run(admin, &workload).await, Some(IS_REPLACED), &workload);

        workload["spec"]["replicas"] = json!(0);
        let path = path_of(&create(admin, &workload).await);
        for (path, replicas) in
            [path.clone(), format!("{path}/scale")].iter().flat_map(|path| [(path, 0), (path, 1)])
        {
            let answer = send(admin, "PATCH", path, MERGE, &json!({"spec": {"replicas": replicas}})).await;
            assert_answer(&answer, (replicas == 1).then_some(IS_REPLACED), &json!([path, replicas]));
        }
    }
}
