//! Each shard has replicas, a lease and learned state of its own.

use mainstay_test_support::chart::manifests;
use serde_json::json;

use crate::chart::{grants::grants, objects::named};

#[test]
#[ignore = "needs helm"]
fn shard_has_its_deployment_and_permissions() {
    let all = manifests(&json!({"shards": ["1", "east"]}));
    let pod = |name| named(&all, "Deployment", name)["spec"]["template"].clone();
    let arguments = |name| pod(name)["spec"]["containers"][0]["args"].to_string();
    assert!(arguments("mainstay").ends_with(r#""--shards","1,east"]"#));
    assert!(arguments("mainstay-shard-1").ends_with(r#""1,east","--shard","1"]"#));
    assert_eq!(pod("mainstay-shard-1")["metadata"]["labels"]["mainstay.dev/shard"], "1");
    named(&all, "ConfigMap", "mainstay-shard-east-learned-0");
    let budget = |name| named(&all, "PodDisruptionBudget", name)["spec"]["selector"].clone();
    assert_eq!(budget("mainstay-shard-1")["matchLabels"]["mainstay.dev/shard"], "1");
    assert_eq!(
        budget("mainstay")["matchExpressions"],
        json!([{"key": "mainstay.dev/shard", "operator": "DoesNotExist"}])
    );
    for name in ["mainstay-shard-east", "mainstay-shard-east-learned-0", "mainstay-shard-east-alerts"] {
        assert!(grants(&all).iter().any(|grant| grant.resource_name.as_deref() == Some(name)), "{name}");
    }
}
