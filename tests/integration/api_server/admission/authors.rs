//! Which requests, sinks and references the author of an object may choose, at a real API server.

use kube::Client;
use mainstay_core::client::list_clients;
use mainstay_test_support::requests::{JSON, create, path_of};
use serde_json::{Value, json};

use super::own_token::check;
use crate::api_server::fixtures::{
    control_plane::RESTRICTED_TOKEN,
    installation::{grant_to_all, install_admission_policies, install_definitions},
    manifests::{merge, network},
    server::ApiServer,
};

const POLICIES: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/nodehealthpolicies";
const MERGE: &str = "application/merge-patch+json";

fn policy(fields: &Value) -> Value {
    let mut spec = json!({"network": "hub", "role": "FullNode", "mode": "Observe", "selector": {"matchLabels": {"app": "a"}}});
    merge(&mut spec, fields);
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "new", "namespace": "default"}, "spec": spec})
}

/// Stores a policy with these fields before the admission policy exists. Returns an author, and the path of that policy.
async fn install(values: &Value, name: &str, stored: &Value) -> (ApiServer, Client, String) {
    let server = ApiServer::real().await;
    install_definitions(&server.client).await;
    let mut stored = policy(stored);
    stored["metadata"]["name"] = json!("stored");
    let path = path_of(&create(&server.client, &stored).await);
    install_admission_policies(&server, values, &[name]).await;
    let resources = ["nodehealthpolicies", "noderemediations", "failovergroups"];
    let rules = json!([{"apiGroups": ["mainstay.dev"], "resources": resources, "verbs": ["create", "patch"]}]);
    grant_to_all(&server.client, "author", rules).await;
    let author = server.client_with_token(RESTRICTED_TOKEN);
    (server, author, path)
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn own_requests_need_the_right_to_send_them_in_every_mode() {
    let signals = json!([{"signal": "head", "pointer": "/result"}]);
    let ask = |request| json!({"telemetry": [{"name": "a", "httpJson": request, "signals": signals}]});
    let own = [
        ask(json!({"port": 8545, "path": "/", "method": "debug_setHead"})),
        ask(json!({"port": 26657, "path": "/unsafe_flush_mempool"})),
        json!({"telemetry": [{"name": "a", "scrape": {"path": "/unsafe_flush_mempool"}}]}),
        json!({"telemetry": [{"name": "a", "execution": {"path": "/quitquitquit"}}]}),
        json!({"client": {"name": "own", "port": 1, "requests": [{"method": "stop", "signals": signals}]}}),
        json!({"client": {"name": "geth", "metricsPath": "/unsafe_flush_mempool"}}),
    ];
    let (server, author, stored) = install(&json!({}), "-requests", &own[0]).await;
    check(&author, "POST", JSON, &own.each_ref().map(|fields| (POLICIES, policy(fields), "pods/proxy"))).await;
    let mut usual = vec![
        json!({}),
        json!({"client": {"name": "geth"}, "telemetry": [{"name": "a", "cometbft": {"port": "rpc"}}]}),
    ];
    let paths = list_clients().iter().flat_map(|client| [&client.spec.api_path, &client.spec.metrics_path]);
    usual.extend(
        paths
            .filter(|path| !path.is_empty())
            .map(|path| json!({"telemetry": [{"name": "a", "scrape": {"path": path}}]})),
    );
    check(&author, "POST", JSON, &usual.iter().map(|fields| (POLICIES, policy(fields), "")).collect::<Vec<_>>())
        .await;
    let edits = [
        (stored.as_str(), json!({"spec": {"selector": {"matchLabels": {"app": "b"}}}}), "pods/proxy"),
        (&stored, json!({"spec": {"mode": "DryRun"}}), ""),
    ];
    check(&author, "PATCH", MERGE, &edits).await;
    let rules = json!([{"apiGroups": [""], "resources": ["pods/proxy"], "verbs": ["create"]}]);
    grant_to_all(&server.client, "proxy", rules).await;
    check(&author, "POST", JSON, &own.each_ref().map(|fields| (POLICIES, policy(fields), ""))).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn only_default_sinks_are_open_to_every_author() {
    let chat = json!({"slack": {"urlFile": "/a"}});
    let sinks = json!({"all": chat, "night": chat, "board": chat, "team": {"slack": chat["slack"], "namespaces": ["default"]}});
    let values = json!({"config": {"sinks": sinks, "defaultSinks": ["all"]}});
    let (server, author, stored) = install(&values, "-sinks", &json!({"notify": ["night"]})).await;
    let (notify, refused) = (|sinks| policy(&json!({"notify": sinks})), "the sink night is not open");
    let object = |kind: &str, spec| json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": kind, "metadata": {"name": "a"}, "spec": spec});
    let page = json!({"network": "hub", "attempt": 1, "requestedBy": "a", "policy": {"name": "a", "uid": "1", "generation": 1},
        "target": {"slot": "a", "pod": "a", "uid": "1"}, "action": {"page": {"sinks": ["night"]}}});
    let group = json!({"network": "hub", "identity": "a", "handover": {"gate": {}}, "notify": ["night"],
        "members": [{"name": "a", "statefulSet": "a"}, {"name": "b", "statefulSet": "b"}]});
    let [remediations, groups] =
        ["noderemediations", "failovergroups"].map(|of| POLICIES.replace("nodehealthpolicies", of));
    let cases = [
        (POLICIES, notify(json!(["all", "night"])), refused),
        (&remediations, object("NodeRemediation", page), refused),
        (&groups, object("FailoverGroup", group), refused),
        (POLICIES, notify(json!(["all", "team"])), ""),
        (POLICIES, policy(&json!({})), ""),
    ];
    check(&author, "POST", JSON, &cases).await;
    check(&server.client, "POST", JSON, &cases.map(|(path, object, _)| (path, object, ""))).await;
    let edits = [
        (stored.as_str(), json!({"spec": {"notify": ["night", "board"]}}), "the sink board is not open"),
        (&stored, json!({"spec": {"notify": ["night", "all"]}}), ""),
    ];
    check(&author, "PATCH", MERGE, &edits).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn address_with_a_key_gets_into_no_network_and_a_stored_one_stays() {
    let server = ApiServer::real().await;
    install_definitions(&server.client).await;
    let keyed = |version: u8| format!("https://rpc.example.org/v{version}/Xq7vT2mK9pLw4RzB8nYc");
    let (mut stored, old) = (network(), json!({"name": "old", "url": keyed(1)}));
    stored["spec"]["references"] = json!([old]);
    let path = path_of(&create(&server.client, &stored).await);
    install_admission_policies(&server, &json!({"namespaces": ["default"]}), &["-references"]).await;
    let add = |new: Value, words| (path.as_str(), json!({"spec": {"references": [old, new]}}), words);
    let cases = [
        add(json!({"name": "new", "url": keyed(2)}), "seems to contain a key"),
        add(json!({"name": "new", "url": "https://a.example.org", "rest": keyed(2)}), "seems to contain a key"),
        add(json!({"name": "new", "url": "https://a.example.org/cosmoshub-4/rpc"}), ""),
    ];
    check(&server.client, "PATCH", MERGE, &cases).await;
    stored["metadata"]["name"] = json!("new");
    let networks = "/apis/mainstay.dev/v1alpha1/networks";
    check(
        &server.client,
        "POST",
        JSON,
        &[
            (networks, stored, "seems to contain a key"),
            (
                networks,
                json!({"apiVersion": "mainstay.dev/v1alpha1",
        "kind": "Network", "metadata": {"name": "plain"}, "spec": network()["spec"]}),
                "",
            ),
        ],
    )
    .await;
}
