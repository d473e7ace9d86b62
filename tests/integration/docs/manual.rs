//! What holds for every Markdown file: its links lead somewhere, and its manifests pass `check`.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use mainstay_manifests::check::check;
use mainstay_resources::{Family, crds};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use regex::Regex;
use serde_json::{Value, json};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

#[derive(Debug, Default)]
struct Page {
    links: Vec<String>,
    anchors: BTreeSet<String>,
    code_blocks: Vec<String>,
}

impl Page {
    fn read(path: &Path) -> Self {
        let markdown = fs::read_to_string(path).expect("a page");
        let (mut page, mut text) = (Self::default(), String::new());
        for event in Parser::new_ext(&markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(dest_url.into_string());
                }
                Event::Start(Tag::Heading { .. } | Tag::CodeBlock(_)) => text.clear(),
                Event::Text(part) | Event::Code(part) => text += &part,
                Event::End(TagEnd::Heading(_)) => drop(page.anchors.insert(make_anchor(&text))),
                Event::End(TagEnd::CodeBlock) => page.code_blocks.push(text.clone()),
                _ => {}
            }
        }
        page
    }
}

/// As GitHub and mdBook do.
fn make_anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || ['-', '_', ' '].contains(letter));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

fn list_files(folder: &Path, endings: &[&str]) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path()) {
        if path.is_dir() && ![".git", "target", "dist", "node_modules"].iter().any(|name| path.ends_with(name)) {
            files.extend(list_files(&path, endings));
        } else if endings.iter().any(|ending| path.extension().is_some_and(|found| found == *ending)) {
            files.push(path);
        }
    }
    files
}

