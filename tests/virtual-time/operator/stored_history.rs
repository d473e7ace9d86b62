//! What the next leader makes of the status, and what a sink gets about one incident.

use mainstay_demo::virtual_time::{SINK, SINK_URL, options};
use mainstay_operator::config::Config;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, SECOND, Scenario, WARM_UP, text};

const POD: &str = "full-nodes-1";
const STATUS: &str = "/apis/mainstay.dev/v1alpha1/namespaces/chain/nodehealthpolicies/full-nodes/status";

fn list_states(scenario: &Scenario) -> Vec<String> {
    scenario.pages().iter().map(|page| text(&page["state"]).to_owned()).collect()
}

/// With `as_of_0_3_0`, the next process finds only the fields that this release wrote.
async fn replace_leader(scenario: &mut Scenario, as_of_0_3_0: bool) {
    scenario.operators.last().expect("an operator").kill();
    if as_of_0_3_0 {
        scenario.patch(STATUS, &json!({"status": {"state": null}})).await;
        assert_eq!(scenario.get("nodehealthpolicies", FULL_NODES)["status"]["state"], Value::Null);
    }
    scenario.start_operator();
}

#[tokio::test(start_paused = true)]
async fn wait_for_a_restart_goes_on_from_the_status_of_this_release_and_of_the_one_before() {
    for as_of_0_3_0 in [false, true] {
        let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
        sleep(WARM_UP).await;
        scenario.hang(POD);
        sleep(150 * SECOND).await;
        replace_leader(&mut scenario, as_of_0_3_0).await;
        sleep(25 * SECOND).await;
        scenario.assert_removed(&[]);
        sleep(65 * SECOND).await;
        scenario.assert_removed(&[POD]);
        scenario.assert_alerts(0);
    }
}

#[tokio::test(start_paused = true)]
async fn page_fires_once_and_ends_once_under_four_leaders() {
    for as_of_0_3_0 in [false, true] {
        let mut scenario = Scenario::of_full_nodes(3, &json!({"remediation": {"page": {}}})).await;
        sleep(WARM_UP).await;
        scenario.hang(POD);
        scenario.wait_for_page("firing").await;
        for pause in [10 * SECOND, 20 * MINUTE] {
            sleep(pause).await;
            replace_leader(&mut scenario, as_of_0_3_0).await;
        }
        sleep(5 * MINUTE).await;
        scenario.recover(POD);
        sleep(40 * SECOND).await;
        replace_leader(&mut scenario, as_of_0_3_0).await;
        sleep(15 * MINUTE).await;
        assert_eq!(list_states(&scenario), ["firing", "resolved"], "{as_of_0_3_0}: {}", scenario.describe());
    }
}

#[tokio::test(start_paused = true)]
async fn sink_can_ask_for_one_message_about_each_incident_that_mainstay_has_ended() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    let sinks = format!("sinks: {{{SINK}: {{messages: perIncident, webhook: {{url: '{SINK_URL}'}}}}}}");
    let config = Config::parse("config.yaml".as_ref(), &sinks).unwrap();
    scenario.operators.push(scenario.fleet.cluster.start_operator_with(options("mainstay-0"), config, 0).unwrap());
    for pod in [POD, "full-nodes-2"] {
        sleep(WARM_UP).await;
        scenario.hang(pod);
        scenario.wait_until_restarted(pod).await;
    }
    sleep(5 * MINUTE).await;
    let notices: Vec<_> = scenario.fleet.cluster.notices().into_iter().map(|notice| notice.body).collect();
    let titles: Vec<_> = notices.iter().map(|notice| text(&notice["title"])).collect();
    assert_eq!(titles, [POD, "full-nodes-2"].map(|pod| format!("{pod} works again: restarted (hung process)")));
    assert!(!text(&notices[1]["text"]).contains(POD), "{:#}", notices[1]);
}

#[tokio::test(start_paused = true)]
async fn status_of_a_healthy_policy_is_not_written() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    sleep(WARM_UP).await;
    let version = || scenario.get("nodehealthpolicies", FULL_NODES)["metadata"]["resourceVersion"].clone();
    let before = version();
    sleep(120 * MINUTE).await;
    assert_eq!(version(), before);
}
