//! PURE. Parses requests.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    cluster::{How, Patch, Place, Unknown, unsupported},
    kinds::{Kind, Kinds},
    refusal::Refusal,
    select::Selection,
    table::Form,
};

#[derive(Clone, Debug, Default)]
pub(super) struct Request {
    pub method: String,
    /// The segments of the path.
    pub path: Vec<String>,
    pub query: BTreeMap<String, String>,
    pub content_type: String,
    pub accept: String,
    pub body: Vec<u8>,
}

impl Place {
    /// That of a path.
    pub fn of(kinds: &Kinds, path: &[&str]) -> Result<Self, Refusal> {
        let (group, version, rest) = match path {
            ["api", version, rest @ ..] => ("", version, rest),
            ["apis", group, version, rest @ ..] => (*group, version, rest),
            _ => return Err(Refusal::no_such_path()),
        };
        let is_own = |part: &str| ["status", "finalize"].contains(&part);
        let (namespace, rest) = match rest {
            ["namespaces", namespace, rest @ ..] if rest.first().is_some_and(|plural| !is_own(plural)) => {
                (*namespace, rest)
            }
            rest => ("", rest),
        };
        let (plural, name, part) = match rest {
            [plural] => (plural, "", ""),
            [plural, name] => (plural, *name, ""),
            [plural, name, part] => (plural, *name, *part),
            _ => return Err(Refusal::no_such_path()),
        };
        let kind = kinds.find(group, version, plural).ok_or_else(Refusal::no_such_path)?;
        let misplaced =
            if kind.namespaced { namespace.is_empty() && !name.is_empty() } else { !namespace.is_empty() };
        if misplaced {
            return Err(Refusal::no_such_path());
        }
        Ok(Self { part: part.into(), ..Self::new(kind, namespace, name) })
    }
}

impl Request {
    pub fn text(&self, name: &str) -> &str {
        self.query.get(name).map_or("", String::as_str)
    }

    pub fn is(&self, name: &str) -> bool {
        ["true", "1"].contains(&self.text(name))
    }

    pub fn number(&self, name: &str) -> Result<Option<u64>, Refusal> {
        let text = Some(self.text(name)).filter(|text| !text.is_empty());
        let wrong = |_| Refusal::bad_request(format!("Invalid value for {name}: {}", self.text(name)));
        text.map(|text| text.parse().map_err(wrong)).transpose()
    }

    pub fn form(&self) -> Form {
        Form::of(&self.accept)
    }

    pub fn selection(&self, kind: &Kind) -> Result<Selection, Refusal> {
        let selection = Selection::parse(self.text("labelSelector"), self.text("fieldSelector"))?;
        if let Some(definition) = &kind.definition {
            let known = |field: &str| {
                field.starts_with("metadata.name") || definition.selectable.iter().any(|of| of == field)
            };
            if let Some(field) = selection.fields().find(|field| !known(field)) {
                return Err(Refusal::bad_request(format!("field label not supported: {field}")));
            }
        }
        Ok(selection)
    }

    pub fn how(&self) -> Result<How, Refusal> {
        let unknown = match self.text("fieldValidation") {
            "" | "Warn" => Unknown::Warn,
            "Ignore" => Unknown::Ignore,
            "Strict" => Unknown::Refuse,
            other => return Err(Refusal::bad_request(format!("fieldValidation: Unsupported value: \"{other}\""))),
        };
        let (manager, force) = (self.text("fieldManager").to_owned(), self.is("force"));
        Ok(How { dry_run: self.text("dryRun") == "All", unknown, manager, force })
    }

    /// The body as an object; an empty one is `{}`.
    pub fn object(&self) -> Result<Value, Refusal> {
        if self.content_type.contains("protobuf") || self.content_type.contains("cbor") {
            let message =
                "this API server reads JSON and YAML only: write the object to a file, and use kubectl apply";
            return Err(Refusal::new(415, "UnsupportedMediaType", message));
        }
        if self.body.is_empty() {
            return Ok(json!({}));
        }
        let error = match serde_json::from_slice(&self.body) {
            Ok(object) => return Ok(object),
            Err(error) => error.to_string(),
        };
        // Server-side apply may send YAML.
        let yaml = self.content_type.contains("yaml").then(|| serde_yaml::from_slice(&self.body).ok()).flatten();
        yaml.ok_or_else(|| Refusal::bad_request(format!("the object provided is unrecognized: {error}")))
    }

    pub fn patch(&self) -> Result<Patch, Refusal> {
        let object = self.object()?;
        Ok(match self.content_type.split(';').next().unwrap_or_default() {
            "application/merge-patch+json" => Patch::Merge(object),
            "application/strategic-merge-patch+json" => Patch::Strategic(object),
            "application/apply-patch+yaml" if self.text("fieldManager").is_empty() => {
                return Err(Refusal::bad_request("fieldManager is required for apply patch"));
            }
            "application/apply-patch+yaml" => Patch::Apply(object),
            "application/json-patch+json" => {
                let patch = serde_json::from_value(object);
                Patch::Json(patch.map_err(|error| Refusal::bad_request(format!("error decoding patch: {error}")))?)
            }
            _ => return Err(unsupported()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_is_a_collection_an_object_or_a_subresource() {
        let of = |path: &str| {
            let place = Place::of(&Kinds::new(), &path.split('/').collect::<Vec<_>>()).ok()?;
            Some([place.kind.name.clone(), place.namespace, place.name, place.part].join("/"))
        };
        for (path, wanted) in [
            ("api/v1/pods", "Pod///"),
            ("api/v1/namespaces/a/pods", "Pod/a//"),
            ("api/v1/namespaces/a/pods/x", "Pod/a/x/"),
            ("api/v1/namespaces/a/pods/x/eviction", "Pod/a/x/eviction"),
            ("api/v1/namespaces/a", "Namespace//a/"),
            ("api/v1/namespaces/a/finalize", "Namespace//a/finalize"),
            ("apis/apps/v1/namespaces/a/statefulsets/x/scale", "StatefulSet/a/x/scale"),
        ] {
            assert_eq!(of(path).as_deref(), Some(wanted));
        }
        for none in
            ["api/v1/pods/x", "api/v1/namespaces/a/nodes", "apis/apps/v2/statefulsets", "x", "api/v1/bogus"]
        {
            assert_eq!(of(none), None, "{none}");
        }
    }
}
