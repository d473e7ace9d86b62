//! PURE. Creates the pods of workloads, and updates their status.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use serde_json::{Value, json};

use super::{ClusterAccess, volumes};
use crate::{
    cluster::Place,
    fields::{is_ending, items_of, says, text},
    kinds::{Kind, PODS},
    store::Object,
};

const REVISION: &str = "controller-revision-hash";
const TEMPLATE: &str = "pod-template-hash";
const NODE_SET_GROUP: &str = "operator.example.org";
const NODE_SET_REVISION: &str = "operator.example.org/revision";

/// The definition of `NodeSet`, which stands for the custom resources of other operators. It has the spec of a
/// `StatefulSet`, and its pods have none of that kind's labels.
pub fn node_set_definition() -> Value {
    let any = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let schema = json!({"type": "object", "properties": {"spec": any, "status": any}});
    json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("nodesets.{NODE_SET_GROUP}")},
        "spec": {"group": NODE_SET_GROUP, "scope": "Namespaced",
            "names": {"kind": "NodeSet", "plural": "nodesets", "singular": "nodeset"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}]}})
}

pub(super) fn reconcile(hands: &mut ClusterAccess<'_>) {
    let kinds = ["deployments", "replicasets", "statefulsets"].map(|plural| hands.kind("apps", plural));
    let (Some(pods), [Some(deployments), Some(sets), Some(stateful)]) = (hands.kind("", PODS), kinds) else {
        return;
    };
    for deployment in hands.list(&deployments, "").iter().filter(|object| !is_ending(object)) {
        roll(hands, &deployments, &sets, deployment);
    }
    for set in hands.list(&sets, "").iter().filter(|object| !is_ending(object)) {
        fill(hands, &sets, &pods, set);
    }
    for kind in [Some(stateful), hands.kind(NODE_SET_GROUP, "nodesets")].iter().flatten() {
        for set in hands.list(kind, "").iter().filter(|object| !is_ending(object)) {
            order(hands, kind, &pods, set);
        }
    }
}

fn wanted(object: &Value) -> usize {
    object["spec"]["replicas"].as_u64().and_then(|replicas| usize::try_from(replicas).ok()).unwrap_or(1)
}

/// Hash of a template in ten digits.
fn hash(template: &Value) -> String {
    let mut hasher = DefaultHasher::new();
    template.to_string().hash(&mut hasher);
    format!("{:010x}", hasher.finish() >> 24)
}

/// Adds an owner reference to an object.
fn owned(kind: &Kind, owner: &Value, mut object: Value) -> Value {
    object["metadata"]["ownerReferences"] = json!([{
        "apiVersion": kind.api_version(), "kind": kind.name, "name": owner["metadata"]["name"],
        "uid": owner["metadata"]["uid"], "controller": true, "blockOwnerDeletion": true,
    }]);
    object
}

fn list_owned(hands: &ClusterAccess<'_>, kind: &Kind, owner: &Value) -> Vec<Object> {
    let names_owner = |of: &Value| of["uid"] == owner["metadata"]["uid"];
    let is_owned = |object: &Object| items_of(&object["metadata"]["ownerReferences"]).any(names_owner);
    hands.list(kind, text(&owner["metadata"]["namespace"])).into_iter().filter(is_owned).collect()
}

fn roll(hands: &mut ClusterAccess<'_>, kind: &Arc<Kind>, sets: &Arc<Kind>, deployment: &Object) {
    let namespace = text(&deployment["metadata"]["namespace"]);
    let revision = hash(&deployment["spec"]["template"]);
    let name = format!("{}-{revision}", text(&deployment["metadata"]["name"]));
    let mine = list_owned(hands, sets, deployment);
    if !mine.iter().any(|set| set["metadata"]["name"] == name) {
        let mut spec = json!({"replicas": deployment["spec"]["replicas"], "selector": deployment["spec"]["selector"],
            "template": deployment["spec"]["template"]});
        spec["selector"]["matchLabels"][TEMPLATE] = json!(revision);
        spec["template"]["metadata"]["labels"][TEMPLATE] = json!(revision);
        let labels = &spec["template"]["metadata"]["labels"];
        let set = json!({"metadata": {"name": name, "labels": labels}, "spec": spec});
        hands.create(sets, namespace, owned(kind, deployment, set));
    }
    let mut status = json!({"observedGeneration": deployment["metadata"]["generation"]});
    for set in &mine {
        let current = set["metadata"]["name"] == name;
        let mut next = (**set).clone();
        next["spec"]["replicas"] = if current { deployment["spec"]["replicas"].clone() } else { json!(0) };
        if current {
            for field in ["replicas", "readyReplicas", "availableReplicas"] {
                status[field] = json!(set["status"][field].as_u64().unwrap_or(0));
            }
            status["updatedReplicas"] = status["replicas"].clone();
        }
        hands.write(sets, set, next);
    }
    show(hands, kind, deployment, status);
}

