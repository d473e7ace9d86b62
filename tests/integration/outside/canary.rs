//! A changed policy beside the current one.

use serde_json::json;

use crate::outside::rig::Rig;

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn canary_lists_the_restart_that_only_the_changed_policy_decides() {
    let mut rig = Rig::start().await;
    let mut changed = rig.list("nodehealthpolicies").remove(0);
    changed["metadata"] = json!({"name": "next", "namespace": "demo"});
    changed["spec"]["mode"] = json!("DryRun");
    let patient = json!({"rules": [{"name": "preset/silent", "signal": "reachable", "below": 1, "for": "1h"}]});
    rig.edit("namespaces/demo/nodehealthpolicies/full-nodes", patient).await;
    rig.0.server.create(changed).unwrap();
    // A node that answers once more after a missed probe makes progress, and is not restarted.
    rig.until("\"healthy\":5", |rig| {
        let next = rig.list("nodehealthpolicies").into_iter().find(|policy| policy["metadata"]["name"] == "next");
        next.unwrap()["status"]["counts"].to_string()
    })
    .await;
    rig.0.machines.hang("full-nodes-1");
    rig.until("\"phase\":\"DryRun\"", |rig| json!(rig.list("noderemediations")).to_string()).await;
    let (code, page) = rig.mainstay(&["canary", "full-nodes", "next"]).await;
    assert!(code == 1 && page.contains("restart full-nodes-1: only the changed policy (preset/silent)"), "{page}");
    assert_eq!(rig.mainstay(&["canary", "next", "next"]).await.0, 0);
    assert_eq!(rig.mainstay(&["canary", "next", "full-nodes"]).await.0, 2);
}
