//! No key gets into the `ConfigMap` of the configuration.

use mainstay_test_support::chart::{NAMESPACE, manifests, template};
use serde_json::json;

const KEY: &str = "Xq7vT2mK9pLw4RzB8nYc";

#[test]
#[ignore = "needs helm"]
fn address_or_header_with_a_key_is_refused_and_not_repeated() {
    let sink = |fields| json!({"sinks": {"a": fields}});
    let webhook = |url: String| (sink(json!({"webhook": {"url": url}})), "urlFile");
    let (path, login) = (format!("https://a.example.org/{KEY}"), format!("http://user:{KEY}@proxy:3128"));
    for (config, words) in [
        webhook(path.clone()),
        webhook(login.clone()),
        webhook(format!("https://{KEY}.example.org")),
        webhook("https://a.example.org/hook?team=a&apiKey=short".into()),
        webhook("https://a.example.org/11111111-2222-4333-8444-555555555555".into()),
        (sink(json!({"webhook": {"urlFile": "/a", "headers": {"X-Api-Key": KEY}}})), "headerFiles"),
        (sink(json!({"alertmanager": {"urls": ["http://a", path]}})), "sinks.a.alertmanager.url"),
        (sink(json!({"telegram": {"tokenFile": "/a", "chat": 1, "url": path}})), "tokenFile"),
        (sink(json!({"pagerduty": {"routingKeyFile": "/a", "url": path}})), "routingKeyFile"),
        (sink(json!({"slack": {"urlFile": "/a"}, "proxyUrl": login})), "sinks.a.proxyUrl"),
        (json!({"prometheus": {"url": login}}), "prometheus.url"),
        (json!({"credentials": {"a": {"url": path, "urlFile": "/a"}}}), "credentials.a.url"),
        (json!({"referenceProxyUrl": login}), "referenceProxyUrl"),
        (json!({"dashboardUrl": login}), "dashboardUrl"),
    ] {
        let refusal = template("mainstay", NAMESPACE, &json!({"config": config})).expect_err(words);
        assert!(refusal.contains("a key") && refusal.contains(words) && !refusal.contains(KEY), "{refusal}");
    }
}

#[test]
#[ignore = "needs helm"]
fn addresses_without_keys_are_accepted() {
    manifests(&json!({"config": {
        "sinks": {
            "a": {"webhook": {"url": "http://alert-bridge.monitoring.svc:8080/api/v1/notifyTheNightTeamNow?team=nodes"}},
            "b": {"alertmanager": {"url": "http://a1b2c3d4e5f6a7b8c9d0-1.elb.example.org", "headers": {"X-Scope-OrgID": "a"}}},
        },
        "prometheus": {"url": "http://proxy/tenants/11111111-2222-4333-8444-555555555555", "headerFiles": {"X-Api-Key": "/a"}},
    }}));
}