fn leads_somewhere(from: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { from.to_owned() } else { from.with_file_name(file) };
    target.exists() && (anchor.is_empty() || Page::read(&target).anchors.contains(anchor))
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let (mut broken, mut checked) = (Vec::new(), 0);
    for path in list_files(ROOT.as_ref(), &["md"]) {
        for link in Page::read(&path).links.iter().filter(|link| !link.contains(':')) {
            checked += 1;
            broken.extend((!leads_somewhere(&path, link)).then(|| format!("{}: {link}", path.display())));
        }
    }
    assert!(checked > 300, "only {checked} links");
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_page_that_a_message_or_a_value_names_exists() {
    // Other projects' pages are cited after a slash or in backticks.
    let address = Regex::new(r#"(?m)(?:^|[ ("])(docs/[a-zA-Z/-]+\.md(?:#[a-z0-9-]+)?)"#).expect("a pattern");
    let (mut broken, mut checked) = (Vec::new(), 0);
    let folders = ["src", "charts", "examples"].map(|folder| Path::new(ROOT).join(folder));
    for path in folders.iter().flat_map(|folder| list_files(folder, &["rs", "yaml", "tpl", "txt", "json"])) {
        for found in address.captures_iter(&fs::read_to_string(&path).expect("a file")) {
            checked += 1;
            let exists = leads_somewhere(&Path::new(ROOT).join("README.md"), &found[1]);
            broken.extend((!exists).then(|| format!("{}: {}", path.display(), &found[1])));
        }
    }
    assert!(checked > 10, "only {checked} addresses");
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_field_that_a_finding_points_to_exists() {
    let path_in_spec = Regex::new(r#""spec\.([a-zA-Z.]*[a-zA-Z])"#).expect("a pattern");
    let reference = super::read("reference.md").replace("[]", "");
    let (mut unknown, mut checked) = (Vec::new(), 0);
    let folders = ["src/core", "src/manifests"].map(|folder| Path::new(ROOT).join(folder));
    for path in folders.iter().flat_map(|folder| list_files(folder, &["rs"])) {
        let source = fs::read_to_string(&path).expect("a file");
        // Unit tests mistype fields on purpose.
        let (product, _) = source.split_once("#[cfg(test)]\nmod tests").unwrap_or((&source, ""));
        for found in path_in_spec.captures_iter(product) {
            checked += 1;
            let exists = reference.contains(&format!("| `{}` |", &found[1]));
            unknown.extend((!exists).then(|| format!("{}: spec.{}", path.display(), &found[1])));
        }
    }
    assert!(checked > 50, "only {checked} fields");
    assert!(unknown.is_empty(), "{unknown:#?}");
}

#[test]
fn site_has_every_page() {
    let summary = super::page("SUMMARY.md");
    let listed: Vec<_> = Page::read(&summary).links.iter().map(|link| summary.with_file_name(link)).collect();
    let mut missing = list_files(&super::page(""), &["md"]);
    missing.retain(|path| *path != summary && !listed.contains(path));
    assert!(missing.is_empty(), "docs/SUMMARY.md lacks {missing:#?}");
}

#[test]
fn every_manifest_passes_check() {
    let mut objects = 0;
    for path in list_files(ROOT.as_ref(), &["md"]) {
        for block in Page::read(&path).code_blocks {
            // In a terminal, a manifest is the output of one command, up to the lines that are left out.
            let outputs = block.split("$ ").map(|part| part.split_once('\n').map_or("", |(_, output)| output));
            let parts: Vec<_> = if block.starts_with("$ ") {
                outputs.flat_map(|output| output.split('…')).collect()
            } else {
                vec![&block]
            };
            for manifests in parts.into_iter().filter(|part| part.contains("apiVersion: mainstay.dev/")) {
                let report = check(&[(path.display().to_string(), manifests.to_owned())], None);
                assert_eq!(report.errors(), 0, "{report}");
                objects += report.objects;
            }
        }
    }
    assert!(objects > 5, "only {objects} objects");
}

/// The smallest spec of each kind, family and role.
fn list_smallest_objects() -> Vec<(&'static str, Value, Family)> {
    let group = json!({"network": "any", "identity": "any", "handover": {"gate": {}},
        "members": [{"name": "a", "statefulSet": "a"}, {"name": "b", "statefulSet": "b"}]});
    let mut objects = vec![("FailoverGroup", group, Family::CometBFT)];
    for family in Family::ALL {
        objects.push(("Network", json!({"family": family, "chainId": "1", "allowedNamespaces": ["any"]}), family));
        for role in ["FullNode", "Validator", "Signer", "Relayer", "Oracle"] {
            let spec = json!({"network": "any", "role": role, "selector": {"matchLabels": {"app": "any"}}});
            objects.push(("NodeHealthPolicy", spec, family));
        }
    }
    objects
}

/// Most examples show only some fields of a spec. Each has to be valid for some family and role.
#[test]
fn every_part_of_a_manifest_passes_check() {
    let definitions = crds::all();
    let has_field = |kind: &str, field: &String| {
        let definition = definitions.iter().find(|crd| crd["spec"]["names"]["kind"] == kind).expect("a kind");
        crds::schema(definition)["properties"]["spec"]["properties"].get(field).is_some()
    };
    let (mut invalid, mut checked) = (Vec::new(), 0);
    for path in list_files(&super::page(""), &["md"]) {
        let blocks = Page::read(&path).code_blocks;
        for part in blocks.iter().filter_map(|block| serde_yaml::from_str::<Value>(block).ok()) {
            let fields = part.get("spec").unwrap_or(&part).as_object().filter(|_| part.get("kind").is_none());
            let Some(fields) = fields else { continue };
            let mut fitting = list_smallest_objects();
            // Half of the fields are enough: one may be mistyped. Drill files and statements of witnesses share fewer.
            let count_known = |kind| fields.keys().filter(|field| has_field(kind, field)).count();
            fitting.retain(|(kind, ..)| 2 * count_known(kind) >= fields.len());
            let mut errors = Vec::new();
            let is_valid = fitting.into_iter().any(|(kind, mut spec, family)| {
                spec.as_object_mut().expect("fields").extend(fields.clone());
                let object = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": kind, "metadata": {"name": "any"}, "spec": spec});
                let report = check(&[(path.display().to_string(), object.to_string())], Some(family));
                errors.push(report.to_string());
                report.errors() == 0
            });
            checked += usize::from(is_valid);
            invalid.extend(errors.into_iter().next().filter(|_| !is_valid));
        }
    }
    assert!(invalid.is_empty(), "{}", invalid.join("\n"));
    assert!(checked > 30, "only {checked} parts");
}
