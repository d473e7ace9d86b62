//! The recipes that install the chart.

use std::fs;

use mainstay_operator::config::Config;
use mainstay_test_support::{
    chart::{documents, manifests},
    repository,
};
use serde_json::Value;

use super::objects::{named, one, text};

fn recipe(file: &str) -> Vec<Value> {
    documents(&fs::read_to_string(repository(&format!("examples/recipes/{file}"))).expect("a recipe"))
}

#[test]
#[ignore = "needs helm"]
fn recipe_for_prometheus_has_its_labels_and_a_valid_configuration() {
    let all = manifests(&recipe("kube-prometheus-stack/values.yaml")[0]);
    for kind in ["ServiceMonitor", "PrometheusRule"] {
        assert_eq!(one(&all, kind)["metadata"]["labels"]["release"], "kube-prometheus-stack", "{kind}");
    }
    let config = text(&named(&all, "ConfigMap", "mainstay-config")["data"]["config.yaml"]);
    Config::parse("config.yaml".as_ref(), &config).unwrap_or_else(|error| panic!("{error}"));
}

#[test]
#[ignore = "needs helm"]
fn recipe_for_argo_cd_renders() {
    let application = named(&recipe("argocd/application.yaml"), "Application", "mainstay");
    let values = &application["spec"]["source"]["helm"]["valuesObject"];
    assert!(values.is_object(), "{application}");
    assert_eq!(one(&manifests(values), "Deployment")["metadata"]["name"], "mainstay");
}

/// The chart leaves a `ConfigMap` empty if it is written while Mainstay runs.
#[test]
#[ignore = "needs helm"]
fn recipe_for_flux_ignores_the_config_maps_that_change() {
    let release = one(&recipe("flux/release.yaml"), "HelmRelease");
    let all = manifests(&release["spec"]["values"]);
    let ignored = text(&release["spec"]["driftDetection"]["ignore"][0]["target"]["labelSelector"]);
    let empty: Vec<_> = all.iter().filter(|map| map["kind"] == "ConfigMap" && map["data"].is_null()).collect();
    assert_ne!(empty.len(), 0);
    for map in empty {
        let component = map["metadata"]["labels"]["app.kubernetes.io/component"].as_str().expect("a component");
        assert!(ignored.contains(component), "{component}: {ignored}");
    }
}
