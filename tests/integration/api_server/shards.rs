//! Networks that are divided among replicas.

use mainstay_test_support::requests::{condition, create, get, patch, wait_for_condition};
use serde_json::json;

use crate::api_server::fixtures::{
    installation::install,
    manifests::{self, policy_with},
    operator::Flags,
    server::ApiServer,
};

#[tokio::test]
async fn each_network_is_managed_by_one_shard_and_can_move() {
    let server = ApiServer::start().await;
    install(&server.client).await;
    for name in ["east", "west", "misspelt"] {
        let mut network = manifests::network();
        network["metadata"] = json!({"name": name, "labels": {"mainstay.dev/shard": name}});
        create(&server.client, &network).await;
        create(&server.client, &policy_with(name, &json!({"network": name}))).await;
    }
    let flags = Flags { shards: &["east", "west"], ..Flags::default() };
    let _default = server.start_operator_with(flags);
    let east = server.start_operator_with(Flags { shard: Some("east"), metrics: true, ..flags });
    let path = |kind: &str, name: &str| format!("/apis/mainstay.dev/v1alpha1/{kind}/{name}");
    let wait_until_ready =
        async |kind, name| wait_for_condition(&server.client, &path(kind, name), "Ready", "True", "").await;
    let policies = "namespaces/default/nodehealthpolicies";
    for kind in ["networks", policies] {
        wait_until_ready(kind, "east").await;
        wait_until_ready(kind, "misspelt").await;
        let west = get(&server.client, &path(kind, "west")).await.unwrap();
        assert_eq!(condition(&west, "Ready"), "", "its shard does not run");
    }
    let metrics = east.metrics().await;
    let leads: Vec<_> = metrics.lines().filter_map(|line| line.strip_prefix("mainstay_shard_leader")).collect();
    assert_eq!(leads, [r#"{shard="east"} 1"#, r#"{shard="west"} 0"#, r#"{shard=""} 0"#]);
    let moved = json!({"metadata": {"labels": {"mainstay.dev/shard": "east"}}});
    patch(&server.client, "/apis/mainstay.dev/v1alpha1/networks/west", &moved).await;
    wait_until_ready(policies, "west").await;
}
