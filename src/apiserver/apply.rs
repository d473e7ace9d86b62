//! PURE. Server-side apply, with the ownership of fields in `metadata.managedFields`.

use serde_json::{Map, Value, json};

use super::merge::{Items, Shape, is_same, lay};

#[derive(Clone, Copy, Debug)]
pub(super) struct Applier<'a> {
    pub manager: &'a str,
    pub status: bool,
    pub force: bool,
    /// RFC 3339.
    pub now: &'a str,
}

/// Merges a configuration into an object, and removes fields that the same manager applied before and no longer does. The
/// error lists the fields that other managers have applied with different values.
pub(super) fn apply(
    object: &mut Value,
    config: &Value,
    by: Applier<'_>,
    shape: Shape<'_>,
) -> Result<(), Vec<String>> {
    let config = own_part(config, by.status);
    let wanted = fields(&config, "", shape);
    let mut entries = object["metadata"]["managedFields"].as_array().cloned().unwrap_or_default();
    let is_mine = |entry: &Value| {
        entry["manager"] == by.manager
            && entry["operation"] == "Apply"
            && entry["subresource"].is_string() == by.status
    };
    for other in entries.iter_mut().filter(|entry| !is_mine(entry) && entry["operation"] == "Apply") {
        let contested = differing(&other["fieldsV1"], &wanted, object, &config);
        if contested.is_empty() {
            continue;
        }
        if !by.force {
            let manager = other["manager"].as_str().unwrap_or_default();
            return Err(paths(&contested)
                .iter()
                .map(|path| format!("conflict with \"{manager}\": {path}"))
                .collect());
        }
        other["fieldsV1"] = Value::Object(minus(&other["fieldsV1"], &Value::Object(contested)));
    }
    let mine = entries.iter().position(is_mine);
    let mut gone = mine.map_or_default(|at| minus(&entries[at]["fieldsV1"], &wanted));
    for other in entries.iter().filter(|entry| !is_mine(entry)) {
        gone = minus(&Value::Object(gone), &other["fieldsV1"]);
    }
    remove(object, &gone);
    lay(object, &config, shape);

    if mine.is_none_or(|at| entries[at]["fieldsV1"] != wanted) {
        let mut entry = json!({"manager": by.manager, "operation": "Apply", "apiVersion": object["apiVersion"],
            "time": by.now, "fieldsType": "FieldsV1", "fieldsV1": wanted});
        if by.status {
            entry["subresource"] = json!("status");
        }
        match mine {
            Some(at) => entries[at] = entry,
            None => entries.push(entry),
        }
    }
    object["metadata"]["managedFields"] = Value::Array(entries);
    Ok(())
}

/// The part of a configuration that is applied: without the fields that identify the object.
fn own_part(config: &Value, status: bool) -> Value {
    if status {
        return json!({"status": config["status"]});
    }
    let mut config = config.clone();
    let Value::Object(fields) = &mut config else { return config };
    fields.retain(|name, _| !["apiVersion", "kind", "status"].contains(&name.as_str()));
    if let Some(Value::Object(metadata)) = fields.get_mut("metadata") {
        metadata
            .retain(|name, _| ["labels", "annotations", "finalizers", "ownerReferences"].contains(&name.as_str()));
        if metadata.is_empty() {
            fields.remove("metadata");
        }
    }
    config
}

/// The fields of a value in the format of `FieldsV1`: `f:` a field, `k:` an item by its keys, `v:` an item of a set.
fn fields(value: &Value, name: &str, shape: Shape<'_>) -> Value {
    let mut all = Map::new();
    match value {
        Value::Object(of) => {
            for (name, value) in of {
                all.insert(format!("f:{name}"), fields(value, name, shape.field(name)));
            }
        }
        Value::Array(items) => match shape.items(name, items) {
            Items::Whole => {}
            Items::Set => all.extend(items.iter().map(|item| (format!("v:{item}"), json!({})))),
            Items::By(keys) => {
                for item in items {
                    let key: Map<_, _> = keys.iter().map(|key| (key.clone(), item[key].clone())).collect();
                    let mut of = fields(item, "", shape.item());
                    of["."] = json!({});
                    all.insert(format!("k:{}", Value::Object(key)), of);
                }
            }
        },
        _ => {}
    }
    Value::Object(all)
}

/// The fields that are in `all` and not in `others`.
fn minus(all: &Value, others: &Value) -> Map<String, Value> {
    let mut left = Map::new();
    for (name, below) in all.as_object().into_iter().flatten() {
        match others.get(name) {
            None => drop(left.insert(name.clone(), below.clone())),
            Some(other) if is_leaf(below) || is_leaf(other) => {}
            Some(other) => {
                let below = minus(below, other);
                if !below.is_empty() {
                    left.insert(name.clone(), Value::Object(below));
                }
            }
        }
    }
    left
}

