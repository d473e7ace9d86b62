//! The rules find what breaks them, however it is written.

use super::{rules, source::Source};

const CONTROLLER: &str = "operator/controller/mod.rs";

fn source(path: &str, text: &str) -> Source {
    Source::parse(&[(path, text)])
}

#[test]
fn every_kind_of_write_is_found() {
    for call in [
        "api.patch_metadata(name, &params, &patch)",
        "api.patch_subresource(name, status, &params, &patch)",
        "api.create_subresource(eviction, name, &params, body)",
        "client.request(request)",
        "api.create(&params, &object)",
        "tokio::join!(api.delete(name, &params), other)",
    ] {
        let text = format!("use kube::Api; fn a() {{ {call}; }}");
        assert_eq!(rules::writes(&source(CONTROLLER, &text)).len(), 1, "{call}");
    }
    let text = source(CONTROLLER, "use kube::Api; fn a() { text.replace(one, other); }");
    assert_eq!(rules::writes(&text), [""; 0]);
}

#[test]
fn a_live_read_outside_of_cluster_is_found() {
    for text in ["use kube::{Api, Client};", "fn a() { kube::api::Api::all(client).get(name); }"] {
        assert_eq!(rules::reads(&source(CONTROLLER, text)).len(), 1, "{text}");
        assert_eq!(rules::reads(&source("operator/cluster/read.rs", text)), [""; 0]);
    }
}

#[test]
fn a_kind_of_kubernetes_is_found_in_a_group() {
    for text in [
        "use k8s_openapi::api::{batch::v1::CronJob, core::v1::Pod};",
        "use k8s_openapi::{api::core::v1::Pod, apimachinery::pkg::apis::meta::v1::Time};",
        "fn a() { k8s_openapi::api::core::v1::Pod::default(); }",
    ] {
        assert!(!rules::kinds(&source(CONTROLLER, text)).is_empty(), "{text}");
    }
}

#[test]
fn decision_logic_that_waits_or_reads_is_found() {
    for text in
        ["use std::{fs, io};", "async fn a() {}", "use std::collections::{BTreeMap, HashMap};", "fn a(b: f64) {}"]
    {
        for path in ["core/plan/mod.rs", "signing/decide.rs", "analysis/simulation/run.rs", "signer/answer.rs"] {
            assert_eq!(rules::impurities(&source(path, text)).len(), 1, "{path}: {text}");
            let test = format!("#[cfg(test)] mod tests {{ {text} }}");
            assert_eq!(rules::impurities(&source(path, &test)), [""; 0]);
        }
    }
}

#[test]
fn command_that_makes_its_own_client_is_found() {
    for text in ["fn a() { kube::Client::try_default(); }", "fn a() { Client::try_from(config); }"] {
        assert_eq!(rules::clients(&source("cli/status.rs", text)).len(), 1, "{text}");
        assert_eq!(rules::clients(&source("cli/api_server.rs", text)), [""; 0]);
    }
}
