//! Alerts, boards and the dashboard.

use std::fs;

use mainstay_test_support::chart::{NAMESPACE, manifests, template};
use serde_json::{Value, json};

use super::{
    CHART,
    objects::{named, one},
};

/// With a Prometheus that may read the metrics.
fn monitored(mut values: Value) -> Vec<Value> {
    values["networkPolicy"]["allowFrom"] = json!([{"podSelector": {}}]);
    manifests(&values)
}

#[test]
#[ignore = "needs helm"]
fn every_alert_has_a_runbook() {
    let values = json!({"prometheusRule": {"enabled": true, "runbooks": "https://example.org/alerts/", "labels": {"release": "x"}}});
    let all = monitored(values);
    let rule = one(&all, "PrometheusRule");
    assert_eq!(rule["metadata"]["labels"]["release"], "x");
    let rules = rule["spec"]["groups"][0]["rules"].as_array().unwrap();
    assert!(rules.len() > 20);
    let folder = format!("{CHART}/../../docs/alerts");
    for rule in rules {
        let name = rule["alert"].as_str().unwrap();
        assert_eq!(rule["annotations"]["runbook_url"], format!("https://example.org/alerts/{name}.md"));
        let page =
            fs::read_to_string(format!("{folder}/{name}.md")).unwrap_or_else(|error| panic!("{name}: {error}"));
        for part in ["## Meaning", "## Impact", "## Diagnosis", "## Repair", rule["expr"].as_str().unwrap()] {
            assert!(page.contains(part), "{name}: {part}");
        }
        assert!(["critical", "warning", "info"].contains(&rule["labels"]["severity"].as_str().unwrap()), "{name}");
    }
    let pages = fs::read_dir(folder).unwrap().count();
    assert_eq!(pages, rules.len() + 1, "each alert and the index");
}

#[test]
#[ignore = "needs helm"]
fn boards_are_found_by_the_sidecar_of_grafana() {
    let all = manifests(&json!({"grafana": {"enabled": true, "annotations": {"grafana_folder": "Chains"}}}));
    for name in ["networks", "validators", "incidents", "operator"] {
        let map = named(&all, "ConfigMap", &format!("mainstay-{name}"));
        assert_eq!(map["metadata"]["labels"]["grafana_dashboard"], "1");
        assert_eq!(map["metadata"]["annotations"]["grafana_folder"], "Chains");
        let board: Value = serde_json::from_str(map["data"][format!("{name}.json")].as_str().unwrap()).unwrap();
        assert!(board["panels"].as_array().unwrap().len() >= 10, "{name}");
    }
}

#[test]
#[ignore = "needs helm"]
fn dashboard_is_reachable_only_for_named_pods() {
    let refused =
        template("mainstay", NAMESPACE, &json!({"dashboard": {"enabled": true}})).expect_err("nobody is allowed");
    assert!(refused.contains("dashboard.allowFrom"), "{refused}");
    let ingress = json!({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "ingress-nginx"}}});
    let all = manifests(&json!({"dashboard": {"enabled": true, "allowFrom": [ingress]}}));
    let rules = &one(&all, "NetworkPolicy")["spec"]["ingress"];
    assert_eq!(rules[1], json!({"from": [ingress], "ports": [{"protocol": "TCP", "port": "dashboard"}]}));
    let container = &one(&all, "Deployment")["spec"]["template"]["spec"]["containers"][0];
    assert!(container["args"].as_array().unwrap().ends_with(&[json!("--dashboard"), json!(":8081")]));
    let mut values = json!({"dashboard": {"enabled": true}, "networkPolicy": {"enabled": false}});
    assert!(template("mainstay", NAMESPACE, &values).unwrap_err().contains("dashboard.allowFrom"));
    values["dashboard"]["allowFrom"] = json!([ingress]);
    let alone = &one(&manifests(&values), "NetworkPolicy")["spec"];
    assert_eq!((&alone["policyTypes"], &alone["ingress"][1]), (&json!(["Ingress"]), &rules[1]));
    let plain = manifests(&json!({}));
    assert!(!plain.iter().any(|object| object.to_string().contains("8081")), "off by default");
}

#[test]
#[ignore = "needs helm"]
fn alert_has_no_link_without_an_address_of_the_runbooks() {
    let rules = one(&monitored(json!({"prometheusRule": {"enabled": true}})), "PrometheusRule").to_string();
    assert!(!rules.contains("runbook_url") && rules.contains(r#""runbook":"docs/alerts/MainstayDown.md""#));
}
