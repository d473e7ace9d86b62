//! Compares the requests that Mainstay has sent on the local cluster with the permissions that the chart grants.
//! `scripts/suites` keeps the audit log of each suite, and names the files in `AUDIT_LOG` and `AUDIT_LOGS`.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

use mainstay_test_support::{chart as render, cluster::control};
use serde_json::{Value, json};

use crate::chart::grants::{Grant, grants};

/// Permissions that a run of all scenarios may not use, and why they are needed.
const RARE: [(&str, &str); 9] = [
    ("watched: create configmaps mainstay-resync", "by a server-side apply, which the audit log has as a patch"),
    ("watched: patch events.events.k8s.io", "only for an Event that repeats within six minutes"),
    (
        "watched: delete noderemediations.mainstay.dev",
        "a remediation is deleted when it is seven days old and its replica has ten newer ones",
    ),
    (
        "watched: get leases.coordination.k8s.io",
        "to check that the kubelet which reports the end of a launcher's pod is alive",
    ),
    ("watched: get statefulsets.apps/scale", "for a relayer in a StatefulSet; those of the tests are Deployments"),
    ("watched: update statefulsets.apps/scale", "the same"),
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

/// The chart's permissions, with all options that any scenario enables.
fn granted() -> BTreeSet<Grant> {
    let mut values = render::repair_values();
    (values["namespaces"], values["rotation"]) = (json!(["watched"]), json!({"readinessGate": true}));
    values["failover"] = json!({"enabled": true});
    for switch in ["jobs", "standby"] {
        values[switch] = render::workload_values()[switch].take();
    }
    grants(&render::manifests(&values)).into_iter().map(in_general).collect()
}

/// The permissions that the requests of an audit log need.
fn requested(log: &Path, granted: &BTreeSet<Grant>) -> BTreeSet<Grant> {
    let lines = control::audit_of(log, "", "");
    assert!(!lines.is_empty(), "{} has no request of Mainstay", log.display());
    lines.iter().filter_map(|line| needed(line, granted)).collect()
}

fn path_in(variable: &str) -> PathBuf {
    env::var_os(variable).unwrap_or_else(|| panic!("{variable} is not set: use scripts/suites")).into()
}

#[test]
#[ignore = "needs helm, and the audit log of a suite on the local cluster"]
fn chart_permits_every_request() {
    let granted = granted();
    let requested = requested(&path_in("AUDIT_LOG"), &granted);
    let missing: Vec<_> = requested.difference(&granted).map(ToString::to_string).collect();
    assert_eq!(missing, Vec::<String>::new(), "requested, but not granted");
}

#[test]
#[ignore = "needs helm, and the audit logs of all suites on the local cluster"]
fn chart_grants_no_unused_permission() {
    let granted = granted();
    let logs = fs::read_dir(path_in("AUDIT_LOGS")).expect("no suite has run on the local cluster");
    let logs: Vec<_> = logs.map(|entry| entry.expect("a file").path()).collect();
    let used: BTreeSet<_> = logs.iter().flat_map(|log| requested(log, &granted)).collect();
    let mut unused: BTreeSet<_> = granted.difference(&used).map(ToString::to_string).collect();
    for (permission, _) in RARE {
        assert!(
            granted.iter().any(|grant| grant.to_string() == permission),
            "{permission} is not granted any more"
        );
        unused.remove(permission);
    }
    assert_eq!(unused, BTreeSet::new(), "granted, but not used in {logs:#?}: have all suites on a cluster run?");
}
