//! The custom resource definitions: their files, their rules, and their installation.

use std::{collections::BTreeSet, fs, path::Path};

use kube::{
    Api,
    api::{DynamicObject, Patch, PatchParams},
    client::Body,
    core::{ApiResource, GroupVersionKind},
};
use mainstay_core::policy::preset;
use mainstay_resources::{Family, crds, policy::Role};
use mainstay_test_support::requests::{JSON, collection, condition, path_of};

use crate::api_server::fixtures::{installation::wait_until_established, server::ApiServer};

#[test]
fn files_match_the_output_of_mainstay_crds() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("crds");
    let mut names = BTreeSet::new();
    for crd in crds::all() {
        let name = crds::file_name(&crd);
        let file = fs::read_to_string(directory.join(&name)).unwrap_or_default();
        assert!(file == crds::to_yaml(&crd).unwrap(), "{name} is stale: run `mainstay crds --out crds`");
        names.insert(name);
    }
    let found = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert_eq!(found.collect::<BTreeSet<_>>(), names, "crds/ has other files than `mainstay crds` writes");
}

/// Two rules that the API server enforces repeat values of the presets.
#[test]
fn validation_rules_agree_with_the_presets() {
    let text = serde_json::to_string(&crds::all()).unwrap();
    for role in [Role::FullNode, Role::Sentry, Role::Validator] {
        let preset = preset(Family::CometBFT, role);
        for (rule, _) in &preset.rules {
            assert!(text.contains(&format!("'{}'", rule.name)), "{}", rule.name);
        }
        let source = &preset.sources[0];
        assert_eq!((source.name.as_str(), source.every, source.timeout), ("rpc", 5_000, 2_000));
        assert_eq!(preset.limits.evidence_max_age, 30_000);
    }
}

/// Teams write policies, so a policy cannot name a secret, a host, another namespace or a file.
#[test]
fn policy_cannot_name_anything_outside_its_namespace() {
    fn names(schema: &serde_json::Value, found: &mut BTreeSet<String>) {
        if let Some(properties) = schema["properties"].as_object() {
            found.extend(properties.keys().cloned());
        }
        match schema {
            serde_json::Value::Object(map) => map.values().for_each(|value| names(value, found)),
            serde_json::Value::Array(list) => list.iter().for_each(|value| names(value, found)),
            _ => {}
        }
    }
    let crd = crds::all().into_iter().find(|crd| crd["spec"]["names"]["kind"] == "NodeHealthPolicy").unwrap();
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    let mut found = BTreeSet::new();
    names(&schema["properties"]["spec"], &mut found);
    assert!(found.contains("selector") && found.contains("port"), "{found:?}");
    let forbidden = ["secret", "host", "url", "namespace", "file", "token", "password", "env"];
    let wrong: Vec<_> =
        found.iter().filter(|name| forbidden.iter().any(|word| name.to_lowercase().contains(word))).collect();
    assert_eq!(wrong, Vec::<&String>::new());
}

#[tokio::test]
async fn definitions_are_applied_without_warnings_and_again_without_a_change() {
    let server = ApiServer::start().await;
    let kind = GroupVersionKind::gvk("apiextensions.k8s.io", "v1", "CustomResourceDefinition");
    let api: Api<DynamicObject> = Api::all_with(server.client.clone(), &ApiResource::from_gvk(&kind));
    let apply = PatchParams::apply("mainstay-test").force();
    for crd in crds::all() {
        let name = crd["metadata"]["name"].as_str().unwrap();
        // Warnings are about unknown formats, for example.
        let request = http::Request::post(format!("{}?dryRun=All&fieldValidation=Strict", collection(&crd)));
        let request = request.header("content-type", JSON).body(Body::from(crd.to_string().into_bytes()));
        let answer = server.client.send(request.unwrap()).await.unwrap();
        assert!(answer.status().is_success(), "{name}: {}", answer.status());
        assert_eq!(answer.headers().get("warning"), None, "{name}");

        let first = api.patch(name, &apply, &Patch::Apply(&crd)).await.unwrap();
        let established = wait_until_established(&server.client, &path_of(&crd)).await;
        assert!(!condition(&established, "NonStructuralSchema").starts_with("True"), "{name}");
        let second = api.patch(name, &apply, &Patch::Apply(&crd)).await.unwrap();
        assert_eq!(second.metadata.generation, first.metadata.generation, "{name}");
        assert_eq!(
            second.metadata.resource_version.as_deref(),
            established["metadata"]["resourceVersion"].as_str(),
            "{name}"
        );
    }
}
