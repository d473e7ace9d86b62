//! The custom resource definitions, as the API server accepts them.

use std::sync::LazyLock;

use kube::CustomResourceExt;
use serde_json::{Value, json};

use crate::{
    FailoverGroup, Network, NetworkLedger, NodeHealthPolicy, NodeRemediation, RemediationApproval,
    SigningIdentity, SigningOrder,
};

/// Every definition, as the API server accepts it.
pub fn all() -> Vec<Value> {
    static ALL: LazyLock<Vec<Value>> = LazyLock::new(generate_all);
    ALL.clone()
}

fn generate_all() -> Vec<Value> {
    let kinds = [
        FailoverGroup::crd(),
        Network::crd(),
        NetworkLedger::crd(),
        NodeHealthPolicy::crd(),
        NodeRemediation::crd(),
        RemediationApproval::crd(),
        SigningIdentity::crd(),
        SigningOrder::crd(),
    ];
    kinds
        .into_iter()
        .map(|crd| {
            let mut crd = json!(crd);
            tidy(&mut crd);
            crd
        })
        .collect()
}

/// The schema of the one version of a definition.
pub fn schema(crd: &Value) -> &Value {
    &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
}

/// File name of a definition, such as `mainstay.dev_networks.yaml`.
pub fn file_name(crd: &Value) -> String {
    let part = |key: &str| crd.pointer(key).and_then(Value::as_str).unwrap_or_default();
    format!("{}_{}.yaml", part("/spec/group"), part("/spec/names/plural"))
}

pub fn to_yaml(crd: &Value) -> Result<String, serde_yaml::Error> {
    Ok(format!("# Written by `mainstay crds`. Do not edit.\n{}", serde_yaml::to_string(crd)?))
}

/// Formats that the API server knows; for any other, such as `uint32`, it prints the warning "unrecognized format".
const FORMATS: [&str; 3] = ["int32", "int64", "date-time"];

/// Corrects what the derive generates, at every level of the schema.
fn tidy(value: &mut Value) {
    match value {
        Value::Object(map) => {
            // In a rule, `has()` would be true for an allowed null.
            if map.get("nullable") == Some(&json!(true)) {
                map.remove("nullable");
            }
            if map.get("format").and_then(Value::as_str).is_some_and(|format| !FORMATS.contains(&format)) {
                map.remove("format");
            }
            // The only `anyOf` with types that a structural schema allows; the derive drops the types.
            if map.contains_key("x-kubernetes-int-or-string") {
                map.insert("anyOf".into(), json!([{"type": "integer"}, {"type": "string"}]));
            }
            map.values_mut().for_each(tidy);
        }
        Value::Array(items) => items.iter_mut().for_each(tidy),
        Value::Number(number) => {
            // The derive writes whole numbers as 64.0.
            #[expect(clippy::cast_possible_truncation, reason = "only whole numbers below 2^53")]
            if let Some(float) = number
                .as_f64()
                .filter(|float| number.is_f64() && float.fract() == 0.0 && float.abs() < 9_007_199_254_740_992.0)
            {
                *value = json!(float as i64);
            }
        }
        Value::Null | Value::Bool(_) | Value::String(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_compiles() {
        for crd in all() {
            let definition = mainstay_apiserver::Definition::new(&crd["spec"]["versions"][0]);
            let problems = definition.problems(&json!({"spec": {}}), None);
            assert!(problems.iter().all(|(_, message)| !message.contains("compile")), "{problems:?}");
        }
    }

    fn walk(schema: &Value, path: &str, see: &mut impl FnMut(&str, &Value)) {
        see(path, schema);
        for (name, child) in schema["properties"].as_object().into_iter().flatten() {
            walk(child, &format!("{path}.{name}"), see);
        }
        for (name, key) in [("[]", "items"), ("{}", "additionalProperties")] {
            if let Some(child) = schema.get(key) {
                walk(child, &format!("{path}{name}"), see);
            }
        }
    }

    /// The API server estimates the cost of a rule from these bounds. A status needs none: Mainstay writes it, and a bound
    /// could only make it incomplete.
    #[test]
    fn every_list_map_and_string_of_a_spec_has_a_maximum() {
        for crd in all() {
            walk(&schema(&crd)["properties"]["spec"], "spec", &mut |path, node| {
                let bounded = match node["type"].as_str() {
                    Some("array") => node["maxItems"].is_u64(),
                    Some("string") => node["maxLength"].is_u64() || node["enum"].is_array(),
                    Some("object") => node.get("additionalProperties").is_none() || node["maxProperties"].is_u64(),
                    None => node["maxLength"].is_u64(),
                    _ => true,
                };
                assert!(bounded, "{} {path}", file_name(&crd));
            });
        }
    }

    #[test]
    fn schemas_have_only_formats_that_the_api_server_knows() {
        for crd in all() {
            walk(schema(&crd), "", &mut |path, node| {
                assert!(node.get("nullable").is_none(), "{path}");
                assert!(node["format"].as_str().is_none_or(|format| FORMATS.contains(&format)), "{path}");
                assert!(node["description"].as_str().is_none_or(|text| !text.is_empty()), "{path}");
            });
        }
    }

    #[test]
    fn ledgers_and_approvals_have_no_status() {
        for crd in all() {
            let version = &crd["spec"]["versions"][0];
            let kind = crd["spec"]["names"]["kind"].as_str().unwrap_or_default();
            let has = !matches!(kind, "NetworkLedger" | "RemediationApproval");
            assert_eq!(version["subresources"]["status"].is_object(), has);
            assert_eq!(schema(&crd)["properties"]["status"].is_object(), has);
        }
    }

    /// kubectl reads YAML 1.1, where these words are booleans, even as keys.
    #[test]
    fn no_field_is_a_boolean_to_kubectl() {
        for crd in all() {
            walk(schema(&crd), "", &mut |path, _| {
                let name = path.rsplit('.').next().unwrap_or_default();
                assert!(!["y", "n", "yes", "no", "on", "off", "true", "false"].contains(&name), "{path}");
            });
        }
    }
}
