//! Requests with Mainstay's own token, under the roles and admission policies of the chart.

use kube::Client;
use mainstay_test_support::{
    chart::NAMESPACE,
    requests::{send, wait_for_rejection},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    control_plane::RESTRICTED_TOKEN,
    installation::{create_namespace, install_admission_policies, install_roles},
    server::ApiServer,
};

pub const STRATEGIC: &str = "application/strategic-merge-patch+json";

/// Returns Mainstay's client too.
pub async fn install(values: &Value, policies: &[&str]) -> (ApiServer, Client) {
    let server = ApiServer::real().await;
    create_namespace(&server.client, NAMESPACE).await;
    install_roles(&server, values).await;
    install_admission_policies(&server, values, policies).await;
    let own = server.client_with_token(RESTRICTED_TOKEN);
    (server, own)
}

/// Sends each body in a dry run. Those with words are refused with them, and the others accepted.
pub async fn check(client: &Client, method: &str, format: &str, cases: &[(&str, Value, &str)]) {
    for (path, body, words) in cases {
        let attempt = async || send(client, method, &format!("{path}?dryRun=All"), format, body).await;
        if words.is_empty() {
            eventually(&format!("{body} is accepted"), attempt).await;
        } else {
            wait_for_rejection(words, attempt).await;
        }
    }
}

pub fn pod(name: &str, labels: &Value) -> Value {
    let resources = json!({"limits": {"memory": "8Gi", "cpu": "2"}, "requests": {"memory": "4Gi", "cpu": "1"}});
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default", "labels": labels},
        "spec": {"nodeName": "machine", "containers": [{"name": "node", "image": "i", "resources": resources}, {"name": "other", "image": "i"}]}})
}