/// The fields that both have with different values.
fn differing(one: &Value, other: &Value, object: &Value, config: &Value) -> Map<String, Value> {
    let mut found = Map::new();
    for (name, below) in one.as_object().into_iter().flatten().filter(|(name, _)| *name != ".") {
        let Some(other) = other.get(name) else { continue };
        let (here, there) = (part(object, name), part(config, name));
        if is_leaf(below) || is_leaf(other) {
            if here != there {
                found.insert(name.clone(), json!({}));
            }
        } else if let (Some(here), Some(there)) = (here, there) {
            let below = differing(below, other, here, there);
            if !below.is_empty() {
                found.insert(name.clone(), Value::Object(below));
            }
        }
    }
    found
}

fn is_leaf(fields: &Value) -> bool {
    fields.as_object().is_none_or(Map::is_empty)
}

/// A part of a value, by its name in `FieldsV1`.
fn part<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    if let Some(field) = name.strip_prefix("f:") {
        return value.get(field);
    }
    value.as_array()?.iter().find(|item| is_named(item, name))
}

fn is_named(item: &Value, name: &str) -> bool {
    let read = |text: &str| serde_json::from_str::<Value>(text).unwrap_or_default();
    match (name.strip_prefix("k:"), name.strip_prefix("v:")) {
        (Some(key), _) => {
            let key = read(key);
            let names: Vec<_> = key.as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect();
            is_same(&names, item, &key)
        }
        (_, Some(value)) => *item == read(value),
        _ => false,
    }
}

/// Removes fields, and parents that become empty.
fn remove(value: &mut Value, fields: &Map<String, Value>) {
    for (name, below) in fields {
        let whole = is_leaf(below) || below.get(".").is_some();
        match value {
            Value::Object(of) => {
                let Some(field) = name.strip_prefix("f:") else { continue };
                if let (Some(part), Value::Object(below), false) = (of.get_mut(field), below, whole) {
                    remove(part, below);
                    if !part.as_object().is_some_and(Map::is_empty) && !part.as_array().is_some_and(Vec::is_empty)
                    {
                        continue;
                    }
                }
                of.remove(field);
            }
            Value::Array(items) if whole => items.retain(|item| !is_named(item, name)),
            Value::Array(items) => {
                if let (Some(item), Value::Object(below)) =
                    (items.iter_mut().find(|item| is_named(item, name)), below)
                {
                    remove(item, below);
                }
            }
            _ => {}
        }
    }
}

fn paths(fields: &Map<String, Value>) -> Vec<String> {
    let below = |(name, below): (&String, &Value)| {
        let name =
            name.strip_prefix("f:").map_or_else(|| format!("[{}]", &name[2..]), |field| format!(".{field}"));
        match below.as_object().filter(|below| !below.is_empty()) {
            Some(below) => paths(below).into_iter().map(|path| format!("{name}{path}")).collect(),
            None => vec![name],
        }
    };
    fields.iter().flat_map(below).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn by(manager: &str, force: bool) -> Applier<'_> {
        Applier { manager, status: false, force, now: "2026-01-01T00:00:00Z" }
    }

    fn laid(object: &mut Value, manager: &str, spec: &Value) -> Result<(), Vec<String>> {
        apply(
            object,
            &json!({"kind": "Pod", "metadata": {"name": "x"}, "spec": spec}),
            by(manager, false),
            Shape::BuiltIn,
        )
    }

    #[test]
    fn field_is_removed_when_its_last_manager_drops_it() {
        let mut object =
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "x"}, "spec": {"other": 1}});
        let containers =
            |names: &[&str]| names.iter().map(|name| json!({"name": name, "image": "i"})).collect::<Vec<_>>();
        laid(&mut object, "a", &json!({"x": 1, "y": 2, "containers": containers(&["p", "q"])})).unwrap();
        laid(&mut object, "b", &json!({"y": 2, "containers": containers(&["q"])})).unwrap();
        laid(&mut object, "a", &json!({"z": 3, "containers": containers(&["r"])})).unwrap();
        assert_eq!(object["spec"], json!({"other": 1, "y": 2, "z": 3, "containers": containers(&["q", "r"])}));
        let before = object.clone();
        laid(&mut object, "a", &json!({"z": 3, "containers": containers(&["r"])})).unwrap();
        assert_eq!(object, before, "applying it again changes nothing");
    }

    #[test]
    fn field_of_another_manager_causes_a_conflict() {
        let mut object = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "x"}});
        laid(&mut object, "a", &json!({"containers": [{"name": "p", "image": "one"}]})).unwrap();
        let other = json!({"containers": [{"name": "p", "image": "two"}]});
        assert_eq!(
            laid(&mut object, "b", &other).unwrap_err(),
            [r#"conflict with "a": .spec.containers[{"name":"p"}].image"#]
        );
        apply(&mut object, &json!({"spec": other}), by("b", true), Shape::BuiltIn).unwrap();
        assert_eq!(object["spec"], other);
        laid(&mut object, "a", &json!({"containers": [{"name": "p"}]})).unwrap();
        assert_eq!(object["spec"], other, "the first manager no longer owns it");
    }
}