fn fill(hands: &mut ClusterAccess<'_>, kind: &Arc<Kind>, pods: &Arc<Kind>, set: &Object) {
    let mine = list_owned(hands, pods, set);
    let (live, wanted) = (mine.iter().filter(|pod| !is_ending(pod)).collect::<Vec<_>>(), wanted(set));
    for _ in live.len()..wanted {
        let template = &set["spec"]["template"];
        let mut pod = json!({"metadata": template["metadata"], "spec": template["spec"]});
        pod["metadata"]["generateName"] = json!(format!("{}-", text(&set["metadata"]["name"])));
        hands.create(pods, text(&set["metadata"]["namespace"]), owned(kind, set, pod));
    }
    live.iter().skip(wanted).for_each(|pod| hands.delete(pods, pod));
    let ready = live.iter().filter(|pod| says(pod, "Ready")).count();
    let status = json!({"replicas": live.len(), "readyReplicas": ready, "availableReplicas": ready,
        "observedGeneration": set["metadata"]["generation"]});
    show(hands, kind, set, status);
}

/// Pods of a `StatefulSet` start in the order of their numbers, and are updated in reverse order.
fn order(hands: &mut ClusterAccess<'_>, kind: &Arc<Kind>, pods: &Arc<Kind>, set: &Object) {
    let (namespace, name) = (text(&set["metadata"]["namespace"]), text(&set["metadata"]["name"]));
    let revision = format!("{name}-{}", hash(&set["spec"]["template"]));
    let (mine, wanted) = (list_owned(hands, pods, set), wanted(set));
    let of = |index: usize| mine.iter().find(|pod| pod["metadata"]["name"] == format!("{name}-{index}"));
    let is_stateful_set = kind.definition.is_none();
    let revision_label = if is_stateful_set { REVISION } else { NODE_SET_REVISION };
    let at_once = set["spec"]["podManagementPolicy"] == "Parallel";
    for index in 0..wanted {
        if of(index).is_none() {
            let template = &set["spec"]["template"];
            let mut pod = json!({"metadata": template["metadata"], "spec": template["spec"]});
            let pod_name = format!("{name}-{index}");
            pod["metadata"]["labels"][revision_label] = json!(revision);
            if is_stateful_set {
                pod["metadata"]["labels"]["statefulset.kubernetes.io/pod-name"] = json!(pod_name);
                pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"] = json!(index.to_string());
            }
            pod["metadata"]["name"] = json!(pod_name);
            if volumes::add_claims(hands, set, &mut pod) {
                hands.create(pods, namespace, owned(kind, set, pod));
            }
        }
        if !at_once && !of(index).is_some_and(|pod| says(pod, "Ready")) {
            break;
        }
    }
    let numbered = |pod: &Value| {
        text(&pod["metadata"]["name"]).rsplit_once('-').and_then(|(_, index)| index.parse::<usize>().ok())
    };
    let is_new = |pod: &Value| pod["metadata"]["labels"][revision_label] == revision;
    let ready = mine.iter().filter(|pod| says(pod, "Ready") && !is_ending(pod)).count();
    let surplus = mine.iter().filter(|pod| numbered(pod).is_none_or(|index| index >= wanted));
    let rolls = set["spec"]["updateStrategy"]["type"] != "OnDelete" && ready == wanted;
    let old = mine.iter().filter(|pod| rolls && !is_new(pod)).max_by_key(|pod| numbered(pod));
    let gone: Vec<_> = surplus.chain(old).filter(|pod| !is_ending(pod)).collect();
    for pod in gone {
        hands.delete(pods, pod);
    }

    let updated = mine.iter().filter(|pod| is_new(pod)).count();
    let before = &set["status"]["currentRevision"];
    let settled = before.is_null() || (updated == wanted && ready == wanted);
    let status = json!({"replicas": mine.len(), "readyReplicas": ready, "availableReplicas": ready,
        "updatedReplicas": updated, "currentReplicas": updated, "updateRevision": revision,
        "currentRevision": if settled { json!(revision) } else { before.clone() },
        "observedGeneration": set["metadata"]["generation"]});
    show(hands, kind, set, status);
}

fn show(hands: &mut ClusterAccess<'_>, kind: &Arc<Kind>, object: &Object, status: Value) {
    // Read it again: this round may have changed it.
    let Ok(now) = hands.cluster.get(&Place::of_object(kind, object)).cloned() else { return };
    hands.edit(kind, &now, |object| object["status"] = status);
}
