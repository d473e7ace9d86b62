//! Label selectors: those of other objects, and one for each policy that selects the pods of no other workload.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Workload, items, text};

pub(crate) type Labels = BTreeMap<String, String>;

/// The limit of a policy's selector.
const MOST_LABELS: usize = 16;
/// Parts of the keys of labels that change in the life of a workload, or differ among its pods.
const CHANGING: [&str; 13] = [
    "mainstay.dev/",
    "version",
    "revision",
    "hash",
    "chart",
    "upgrad",
    "status",
    "ready",
    "sync",
    "node-id",
    "ordinal",
    "pod-",
    "topology.",
];

pub(crate) fn read_labels(labels: &Value) -> Labels {
    let all = labels.as_object().into_iter().flatten();
    // Rendered manifests have numbers and booleans here, too.
    all.map(|(key, value)| (key.clone(), value.as_str().map_or_else(|| value.to_string(), str::to_owned)))
        .collect()
}

pub(crate) fn keep_stable(labels: &Labels) -> Labels {
    let stable = labels.iter().filter(|(key, _)| !CHANGING.iter().any(|part| key.contains(part)));
    stable.map(|(key, value)| (key.clone(), value.clone())).collect()
}

pub(crate) fn contains_all(labels: &Labels, wanted: &Labels) -> bool {
    wanted.iter().all(|(key, value)| labels.get(key) == Some(value))
}

/// As Kubernetes reads a `LabelSelector`: an empty one selects every pod.
pub(crate) fn selects(selector: &Value, labels: &Labels) -> bool {
    let holds = |expression: &Value| {
        let value = labels.get(text(&expression["key"]));
        let is_listed =
            value.is_some_and(|value| items(&expression["values"]).iter().any(|listed| listed == value));
        match text(&expression["operator"]) {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => value.is_some(),
            _ => value.is_none(),
        }
    };
    contains_all(labels, &read_labels(&selector["matchLabels"]))
        && items(&selector["matchExpressions"]).iter().all(holds)
}

/// `None` if no label distinguishes its pods from those of the other workloads of its namespace.
pub(crate) fn choose_selector(workload: &Workload, inventory: &super::Inventory) -> Option<Value> {
    let mut wanted = workload.selected_by.clone();
    wanted.retain(|key, _| !key.starts_with("mainstay.dev/"));
    if wanted.is_empty() {
        wanted = keep_stable(&workload.labels);
    }
    wanted = wanted.into_iter().take(MOST_LABELS / 2).collect();
    let mut absent = Vec::new();
    let alike = inventory
        .find_with_labels(&workload.namespace, &wanted)
        .into_iter()
        .map(|place| &inventory.workloads[place]);
    for other in alike.filter(|other| !std::ptr::eq(*other, workload)).map(|other| &other.labels) {
        if !contains_all(other, &wanted) || absent.iter().any(|key| other.contains_key(key)) {
            continue;
        }
        let own = keep_stable(&workload.labels).into_iter().chain(workload.selected_by.clone());
        if let Some((key, value)) = own.into_iter().find(|(key, value)| other.get(key) != Some(value)) {
            wanted.insert(key, value);
        } else {
            absent.push(keep_stable(other).into_keys().find(|key| !workload.labels.contains_key(key))?);
        }
    }
    let mut selector = json!({"matchLabels": wanted});
    if !absent.is_empty() {
        selector["matchExpressions"] =
            absent.iter().map(|key| json!({"key": key, "operator": "DoesNotExist"})).collect();
    }
    ((1..=MOST_LABELS).contains(&wanted.len()) && absent.len() <= MOST_LABELS).then_some(selector)
}
