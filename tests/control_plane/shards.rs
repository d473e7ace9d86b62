//! Networks that are divided among replicas.

use serde_json::json;

use crate::{
    apiserver::ApiServer,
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
    let _east = server.replica("east", &["--shards=east,west", "--shard=east"]);
    for kind in ["networks", "nodehealthpolicies"] {
        cluster.until(kind, "east", "Ready", "True").await;
        cluster.until(kind, "misspelt", "Ready", "True").await;
        assert_eq!(cluster.condition(kind, "west", "Ready").await, "", "its shard does not run");
    }
    let moved = json!({"metadata": {"labels": {"mainstay.dev/shard": "east"}}});
    cluster.merge("/apis/mainstay.dev/v1alpha1/networks/west", &moved).await;
    cluster.until("nodehealthpolicies", "west", "Ready", "True").await;
}
