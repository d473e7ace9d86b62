//! Tests of the documentation: it describes every guard and every metric, the generated pages are current, and the examples
//! are valid.

use std::{env, fmt::Write, fs, path::PathBuf, process::Command};

use mainstay_core::{
    plan::Guard,
    signal::{
        SIGNALS, Unit,
        metrics::{EXPORTERS, How, Metric, known},
    },
};
use mainstay_resources::crds;
use serde_json::Value;

use crate::compatibility::metrics;

mod guards;
mod manual;
mod presets;

fn page(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("docs").join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(page(name)).expect("a page")
}

/// Compares a generated page with its file, which `UPDATE_DOCS=1` writes first.
pub fn assert_current(name: &str, fresh: &str) {
    if env::var_os("UPDATE_DOCS").is_some() {
        fs::write(page(name), fresh).expect("a page");
    }
    assert!(read(name) == fresh, "docs/{name} is stale: make generate");
}

#[test]
fn every_guard_is_documented() {
    let page = read("guards.md");
    for name in Guard::ALL.iter().map(|guard| guard.name()) {
        assert!(page.contains(&format!("| `{name}`")), "docs/guards.md does not explain {name}");
    }
}

#[test]
fn every_metric_is_documented() {
    for (exposed, document) in
        [(metrics::of_operator(), "operations.md"), (metrics::of_signer(), "failover/signer.md")]
    {
        let (names, page) = (metrics::names(&exposed), read(document));
        assert!(names.len() > 10, "{names:?}");
        for name in names {
            let is_explained = ["`", "{", "_total"].iter().any(|end| page.contains(&format!("`{name}{end}")));
            assert!(is_explained, "docs/{document} does not explain {name}");
        }
    }
}

#[test]
fn every_example_is_valid() {
    let mut files = Vec::new();
    let examples = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("examples");
    let mut folders = vec![examples];
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).expect("examples").flatten().map(|entry| entry.path()) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|end| end == "yaml") {
                files.push(path);
            }
        }
    }
    assert!(files.len() >= 3, "{files:?}");
    let output = Command::new(env!("CARGO_BIN_EXE_mainstay")).arg("check").args(files).output().expect("a check");
    let said = String::from_utf8_lossy(&output.stderr).into_owned() + &String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}");
}

