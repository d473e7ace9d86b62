//! An object of a list or a watch before it is decoded, so that an invalid one affects no other.
//!
//! kube's `DeserializeGuard` has the same purpose, but builds two trees of each object, and requires its full metadata.
//! Most of a pod's JSON is only skipped here, and an object that a new list shows unchanged is not decoded again.

use std::{borrow::Cow, sync::Arc};

use kube::{
    Resource,
    api::{ApiResource, ObjectMeta},
    core::DynamicResourceScope,
};
use serde::Deserialize;
use serde_json::{Value, value::RawValue};

use super::{Invalid, Key, Kind};

/// In a watch event it can be read only after the field `type`, which the API server writes first.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Box<RawValue>")]
pub(super) struct Raw {
    pub head: Head,
    /// Has only the version, from which the watcher continues.
    metadata: ObjectMeta,
    json: Box<RawValue>,
}

/// The identity and version of an object.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Head {
    #[serde(default)]
    namespace: String,
    name: String,
    #[serde(default)]
    pub uid: String,
    #[serde(default)]
    pub resource_version: String,
}

impl Head {
    pub fn key(&self) -> Key {
        Key { namespace: self.namespace.clone(), name: self.name.clone() }
    }
}

impl TryFrom<Box<RawValue>> for Raw {
    type Error = serde_json::Error;

    fn try_from(json: Box<RawValue>) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Object {
            metadata: Head,
        }
        let Object { metadata: head } = serde_json::from_str(json.get())?;
        let metadata =
            ObjectMeta { resource_version: Some(head.resource_version.clone()), ..ObjectMeta::default() };
        Ok(Self { head, metadata, json })
    }
}

impl Raw {
    pub fn decode<K: Kind>(&self) -> Result<Arc<K>, Arc<Invalid>> {
        K::decode(self.json.get()).map(Arc::new).map_err(|why| {
            let object: Value = serde_json::from_str(self.json.get()).unwrap_or_default();
            Arc::new(Invalid {
                key: self.head.key(),
                uid: self.head.uid.clone(),
                resource_version: self.head.resource_version.clone(),
                generation: object["metadata"]["generation"].as_i64().unwrap_or_default(),
                why,
                // For display only: unreadable conditions are written again.
                conditions: Vec::deserialize(&object["status"]["conditions"]).unwrap_or_default(),
                signers: Vec::deserialize(&object["status"]["signers"]).unwrap_or_default(),
            })
        })
    }
}

impl Resource for Raw {
    type DynamicType = ApiResource;
    type Scope = DynamicResourceScope;

    fn kind(resource: &ApiResource) -> Cow<'_, str> {
        resource.kind.as_str().into()
    }

    fn group(resource: &ApiResource) -> Cow<'_, str> {
        resource.group.as_str().into()
    }

    fn version(resource: &ApiResource) -> Cow<'_, str> {
        resource.version.as_str().into()
    }

    fn plural(resource: &ApiResource) -> Cow<'_, str> {
        resource.plural.as_str().into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

#[cfg(test)]
mod tests {
    use kube::api::ObjectList;
    use mainstay_core::pod::PodView;
    use mainstay_resources::Network;
    use serde_json::json;

    use super::*;

    fn decoded<K: Kind>(items: &Value) -> Vec<Result<Arc<K>, Arc<Invalid>>> {
        let list = json!({"metadata": {}, "items": items}).to_string();
        serde_json::from_str::<ObjectList<Raw>>(&list).unwrap().iter().map(Raw::decode).collect()
    }

    fn pod(name: &str, spec: &Value) -> Value {
        json!({"metadata": {"name": name, "namespace": "n", "uid": name, "resourceVersion": "7"}, "spec": spec})
    }

    #[test]
    fn invalid_pod_leaves_the_rest_of_its_page_readable() {
        let pods = decoded::<PodView>(&json!([pod("a", &json!({"nodeName": 5})), pod("b", &Value::Null)]));
        assert!(pods[0].as_ref().unwrap_err().why.starts_with("spec.nodeName"));
        assert_eq!(pods[1].as_ref().unwrap().name, "b");
        assert_eq!(decoded::<PodView>(&Value::Null).len(), 0);
    }

    #[test]
    fn object_without_a_name_is_refused() {
        let error = serde_json::from_str::<Raw>(r#"{"metadata": {"uid": "a"}}"#).unwrap_err();
        assert!(error.to_string().starts_with("missing field `name`"), "{error}");
    }

    #[test]
    fn own_kind_is_listed_without_managed_fields_and_refuses_unknown_ones() {
        let spec =
            json!({"family": "CometBFT", "chainId": "hub-1", "blockTime": "6s", "allowedNamespaces": ["n"]});
        let known = json!({"metadata": {"name": "hub", "generation": 3, "managedFields": [{}]}, "spec": spec});
        let mut later = known.clone();
        later["spec"]["later"] = json!(1);
        later["status"] = json!({"signers": ["val-0"]});
        let networks = decoded::<Network>(&json!([known, later]));
        assert_eq!(networks[0].as_ref().unwrap().metadata.managed_fields, None);
        let invalid = networks[1].as_ref().unwrap_err();
        assert!(invalid.why.starts_with("spec.later"), "{}", invalid.why);
        assert_eq!((invalid.generation, &invalid.signers[..]), (3, &["val-0".to_owned()][..]));
    }
}
