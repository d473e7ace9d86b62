//! Renders the chart with `$HELM`, or with `helm` from the PATH.

use std::{
    env,
    io::Write,
    path::Path,
    process::{Command, Stdio},
};

use serde::Deserialize;
use serde_json::{Value, json};

pub const NAMESPACE: &str = "mainstay-system";

/// The manifests of a release, with an image; or the error of `helm template`.
pub fn template(release: &str, namespace: &str, values: &Value) -> Result<Vec<Value>, String> {
    let mut values = values.clone();
    let repository = &mut values["image"]["repository"];
    if repository.is_null() {
        *repository = json!("registry.example.org/mainstay");
    }
    render(release, namespace, &values, &[])
}

/// The same with exactly these values, and with `more` arguments.
pub fn render(release: &str, namespace: &str, values: &Value, more: &[&str]) -> Result<Vec<Value>, String> {
    render_chart(&crate::repository("charts/mainstay"), release, namespace, values, more)
}

/// The same for the chart in another folder.
pub fn render_chart(
    chart: &Path,
    release: &str,
    namespace: &str,
    values: &Value,
    more: &[&str],
) -> Result<Vec<Value>, String> {
    let helm = env::var("HELM").unwrap_or_else(|_| "helm".into());
    let chart = chart.to_str().expect("a path in UTF-8");
    let mut child = Command::new(&helm)
        .args(["template", release, chart, "--namespace", namespace, "--kube-version", "1.33.0", "--values", "-"])
        .args(more)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap_or_else(|error| panic!("failed to start {helm}: {error}; name it in HELM"));
    let mut stdin = child.stdin.take().expect("stdin is piped");
    stdin.write_all(values.to_string().as_bytes()).expect("helm reads its values");
    drop(stdin);
    let output = child.wait_with_output().expect("helm ends");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    Ok(documents(&String::from_utf8(output.stdout).expect("helm writes UTF-8")))
}

/// The manifests of a release named `mainstay` with these values.
pub fn manifests(values: &Value) -> Vec<Value> {
    template("mainstay", NAMESPACE, values).unwrap_or_else(|error| panic!("{values}: {error}"))
}

/// Values for tests that apply to every installation.
pub fn profiles() -> [(&'static str, Value); 3] {
    [
        ("default", json!({})),
        ("namespaced", json!({"namespaces": ["cosmos", "osmosis"]})),
        ("everything", everything()),
    ]
}

/// The values that grant every repair.
pub fn repair_values() -> Value {
    let snapshots = json!({"enabled": true, "claimPrefixes": ["data-full-"], "max": "2Ti"});
    json!({"logs": {"enabled": true}, "grow": {"enabled": true, "max": "1Ti"}, "memory": {"enabled": true, "max": "64Gi"},
        "upgrade": {"enabled": true, "images": ["gaia:v2", "registry.example.org/osmosis:*"]},
        "move": {"enabled": true}, "resync": {"enabled": true, "snapshots": snapshots}})
}

/// Those that grant Jobs and a standby, within bounds.
pub fn workload_values() -> Value {
    json!({"jobs": {"enabled": true, "serviceAccounts": ["default/*"], "images": ["handover"]},
        "standby": {"enabled": true, "workloads": ["default/hermes*"]}})
}

/// No value has its default.
fn everything() -> Value {
    let repairs = repair_values();
    json!({
        "logs": repairs["logs"],
        "grow": repairs["grow"],
        "memory": repairs["memory"],
        "move": repairs["move"],
        "resync": repairs["resync"],
        "upgrade": repairs["upgrade"],
        "namespaces": ["cosmos", NAMESPACE],
        "replicas": 3,
        "standby": workload_values()["standby"],
        "image": {"digest": format!("sha256:{}", "0".repeat(64))},
        "imagePullSecrets": [{"name": "registry"}],
        "config": {
            "concurrency": 4,
            "sinks": {
                "oncall": {"webhook": {
                    "url": "https://pager.example.org/hook",
                    "authorizationFile": "/etc/mainstay-credentials/oncall",
                }},
                "team": {"alertmanager": {"url": "http://alertmanager.monitoring:9093"}},
            },
            "heartbeat": {"every": "30s", "sinks": ["oncall"]},
        },
        "extraVolumes": [{"name": "credentials", "secret": {"secretName": "mainstay-credentials"}}],
        "extraVolumeMounts": [
            {"name": "credentials", "mountPath": "/etc/mainstay-credentials", "readOnly": true},
        ],
        "extraEnv": [{"name": "RUST_LOG", "value": "debug"}],
        "podLabels": {"team": "nodes", "app.kubernetes.io/component": "stolen"},
        "podAnnotations": {"example.org/note": "x"},
        "priorityClassName": "system-cluster-critical",
        "nodeSelector": {"kubernetes.io/os": "linux"},
        "tolerations": [{"key": "dedicated", "operator": "Exists"}],
        "affinity": {"nodeAffinity": {}},
        "networkPolicy": {"allowFrom": [{"podSelector": {"matchLabels": {"app": "prometheus"}}}],
            "egressPorts": [443, 26657], "extraEgress": [{"ports": [{"protocol": "TCP", "port": 9093}]}]},
        "prometheusRule": {"enabled": true, "labels": {"release": "prometheus"}, "runbooks": "https://example.org/alerts"},
        "grafana": {"enabled": true, "labels": {"grafana_dashboard": "2"}, "annotations": {"grafana_folder": "Chains"}},
        "dashboard": {"enabled": true, "allowFrom": [{"podSelector": {"matchLabels": {"app": "proxy"}}}]},
        "serviceMonitor": {"enabled": true, "labels": {"release": "prometheus"}},
        "flowSchema": {"enabled": true},
        "rotation": {"readinessGate": true},
        "failover": {"enabled": true},
    })
}

/// The documents of a YAML stream.
pub fn documents(yaml: &str) -> Vec<Value> {
    serde_yaml::Deserializer::from_str(yaml)
        .map(|document| Value::deserialize(document).expect("valid YAML"))
        .filter(|document| !document.is_null())
        .collect()
}
