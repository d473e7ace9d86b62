//! What Mainstay's own token can do to a pod, at a real API server.

use mainstay_operator::cluster::{Outcome, pull_image};
use mainstay_test_support::{
    chart::repair_values,
    requests::{JSON, create, patch, path_of, send},
};
use serde_json::{Value, json};

use super::own_token::{STRATEGIC, check, install, pod};
use crate::api_server::fixtures::manifests::merge;

fn set(list: &str, name: &str, image: &str) -> Value {
    json!({"spec": {list: [{"name": name, "image": image}]}})
}

/// Adds Mainstay's ephemeral container, with one field changed.
fn pull(field: &str, value: &Value) -> Value {
    let context = json!({"runAsUser": 1000, "runAsNonRoot": true, "allowPrivilegeEscalation": false,
        "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}});
    let mut container = json!({"name": "mainstay-pull-0", "image": "gaia:v2", "command": ["/dev/null"], "securityContext": context});
    merge(&mut container[field], value);
    json!({"spec": {"ephemeralContainers": [container]}})
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn default_installation_removes_no_pod_by_force_and_keeps_to_its_annotations() {
    let (server, own) = install(&json!({}), &["-force", "-rotation", "-kube-system"]).await;
    let mut node = pod("node-0", &json!({"mainstay.dev/signing": "true"}));
    node["metadata"]["annotations"] = json!({"backup": "daily", "mainstay.dev/ignore": "true"});
    let path = &path_of(&create(&server.client, &node).await);
    node["metadata"]["namespace"] = json!("kube-system");
    let system = &path_of(&create(&server.client, &node).await);
    let evict = |grace: Option<i32>| {
        json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "node-0"},
        "deleteOptions": {"gracePeriodSeconds": grace}})
    };
    let (eviction, protected) = (&format!("{path}/eviction"), "cannot act in the namespace kube-system");
    let cases = [
        (eviction.as_str(), evict(Some(0)), "only with a grace period"),
        (eviction, evict(Some(-1)), "only with a grace period"),
        (&format!("{system}/eviction"), evict(None), protected),
        (eviction, evict(None), ""),
    ];
    check(&own, "POST", JSON, &cases).await;
    let cases = [
        (path.as_str(), json!({"gracePeriodSeconds": 0, "dryRun": ["All"]}), "only with move.enabled"),
        (system, json!({"dryRun": ["All"]}), protected),
        (path, json!({"dryRun": ["All"]}), ""),
    ];
    check(&own, "DELETE", JSON, &cases).await;
    let annotate = |key: &str, value: Option<&str>| json!({"metadata": {"annotations": {key: value}}});
    let cases = [
        (path.as_str(), annotate("other", Some("1")), "its own annotations"),
        (path, annotate("backup", Some("never")), "its own annotations"),
        (path, annotate("backup", None), "its own annotations"),
        (path, annotate("mainstay.dev/ignore", None), "its own annotations"),
        (path, set("containers", "node", "other"), "can change only the label"),
        (path, annotate("mainstay.dev/rotated-at", Some("1")), ""),
        (system, annotate("mainstay.dev/rotated-at", Some("1")), ""),
    ];
    check(&own, "PATCH", STRATEGIC, &cases).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn only_a_terminating_pod_that_is_no_signer_is_deleted_by_force() {
    let (server, own) = install(&repair_values(), &["-force"]).await;
    let mut paths = Vec::new();
    for (name, labels) in [
        ("runs", json!({})),
        ("ends", json!({})),
        ("signs", json!({"mainstay.dev/signing": "false"})),
        ("member", json!({"mainstay.dev/signer": "val"})),
    ] {
        paths.push(path_of(&create(&server.client, &pod(name, &labels)).await));
    }
    for path in &paths[1..] {
        send(&server.client, "DELETE", path, JSON, &json!({})).await.unwrap();
    }
    let options = |grace: u32| json!({"gracePeriodSeconds": grace, "dryRun": ["All"]});
    let cases = [
        (paths[0].as_str(), options(0), "by force only"),
        (&paths[2], options(0), "by force only"),
        (&paths[3], options(0), "by force only"),
        (&paths[0], options(30), ""),
        (&paths[0], json!({"dryRun": ["All"]}), ""),
        (&paths[1], options(0), ""),
    ];
    check(&own, "DELETE", JSON, &cases).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn only_a_listed_image_is_set_or_pulled_and_a_pulled_one_cannot_run() {
    let mut values = repair_values();
    values["upgrade"]["formerRepositories"] = json!(["i", "gaia"]);
    let (server, own) = install(&values, &["-images", "-rotation", "-pulls"]).await;
    let mut node = pod("node-0", &json!({}));
    node["spec"]["initContainers"] = json!([{"name": "init", "image": "i"}]);
    node["spec"]["volumes"] = json!([{"name": "keys", "emptyDir": {}}]);
    let node = create(&server.client, &node).await;
    let path = &path_of(&node);
    let pulls = &format!("{path}/ephemeralcontainers");
    let (unlisted, runs) = ("only the images that upgrade.images", "only to pull its image");
    let cases = [
        (path.as_str(), set("containers", "node", "gaia:v3"), unlisted),
        (path, set("containers", "node", "gaia:v2"), ""),
        (path, set("containers", "other", "gaia:v2.1"), unlisted),
        (path, set("containers", "node", "registry.example.org/osmosis:v30"), ""),
        (path, set("containers", "node", "registry.example.org/osmosis-fake:v30"), unlisted),
        (path, set("initContainers", "init", "gaia:v3"), unlisted),
        (path, set("initContainers", "init", "gaia:v2"), ""),
        (path, json!({"spec": {"activeDeadlineSeconds": 1}}), "can change only the label"),
        (pulls, pull("image", &json!("gaia:v3")), unlisted),
        (pulls, pull("imagePullPolicy", &json!("Always")), ""),
        (pulls, pull("command", &json!(["/bin/sh"])), runs),
        (pulls, pull("command", &json!([])), runs),
        (pulls, pull("volumeMounts", &json!([{"name": "keys", "mountPath": "/keys"}])), runs),
        (pulls, pull("targetContainerName", &json!("node")), runs),
    ];
    check(&own, "PATCH", STRATEGIC, &cases).await;
    let contexts = [
        json!(null),
        json!({"runAsUser": 0}),
        json!({"runAsNonRoot": false}),
        json!({"allowPrivilegeEscalation": true}),
        json!({"capabilities": {"add": ["SYS_PTRACE"]}}),
        json!({"capabilities": null}),
        json!({"seccompProfile": {"type": "Unconfined"}}),
        json!({"seLinuxOptions": {"type": "spc_t"}}),
    ];
    let cases = contexts.map(|context| (pulls.as_str(), pull("securityContext", &context), "without root"));
    check(&own, "PATCH", STRATEGIC, &cases).await;
    let target = json!({"slot": "node-0", "pod": "node-0", "uid": node["metadata"]["uid"]});
    let target = serde_json::from_value(target).unwrap();
    assert_eq!(pull_image(&own, "default", &target, "node", "gaia:v2").await, Outcome::Done);
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn listed_image_replaces_only_one_of_its_own_or_a_former_repository() {
    let mut values = repair_values();
    merge(&mut values["upgrade"], &json!({"formerRepositories": ["old.example.org:5000/hub"]}));
    values["containerRestart"] = json!({"enabled": true});
    let (server, own) = install(&values, &["-images", "-rotation", "-pulls"]).await;
    let (pinned, refused) = (format!("gaia@sha256:{}", "a".repeat(64)), "only an image of the same repository");
    let cases = [
        ("coredns:1", refused),
        ("gaia:5000/other", refused),
        ("old.example.org:5000/other:v1", refused),
        ("gaia:v1", ""),
        (&pinned, ""),
        ("old.example.org:5000/hub:v1", ""),
    ];
    for (index, (image, words)) in cases.into_iter().enumerate() {
        let mut node = pod(&format!("node-{index}"), &json!({}));
        node["spec"]["containers"][0]["image"] = json!(image);
        let path = &path_of(&create(&server.client, &node).await);
        let cases = [
            (path.as_str(), set("containers", "node", "gaia:v2"), words),
            (path, set("containers", "other", "gaia:v2"), refused),
            (&format!("{path}/ephemeralcontainers"), pull("image", &json!("gaia:v2")), words),
        ];
        check(&own, "PATCH", STRATEGIC, &cases).await;
    }
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn container_restart_sets_only_the_digest_that_the_container_runs() {
    let (server, own) = install(&json!({"containerRestart": {"enabled": true}}), &["-images", "-rotation"]).await;
    let (repository, [runs, other]) =
        ("example.org:5000/gaia", ["a", "b"].map(|digit| format!("sha256:{}", digit.repeat(64))));
    let mut node = pod("node-0", &json!({}));
    node["spec"]["containers"][0]["image"] = json!(format!("{repository}:v1"));
    let path = &path_of(&create(&server.client, &node).await);
    let pin = |name: &str, image: String| {
        let mut change = set("containers", name, &image);
        change["metadata"] = json!({"annotations": {"mainstay.dev/pinned-images": "{}"}});
        change
    };
    let (tagged, refused) =
        (pin("node", format!("{repository}:v1@{runs}")), "only to the digest that its container runs");
    check(&own, "PATCH", STRATEGIC, &[(path, tagged.clone(), refused)]).await;
    let statuses = [("node", format!("{repository}@{runs}")), ("other", format!("i@{other}"))]
        .map(|(name, id)| json!({"name": name, "image": "i", "imageID": id, "ready": true, "restartCount": 0}));
    patch(&server.client, &format!("{path}/status"), &json!({"status": {"containerStatuses": statuses}})).await;
    let cases = [
        (path.as_str(), pin("node", format!("{repository}@{other}")), refused),
        (path, pin("node", format!("{repository}:v2")), refused),
        (path, pin("node", format!("{repository}-fake@{runs}")), refused),
        (path, pin("node", format!("example.org:6000/gaia@{runs}")), refused),
        (path, pin("node", format!("{repository}@{runs}@{other}")), refused),
        (path, set("containers", "node", &format!("{repository}@{runs}")), refused),
        (path, json!({"spec": {"activeDeadlineSeconds": 1}}), "can change only the label"),
        (path, json!({"metadata": {"labels": {"mainstay.dev/in-rotation": "false"}}}), ""),
    ];
    check(&own, "PATCH", STRATEGIC, &cases).await;
    for change in [&tagged, &pin("node", format!("{repository}@{runs}")), &tagged] {
        send(&own, "PATCH", path, STRATEGIC, change).await.unwrap();
    }
}
