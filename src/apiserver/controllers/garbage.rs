//! PURE. Deletes objects whose owners are gone or whose namespace is being deleted.

use std::{collections::BTreeSet, sync::Arc};

use serde_json::Value;

use super::ClusterAccess;
use crate::{
    fields::{is_ending, text},
    kinds::{Kind, NAMESPACES},
};

pub(super) fn collect(hands: &mut ClusterAccess<'_>) {
    let kinds: Vec<Arc<Kind>> = hands.cluster.kinds.all().cloned().collect();
    let all = kinds.iter().flat_map(|kind| hands.list(kind, "").into_iter().map(move |object| (kind, object)));
    let all: Vec<_> = all.collect();
    let alive: BTreeSet<_> = all.iter().filter_map(|(_, object)| object["metadata"]["uid"].as_str()).collect();
    let is_orphan = |object: &Value| {
        let owners = object["metadata"]["ownerReferences"].as_array().filter(|owners| !owners.is_empty());
        owners.is_some_and(|owners| {
            !owners.iter().any(|owner| owner["uid"].as_str().is_some_and(|uid| alive.contains(uid)))
        })
    };
    let emptied: Vec<_> = all.iter().filter(|(kind, object)| kind.is(NAMESPACES) && is_ending(object)).collect();
    for (kind, object) in &all {
        let goes =
            emptied.iter().any(|(_, namespace)| namespace["metadata"]["name"] == object["metadata"]["namespace"]);
        if (goes || is_orphan(object)) && !is_ending(object) {
            hands.delete(kind, object);
        }
    }
    for (kind, namespace) in emptied {
        let name = text(&namespace["metadata"]["name"]);
        if kinds.iter().filter(|kind| kind.namespaced).all(|kind| hands.list(kind, name).is_empty()) {
            hands.remove(kind, namespace);
        }
    }
}
