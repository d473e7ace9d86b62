//! The rules find what breaks them, however it is written.

use crate::architecture::{rules, source::Source};

fn source(files: &[(&'static str, &'static str)]) -> Source {
    let lib = [
        ("lib.rs", "mod api; mod core; mod cluster; mod controller; mod telemetry;"),
        ("core/mod.rs", "mod plan; mod signal;"),
    ];
    let others = [
        ("api/mod.rs", "pub struct Network;"),
        ("cluster/mod.rs", "pub mod clients; pub struct Outcome;"),
        ("cluster/clients.rs", "pub struct Clients;"),
        ("core/signal/mod.rs", "pub struct Mono;"),
        ("core/plan/mod.rs", "pub struct Facts;"),
        ("telemetry/mod.rs", "pub struct Client;"),
        ("controller/mod.rs", "pub struct Context;"),
    ];
    let unchanged = others.iter().filter(|(path, _)| !files.iter().any(|(other, _)| path == other));
    Source::parse(&lib.iter().chain(unchanged).chain(files).copied().collect::<Vec<_>>())
}

#[test]
fn an_upward_import_is_found_however_it_is_written() {
    for text in [
        "use crate::{api::Network, telemetry::Client};",
        "use crate::{\n    api::Network,\n    telemetry::{self, Client},\n};",
        "use super::super::telemetry as other;",
        "fn a() { let _ = crate::architecture::telemetry::Client; }",
        "fn a() { assert_eq!(1, crate::architecture::telemetry::Client.one()); }",
        "pub use crate::architecture::telemetry::Client;",
        "#[cfg(test)]\nmod first {}\nuse crate::architecture::telemetry::Client;",
        "#[cfg(test)]\nmod tests { use crate::architecture::telemetry::Client; }",
    ] {
        let broken = rules::imports(&source(&[("core/plan/mod.rs", text)]));
        assert!(broken.iter().any(|one| one.contains("core/plan may not import telemetry")), "{text}: {broken:?}");
    }
    assert_eq!(
        rules::imports(&source(&[("core/plan/mod.rs", "use crate::architecture::core::signal::Mono;")])),
        [""; 0]
    );
    // `make!` defines the name.
    let files = [
        ("core/signal/mod.rs", "make! { Signal }"),
        ("api/mod.rs", "use crate::architecture::core::signal::Signal;"),
    ];
    assert_eq!(rules::imports(&source(&files)).len(), 1);
}

#[test]
fn a_cycle_between_folders_is_found_through_reexports() {
    let files = [
        ("controller/mod.rs", "mod report; pub use report::Report; pub struct Context { report: Report }"),
        ("controller/context.rs", "use super::Report; pub struct Small(Report);"),
        ("controller/report/mod.rs", "mod page; use super::context::Small; pub struct Report;"),
        ("controller/report/page.rs", ""),
    ];
    let broken = rules::cycles(&source(&files));
    assert!(broken.iter().any(|one| one.contains("controller/context.rs")), "{broken:?}");
    assert_eq!(rules::cycles(&source(&files[..1])), [""; 0]);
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
        let files = [("lib.rs".to_owned(), "mod controller;".to_owned()), ("controller/mod.rs".to_owned(), text)];
        assert_eq!(rules::writes(&Source::parse(&files)).len(), 1, "{call}");
    }
    let text = source(&[("controller/mod.rs", "use kube::Api; fn a() { text.replace(one, other); }")]);
    assert_eq!(rules::writes(&text), [""; 0]);
}

#[test]
fn a_live_read_outside_of_cluster_is_found() {
    for text in ["use kube::{Api, Client};", "fn a() { kube::api::Api::all(client).get(name); }"] {
        assert_eq!(rules::reads(&source(&[("controller/mod.rs", text)])).len(), 1, "{text}");
        assert_eq!(rules::reads(&source(&[("cluster/clients.rs", text)])), [""; 0]);
    }
}

#[test]
fn a_kind_of_kubernetes_is_found_in_a_group() {
    for text in [
        "use k8s_openapi::api::{batch::v1::CronJob, core::v1::Pod};",
        "use k8s_openapi::{api::core::v1::Pod, apimachinery::pkg::apis::meta::v1::Time};",
        "fn a() { k8s_openapi::api::core::v1::Pod::default(); }",
    ] {
        assert!(!rules::kinds(&source(&[("controller/mod.rs", text)])).is_empty(), "{text}");
    }
}

#[test]
fn decision_logic_that_waits_or_reads_is_found() {
    for text in
        ["use std::{fs, io};", "async fn a() {}", "use std::collections::{BTreeMap, HashMap};", "fn a(b: f64) {}"]
    {
        assert_eq!(rules::impurities(&source(&[("core/plan/mod.rs", text)])).len(), 1, "{text}");
        let test = Box::leak(format!("#[cfg(test)] mod tests {{ {text} }}").into_boxed_str());
        assert_eq!(rules::impurities(&source(&[("core/plan/mod.rs", test)])), [""; 0]);
    }
}
