//! `mainstay version`.

use mainstay_apiserver::{ApiServer, Effect, Fault};
use serde_json::{Value, json};

use super::runner::{Cli, listen};

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn operator_pod(name: &str, image: &str) -> Value {
    let labels = json!({"app.kubernetes.io/name": "mainstay", "app.kubernetes.io/component": "operator",
        "app.kubernetes.io/instance": "heal", "app.kubernetes.io/version": VERSION});
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "mainstay-system", "labels": labels},
        "spec": {"containers": [{"name": "mesh", "image": "proxy:1.2.3"}, {"name": "mainstay", "image": image}]}})
}

#[tokio::test]
async fn version_without_a_cluster_has_the_client_and_the_reason() {
    let (cli, client) = (Cli::without_cluster(), format!("client:   {VERSION}\n"));
    cli.run_line("version").await.assert_prints(0, &client).assert_complains(0, "Connection refused");
    let output = cli.run_line("version --client").await;
    assert_eq!((output.stdout, output.stderr), (client, String::new()));
}

#[tokio::test]
async fn version_finds_the_operator_and_warns_of_another_version() {
    let server = ApiServer::default();
    server
        .create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "mainstay-system"}}))
        .unwrap();
    let cli = Cli::new(&listen(server.clone()).await, "token");
    cli.run_line("version").await.assert_complains(0, "has no pod or Deployment");

    let pod = operator_pod("new", "localhost:5000/mainstay@sha256:00");
    let (metadata, labels) = (&pod["metadata"], &pod["metadata"]["labels"]);
    let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": {"replicas": 0,
        "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod["spec"]}}});
    server.create(deployment).unwrap();
    let output = cli.run_line("version").await;
    assert_eq!(output.assert_prints(0, &format!("operator: {VERSION} (mainstay-system/heal")).stderr, "");

    server.create(operator_pod("old", "localhost:5000/mainstay:v0.0.1")).unwrap();
    cli.run_line("version").await.assert_complains(0, "the operator in mainstay-system is 0.0.1, and this client");

    // A user who may not list the whole cluster.
    for path in ["/v1/pods", "/v1/deployments"] {
        let effect = Effect::Refused(403, None);
        server.faults().inject(Fault { method: "", path: path.into(), after: 0, times: u32::MAX, effect });
    }
    assert_eq!(cli.read_data("version").await["operators"][0]["version"], "0.0.1");
}
