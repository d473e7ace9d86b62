//! Names and defaults that users have in manifests, scripts, dashboards and alert routes.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use clap::builder::PossibleValue;
use mainstay::cli::command;
use mainstay_resources::crds;
use serde_json::Value;

use crate::compatibility::pinned::{pinned, pinned_except};

#[test]
fn custom_resource_definitions_keep_their_fields() {
    let mut lines = BTreeSet::new();
    for crd in crds::all() {
        let spec = &crd["spec"];
        let plural = spec["names"]["plural"].as_str().unwrap_or_default();
        lines.insert(format!("{plural} scope={} names={}", spec["scope"], spec["names"]));
        for version in spec["versions"].as_array().into_iter().flatten() {
            let name = format!("{plural}/{}", version["name"].as_str().unwrap_or_default());
            lines.insert(format!("{name} served={} subresources={}", version["served"], version["subresources"]));
            for column in version["additionalPrinterColumns"].as_array().into_iter().flatten() {
                lines.insert(format!("{name} column {} {}", column["name"], column["jsonPath"]));
            }
            fields(&name, &version["schema"]["openAPIV3Schema"], &mut lines);
        }
    }
    // The text of a validation rule changes whenever it allows more. What the rules accept is pinned instead, in `accepted`.
    pinned_except("crds", &lines, |line| line.split(' ').nth(1) == Some("rule"));
}

/// Everything but the rules that decides whether an object is valid. Descriptions may change.
fn fields(path: &str, schema: &Value, lines: &mut BTreeSet<String>) {
    let Some(schema) = schema.as_object() else { return };
    for (key, value) in schema {
        match key.as_str() {
            "description" | "title" | "x-kubernetes-validations" => {}
            "properties" => {
                for (name, field) in value.as_object().into_iter().flatten() {
                    fields(&format!("{path}.{name}"), field, lines);
                }
            }
            "items" => fields(&format!("{path}[]"), value, lines),
            "additionalProperties" if value.is_object() => fields(&format!("{path}.*"), value, lines),
            "enum" => {
                for one in value.as_array().into_iter().flatten() {
                    lines.insert(format!("{path} may be {one}"));
                }
            }
            _ => drop(lines.insert(format!("{path} {key}={value}"))),
        }
    }
}

#[test]
fn commands_and_flags_keep_their_names() {
    let mut lines = BTreeSet::new();
    let mut root = command();
    root.build();
    flags("mainstay", &root, &mut lines);
    for one in root.get_subcommands() {
        for name in std::iter::once(one.get_name()).chain(one.get_all_aliases()) {
            let name = format!("mainstay {name}");
            lines.insert(name.clone());
            flags(&name, one, &mut lines);
        }
    }
    pinned("commands", &lines);
}

fn flags(command: &str, of: &clap::Command, lines: &mut BTreeSet<String>) {
    for arg in of.get_arguments() {
        let values = arg.get_possible_values();
        let values: Vec<_> = values.iter().map(PossibleValue::get_name).collect();
        let values = if values.is_empty() { String::new() } else { format!(" one of {}", values.join("|")) };
        let default: Vec<_> = arg.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
        let default = if default.is_empty() { String::new() } else { format!(" default {}", default.join(",")) };
        let env = arg.get_env().map_or_default(|env| format!(" env {}", env.to_string_lossy()));
        let needed = if arg.is_required_set() { " required" } else { "" };
        let about = format!("{values}{default}{env}{needed}");
        if let Some(index) = arg.get_index() {
            lines.insert(format!("{command} argument {index}{about}"));
        } else {
            for long in arg.get_long_and_visible_aliases().into_iter().flatten() {
                lines.insert(format!("{command} --{long}{about}"));
            }
            for long in arg.get_aliases().into_iter().flatten() {
                lines.insert(format!("{command} --{long}{about}"));
            }
            if let Some(short) = arg.get_short() {
                lines.insert(format!("{command} -{short}{about}"));
            }
        }
    }
}

#[test]
fn exit_codes_keep_their_meaning() {
    let good = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/quickstart.yaml");
    let kept = concat!(env!("CARGO_MANIFEST_DIR"), "/src/cli/replay/testdata/restart-0.1.0.json");
    let folder = tempfile::tempdir().expect("a folder");
    let bad = folder.path().join("bad.yaml");
    fs::write(&bad, "apiVersion: mainstay.dev/v1alpha1\nkind: Network\nmetadata: {name: a}\nspec: {}\n")
        .expect("a file");
    let bad = bad.to_str().expect("a path");
    for (arguments, code) in [
        (&["--version"][..], 0),
        (&[], 2),
        (&["no-such-command"], 2),
        (&["crds"], 0),
        (&["check", good], 0),
        (&["check", bad], 1),
        (&["check", "/no/such/file"], 2),
        (&["explain", good], 0),
        (&["explain", bad], 1),
        (&["replay", kept], 0),
        (&["replay", bad], 2),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_mainstay")).args(arguments).output().expect("it runs");
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn chart_values_keep_their_names_and_defaults() {
    let text =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/charts/mainstay/values.yaml")).expect("values");
    let mut lines = BTreeSet::new();
    values("", &serde_yaml::from_str(&text).expect("YAML"), &mut lines);
    pinned("chart", &lines);
}

fn values(path: &str, value: &Value, lines: &mut BTreeSet<String>) {
    match value.as_object().filter(|map| !map.is_empty()) {
        Some(map) => map.iter().for_each(|(name, value)| values(&format!("{path}.{name}"), value, lines)),
        None => drop(lines.insert(format!("{path} = {value}"))),
    }
}

/// Labels, annotations, finalizers and environment variables, which users have in manifests.
#[test]
fn names_in_manifests_stay() {
    let mut lines = BTreeSet::new();
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).expect("the source").flatten().map(|entry| entry.path()) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|end| end == "rs") {
                let text = fs::read_to_string(&path).expect("a file");
                let words = text.split('"').filter(|word| {
                    let of_ours = word.strip_prefix("mainstay.dev/").or_else(|| word.strip_prefix("MAINSTAY_"));
                    of_ours
                        .is_some_and(|rest| rest.chars().all(|c| c.is_ascii_alphabetic() || c == '-' || c == '_'))
                });
                lines.extend(words.map(str::to_owned));
            }
        }
    }
    pinned("names", &lines);
}
