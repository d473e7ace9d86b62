//! Compares the requests of operators in the end-to-end scenarios with the permissions that the chart grants. Runs after the
//! scenarios, on their audit log: it finds missing permissions, and unused ones.

use std::collections::BTreeSet;

use mainstay_test_support::{chart as render, cluster::rig};
use serde_json::{Value, json};

use crate::chart::grants::{Grant, grants};

/// Permissions that no scenario uses, and why they are needed.
const RARE: [(&str, &str); 6] = [
    ("watched: patch events.events.k8s.io", "only for an Event that repeats within six minutes"),
    (
        "watched: delete noderemediations.mainstay.dev",
        "a remediation is deleted when it is seven days old and its replica has ten newer ones",
    ),
    (
        "watched: get leases.coordination.k8s.io",
        "to check that the kubelet which reports the end of a launcher's pod is alive",
    ),
    // The audit log does not distinguish them from the same permissions in a namespace.
    ("*: get noderemediations.mainstay.dev", "when a namespace is deleted, its Role may be deleted first"),
    ("*: patch noderemediations.mainstay.dev", "the same: to remove finalizers"),
    ("*: update noderemediations.mainstay.dev/status", "the same: to end remediations"),
];

/// Replaces names that differ between scenarios: the namespace of the operator, also as a part of names, and the managed
/// namespaces.
fn in_general(grant: Grant) -> Grant {
    let namespace = grant.namespace.map(|namespace| {
        // One scenario has a second lease in another system namespace.
        let own = namespace == render::NAMESPACE || namespace.contains("-system");
        if own { "own" } else { "watched" }.to_owned()
    });
    Grant { namespace, resource_name: grant.resource_name.map(own_name), ..grant }
}

/// Names of objects outside of the release namespace start with that namespace and a dot.
fn own_name(name: String) -> String {
    match name.split_once('.') {
        Some((namespace, rest)) if namespace.ends_with("-system") => format!("own.{rest}"),
        _ => name,
    }
}

/// The permission that a request needs; `None` if every account has it.
fn needed(line: &Value, granted: &BTreeSet<Grant>) -> Option<Grant> {
    let object = &line["objectRef"];
    let text = |field: &str| object[field].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
    // The audit log records a request for a namespace as one in that namespace, but the permission is cluster-wide.
    let namespace = text("namespace").filter(|_| object["resource"] != "namespaces");
    let mut grant = in_general(Grant {
        namespace,
        group: text("apiGroup").unwrap_or_default(),
        resource: text("resource")?,
        subresource: text("subresource"),
        verb: line["verb"].as_str()?.to_owned(),
        resource_name: None,
    });
    if grant.group.contains("authorization") || grant.group.contains("authentication") {
        return None;
    }
    let named = Grant { resource_name: text("name").map(own_name), ..grant.clone() };
    if granted.contains(&named) {
        grant = named;
    }
    Some(grant)
}

#[test]
#[ignore = "reads the audit log of the scenarios: make e2e"]
fn every_permission_is_used_and_none_is_missing() {
    // All options that any scenario enables.
    let values = json!({"namespaces": ["watched"], "jobs": {"enabled": true}, "rotation": {"readinessGate": true},
        "failover": {"enabled": true}});
    let granted: BTreeSet<Grant> = grants(&render::manifests(&values)).into_iter().map(in_general).collect();
    let lines = rig::audit("e2e-");
    assert!(lines.len() > 100, "no scenario has run: {} lines", lines.len());
    let used: BTreeSet<Grant> = lines.iter().filter_map(|line| needed(line, &granted)).collect();
    let missing: Vec<_> = used.difference(&granted).map(ToString::to_string).collect();
    assert_eq!(missing, Vec::<String>::new(), "requested, but not granted");
    let unused: BTreeSet<_> = granted.difference(&used).map(ToString::to_string).collect();
    let rare: BTreeSet<_> = RARE.iter().map(|(right, _)| (*right).to_owned()).collect();
    assert_eq!(unused, rare, "granted, but never used");
}
