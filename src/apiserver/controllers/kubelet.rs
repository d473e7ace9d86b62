//! PURE except for the [`Runtime`]. Assigns pods to nodes, starts and stops their containers, and updates their status.
//! Every `Node` object has a kubelet.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{ClusterAccess, Container};
use crate::{
    fields::{has_finalizers, is_ending, items_of, says, text},
    kinds::{Kind, PODS},
    moment::seconds,
    store::Object,
};

/// Runs the containers of pods, which are identified by their uid.
pub trait Runtime: Send + Sync + 'static {
    /// Prepares a pod that was assigned to a node, and returns whether it can be scheduled. It can choose another node here,
    /// and assign the ports if all pods share one address.
    fn place(&self, _pod: &mut Value) -> bool {
        true
    }
    /// Starts the containers, and returns the pod's address.
    fn start(&self, pod: &Value) -> IpAddr;
    /// Whether the containers are ready; called repeatedly.
    fn is_ready(&self, pod: &Value) -> bool;
    /// The state of the containers; `None` if they have run since the pod started.
    fn container(&self, _pod: &Value) -> Option<Container> {
        None
    }
    /// Whether an image can be pulled.
    fn has_image(&self, _image: &str) -> bool {
        true
    }
    /// Stops or kills the containers. Returns whether they have ended.
    fn stop(&self, pod: &Value, by_force: bool) -> bool;
    /// Whether the kubelet of a node reaches the API server.
    fn is_connected(&self, _node: &str) -> bool {
        true
    }
    /// A number that changes whenever an answer of another method does. Without one they are asked all the time.
    fn fingerprint(&self) -> Option<u64> {
        None
    }
}

pub(super) fn sync(hands: &mut ClusterAccess<'_>, runtime: &impl Runtime) {
    let (Some(pods), Some(nodes)) = (hands.kind("", PODS), hands.kind("", "nodes")) else { return };
    let (mut lost, now) = (BTreeSet::new(), hands.moment.now);
    for node in hands.list(&nodes, "") {
        let (mut next, name) = ((*node).clone(), text(&node["metadata"]["name"]));
        if !next["status"]["conditions"].is_array() {
            next["status"] = json!({"conditions": []});
        }
        let ready = runtime.is_connected(name).then_some(true);
        if ready.is_none() {
            lost.insert(name.to_owned());
        }
        condition(&mut next, "Ready", ready, now);
        hands.write(&nodes, &node, next);
    }
    let nodes: Vec<_> = hands.list(&nodes, "").into_iter().filter(|node| says(node, "Ready")).collect();
    for (index, pod) in hands.list(&pods, "").iter().enumerate() {
        if pod["spec"]["nodeName"].as_str().is_some_and(|node| lost.contains(node)) {
            // A disconnected kubelet reports nothing, and stops no containers.
            hands.edit(&pods, pod, |pod| condition(pod, "Ready", false, now));
            continue;
        }
        if is_ending(pod) {
            end(hands, &pods, pod, runtime);
            continue;
        }
        let mut next = (**pod).clone();
        if pod["spec"]["nodeName"].is_null() {
            let usable: Vec<_> = nodes.iter().filter(|node| takes(node, pod)).collect();
            let Some(node) = usable.get(index % usable.len().max(1)) else { continue };
            next["spec"]["nodeName"] = node["metadata"]["name"].clone();
            if !runtime.place(&mut next) {
                next = unschedulable(pod, now);
            }
        } else if pod["status"]["phase"] == "Pending" && pod["status"]["startTime"].is_null() {
            let (ip, started) = (runtime.start(pod), seconds(now));
            next["status"] = json!({"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}], "hostIP": ip, "startTime": started,
                "conditions": pod["status"]["conditions"].as_array().cloned().unwrap_or_default(),
                "containerStatuses": containers(pod, &started)});
            condition(&mut next, "PodScheduled", true, now);
        } else {
            evaluate(&mut next, runtime.is_ready(pod), now);
        }
        if next["status"]["startTime"].is_string()
            && let Some(container) = runtime.container(pod)
        {
            container.write_status(&mut next);
        }
        if let Some(containers) = pod["spec"]["ephemeralContainers"].as_array() {
            next["status"]["ephemeralContainerStatuses"] = containers.iter().map(|of| pull(of, runtime)).collect();
        }
        hands.write(&pods, pod, next);
    }
}

