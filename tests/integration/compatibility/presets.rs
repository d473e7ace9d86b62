//! The presets' values for omitted fields of policies.

use std::{collections::BTreeSet, fs, process::Command};

use serde_json::Value;

use crate::compatibility::pinned::pinned;

#[test]
fn presets_keep_their_values() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut lines = BTreeSet::new();
    for (family, roles) in [
        ("CometBFT", &["Validator", "FullNode", "Sentry", "Signer", "Relayer", "Oracle"][..]),
        ("EthereumExecution", &["FullNode", "Oracle"]),
        ("EthereumConsensus", &["Validator", "FullNode", "Signer"]),
        ("Substrate", &["Validator", "FullNode"]),
        ("Solana", &["Validator", "FullNode"]),
        ("Other", &["FullNode"]),
    ] {
        for role in roles {
            let file = folder.path().join("policy.yaml");
            let policy = format!(
                "apiVersion: mainstay.dev/v1alpha1\nkind: NodeHealthPolicy\nmetadata: {{name: a, namespace: b}}\n\
                 spec: {{network: net, role: {role}, selector: {{matchLabels: {{app: a}}}}}}\n"
            );
            fs::write(&file, policy).expect("a file");
            let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
            let output = command.args(["explain", "--output", "yaml", "--family", family]).arg(&file).output();
            let output = output.expect("it runs");
            let text = String::from_utf8_lossy(&output.stdout);
            assert!(output.status.success(), "{family} {role}: {text}");
            flat(&format!("{family} {role}"), &serde_yaml::from_str(&text).expect("YAML"), &mut lines);
        }
    }
    pinned("presets", &lines);
}

/// List elements are identified by name, so that new ones do not change the lines of others.
fn flat(path: &str, value: &Value, lines: &mut BTreeSet<String>) {
    match value {
        Value::Object(map) => map.iter().for_each(|(name, value)| flat(&format!("{path}.{name}"), value, lines)),
        Value::Array(list) => {
            for (at, value) in list.iter().enumerate() {
                let name = value["name"].as_str().map_or_else(|| at.to_string(), str::to_owned);
                flat(&format!("{path}[{name}]"), value, lines);
            }
        }
        _ => drop(lines.insert(format!("{path} = {value}"))),
    }
}
