//! Decodes an object of a list or a watch that may be invalid.

use std::{fmt, sync::Arc};

use serde::{
    Deserialize, Deserializer,
    de::{DeserializeSeed, Error, IgnoredAny, MapAccess, Visitor},
};
use serde_json::{Map, Value};

use kube::Resource;

use super::{Invalid, Key, Kind};
use crate::api::GROUP;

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

#[derive(Deserialize)]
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

// By hand, because the derive would require `K: Clone`.
impl<K> Clone for Guarded<K> {
    fn clone(&self) -> Self {
        Self { head: self.head.clone(), object: self.object.clone() }
    }
}

impl<'de, K: Kind> Deserialize<'de> for Guarded<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = WithoutManagedFields::Object.deserialize(deserializer)?;
        let metadata = raw.get("metadata").ok_or_else(|| Error::missing_field("metadata"))?;
        let metadata = Metadata::deserialize(metadata).map_err(Error::custom)?;
        let Metadata { name, namespace, uid, resource_version, generation } = metadata;
        let key = Key { namespace, name };
        let shown = is_ours::<K>().then(|| raw.pointer("/status/conditions").cloned()).flatten();
        let object = read(raw).map(Arc::new).map_err(|why| {
            let (key, uid, resource_version) = (key.clone(), uid.clone(), resource_version.clone());
            // For display only: unreadable conditions are written again.
            let conditions = shown.and_then(|shown| serde_json::from_value(shown).ok()).unwrap_or_default();
            Arc::new(Invalid { key, uid, resource_version, generation, why, conditions })
        });
        Ok(Self { head: Head { key, uid, version: resource_version }, object })
    }
}

/// Reads JSON and skips `metadata.managedFields`, which are unused and often the largest part of an object.
#[derive(Clone, Copy)]
enum WithoutManagedFields {
    Object,
    Metadata,
}

impl<'de> DeserializeSeed<'de> for WithoutManagedFields {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for WithoutManagedFields {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut kept = Map::new();
        while let Some(key) = fields.next_key::<String>()? {
            let value = match (self, key.as_str()) {
                (Self::Metadata, "managedFields") => {
                    fields.next_value::<IgnoredAny>()?;
                    continue;
                }
                (Self::Object, "metadata") => fields.next_value_seed(Self::Metadata)?,
                _ => fields.next_value()?,
            };
            kept.insert(key, value);
        }
        Ok(Value::Object(kept))
    }
}

fn is_ours<K: Kind>() -> bool {
    K::Served::group(&()) == GROUP
}

/// Decodes an object. One of Mainstay's own kinds with an unknown field in its spec is invalid: it was written for another
/// version, and ignoring the field could mean ignoring a guard.
pub fn read<K: Kind>(raw: Value) -> Result<K, String> {
    let (mut unknown, ours) = (Vec::new(), is_ours::<K>());
    let mut note = |path: serde_ignored::Path<'_>| unknown.extend(ours.then(|| path.to_string()));
    let object = serde_path_to_error::deserialize(serde_ignored::Deserializer::new(raw, &mut note))
        .map_err(|error| format!("{}: {}", error.path(), error.inner()))?;
    match unknown.iter().find(|path| path.starts_with("spec.")) {
        Some(path) => Err(format!(
            "{path}: this version of Mainstay does not know the field: upgrade it, or remove the field"
        )),
        None => Ok(object),
    }
}
