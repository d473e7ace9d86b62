//! PURE. Custom resource definitions: schema, rules and columns.

use std::sync::{Arc, OnceLock};

use kube::core::cel::{CompiledSchema, apply_defaults, validate_compiled};
use serde_json::{Map, Value, json};

use super::{rules, schema};

/// One version of a definition.
#[derive(Debug)]
pub struct Definition {
    pub(super) schema: Value,
    /// Compiled at their first use, because most kinds are never written.
    rules: OnceLock<Arc<CompiledSchema>>,
    /// JSON pointers to the outermost fields that have rules.
    ruled_fields: Vec<String>,
    /// `additionalPrinterColumns`.
    pub(super) columns: Vec<Value>,
    /// Fields for field selectors.
    pub(super) selectable: Vec<String>,
}

/// A field and its error.
pub type Problem = (String, String);

impl Definition {
    /// Reads an entry of `spec.versions`.
    pub fn new(version: &Value) -> Self {
        let mut schema = version["schema"]["openAPIV3Schema"].clone();
        // The API server adds these to every schema.
        schema["properties"]["apiVersion"] = json!({"type": "string"});
        schema["properties"]["kind"] = json!({"type": "string"});
        schema["properties"]["metadata"] = metadata();
        let all = |name: &str| version[name].as_array().cloned().unwrap_or_default();
        let path = |field: Value| Some(field["jsonPath"].as_str()?.trim_start_matches('.').to_owned());
        let selectable = all("selectableFields").into_iter().filter_map(path).collect();
        Self {
            rules: OnceLock::new(),
            ruled_fields: list_ruled_fields(&schema, ""),
            schema,
            columns: all("additionalPrinterColumns"),
            selectable,
        }
    }

    /// All errors of an object, also in comparison with the one `before`. Rules are evaluated only if no schema error
    /// prevents it.
    pub fn problems(&self, object: &Value, before: Option<&Value>) -> Vec<Problem> {
        // Kubernetes accepts unchanged fields as well (ratcheting). Validating the spec at each write of a status takes
        // so long on a busy machine that simulated nodes miss their probes.
        let unchanged = before.is_some_and(|before| before["spec"] == object["spec"])
            && self.schema["x-kubernetes-validations"].is_null();
        let is_changed =
            |field: &String| before.is_none_or(|before| before.pointer(field) != object.pointer(field));
        let needs_rules = !unchanged || self.ruled_fields.iter().any(is_changed);
        let mut object = object.clone();
        if let Some(fields) = object.as_object_mut().filter(|_| unchanged) {
            fields.remove("spec");
        }
        let mut errors = schema::validate(&self.schema, &object);
        errors.retain(|error| !unchanged || error.path != "spec");
        let blocked = errors.iter().any(|error| error.blocks_rules);
        let mut problems: Vec<_> = errors.into_iter().map(|error| (error.path, error.message)).collect();
        if !blocked && needs_rules {
            let rules = self.rules.get_or_init(|| rules::compile(&self.schema));
            let broken = validate_compiled(rules, &without_nulls(object), before).err().into_iter().flatten();
            problems.extend(broken.map(|error| (error.field_path, error.message)));
        }
        problems
    }

    /// Removes unknown fields, adds defaults, and returns the paths of the removed fields.
    pub(super) fn fit(&self, object: &mut Value) -> Vec<String> {
        let mut unknown = Vec::new();
        prune(&self.schema, object, "", &mut unknown);
        *object = apply_defaults(&self.schema, object);
        unknown
    }
}

fn list_ruled_fields(schema: &Value, pointer: &str) -> Vec<String> {
    match schema["properties"].as_object().filter(|_| schema["x-kubernetes-validations"].is_null()) {
        Some(fields) => fields
            .iter()
            .flat_map(|(name, field)| list_ruled_fields(field, &format!("{pointer}/{name}")))
            .collect(),
        None => has_rules(schema).then(|| pointer.to_owned()).into_iter().collect(),
    }
}

fn has_rules(schema: &Value) -> bool {
    match schema {
        Value::Object(fields) => fields.contains_key("x-kubernetes-validations") || fields.values().any(has_rules),
        Value::Array(items) => items.iter().any(has_rules),
        _ => false,
    }
}

