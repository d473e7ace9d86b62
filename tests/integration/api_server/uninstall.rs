//! An uninstall while a failover group signs.

use std::time::Duration;

use clap::FromArgMatches;
use mainstay::cli::retire::{Args, prepare_uninstall};
use mainstay_test_support::{
    chart::NAMESPACE,
    requests::{condition, create, path_of, wait_for_object},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    control_plane::RESTRICTED_TOKEN,
    example::GROUP,
    installation::free_lease,
    operator::{Flags, Operator},
    orders::INIT,
    signing_group::SigningGroup,
    webhook::Webhook,
};

const LEDGER: &str = "/apis/mainstay.dev/v1alpha1/networkledgers/demo";
const REFUSE: &str = "--refuse-while-signing";

fn alert_list() -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mainstay-alerts", "namespace": NAMESPACE}})
}

fn start_operator(group: &SigningGroup, sink: &Webhook) -> Operator {
    let config = json!({"sinks": {"oncall": {"webhook": {"url": sink.url}}}});
    group.server.start_operator_with(Flags { failover: true, config: Some(&config), ..Flags::default() })
}

async fn start_signing() -> (SigningGroup, Webhook, Operator) {
    let group = SigningGroup::start().await;
    create(&group.server.client, &alert_list()).await;
    let sink = Webhook::start(&group.server).await;
    let operator = start_operator(&group, &sink);
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.wait_for_condition("Ready", "True Held").await;
    let is_owned = |ledger: &Value| ledger["spec"]["installation"] == "mainstay-system/mainstay";
    wait_for_object(&group.server.client, "the network is claimed", LEDGER, is_owned).await;
    (group, sink, operator)
}

/// With the roles of the chart, as its hook has them.
async fn retire(group: &SigningGroup, flags: &[&str]) -> Result<usize, String> {
    let matches = mainstay::cli::command().get_matches_from([&["mainstay", "retire"], flags].concat());
    let args = Args::from_arg_matches(matches.subcommand().unwrap().1).unwrap();
    let client = group.server.client_with_token(RESTRICTED_TOKEN);
    Box::pin(prepare_uninstall(&client, &args, group.server.now())).await.map_err(|error| error.to_string())
}

fn states_of_page(sink: &Webhook) -> Vec<Value> {
    let is_page = |body: &&Value| {
        body["severity"] == "page" && body["dedupeKey"].as_str().unwrap().ends_with("/Uninstalled")
    };
    let mut states: Vec<_> = sink.bodies().iter().filter(is_page).map(|body| body["state"].clone()).collect();
    // Delivery is at least once.
    states.dedup();
    states
}

async fn assert_uninstalled(group: &SigningGroup) {
    let object = group.get(GROUP).await;
    assert!(condition(&object, "Ready").starts_with("False Uninstalled"), "{object}");
    assert!(condition(&object, "Signing").starts_with("Unknown Uninstalled"), "{object}");
}

#[tokio::test]
async fn uninstall_pages_the_group_until_the_next_installation() {
    let (group, sink, operator) = start_signing().await;
    let admin = &group.server.client;
    retire(&group, &[REFUSE, "--force"]).await.unwrap();
    assert_eq!(states_of_page(&sink), ["firing"]);
    assert_uninstalled(&group).await;

    // The other pod may still lead while Helm deletes the objects.
    drop(operator);
    group.delete_by_force(&path_of(&alert_list())).await;
    free_lease(admin).await;
    let operator = start_operator(&group, &sink);
    group.server.observe_for(Duration::from_secs(3)).await;
    drop(operator);
    assert_eq!(states_of_page(&sink), ["firing"]);
    assert_uninstalled(&group).await;

    create(admin, &alert_list()).await;
    group.patch(LEDGER, &json!({"spec": {"retiredAt": 1}})).await;
    free_lease(admin).await;
    let _operator = start_operator(&group, &sink);
    group.wait_for_condition("Ready", "True Held").await;
    let is_resolved = async || (states_of_page(&sink) == ["firing", "resolved"]).then_some(()).ok_or("it fires");
    eventually("the page is resolved", is_resolved).await;
}

#[tokio::test]
async fn uninstall_without_a_leader_leaves_its_reason_in_the_status() {
    let (group, _sink, operator) = start_signing().await;
    drop(operator);
    retire(&group, &[]).await.unwrap();
    assert_uninstalled(&group).await;
}

#[tokio::test]
async fn refused_uninstall_changes_nothing_until_the_group_is_deleted() {
    let (mut group, sink, _operator) = start_signing().await;
    let ledger = group.get(LEDGER).await;
    let why = retire(&group, &[REFUSE]).await.unwrap_err();
    assert!(why.contains("validator/val") && why.contains("#move-back"), "{why}");
    retire(&group, &[REFUSE, "--installation", "other/mainstay"]).await.expect("the group is not its own");
    assert!(condition(&group.get(GROUP).await, "Ready").starts_with("True Held"));

    group.lose_member("a").await;
    assert_eq!(retire(&group, &[REFUSE]).await, Err(why), "between two signing terms");
    assert_eq!(group.get(LEDGER).await, ledger);
    assert_eq!(group.get(&path_of(&alert_list())).await["metadata"]["annotations"], Value::Null);

    group.delete_by_force(GROUP).await;
    retire(&group, &[REFUSE]).await.unwrap();
    assert_eq!(states_of_page(&sink), [""; 0]);
}
