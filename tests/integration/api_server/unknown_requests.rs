//! A node that asks its remote signer for what that does not know.

use std::time::Duration;

use mainstay_test_support::wait::eventually;
use serde_json::{Value, json};

use super::fixtures::{
    example::GROUP, operator::Flags, orders::INIT, signing_group::SigningGroup, webhook::Webhook,
};
use crate::signer::send_over_socket;

async fn assert_paged(request: &[u8]) {
    let group = SigningGroup::start().await;
    group.patch(GROUP, &json!({"spec": {"notify": ["oncall"]}})).await;
    let webhook = Webhook::start(&group.server).await;
    let config = json!({"sinks": {"oncall": {"webhook": {"url": webhook.url}}}});
    let _operator =
        group.server.start_operator_with(Flags { failover: true, config: Some(&config), ..Flags::default() });
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    let find = |state: &str| {
        let is_it = |body: &Value| body["state"] == state && body.to_string().contains("/1/UnknownRequest");
        webhook.bodies().into_iter().find(is_it).ok_or("no such alert")
    };
    let counts = &group.node.signer_counts;
    send_over_socket(&[2, 0x3a, 0], counts).await;
    group.server.observe_for(Duration::from_secs(70)).await;
    assert!(find("firing").is_err(), "a ping is known");

    send_over_socket(request, counts).await;
    let page = eventually("the page", async || find("firing")).await;
    assert!(page["severity"] == "page" && page.to_string().contains("the node in val-a-0"), "{page}");
    assert!(find("resolved").is_err());
    // As in a new process of the signer.
    counts.unknown_requests.clear();
    eventually("its end", async || find("resolved")).await;
}

#[tokio::test]
async fn request_to_sign_raw_bytes_is_paged() {
    assert_paged(&[5, 0x4a, 3, 0x12, 1, 0xff]).await;
}

#[tokio::test]
async fn request_with_an_unknown_number_is_paged() {
    assert_paged(&[2, 0x5a, 0]).await;
}
