//! The Kubernetes objects in rendered manifests, and in what kubectl, the API server and jq print.

use serde_json::Value;

use crate::cli::{files::read_manifests, terminal::CliError};

pub fn read_objects(paths: &[String]) -> Result<Vec<Value>, CliError> {
    let mut objects = Vec::new();
    for (name, text) in read_manifests(paths)? {
        let (documents, error) = mainstay_manifests::rendered_documents(&text);
        let values = match error {
            None => documents.into_iter().map(|document| document.value).collect(),
            Some(error) => read_json_stream(&text).ok_or_else(|| {
                let line = error.line.map_or_default(|line| format!(":{line}"));
                let help = if text.contains("{{") { "; render charts first, with `helm template`" } else { "" };
                format!("{name}{line}: {}{help}", error.message)
            })?,
        };
        for value in values {
            unfold(value, &mut objects);
        }
    }
    Ok(objects)
}

/// One document after the other, which is no YAML.
fn read_json_stream(text: &str) -> Option<Vec<Value>> {
    mainstay_manifests::check_limits(text).ok()?;
    serde_json::Deserializer::from_str(text).into_iter().collect::<Result<_, _>>().ok()
}

fn unfold(mut value: Value, objects: &mut Vec<Value>) {
    // The items of a `PodList` have no kind of their own.
    let kind = value["kind"].as_str().and_then(|kind| kind.strip_suffix("List")).map(str::to_owned);
    match if kind.is_some() { value["items"].take() } else { value } {
        Value::Array(items) => {
            for mut item in items {
                if let Some((fields, kind)) = item.as_object_mut().zip(kind.clone()) {
                    fields.entry("kind").or_insert(kind.into());
                }
                unfold(item, objects);
            }
        }
        object => objects.push(object),
    }
}