/// With definitions of an older schema, the operator only observes.
#[test]
fn definitions_and_approval_policy_have_this_schema() {
    let chart = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("charts/mainstay");
    let definitions = fs::read_dir(chart.join("files/crds")).expect("the definitions");
    let mut files: Vec<_> = definitions.map(|file| file.expect("a definition").path()).collect();
    assert!(files.len() >= 8, "{files:?}");
    files.push(chart.join("templates/admission.yaml"));
    files.push(PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src/demo/installation.yaml"));
    for file in files {
        let text = fs::read_to_string(&file).expect("a file").replace('"', "'");
        let annotation = format!("{}: '{}'", mainstay_resources::SCHEMA_ANNOTATION, mainstay_resources::SCHEMA);
        assert!(text.contains(&annotation), "{} is not of schema {}", file.display(), mainstay_resources::SCHEMA);
    }
}

#[test]
fn references_are_current() {
    assert_current("reference.md", &reference());
    assert_current("status-fields.md", &list_status_fields());
}

#[test]
fn catalogues_of_signals_and_metrics_are_current() {
    assert_current("signals/catalogue.md", &catalogue());
    assert_current("signals/metrics.md", &known_metrics());
}

#[test]
fn every_source_has_an_example() {
    let folder = page("signals");
    let pages = fs::read_dir(folder).expect("the pages").flatten();
    let text: String = pages.map(|file| fs::read_to_string(file.path()).expect("a page")).collect();
    let crd =
        crds::all().into_iter().find(|crd| crd["spec"]["names"]["kind"] == "NodeHealthPolicy").expect("a kind");
    let fields = &crds::schema(&crd)["properties"]["spec"]["properties"]["telemetry"]["items"]["properties"];
    // The other fields of a source are texts and lists.
    let kinds: Vec<_> =
        fields.as_object().expect("fields").iter().filter(|(_, of)| of["type"] == "object").collect();
    assert!(kinds.len() > 10, "{kinds:?}");
    for (kind, _) in kinds {
        assert!(text.contains(&format!("{kind}: {{")), "docs/signals does not explain {kind}");
    }
}

fn catalogue() -> String {
    let mut text =
        "# Catalogue of signals\n\nGenerated from the code. The pages of the [families](README.md) list the signals of \
                    each source.\n\n| signal | unit | meaning |\n|---|---|---|\n"
            .to_owned();
    for signal in SIGNALS {
        let unit = match signal.unit() {
            Unit::Flag => "0 or 1",
            Unit::Count => "count",
            Unit::Height => "height or slot",
            Unit::Ratio => "share",
            Unit::Text => "text",
            other => other.symbol(),
        };
        let _ = writeln!(text, "| `{}` | {unit} | {} |", signal.name(), signal.meaning().trim());
    }
    text
}

fn known_metrics() -> String {
    let mut text =
        "# Known metrics\n\nGenerated from the code. `scrape: {reads: …}` reads these metrics as standard \
                    signals. If several lines have the same\nsignal, the first metric that exists counts. \
                    `custom/sync_progress` and `custom/start_progress` are the sums of all existing ones.\n"
            .to_owned();
    for exporter in EXPORTERS {
        let _ = write!(
            text,
            "\n## {exporter:?}\n\n| signal | metric | labels | several series | meaning |\n|---|---|---|---|---|\n"
        );
        for Metric { signal, name, labels, without, combine, how, own, unless } in known(exporter) {
            let mut labels: Vec<_> =
                labels.iter().map(|(label, value)| format!("`{label}=\"{value}\"`")).collect();
            labels.extend(without.iter().map(|(label, values)| format!("`{label}!~\"{}\"`", values.join("\\|"))));
            labels.extend(own.map(|own| format!("`{}` as in `{}`", own.label, own.identity)));
            labels.extend(unless.map(|flag| format!("`chain` without `{flag}`")));
            let how = match how {
                How::AsIs => "the value".to_owned(),
                How::DividedBy(divisor) => format!("divided by {divisor}"),
                How::Is(number) => format!("1 if it is {number}"),
                How::IsNot(number) => format!("1 unless it is {number}"),
                How::SinceUnix => "seconds since that time".to_owned(),
                How::PendingSince => "seconds since that time, unless it is 0".to_owned(),
                How::Pending => "seconds for which it has not changed, unless it is 0".to_owned(),
                How::Was(number) => format!("1 once it was {number}"),
                How::Decimals(places) => format!("the value with {places} decimal places"),
                How::Denominated => "coins, by the unit in the label `denom`".to_owned(),
                How::Unchanged => "seconds for which it has not changed".to_owned(),
                How::NotZero => "seconds for which it has not been 0".to_owned(),
                How::HeightOfChain => "compared with the head of that chain's network".to_owned(),
                How::EventsOfChain => "compared with the blocks of that chain's network".to_owned(),
                How::Progress => "shows progress whenever it changes".to_owned(),
                How::UsedOf(whole) => format!("used share of `{whole}`"),
            };
            let _ =
                writeln!(text, "| `{}` | `{name}` | {} | {combine:?} | {how} |", signal.name(), labels.join(" "));
        }
    }
    text
}

/// Every field of a spec, from the definitions.
fn reference() -> String {
    let mut text = "# Reference\n\nAll fields that you write in the custom resources, generated from their definitions. `mainstay explain` \
                    shows the presets' values\nfor omitted fields, and `mainstay check` finds errors in manifests. Mainstay writes the [status fields](status-fields.md).\n"
        .to_owned();
    for crd in crds::all() {
        let kind = crd["spec"]["names"]["kind"].as_str().unwrap_or_default();
        if !["Network", "NodeHealthPolicy", "FailoverGroup", "SigningIdentity"].contains(&kind) {
            continue;
        }
        let scope = match kind {
            "Network" => "one per chain, cluster-scoped",
            "SigningIdentity" => "one per key, cluster-scoped",
            _ => "namespaced",
        };
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        let about = words(&schema["description"]);
        let _ = write!(text, "\n## {kind}\n\n{about} ({scope})\n\n| field | type | meaning |\n|---|---|---|\n");
        rows(&mut text, "", &schema["properties"]["spec"]);
    }
    text
}

fn list_status_fields() -> String {
    let mut text = "# Status fields\n\nWhat Mainstay writes under `status`, generated from the definitions. Read these fields in \
                    scripts and GitOps tools;\n`mainstay status` shows the most important ones to a person.\n"
        .to_owned();
    for crd in crds::all() {
        let Some(status) = crds::schema(&crd)["properties"].get("status") else { continue };
        let kind = crd["spec"]["names"]["kind"].as_str().unwrap_or_default();
        let _ = write!(text, "\n## {kind}\n\n| field | type | meaning |\n|---|---|---|\n");
        rows(&mut text, "", status);
    }
    text
}

fn rows(text: &mut String, prefix: &str, schema: &Value) {
    let required: Vec<_> = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{prefix}{name}");
        let is_list = field["type"] == "array";
        let inner = if is_list { &field["items"] } else { field };
        let must = if required.contains(&name.as_str()) { ", required" } else { "" };
        let default =
            if field["default"].is_null() { String::new() } else { format!(", default `{}`", field["default"]) };
        let _ =
            writeln!(text, "| `{path}` | {}{must}{default} | {} |", kind_of(field), words(&field["description"]));
        // Selectors are documented by Kubernetes.
        if name != "selector" {
            rows(text, &format!("{path}{}.", if is_list { "[]" } else { "" }), inner);
        }
    }
}

