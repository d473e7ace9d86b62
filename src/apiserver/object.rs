//! PURE. Rules for objects of all kinds.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{
    cluster::{Place, Unknown},
    fields::{has_finalizers, is_ending, items_of},
    kinds::{Kind, NAMESPACES},
    moment::seconds,
    refusal::Refusal,
};

/// Whether an object that is being deleted can be removed.
pub(super) fn is_over(kind: &Kind, object: &Value) -> bool {
    let metadata = &object["metadata"];
    let held = has_finalizers(metadata) || (kind.is(NAMESPACES) && has_finalizers(&object["spec"]));
    is_ending(object) && !held && metadata["deletionGracePeriodSeconds"].as_i64().unwrap_or(0) == 0
}

/// Whether anything but metadata and status differs.
pub(super) fn has_changed(before: &Value, next: &Value) -> bool {
    let own = |object: &Value| -> Vec<(String, Value)> {
        let fields = object.as_object().into_iter().flatten();
        let fields = fields.filter(|(name, _)| !["metadata", "status"].contains(&name.as_str()));
        fields.map(|(name, value)| (name.clone(), value.clone())).collect()
    };
    own(before) != own(next)
}

/// Checks the preconditions of a request: uid and version.
pub(super) fn check(at: &Place, before: &Value, wanted: &Value) -> Result<(), Refusal> {
    let known = &before["metadata"];
    let differs =
        |field: &str| wanted[field].as_str().is_some_and(|wanted| !wanted.is_empty() && known[field] != wanted);
    if differs("uid") {
        let (wanted, known) = (&wanted["uid"], &known["uid"]);
        let why = format!("Precondition failed: UID in precondition: {wanted}, UID in object meta: {known}");
        return Err(Refusal::conflict(&at.kind, &at.name, &why));
    }
    if differs("resourceVersion") {
        let why = "the object has been modified; please apply your changes to the latest version and try again";
        return Err(Refusal::conflict(&at.kind, &at.name, why));
    }
    Ok(())
}

/// Adds defaults to an object, and validates it against its definition.
pub(super) fn accept(
    at: &Place,
    object: &mut Value,
    before: Option<&Value>,
    unknown: Unknown,
) -> Result<Vec<String>, Refusal> {
    let kind = &at.kind;
    let Some(definition) = &kind.definition else {
        if let Some(defaults) = kind.defaults() {
            *object = kube::core::cel::apply_defaults(&defaults, object);
        }
        return Ok(Vec::new());
    };
    let strange = definition.fit(object).into_iter().map(|path| format!("unknown field \"{path}\""));
    let strange: Vec<_> = if unknown == Unknown::Ignore { Vec::new() } else { strange.collect() };
    if unknown == Unknown::Refuse && !strange.is_empty() {
        return Err(Refusal::bad_request(format!(
            "{0} in version \"{1}\" cannot be handled as a {0}: strict decoding error: {2}",
            kind.name,
            kind.version,
            strange.join(", ")
        )));
    }
    let problems = definition.problems(object, before);
    if problems.is_empty() { Ok(strange) } else { Err(Refusal::invalid(kind, &at.name, &problems)) }
}

/// Sets kind and namespace of an object to those of the path, and refuses different ones.
pub(super) fn identify(kind: &Kind, namespace: &str, object: &mut Value) -> Result<(), Refusal> {
    if !object.is_object() || !(object["metadata"].is_null() || object["metadata"].is_object()) {
        return Err(Refusal::bad_request(
            "the object provided is unrecognized: it must be an object with metadata",
        ));
    }
    for (field, wanted) in [("apiVersion", kind.api_version()), ("kind", kind.name.clone())] {
        if object[field].as_str().is_some_and(|found| !found.is_empty() && found != wanted) {
            let message = format!(
                "the {field} in the data ({}) does not match the expected {field} ({wanted})",
                object[field]
            );
            return Err(Refusal::bad_request(message));
        }
        object[field] = json!(wanted);
    }
    let metadata = &mut object["metadata"];
    if metadata.is_null() {
        *metadata = json!({});
    }
    if metadata["namespace"].as_str().is_some_and(|found| !found.is_empty() && found != namespace) {
        let message = "the namespace of the provided object does not match the namespace sent on the request";
        return Err(Refusal::bad_request(message));
    }
    take(metadata, "namespace");
    if !namespace.is_empty() {
        metadata["namespace"] = json!(namespace);
    }
    Ok(())
}

pub(super) fn take(of: &mut Value, field: &str) {
    if let Value::Object(fields) = of {
        fields.remove(field);
    }
}

/// Copies a field from another object, or removes it if it is missing or null there.
pub(super) fn copy(from: &Value, to: &mut Value, field: &str) {
    match from.get(field).filter(|value| !value.is_null()) {
        Some(value) => to[field] = value.clone(),
        None => take(to, field),
    }
}

pub(super) fn is_name(name: &str) -> bool {
    let is_part = |part: &str| {
        let inner = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        !part.is_empty() && part.bytes().all(inner) && !part.starts_with('-') && !part.ends_with('-')
    };
    name.len() <= 253 && name.split('.').all(is_part)
}

/// The status of a served definition.
pub(super) fn established(crd: &Value, now: Timestamp) -> Value {
    let condition = |kind: &str, reason: &str, message: &str| json!({"type": kind, "status": "True", "reason": reason, "message": message, "lastTransitionTime": seconds(now)});
    let versions = items_of(&crd["spec"]["versions"]);
    let stored: Vec<_> =
        versions.filter(|version| version["storage"] == true).map(|version| &version["name"]).collect();
    json!({
        "acceptedNames": crd["spec"]["names"], "storedVersions": stored,
        "conditions": [
            condition("NamesAccepted", "NoConflicts", "no conflicts found"),
            condition("Established", "InitialNamesAccepted", "the initial names have been accepted"),
        ],
    })
}
