//! Evidence in the blocks of `CometBFT`.

use std::time::Duration;

use mainstay_test_support::{requests::wait_for_condition, wait::until};
use serde_json::{Value, json};

use super::{Paging, cometbft, watch_old_validator};
use crate::api_server::fixtures::{chain::address, example::GROUP, signing_group::SigningGroup};

fn duplicate_vote(address: &str) -> Value {
    json!({"type": "tendermint/DuplicateVoteEvidence", "value": {"vote_a": {"validator_address": address}}})
}

/// Puts evidence into the next block, and returns the words that name this block.
fn commit(group: &SigningGroup, evidence: Value) -> String {
    let height = group.chain.head() + 1;
    group.chain.evidence.lock().unwrap().insert(height, evidence);
    format!("block {height} has evidence")
}

fn count_requests(group: &SigningGroup, path: &str) -> usize {
    group.chain.requests.lock().unwrap().iter().filter(|asked| *asked == path).count()
}

#[tokio::test]
async fn evidence_against_a_plain_validator_pages_and_outlasts_the_process() {
    let group = SigningGroup::start().await;
    let policy = watch_old_validator(&group, "Validator", cometbft(), group.node.address).await;
    let mut paging = Paging::start(&group).await;
    group.delete_by_force(GROUP).await;
    let of_another = commit(&group, duplicate_vote(&"BB".repeat(20)));
    until("the block is read", || count_requests(&group, "/block") > 0).await;
    let page = paging.wait_for_page(&commit(&group, duplicate_vote(&address()))).await;
    assert!(page.contains("of the pod val-0"), "{page}");
    assert_eq!(paging.find_page("firing", &of_another), None);
    assert_eq!(count_requests(&group, "/block"), 2, "only blocks with evidence are read");
    wait_for_condition(&group.server.client, &policy, "DoubleSigned", "True EvidenceOnChain", "").await;

    group.chain.evidence.lock().unwrap().clear();
    paging.restart(&group).await;
    group.server.observe_for(Duration::from_secs(40)).await;
    wait_for_condition(&group.server.client, &policy, "DoubleSigned", "True EvidenceOnChain", "").await;
    assert_eq!(paging.find_page("resolved", "DoubleSigned"), None);
}

#[tokio::test]
async fn evidence_from_before_the_start_pages_a_group_without_a_policy() {
    let group = SigningGroup::start().await;
    let attack = json!({"type": "tendermint/LightClientAttackEvidence",
        "value": {"ByzantineValidators": [{"address": "BB"}, {"address": address()}]}});
    let words = commit(&group, attack);
    until("more than a page of headers", || group.chain.head() > 30).await;
    Paging::start(&group).await.wait_for_page(&words).await;
}

#[tokio::test]
async fn evidence_that_no_node_returns_pages_as_a_doubt() {
    let group = SigningGroup::start().await;
    *group.chain.refused_path.lock().unwrap() = "/block";
    commit(&group, duplicate_vote(&address()));
    Paging::start(&group).await.wait_for_page("it may name the key").await;
}
