//! Manifests that releases accepted, from `accepted/COMMIT.yaml`: a validation rule may change as long as it accepts them.

use std::fs;

use mainstay_test_support::repository;
use serde::Deserialize;
use serde_json::Value;

use super::{RELEASES, mainstay, pinned, stored::assert_valid_and_read_completely};

fn file(release: &str) -> String {
    format!("tests/integration/compatibility/accepted/{release}.yaml")
}

pub fn manifests(releases: &[&str]) -> Vec<Value> {
    let mut manifests = Vec::new();
    for release in releases {
        let text = fs::read_to_string(repository(&file(release))).expect("manifests");
        manifests
            .extend(serde_yaml::Deserializer::from_str(&text).map(|of| Value::deserialize(of).expect("YAML")));
    }
    manifests
}

#[test]
fn manifests_of_every_release_are_valid_and_read_completely() {
    assert_valid_and_read_completely(&manifests(&RELEASES));
}

/// `mainstay check` also validates what the operator does at run time.
#[test]
fn manifests_of_every_release_pass_the_check() {
    let printed = mainstay(["check".to_owned()].into_iter().chain(RELEASES.map(file)));
    assert!(printed.contains(&format!("{} objects checked", manifests(&RELEASES).len())), "{printed}");
}

#[test]
fn every_released_rule_applies_to_a_manifest() {
    let manifests = manifests(&RELEASES);
    let crds = mainstay_resources::crds::all();
    for line in pinned::lines("crds") {
        let Some((field, _)) = line.split_once(" rule ") else { continue };
        let (plural, path) = field.split_once("/v1alpha1.").expect("a field");
        let crd = crds.iter().find(|crd| crd["spec"]["names"]["plural"] == plural).expect("a kind");
        let mut of_kind = manifests.iter().filter(|manifest| manifest["kind"] == crd["spec"]["names"]["kind"]);
        assert!(of_kind.any(|manifest| has(manifest, path)), "no manifest has {field}");
    }
}

/// Whether a value has a field such as `spec.rules[].above`.
fn has(value: &Value, path: &str) -> bool {
    if path.is_empty() {
        return !value.is_null();
    }
    let (field, rest) = path.split_once('.').unwrap_or((path, ""));
    match field.strip_suffix("[]") {
        Some(list) => value[list].as_array().into_iter().flatten().any(|item| has(item, rest)),
        None => has(&value[field], rest),
    }
}
