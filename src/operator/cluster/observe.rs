//! Pods as a watched kind.

use k8s_openapi::api::core::v1::{ObjectReference, Pod};
use mainstay_core::pod::PodView;

use super::watch::Kind;

impl Kind for PodView {
    type Served = Pod;

    fn decode(json: &str) -> Result<Self, String> {
        // Tracking the path is slower, so that is done only for the error.
        serde_json::from_str(json).or_else(|_| {
            let pod: serde_json::Value = serde_json::from_str(json).unwrap_or_default();
            serde_path_to_error::deserialize(pod).map_err(|error| format!("{}: {}", error.path(), error.inner()))
        })
    }
}

/// A reference to a pod, for Events.
pub fn object_ref(pod: &PodView) -> ObjectReference {
    ObjectReference {
        api_version: Some("v1".into()),
        kind: Some("Pod".into()),
        namespace: Some(pod.namespace.clone()),
        name: Some(pod.name.clone()),
        uid: Some(pod.uid.clone()),
        ..ObjectReference::default()
    }
}
