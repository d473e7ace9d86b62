//! The table of valid and invalid objects, with `mainstay check` and at an API server.

use std::collections::BTreeSet;

use kube::{Client, core::Status};
use mainstay_manifests::check::{Report, Weight, check};
use mainstay_test_support::requests::collection;
use serde_json::Value;

use super::fixtures::manifests::{accepted, approval, ledger, network, policy, refused, remediation};
use crate::api_server::fixtures::{installation::install_definitions, server::ApiServer};

/// The report of `check` about one object.
fn check_object(object: &Value) -> Report {
    check(&[("object.yaml".into(), serde_yaml::to_string(object).unwrap())], None)
}

/// The fields with errors.
fn invalid_fields(report: &Report) -> BTreeSet<String> {
    let errors = report.findings.iter().filter(|finding| finding.weight == Weight::Error);
    errors.map(|finding| finding.path.clone()).collect()
}

#[test]
fn check_names_the_field_and_the_error_of_every_invalid_object() {
    for case in refused() {
        let report = check_object(&case.object);
        let named = report.findings.iter().any(|finding| {
            finding.weight == Weight::Error && finding.path == case.path && finding.message.contains(case.says)
        });
        assert!(named, "{}: wanted {}: {}, got:\n{report}", case.title, case.path, case.says);
        assert!(report.findings.iter().all(|finding| finding.line.is_some()), "{}:\n{report}", case.title);
        assert!(!report.to_string().contains("evaluation error"), "{}:\n{report}", case.title);
    }
}

#[test]
fn check_accepts_every_valid_object() {
    for (title, object) in accepted() {
        let report = check_object(&object);
        assert_eq!(report.errors(), 0, "{title}:\n{report}");
    }
}

#[tokio::test]
async fn api_server_agrees_with_check() {
    let server = ApiServer::start().await;
    let client = &server.client;
    install_definitions(client).await;
    valid_objects_are_accepted(client).await;
    invalid_objects_are_refused_as_by_check(client).await;
    stored_objects_are_listed_with_their_columns(client).await;
    remediation_is_immutable(client).await;
}

async fn valid_objects_are_accepted(client: &Client) {
    for (title, object) in accepted() {
        let (parts, answer) = post(client, &collection(&object), &object).await;
        assert!(parts.status.is_success(), "{title}: {answer}");
    }
}

async fn invalid_objects_are_refused_as_by_check(client: &Client) {
    let mut differences = Vec::new();
    for case in refused() {
        let (parts, answer) = post(client, &collection(&case.object), &case.object).await;
        if parts.status.is_success() {
            differences.push(format!("{}: accepted", case.title));
            continue;
        }
        let status: Status = serde_json::from_value(answer.clone()).unwrap();
        if !status.message.contains(case.says) || !status.message.contains(case.path) {
            differences
                .push(format!("{}: wanted {}: {}\n  got {}", case.title, case.path, case.says, status.message));
        }
        let causes = status.details.map_or_default(|details| details.causes);
        // Errors about unknown fields have no causes, and rules that were not evaluated have no field.
        let theirs: BTreeSet<_> =
            causes.into_iter().map(|cause| cause.field).filter(|field| field != "<nil>").collect();
        let ours = invalid_fields(&check_object(&case.object));
        if !theirs.is_empty() && theirs != ours {
            differences.push(format!("{}: check names {ours:?}, the API server {theirs:?}", case.title));
        }
    }
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
}

async fn stored_objects_are_listed_with_their_columns(client: &Client) {
    for object in [policy(), network(), remediation(), ledger(), approval()] {
        let path = collection(&object);
        let (parts, answer) = post_with_head(client, &path, &object).await;
        assert!(parts.status.is_success(), "{answer}");
        let request = http::Request::get(path).header("accept", "application/json;as=Table;v=v1;g=meta.k8s.io");
        let table: Value = client.request(request.body(Vec::new()).unwrap()).await.unwrap();
        let columns: Vec<_> =
            table["columnDefinitions"].as_array().unwrap().iter().map(|of| &of["name"]).collect();
        let cells = table["rows"][0]["cells"].as_array().unwrap();
        assert_eq!(cells.len(), columns.len());
        assert_eq!(cells[0], object["metadata"]["name"], "{columns:?} {cells:?}");
        assert!(cells[1].is_string(), "{columns:?} {cells:?}");
    }
}

async fn remediation_is_immutable(client: &Client) {
    let object = remediation();
    let path = format!("{}/{}", collection(&object), object["metadata"]["name"].as_str().unwrap());
    let request = http::Request::patch(path).header("content-type", "application/merge-patch+json");
    let body = br#"{"spec": {"attempt": 2}}"#.to_vec();
    let error = client.request::<Value>(request.body(body).unwrap()).await.unwrap_err();
    assert!(error.to_string().contains("write a new one instead of changing this"), "{error}");
}

/// A dry run, as strict as kubectl's.
async fn post(client: &Client, path: &str, object: &Value) -> (http::response::Parts, Value) {
    post_with_head(client, &format!("{path}?dryRun=All&fieldValidation=Strict"), object).await
}

async fn post_with_head(client: &Client, path: &str, object: &Value) -> (http::response::Parts, Value) {
    let request = http::Request::post(path).header("content-type", "application/json");
    let body = kube::client::Body::from(serde_json::to_vec(object).unwrap());
    let (parts, body) = client.send(request.body(body).unwrap()).await.unwrap().into_parts();
    let bytes = body.collect_bytes().await.unwrap();
    (parts, serde_json::from_slice(&bytes).unwrap())
}
