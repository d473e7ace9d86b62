//! Where credentials go, whatever policies and Networks ask for.

#![allow(clippy::unwrap_used)]

use std::{
    collections::BTreeSet,
    fs,
    sync::{Arc, Mutex},
};

use axum::{Router, response::Redirect};
use http::{StatusCode, Uri};
use mainstay_test_support::fleet::stateful_set;
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::time::sleep;

use super::scenario::{MINUTE, Scenario, policy_with, text};

const KEY: &str = "Xq7vT2mK9pLw4RzB8nYc";
const NETWORK: &str = "/apis/mainstay.dev/v1alpha1/networks/cosmos";

/// Each request as its host, and the rest of it.
type Requests = Arc<Mutex<BTreeSet<(String, String)>>>;

/// `credential`: its fields, with `FILE` for a file that has `secret`.
fn start(scenario: &mut Scenario, credential: &str, secret: &str) -> (Requests, NamedTempFile) {
    let (requests, file) = (Requests::default(), NamedTempFile::new().unwrap());
    fs::write(&file, format!("{secret}\r\n")).unwrap();
    let (config, seen) = (format!("credentials: {{test: {{{credential}}}}}"), Arc::clone(&requests));
    scenario.start_configured_operator(&config.replace("FILE", file.path().to_str().unwrap())).intercept(
        move |request| {
            let whole = format!(
                "{} {:?} {}",
                request.uri(),
                request.headers().get("authorization").map(|value| value.to_str()),
                String::from_utf8_lossy(request.body())
            );
            seen.lock().unwrap().insert((request.uri().host().unwrap_or_default().into(), whole));
            None
        },
    );
    (requests, file)
}

fn list_hosts(requests: &Requests, words: &[&str]) -> BTreeSet<String> {
    requests
        .lock()
        .unwrap()
        .iter()
        .filter(|(_, whole)| words.iter().all(|word| whole.contains(word)))
        .map(|(host, _)| host.clone())
        .collect()
}

fn ask(name: &str, request: &Value) -> Value {
    json!({"name": name, "httpJson": request, "signals": [{"signal": format!("custom/{name}"), "pointer": "/result"}]})
}

#[tokio::test(start_paused = true)]
async fn credential_reaches_no_pod_of_another_namespace_and_serves_no_other_method() {
    let mut scenario = Scenario::empty();
    scenario.patch(NETWORK, &json!({"spec": {"allowedNamespaces": ["chain", "other"]}})).await;
    scenario.fleet.create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "other"}}));
    let sources = json!({"telemetry": [
        ask("height", &json!({"port": 26657, "path": "/", "method": "getblockcount"})),
        ask("payment", &json!({"port": 26657, "path": "/", "method": "getbalance"})),
        ask("path", &json!({"port": 26657, "path": "/wallet"})),
    ]});
    for namespace in ["chain", "other"] {
        for mut object in [stateful_set(namespace, 1), policy_with(namespace, "FullNode", &sources)] {
            object["metadata"]["namespace"] = json!(namespace);
            scenario.fleet.create(object);
        }
    }
    let (requests, _file) = start(
        &mut scenario,
        "namespaces: [chain], port: '26657', bearerTokenFile: FILE, methods: [getblockcount]",
        KEY,
    );
    sleep(MINUTE).await;

    let own = BTreeSet::from([text(&scenario.pod("chain-0")["status"]["podIP"]).to_owned()]);
    assert_eq!(list_hosts(&requests, &[KEY]), own);
    for (asked, with_key) in [("getblockcount", 1), ("getbalance", 0), ("/wallet", 0), ("/status", 0)] {
        assert_eq!(list_hosts(&requests, &[":26657", asked]).len(), 2, "{asked}");
        assert_eq!(list_hosts(&requests, &[asked, KEY]).len(), with_key, "{asked}");
    }

    // The address passes to the other pod before the first is known to be gone.
    scenario
        .patch(
            "/api/v1/namespaces/other/pods/other-0/status",
            &json!({"status": {"podIP": own.first(), "podIPs": null}}),
        )
        .await;
    sleep(MINUTE / 6).await;
    requests.lock().unwrap().clear();
    sleep(MINUTE).await;
    assert_eq!((list_hosts(&requests, &[":26657"]), list_hosts(&requests, &[KEY]).len()), (own, 0));
}

#[tokio::test(start_paused = true)]
async fn key_in_an_address_goes_only_to_its_provider_and_may_be_rotated() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(1, &json!({}));
    let urls = [
        "http://provider.test/v2",
        "http://provider.test.other.test/v2",
        "http://provider.test/v22",
        "http://provider.test:81/v2",
    ];
    let references: Vec<_> =
        urls.iter().zip(1..).map(|(url, number)| json!({"name": format!("r{number}"), "url": url})).collect();
    scenario.patch(NETWORK, &json!({"spec": {"references": references}})).await;
    scenario.fleet.cluster.serve(
        "provider.test",
        Router::new().fallback(async |uri: Uri| (StatusCode::UNAUTHORIZED, format!("no plan for {}", uri.path()))),
    );
    let (requests, file) = start(
        &mut scenario,
        "url: 'http://provider.test/v2', urlFile: FILE",
        &format!("http://provider.test/v2/{KEY}"),
    );
    sleep(2 * MINUTE).await;
    let problem = scenario.get("networks", "cosmos")["status"]["references"][0]["problem"].to_string();
    assert!(problem.contains("/v2/***/status"), "{problem}");
    assert!(!scenario.read_page("/networks/cosmos").await.to_string().contains(KEY));

    fs::write(&file, format!("http://provider.test/v2?key={KEY}")).unwrap();
    scenario.fleet.cluster.serve(
        "provider.test",
        Router::new().fallback(async || Redirect::temporary(&format!("http://elsewhere.test/{KEY}"))),
    );
    sleep(5 * MINUTE).await;
    // The requests include all that Mainstay writes to the API server, and sends to its sink.
    let all = requests.lock().unwrap().clone();
    let with_key: Vec<_> = all
        .iter()
        .filter(|(_, whole)| whole.contains(KEY))
        .filter_map(|(_, whole)| whole.split(' ').next())
        .collect();
    assert_eq!(
        with_key,
        [format!("http://provider.test/v2/{KEY}/status"), format!("http://provider.test/v2/status?key={KEY}")]
    );
}