/// Removes nulls, as the API server does where a schema does not allow them: those of Mainstay allow none.
pub fn without_nulls(mut value: Value) -> Value {
    fn prune(value: &mut Value) {
        match value {
            Value::Object(map) => {
                map.retain(|_, value| !value.is_null());
                map.values_mut().for_each(prune);
            }
            Value::Array(items) => items.iter_mut().for_each(prune),
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
        }
    }
    prune(&mut value);
    value
}

fn prune(schema: &Value, value: &mut Value, path: &str, unknown: &mut Vec<String>) {
    match value {
        Value::Object(fields) => prune_fields(schema, fields, path, unknown),
        Value::Array(items) if schema["items"].is_object() => {
            for (index, item) in items.iter_mut().enumerate() {
                prune(&schema["items"], item, &format!("{path}[{index}]"), unknown);
            }
        }
        _ => {}
    }
}

fn prune_fields(schema: &Value, fields: &mut Map<String, Value>, path: &str, unknown: &mut Vec<String>) {
    let keeps_all = schema["x-kubernetes-preserve-unknown-fields"] == true;
    let others = Some(&schema["additionalProperties"]).filter(|others| others.is_object());
    fields.retain(|name, value| {
        let place = schema::join(path, name);
        let Some(known) = schema["properties"].get(name).or(others) else {
            if !keeps_all {
                unknown.push(place);
            }
            return keeps_all;
        };
        prune(known, value, &place, unknown);
        !value.is_null() || known["nullable"] == true || known["x-kubernetes-preserve-unknown-fields"] == true
    });
}

/// `ObjectMeta`; only the fields that manifests contain have a type.
fn metadata() -> Value {
    let (text, any) = (json!({"type": "string"}), json!({"x-kubernetes-preserve-unknown-fields": true}));
    let texts = json!({"type": "object", "additionalProperties": text});
    json!({"type": "object", "properties": {
        "name": text, "generateName": text, "namespace": text, "labels": texts, "annotations": texts,
        "creationTimestamp": any, "deletionGracePeriodSeconds": any, "deletionTimestamp": any, "finalizers": any,
        "generation": any, "managedFields": any, "ownerReferences": any, "resourceVersion": any, "selfLink": any,
        "uid": any,
    }})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rule_of_a_status_holds_while_the_spec_stays() {
        let status = json!({"type": "integer", "x-kubernetes-validations": [{"rule": "self > 0"}]});
        let schema = json!({"type": "object", "properties": {"status": status}});
        let definition = Definition::new(&json!({"schema": {"openAPIV3Schema": schema}}));
        let problems = |status: i64| definition.problems(&json!({"status": status}), Some(&json!({}))).len();
        assert_eq!([problems(1), problems(0)], [0, 1]);
    }

    #[test]
    fn unknown_fields_are_dropped_and_defaults_filled_in() {
        let properties = json!({
            "mode": {"type": "string", "default": "Observe"},
            "guard": {"type": "object", "properties": {"share": {"type": "integer", "default": 1}}},
            "any": {"type": "object", "x-kubernetes-preserve-unknown-fields": true},
        });
        let schema =
            json!({"type": "object", "properties": {"spec": {"type": "object", "properties": properties}}});
        let definition = Definition::new(&json!({"schema": {"openAPIV3Schema": schema}}));
        let mut object = json!({"metadata": {"name": "a", "x": 1},
            "spec": {"mode": null, "guard": {"bogus": 1}, "any": {"thing": 1}}});
        assert_eq!(definition.fit(&mut object), ["metadata.x", "spec.guard.bogus"]);
        assert_eq!(object["spec"], json!({"mode": "Observe", "guard": {"share": 1}, "any": {"thing": 1}}));
        assert_eq!(definition.problems(&json!({"spec": {"mode": 3}}), None).len(), 1);
        let stored = json!({"spec": {"mode": 3}});
        assert_eq!(definition.problems(&stored, Some(&stored)), []);
        assert_eq!(definition.problems(&json!({"spec": {"mode": 4}}), Some(&stored)).len(), 1);
    }
}
