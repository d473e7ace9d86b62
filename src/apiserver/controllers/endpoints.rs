//! PURE. Maintains the endpoints of Services.

use serde_json::json;

use super::ClusterAccess;
use crate::{
    fields::{is_ending, says, text},
    kinds::PODS,
    select::selects,
};

pub(super) fn sync(hands: &mut ClusterAccess<'_>) {
    let slices = hands.kind("discovery.k8s.io", "endpointslices");
    let (Some(services), Some(pods), Some(slices)) = (hands.kind("", "services"), hands.kind("", PODS), slices)
    else {
        return;
    };
    for service in hands.list(&services, "") {
        let selector = &service["spec"]["selector"];
        if is_ending(&service) || selector.as_object().is_none_or(serde_json::Map::is_empty) {
            continue;
        }
        let (namespace, name) = (text(&service["metadata"]["namespace"]), text(&service["metadata"]["name"]));
        let chosen = hands
            .list(&pods, namespace)
            .into_iter()
            .filter(|pod| selects(&json!({"matchLabels": selector}), pod) && pod["status"]["podIP"].is_string());
        let endpoints: Vec<_> = chosen
            .map(|pod| {
                let (ready, ends) = (says(&pod, "Ready"), is_ending(&pod));
                let target = json!({"kind": "Pod", "namespace": namespace, "name": pod["metadata"]["name"],
                    "uid": pod["metadata"]["uid"]});
                json!({"addresses": [pod["status"]["podIP"]], "targetRef": target,
                    "conditions": {"ready": ready && !ends, "serving": ready, "terminating": ends}})
            })
            .collect();
        let known = hands.list(&slices, namespace).into_iter().find(|slice| slice["metadata"]["name"] == name);
        if let Some(known) = known {
            hands.edit(&slices, &known, |slice| slice["endpoints"] = json!(endpoints));
        } else {
            let owner = json!({"apiVersion": "v1", "kind": "Service", "name": name, "uid": service["metadata"]["uid"],
                "controller": true});
            let metadata =
                json!({"name": name, "labels": {"kubernetes.io/service-name": name}, "ownerReferences": [owner]});
            let slice = json!({"metadata": metadata, "addressType": "IPv4", "endpoints": endpoints, "ports": []});
            hands.create(&slices, namespace, slice);
        }
    }
}