/// The status of an ephemeral container. None runs here.
fn pull(container: &Value, runtime: &impl Runtime) -> Value {
    let state = if runtime.has_image(text(&container["image"])) {
        json!({"terminated": {"exitCode": 128, "reason": "StartError"}})
    } else {
        json!({"waiting": {"reason": "ImagePullBackOff"}})
    };
    json!({"name": container["name"], "image": container["image"], "imageID": "", "ready": false, "restartCount": 0, "state": state})
}

fn unschedulable(pod: &Value, now: Timestamp) -> Value {
    let mut pod = pod.clone();
    if pod["status"]["conditions"].is_null() {
        pod["status"]["conditions"] = json!([{"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
            "message": "no node is available", "lastTransitionTime": seconds(now)}]);
    }
    pod
}

/// Whether a pod may be assigned to a node.
fn takes(node: &Value, pod: &Value) -> bool {
    let mut wanted = pod["spec"]["nodeSelector"].as_object().into_iter().flatten();
    node["spec"]["unschedulable"] != true
        && wanted.all(|(label, value)| node["metadata"]["labels"][label] == *value)
}

fn end(hands: &mut ClusterAccess<'_>, pods: &Arc<Kind>, pod: &Object, runtime: &impl Runtime) {
    let deadline = pod["metadata"]["deletionTimestamp"].as_str().and_then(|at| at.parse::<Timestamp>().ok());
    let late = deadline.is_none_or(|deadline| hands.moment.now >= deadline);
    if !runtime.stop(pod, late) {
        return;
    }
    if has_finalizers(&pod["metadata"]) {
        hands.edit(pods, pod, |pod| pod["metadata"]["deletionGracePeriodSeconds"] = json!(0));
    } else {
        hands.remove(pods, pod);
    }
}

fn containers(pod: &Value, now: &str) -> Vec<Value> {
    let status = |container: &Value| {
        // There is no registry to resolve a tag.
        let digest = container["image"].as_str().filter(|image| image.contains('@')).unwrap_or_default();
        json!({"name": container["name"], "image": container["image"], "imageID": digest, "ready": false, "started": true,
            "restartCount": 0, "state": {"running": {"startedAt": now}}})
    };
    items_of(&pod["spec"]["containers"]).map(status).collect()
}

/// A pod is ready when its containers are and all its readiness gates are open.
fn evaluate(pod: &mut Value, ready: bool, now: Timestamp) {
    for container in pod["status"]["containerStatuses"].as_array_mut().into_iter().flatten() {
        container["ready"] = json!(ready);
    }
    let is_open = |gate: &Value| gate["conditionType"].as_str().is_some_and(|gate| says(pod, gate));
    let open = items_of(&pod["spec"]["readinessGates"]).all(is_open);
    condition(pod, "ContainersReady", ready, now);
    condition(pod, "Ready", ready && open, now);
}

fn condition(pod: &mut Value, kind: &str, holds: impl Into<Option<bool>>, now: Timestamp) {
    let status = holds.into().map_or("Unknown", |holds| if holds { "True" } else { "False" });
    let Some(all) = pod["status"]["conditions"].as_array_mut() else { return };
    let condition = json!({"type": kind, "status": status, "lastTransitionTime": seconds(now)});
    match all.iter_mut().find(|known| known["type"] == kind) {
        Some(known) if known["status"] == status => {}
        Some(known) => *known = condition,
        None => all.push(condition),
    }
}
