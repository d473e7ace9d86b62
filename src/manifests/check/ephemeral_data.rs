//! Policies whose workloads, if they are in the input too, would lose data or risk a key by a removal or a reset.

use mainstay_core::{
    client::{CONTAINER_RESTART_ADVICE, text},
    pod::PodView,
};
use serde_json::{Value, json};

use super::{Finding, Weight, object::Object};

/// The pod of a workload, named by that workload; `None` for another object.
pub fn read_pod(object: &Value) -> Option<PodView> {
    let (kind, metadata) = (text(&object["kind"]), &object["metadata"]);
    let pod = match kind {
        "Pod" => object,
        "StatefulSet" | "Deployment" | "DaemonSet" => &object["spec"]["template"],
        _ => return None,
    };
    let name = format!("{kind} {}", text(&metadata["name"]));
    let controller = if kind == "Deployment" { "ReplicaSet" } else { kind };
    let owners = Vec::from_iter(
        (kind != "Pod").then(|| json!({"kind": controller, "name": "", "uid": "", "controller": true})),
    );
    let metadata = json!({"name": name, "namespace": text(&metadata["namespace"]), "labels": pod["metadata"]["labels"],
        "ownerReferences": owners});
    serde_json::from_value(json!({"metadata": metadata, "spec": pod["spec"]})).ok()
}

pub fn find(objects: &[Object], pods: &[PodView]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (object, (_, policy)) in objects.iter().filter_map(|object| Some((object, object.policy.as_ref()?))) {
        let own = &policy.id.namespace;
        let is_selected = |pod: &&PodView| {
            (pod.namespace == *own || pod.namespace.is_empty() || own.is_empty())
                && policy.selector.matches(&pod.labels)
        };
        findings.extend(pods.iter().filter(is_selected).filter_map(|pod| {
            let message =
                format!("no pod of {} is reset, because {}", pod.name, policy.explain_refused_reset(pod)?);
            Some(object.finding(Weight::Warning, "spec.remediation.resync", message))
        }));
        findings.extend(pods.iter().filter(is_selected).filter_map(|pod| {
            let risk = policy.find_removal_risk(pod, false)?;
            let advice =
                if risk.includes_container { String::new() } else { format!("; {CONTAINER_RESTART_ADVICE}") };
            let message = format!("no step removes a pod of {}, because {}{advice}", pod.name, risk.why);
            Some(object.finding(Weight::Warning, "spec.selector", message))
        }));
    }
    findings
}

#[cfg(test)]
mod tests {
    #[test]
    fn validator_of_a_deployment_gets_a_warning() {
        for (kind, is_named) in [("Deployment", true), ("StatefulSet", false)] {
            let text = format!(
                "{{apiVersion: mainstay.dev/v1alpha1, kind: NodeHealthPolicy, metadata: {{name: a}}, spec: {{network: net,
                  selector: {{matchLabels: {{app: a}}}}, role: Validator}}}}\n---\n\
                 {{apiVersion: apps/v1, kind: {kind}, metadata: {{name: a}},
                  spec: {{template: {{metadata: {{labels: {{app: a}}}}, spec: {{containers: [{{name: node}}]}}}}}}}}"
            );
            let said = super::super::check(&[("a.yaml".into(), text)], None).to_string();
            assert_eq!(said.contains("may still sign with the same key"), is_named, "{said}");
        }
    }

    #[test]
    fn networks_of_one_chain_get_a_warning_only_if_they_share_a_namespace() {
        for (namespace, is_named) in [("a", true), ("b", false)] {
            let describe = |(name, namespace)| {
                format!(
                    "{{apiVersion: mainstay.dev/v1alpha1, kind: Network, metadata: {{name: {name}}},
                      spec: {{family: CometBFT, chainId: hub-1, allowedNamespaces: [{namespace}]}}}}"
                )
            };
            let text = [("one", "a"), ("other", namespace)].map(describe).join("\n---\n");
            let said = super::super::check(&[("a.yaml".into(), text)], None).to_string();
            assert_eq!(said.contains("has the same chainId"), is_named, "{said}");
        }
    }

    #[test]
    fn reset_that_a_setting_would_block_gets_a_warning() {
        for (flag, consent, is_named) in [
            ("history.state=500000", false, true),
            ("history.state=500000", true, false),
            ("history.state=128", false, false),
        ] {
            let text = format!(
                "{{apiVersion: mainstay.dev/v1alpha1, kind: NodeHealthPolicy, metadata: {{name: a}}, spec: {{network: net,
                  selector: {{matchLabels: {{app: a}}}}, role: FullNode,
                  remediation: {{resync: {{from: [{{prepare: reset}}], discardHistory: {consent}}}}}}}}}\n---\n\
                 {{apiVersion: v1, kind: Pod, metadata: {{name: a, labels: {{app: a}}}},
                  spec: {{containers: [{{name: geth, args: [geth, --{flag}]}}]}}}}"
            );
            let said = super::super::check(&[("a.yaml".into(), text)], None).to_string();
            assert_eq!(said.contains("by the flag history-state, it may keep a history"), is_named, "{said}");
        }
    }
}
