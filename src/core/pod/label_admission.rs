//! The admission policies that give new pods the labels which Services select, so that clients do not depend on Mainstay.
//!
//! They belong to no chart, and so outlast an uninstall. Checked against Kubernetes 1.34.3.

use std::collections::BTreeMap;

use mainstay_resources::{IN_ROTATION, SERVING};
use serde_json::{Value, json};

pub const GROUP: &str = "admissionregistration.k8s.io";
/// The best first. The beta version is off by default.
pub const VERSIONS: [&str; 2] = ["v1", "v1beta1"];
pub const BINDING: &str = "MutatingAdmissionPolicyBinding";
pub const BINDINGS: &str = "mutatingadmissionpolicybindings";
/// Those that Services select.
pub const LABELS: [&str; 2] = [IN_ROTATION, SERVING];
const NAMESPACE_NAME: &str = "kubernetes.io/metadata.name";

fn name_policy(label: &str) -> String {
    label.replace(".dev/", "-")
}

/// It never refuses a pod, and applies only through a binding.
pub fn write_policy(version: &str, label: &str) -> Value {
    let escaped = label.replace('/', "~1");
    // An apply configuration would fail for a pod that has a variable twice.
    let patch = format!("[JSONPatch{{op: 'add', path: '/metadata/labels/{escaped}', value: 'true'}}]");
    json!({"apiVersion": format!("{GROUP}/{version}"), "kind": "MutatingAdmissionPolicy", "metadata": {"name": name_policy(label)},
        "spec": {"failurePolicy": "Ignore", "reinvocationPolicy": "Never",
            "matchConstraints": {"resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]},
            "matchConditions": [{"name": "lacks-the-label", "expression": format!("!('{label}' in object.metadata.labels)")}],
            "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": patch}}]}})
}

/// `name`: one that is unique in the namespace.
pub fn write_binding(version: &str, label: &str, (namespace, name): (&str, &str), pods: &Value) -> Value {
    let policy = name_policy(label);
    json!({"apiVersion": format!("{GROUP}/{version}"), "kind": BINDING, "metadata": {"name": format!("{policy}.{namespace}.{name}")},
        "spec": {"policyName": policy, "matchResources": {
            "namespaceSelector": {"matchLabels": {NAMESPACE_NAME: namespace}}, "objectSelector": {"matchLabels": pods}}}})
}

/// Whether a binding gives the label to new pods with these labels. One with expressions is not known to.
pub fn gives_label(binding: &Value, label: &str, namespace: &str, pod: &BTreeMap<String, String>) -> bool {
    let selects = |selector: &str, has: &dyn Fn(&str, &Value) -> bool| {
        let selector = &binding["spec"]["matchResources"][selector];
        selector["matchExpressions"].is_null()
            && selector["matchLabels"].as_object().into_iter().flatten().all(|(key, value)| has(key, value))
    };
    binding["spec"]["policyName"] == name_policy(label)
        && selects("namespaceSelector", &|key, value| key == NAMESPACE_NAME && value == namespace)
        && selects("objectSelector", &|key, value| pod.get(key).is_some_and(|own| value == own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binding_gives_only_its_label_to_the_pods_of_its_workload() {
        let binding = write_binding("v1", IN_ROTATION, ("cosmos", "hub"), &json!({"app": "hub"}));
        let gives = |label, namespace, app: &str| {
            gives_label(&binding, label, namespace, &[("app".into(), app.into())].into())
        };
        assert!(gives(IN_ROTATION, "cosmos", "hub"));
        assert!(
            !gives(SERVING, "cosmos", "hub")
                && !gives(IN_ROTATION, "other", "hub")
                && !gives(IN_ROTATION, "cosmos", "geth")
        );
    }
}