fn kind_of(field: &Value) -> String {
    if let Some(values) = field["enum"].as_array() {
        let values: Vec<_> = values.iter().filter_map(Value::as_str).map(|value| format!("`{value}`")).collect();
        return values.join(" ");
    }
    match field["type"].as_str() {
        Some("array") => format!("list of {}", kind_of(&field["items"])),
        Some(kind) => kind.to_owned(),
        None if field["x-kubernetes-int-or-string"] == true => "integer or string".to_owned(),
        None => "object".to_owned(),
    }
}

fn words(description: &Value) -> String {
    description.as_str().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|")
}

/// Argo CD runs these scripts in Lua 5.1.
#[test]
#[ignore = "needs lua5.1"]
fn argo_cd_shows_the_health_of_resources() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/argocd/argocd-cm.yaml");
    let map: Value = serde_yaml::from_str(&fs::read_to_string(path).expect("the ConfigMap")).expect("YAML");
    let health = |kind: &str, object: &str| {
        let script = map["data"][format!("resource.customizations.health.mainstay.dev_{kind}")].as_str();
        let script = format!(
            "local obj = {object}\nlocal function of() {}\nend\nlocal health = of()\nio.write(health.status, ': ', health.message)",
            script.expect("a script")
        );
        let run = Command::new("lua5.1").args(["-e", &script]).output().expect("lua5.1");
        assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
        String::from_utf8(run.stdout).expect("text")
    };
    let object = |generation: u32, ready: &str, paused: &str| {
        format!(
            "{{metadata = {{generation = 2}}, status = {{observedGeneration = {generation}, conditions = {{\
             {{type = 'Ready', status = '{ready}', message = 'why'}}, {{type = 'Paused', status = '{paused}', message = 'release'}}}}}}}}"
        )
    };
    for kind in ["NodeHealthPolicy", "Network", "FailoverGroup"] {
        assert_eq!(health(kind, &object(2, "True", "False")), "Healthy: why");
        assert_eq!(health(kind, &object(2, "False", "True")), "Degraded: why");
        assert_eq!(health(kind, &object(2, "True", "True")), "Healthy: release");
        assert!(health(kind, &object(1, "True", "False")).starts_with("Progressing: "));
        assert!(health(kind, "{metadata = {generation = 1}}").starts_with("Progressing: "));
    }
}
