//! PURE. Reads fields of objects. One that is missing, or has another type, is empty.

use serde_json::Value;

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn items_of(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Whether an object is being deleted.
pub(super) fn is_ending(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
}

/// Whether a condition of an object is true.
pub(super) fn says(object: &Value, condition: &str) -> bool {
    items_of(&object["status"]["conditions"]).any(|of| of["type"] == condition && of["status"] == "True")
}

/// `part`: the metadata of an object, or the spec of a namespace.
pub(super) fn has_finalizers(part: &Value) -> bool {
    part["finalizers"].as_array().is_some_and(|held| !held.is_empty())
}
