//! What the crates depend on, by their Cargo manifests. Tests may depend on more.

use std::{collections::BTreeMap, process::Command};

use serde_json::Value;

const PURE: [&str; 3] = ["mainstay-core", "mainstay-signing", "mainstay-analysis"];

/// Libraries that do no I/O. A list of those that do would let every new one pass.
const WITHOUT_IO: &[&str] = &[
    "base16ct",
    "base64ct",
    "cronexpr",
    "csv",
    "derive_more",
    "encoding_rs",
    "jiff",
    "json-patch",
    "mainstay-resources",
    "postcard",
    "regex",
    "serde",
    "serde-saphyr",
    "serde_json",
    "serde_with",
    "sha2",
    "thiserror",
    "yaml_serde",
];

/// The direct dependencies of each crate of the workspace.
fn dependencies() -> BTreeMap<String, Vec<String>> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .args(["metadata", "--no-deps", "--offline", "--format-version=1"])
        .current_dir(env!("CARGO_MANIFEST_DIR"));
    let output = cargo.output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let name = |of: &Value| of["name"].as_str().expect("a name").to_owned();
    let packages = metadata["packages"].as_array().expect("packages").iter().map(|package| {
        let all = package["dependencies"].as_array().expect("dependencies").iter();
        (name(package), all.filter(|of| of["kind"] != "dev").map(name).collect())
    });
    packages.collect()
}

#[test]
fn pure_crates_depend_on_nothing_that_does_io() {
    let dependencies = dependencies();
    for name in PURE {
        for other in &dependencies[name] {
            assert!(
                PURE.iter().chain(WITHOUT_IO).any(|allowed| allowed == other),
                "{name} depends on {other}: remove it, or add it to WITHOUT_IO if it does no I/O"
            );
        }
    }
}

#[test]
fn production_crates_depend_on_no_simulated_cluster() {
    let dependencies = dependencies();
    for name in ["mainstay-operator", "mainstay-signer", "mainstay-telemetry"] {
        let mut reached: Vec<_> = dependencies[name].iter().collect();
        while let Some(other) = reached.pop() {
            assert!(
                !["mainstay-demo", "mainstay-apiserver"].contains(&other.as_str()),
                "{name} depends on {other}"
            );
            reached.extend(dependencies.get(other).into_iter().flatten());
        }
    }
}
