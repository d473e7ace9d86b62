//! `init` and `adopt` on `CometBFT`, while the old validator still has the key.

use std::time::Duration;

use axum::Router;
use mainstay_test_support::wait::{eventually, until};
use serde_json::json;

use super::{OLD_POD, Paging, adopt, cometbft, watch_old_validator};
use crate::api_server::fixtures::{
    example::{GROUP, KEY},
    orders::INIT,
    signing_group::SigningGroup,
};

async fn assert_refused_beside(role: &str) {
    let group = SigningGroup::start().await;
    watch_old_validator(&group, role, cometbft(), group.node.address).await;
    // A new process finds the order before it has asked any pod.
    let early = group.begin_order(&INIT).await;
    let paging = Paging::start(&group).await;
    assert_eq!(group.wait_for_outcome(&early).await.0, "Refused");
    group.assert_refused(&["adopt", "--head", "5", "--assert", "it is off"], "the pod old/val-0").await;
    paging.wait_for_page("the pod old/val-0").await;
    assert_eq!(group.record().await, None);

    adopt(&group, group.chain.head(), &["--ignore-pod", "old/val-0"]).await;
    group.wait_until_signing("a", 2).await;
    let again = ["adopt", "--head", "9999", "--term", "2", "--assert", "it is off"];
    group.assert_refused(&again, "the pod old/val-0").await;
}

#[tokio::test]
async fn orders_are_refused_while_a_validator_of_another_network_has_the_key() {
    assert_refused_beside("Validator").await;
}

#[tokio::test]
async fn orders_are_refused_while_a_declared_full_node_has_the_key() {
    assert_refused_beside("FullNode").await;
}

#[tokio::test]
async fn first_term_waits_for_a_watched_validator_that_does_not_answer() {
    let group = SigningGroup::start().await;
    watch_old_validator(&group, "Validator", cometbft(), group.server.serve(Router::new()).await).await;
    let _paging = Paging::start(&group).await;
    group.order(&INIT).await;
    group.wait_for_message("Ready", "False KeyUnchecked", "--ignore-pod old/val-0").await;
    group.delete_by_force(OLD_POD).await;
    group.wait_until_signing("a", 1).await;
}

async fn assert_disabled_after_a_restart(above_head: u64) {
    let group = SigningGroup::start().await;
    let mut paging = Paging::start(&group).await;
    let head = group.chain.head() + 10;
    *group.chain.twin_signs.lock().unwrap() = head + above_head..head + above_head + 1;
    *group.chain.refused_path.lock().unwrap() = "/commit";
    until("the declared head", || group.chain.head() >= head).await;
    adopt(&group, head, &[]).await;
    group.wait_for_condition("Ready", "False KeyUnchecked").await;
    paging.restart(&group).await;
    *group.chain.refused_path.lock().unwrap() = "";
    let page = paging.wait_for_page("has signed since the head").await;
    assert!(page.contains("mainstay adopt val -n validator --term 1 --head HEIGHT"), "{page}");
    assert_eq!(group.chain.signatures(), []);

    // A signature at the declared head itself is expected.
    adopt(&group, head + above_head, &["--term", "1"]).await;
    group.wait_until_signing("a", 3).await;
}

#[tokio::test]
async fn one_signature_right_above_the_declared_head_disables_the_key() {
    assert_disabled_after_a_restart(1).await;
}

#[tokio::test]
async fn one_signature_at_the_floor_disables_the_key() {
    assert_disabled_after_a_restart(21).await;
}

#[tokio::test]
async fn command_in_the_status_repairs_an_adoption_beside_the_old_validator() {
    let group = SigningGroup::start().await;
    *group.chain.twin_signs.lock().unwrap() = 1..u64::MAX;
    until("some blocks", || group.chain.head() > 3).await;
    let paging = Paging::start(&group).await;
    adopt(&group, group.chain.head(), &[]).await;
    let page = paging.wait_for_page("has signed since the head").await;
    assert!(page.contains("`mainstay status -n validator` shows this command with the current height"), "{page}");

    let last = group.chain.head() + 60;
    group.chain.twin_signs.lock().unwrap().end = last + 1;
    let read_heads = async || {
        let status = group.get(GROUP).await["status"].to_string();
        let heads =
            status.split("--term 1 --head ").skip(1).map(|rest| rest.split(' ').next()?.parse::<u64>().ok());
        let heads: Option<Vec<_>> = heads.collect();
        heads.and_then(|heads| heads.into_iter().min()).filter(|head| *head > last).ok_or(status)
    };
    let head = eventually("a height above the last signature", read_heads).await;
    adopt(&group, head, &["--term", "1"]).await;
    group.wait_until_signing("a", 3).await;
}

#[tokio::test]
async fn no_handover_begins_beside_a_validator_that_is_not_watched() {
    let group = SigningGroup::start().await;
    *group.chain.twin_signs.lock().unwrap() = 1..u64::MAX;
    until("some blocks", || group.chain.head() > 3).await;
    let paging = Paging::start(&group).await;
    group.order(&INIT).await;
    paging.wait_for_page("declared it new").await;
    group.wait_for_condition("DuplicateKey", "True Foreign").await;
    let ways = [
        ("gate", json!({})),
        ("launcher", json!({})),
        ("label", json!({"service": "s"})),
        ("job", json!({"cronJob": "c"})),
    ];
    for (term, (way, settings)) in (0..).zip(ways) {
        let mut handover = json!({"gate": null, "launcher": null, "label": null});
        handover[way] = settings;
        group.patch(GROUP, &json!({"spec": {"handover": handover}})).await;
        // A manifest of an earlier release declares no head.
        group
            .create_order(KEY, term, "adopt", json!({"floor": group.chain.head() + 21, "assertion": "off"}))
            .await;
        let record = group.wait_for_record(way, |record| record.adopted.0 > term && record.shut.is_some()).await;
        assert!(record.awaits_first_term(), "{record:?}");
    }
}

#[tokio::test]
async fn chain_that_cannot_be_read_blocks_an_adoption_until_the_check_is_waived() {
    let group = SigningGroup::start().await;
    *group.chain.refused_path.lock().unwrap() = "/status";
    let paging = Paging::start(&group).await;
    adopt(&group, 1, &[]).await;
    group.wait_for_message("Ready", "False KeyUnchecked", "--skip-chain-check").await;
    group.server.observe_for(Duration::from_secs(5)).await;
    if group.server.is_virtual() {
        paging.wait_for_page("--skip-chain-check").await;
    }
    assert_eq!(group.chain.signatures(), []);
    adopt(&group, group.chain.head(), &["--term", "1", "--skip-chain-check"]).await;
    group.wait_until_signing("a", 3).await;
}
