//! Manifests that releases accepted, from `accepted/COMMIT.yaml`: a validation rule may change as long as it accepts them.

use std::fs;

use mainstay_test_support::repository;
use serde::Deserialize;
use serde_json::Value;

use super::{RELEASES, mainstay, stored::assert_valid_and_read_completely};

fn file(release: &str) -> String {
    format!("tests/integration/compatibility/accepted/{release}.yaml")
}

fn manifests(releases: &[&str]) -> Vec<Value> {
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
