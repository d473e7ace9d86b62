//! The members' nodes use another key than the group's: the group reports it, and no member takes over.

use std::sync::atomic::Ordering;

use mainstay_signing::Phase;
use mainstay_test_support::requests::get;
use serde_json::json;

use crate::api_server::fixtures::{
    example::{GROUP, NAMESPACE},
    orders::INIT,
    signing_group::SigningGroup,
};

#[tokio::test]
async fn member_with_another_key_is_reported_and_does_not_take_over() {
    let mut group = SigningGroup::start().await;
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.wait_for_condition("DuplicateKey", "False OnlyHere").await;
    group.wait_for_condition("Ready", "True Held").await;

    group.node.other_key.store(true, Ordering::SeqCst);
    let why = group.wait_for_condition("DuplicateKey", "True OtherKey").await;
    assert!(
        why.contains("the member a") && why.contains("the member b") && why.contains(&"07".repeat(32)),
        "{why}"
    );
    group.wait_for_condition("Ready", "False DuplicateKey").await;
    group.wait_for_condition("Signing", "True Held").await;
    group.assert_refused(&["failover"], "another key than the group's").await;
    let events = format!("/apis/events.k8s.io/v1/namespaces/{NAMESPACE}/events");
    let events = get(&group.server.client, &events).await.unwrap();
    let reported = events["items"].as_array().unwrap().iter().filter(|event| event["reason"] == "DuplicateKey");
    assert_eq!(reported.count(), 1, "{events}");

    // A member with another key does not take over.
    group.lose_member("a").await;
    group.wait_for_condition("Ready", "False NobodyFit").await;
    let record = group.record().await.unwrap();
    assert!(record.term.epoch.0 == 1 && matches!(record.phase, Phase::Fenced(_)), "{record:?}");

    group.node.other_key.store(false, Ordering::SeqCst);
    group.wait_until_signing("b", 2).await;
    group.wait_for_condition("DuplicateKey", "False OnlyHere").await;
    group.chain.assert_no_double_signing();
}
