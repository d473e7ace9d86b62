//! Changes that a person or another program makes, from within this process and without a request.

use serde_json::Value;

use crate::{
    ApiServer, Object, Refusal,
    cluster::{How, Patch, Place, Unknown},
    fields::text,
};

impl ApiServer {
    /// Creates an object as `kubectl create` would.
    pub fn create(&self, object: Value) -> Result<Object, Refusal> {
        self.change(|cluster, moment| {
            let kind = cluster.kinds.of(&object)?;
            let namespace = if kind.namespaced { text(&object["metadata"]["namespace"]) } else { "" }.to_owned();
            let how = How { unknown: Unknown::Refuse, ..How::default() };
            Ok(cluster.create(&kind, &namespace, object, &how, moment)?.object)
        })
    }

    /// Changes an object as `kubectl patch --type merge` would.
    pub fn merge(&self, object: &Value, change: Value) -> Result<(), Refusal> {
        self.change(|cluster, moment| {
            let place = Place::of_object(&cluster.kinds.of(object)?, object);
            cluster.patch(&place, &Patch::Merge(change), &How::default(), moment).map(drop)
        })
    }

    /// Deletes an object as `kubectl delete` would.
    pub fn delete(&self, object: &Value) -> Result<(), Refusal> {
        self.change(|cluster, moment| {
            let place = Place::of_object(&cluster.kinds.of(object)?, object);
            cluster.delete(&place, &Value::Null, &How::default(), moment).map(drop)
        })
    }
}
