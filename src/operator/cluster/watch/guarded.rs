//! Decodes an object of a list or a watch that may be invalid.

use std::sync::Arc;

use kube::api::{ListMeta, ObjectList};
use serde::{Deserialize, Deserializer, de::Error};
use serde_json::Value;

use super::{Invalid, Key, Kind};

/// The identity of an object, and its content or why that cannot be read.
///
/// kube's `DeserializeGuard` does the same, but copies each object completely and requires a `Resource` with full metadata.
pub(super) struct Guarded<K> {
    pub head: Head,
    pub object: Result<Arc<K>, Arc<Invalid>>,
}

/// The identity and version of an object.
#[derive(Clone)]
pub(super) struct Head {
    pub key: Key,
    pub uid: String,
    pub version: String,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    name: String,
    #[serde(default)]
    namespace: String,
    #[serde(default)]
    uid: String,
    #[serde(default)]
    resource_version: String,
    #[serde(default)]
    generation: i64,
}

impl From<Metadata> for Head {
    fn from(Metadata { name, namespace, uid, resource_version, .. }: Metadata) -> Self {
        Self { key: Key { namespace, name }, uid, version: resource_version }
    }
}

// By hand, because the derive would require `K: Clone`.
impl<K> Clone for Guarded<K> {
    fn clone(&self) -> Self {
        Self { head: self.head.clone(), object: self.object.clone() }
    }
}

impl<'de, K: Kind> Deserialize<'de> for Guarded<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut raw = Value::deserialize(deserializer)?;
        // Often the largest part of an object. Only those of a Network are read, to tell a written limit from a default.
        let is_network = raw["kind"] == "Network";
        if let Some(metadata) = raw.get_mut("metadata").and_then(Value::as_object_mut).filter(|_| !is_network) {
            metadata.remove("managedFields");
        }
        let metadata = raw.get("metadata").ok_or_else(|| Error::missing_field("metadata"))?;
        let metadata = Metadata::deserialize(metadata).map_err(Error::custom)?;
        let (generation, head) = (metadata.generation, Head::from(metadata));
        let shown = K::IS_OURS.then(|| raw.pointer("/status/conditions").cloned()).flatten();
        let signers = K::IS_OURS.then(|| raw.pointer("/status/signers").cloned()).flatten();
        let object = K::decode(raw).map(Arc::new).map_err(|why| {
            let Head { key, uid, version: resource_version } = head.clone();
            // For display only: unreadable conditions are written again.
            let conditions = shown.and_then(|shown| serde_json::from_value(shown).ok()).unwrap_or_default();
            let signers = signers.and_then(|names| serde_json::from_value(names).ok()).unwrap_or_default();
            Arc::new(Invalid { key, uid, resource_version, generation, why, conditions, signers })
        });
        Ok(Self { head, object })
    }
}

/// One page of a list, with its objects identified but not yet decoded.
pub(super) struct Page {
    pub metadata: ListMeta,
    heads: Vec<Head>,
    text: String,
}

impl Page {
    pub fn new(text: String) -> serde_json::Result<Self> {
        #[derive(Clone, Deserialize)]
        struct Identified {
            metadata: Metadata,
        }
        let ObjectList::<Identified> { metadata, items, .. } = serde_json::from_str(&text)?;
        Ok(Self { metadata, heads: items.into_iter().map(|item| item.metadata.into()).collect(), text })
    }

    pub fn decode<K: Kind>(self) -> serde_json::Result<Vec<Guarded<K>>> {
        // Pods are many, and most of their JSON is skipped. A tree of it is built only to find an invalid one.
        if !K::IS_OURS
            && let Ok(Items::<K> { items }) = serde_json::from_str(&self.text)
        {
            let objects = self.heads.into_iter().zip(items);
            return Ok(objects.map(|(head, object)| Guarded { head, object: Ok(Arc::new(object)) }).collect());
        }
        Ok(serde_json::from_str::<ObjectList<Guarded<K>>>(&self.text)?.items)
    }
}

#[derive(Deserialize)]
struct Items<K> {
    items: Vec<K>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use mainstay_core::pod::PodView;
    use mainstay_resources::Network;

    fn decoded<K: Kind>(items: &Value) -> Vec<Guarded<K>> {
        Page::new(json!({"metadata": {}, "items": items}).to_string()).unwrap().decode().unwrap()
    }

    fn pod(name: &str, spec: &Value) -> Value {
        json!({"metadata": {"name": name, "namespace": "n", "uid": name, "resourceVersion": "7"}, "spec": spec})
    }

    #[test]
    fn listed_pod_equals_the_watched_one() {
        let pods = json!([pod("a", &json!({"nodeName": "one"})), pod("b", &Value::Null)]);
        let watched = Vec::<Guarded<PodView>>::deserialize(&pods).unwrap();
        let parts = |pod: Guarded<PodView>| (pod.head.key, pod.head.uid, pod.head.version, pod.object.unwrap());
        let [listed, watched] =
            [decoded(&pods), watched].map(|pods| pods.into_iter().map(parts).collect::<Vec<_>>());
        assert_eq!((listed.len(), listed), (2, watched));
    }

    #[test]
    fn invalid_pod_leaves_the_rest_of_its_page_readable() {
        let pods = decoded::<PodView>(&json!([pod("a", &json!({"nodeName": 5})), pod("b", &json!({}))]));
        assert!(pods[0].object.as_ref().unwrap_err().why.starts_with("spec.nodeName"));
        assert_eq!(pods[1].object.as_ref().unwrap().name, "b");
        assert!(decoded::<PodView>(&Value::Null).is_empty());
    }

    #[test]
    fn own_kind_is_listed_without_managed_fields_and_refuses_unknown_ones() {
        let network = |spec: Value| json!({"metadata": {"name": "hub", "managedFields": [{}]}, "spec": spec});
        let networks = decoded::<Network>(&json!([
            network(
                json!({"family": "CometBFT", "chainId": "hub-1", "blockTime": "6s", "allowedNamespaces": ["n"]})
            ),
            network(
                json!({"family": "CometBFT", "chainId": "hub-1", "blockTime": "6s", "allowedNamespaces": ["n"], "later": 1})
            ),
        ]));
        assert_eq!(networks[0].object.as_ref().unwrap().metadata.managed_fields, None);
        assert!(networks[1].object.as_ref().unwrap_err().why.starts_with("spec.later"));
    }
}
