//! Networks that are divided among replicas.

use serde_json::json;

use crate::api_server::{
    apiserver::{ApiServer, free_ports},
    operator::{Cluster, policy},
    refusals,
};

#[tokio::test]
async fn each_network_is_managed_by_one_shard_and_can_move() {
    let server = ApiServer::start().await;
    let cluster = Cluster(&server);
    cluster.prepare().await;
    for name in ["east", "west", "misspelt"] {
        let mut network = refusals::network();
        network["metadata"] = json!({"name": name, "labels": {"mainstay.dev/shard": name}});
        cluster.create("networks", &network).await;
        cluster.create("nodehealthpolicies", &policy(name, &json!({"network": name}))).await;
    }
    let _default = server.replica("default", &["--shards=east,west"]);
    let listen = format!("127.0.0.1:{}", free_ports::<1>()[0]);
    let _east = server.replica("east", &["--shards=east,west", "--shard=east", "--listen", &listen]);
    for kind in ["networks", "nodehealthpolicies"] {
        cluster.until(kind, "east", "Ready", "True").await;
        cluster.until(kind, "misspelt", "Ready", "True").await;
        assert_eq!(cluster.condition(kind, "west", "Ready").await, "", "its shard does not run");
    }
    let metrics = reqwest::get(format!("http://{listen}/metrics")).await.unwrap().text().await.unwrap();
    let leads: Vec<_> = metrics.lines().filter_map(|line| line.strip_prefix("mainstay_shard_leader")).collect();
    assert_eq!(leads, [r#"{shard="east"} 1"#, r#"{shard="west"} 0"#, r#"{shard=""} 0"#]);
    let moved = json!({"metadata": {"labels": {"mainstay.dev/shard": "east"}}});
    cluster.merge("/apis/mainstay.dev/v1alpha1/networks/west", &moved).await;
    cluster.until("nodehealthpolicies", "west", "Ready", "True").await;
}
