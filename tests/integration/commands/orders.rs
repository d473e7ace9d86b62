//! The exit code of a command that gives an order. `api_server::failover` tests what the operator does with orders.

use mainstay_demo::virtual_time::VirtualCluster;
use mainstay_resources::crds;
use mainstay_test_support::{
    requests::{patch, path_of},
    wait::eventually,
};
use serde_json::json;

use super::runner::{Cli, listen};

#[tokio::test]
async fn failover_waits_for_its_order_and_exits_by_the_outcome() {
    let (cluster, identity) = (VirtualCluster::bare(1).unwrap(), format!("demo-1.{}", "ab".repeat(32)));
    let objects = [
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": identity},
            "spec": {"network": "demo", "namespace": "default", "group": "val"}}),
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup",
            "metadata": {"name": "val", "namespace": "default"},
            "spec": {"network": "demo", "identity": identity, "handover": {"gate": {}},
                "members": [{"name": "a", "statefulSet": "val-a"}, {"name": "b", "statefulSet": "val-b"}]}}),
    ];
    for object in crds::all().into_iter().chain(objects) {
        cluster.create(object).unwrap();
    }
    let cli = Cli::new(&listen(cluster.api.clone()).await, "token");
    for (outcome, code) in [("Done", 0), ("Refused", 1)] {
        let answer = async {
            let order = eventually("the order exists", async || {
                let orders = cluster.api.list("mainstay.dev", "v1alpha1", "signingorders");
                orders.into_iter().find(|order| order["status"]["outcome"].is_null()).ok_or("none is open")
            })
            .await;
            assert_eq!((&order["spec"]["failover"]["to"], &order["spec"]["by"]), (&json!("b"), &json!("admin")));
            let status = json!({"status": {"outcome": outcome, "reason": "as the test wants it"}});
            patch(&cluster.client().unwrap(), &format!("{}/status", path_of(&order)), &status).await;
        };
        let (output, ()) = tokio::join!(cli.run(&["failover", "val", "--to", "b"]), answer);
        let last_line = format!("{outcome}: as the test wants it\n");
        assert!(output.code == Some(code) && output.stdout.ends_with(&last_line), "{output:?}");
    }
    cli.run_line("failover FailoverGroup val --timeout 1s").await.assert_prints(1, "not finished after 1 s");
    cli.run_line("failover fog/val --wait=false").await.assert_prints(0, "ordered: val-");
    let output = cli.run(&["failover", "unknown"]).await;
    assert!(output.code == Some(2) && output.stderr.contains("404"), "{output:?}");
}
