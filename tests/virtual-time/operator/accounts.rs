//! The account of an incident: the same wherever it is shown, current, and counted when it is over.

use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    scenario::{FULL_NODES, MINUTE, SECOND, STOP, Scenario, WARM_UP, emergency_stop, text},
    service::start_with_label,
};

const POD: &str = "full-nodes-1";

#[tokio::test(start_paused = true)]
async fn evidence_follows_the_network_while_a_head_is_stuck() {
    let scenario = Scenario::of_full_nodes(3, &json!({"mode": "Observe"})).await;
    scenario.stall(POD);
    sleep(5 * MINUTE).await;
    let mut seen = Vec::new();
    for _ in 0..4 {
        let evidence = text(&scenario.list_incidents()[0]["causeMessage"]).to_owned();
        assert!(evidence.contains("while the network is at") && !evidence.contains("head_"), "{evidence}");
        assert!(!seen.contains(&evidence), "frozen: {evidence}");
        seen.push(evidence);
        sleep(45 * SECOND).await;
    }
}

#[tokio::test(start_paused = true)]
async fn fault_soon_after_the_start_begins_when_it_began() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    sleep(30 * SECOND).await;
    scenario.hang(POD);
    sleep(30 * SECOND).await;
    let since: jiff::Timestamp = text(&scenario.list_incidents()[0]["since"]).parse().unwrap();
    assert!(since.as_second() % 3_600 >= 30, "{since}");
}

#[tokio::test(start_paused = true)]
async fn alert_status_and_dashboard_have_the_same_account() {
    let scenario = start_with_label().await;
    sleep(WARM_UP).await;
    scenario.keep_hanging(&[POD]);
    let alert = scenario.wait_for_page("firing").await;
    sleep(MINUTE / 2).await;
    let [incident] = &scenario.list_incidents()[..] else { panic!("{}", scenario.describe()) };
    let first = scenario.read_page("/").await;
    let target = scenario.read_page(&format!("/targets/chain/{FULL_NODES}/{POD}")).await;
    let accounts =
        [&first["attention"][0]["account"], &first["incidents"][0]["account"], &target["attention"]["account"]];
    for (in_status, in_account) in [("effect", "effect"), ("causeMessage", "evidence"), ("advice", "advice")] {
        assert!(text(&alert["text"]).contains(text(&incident[in_status])), "{alert:#}\n{incident:#}");
        assert!(accounts.iter().all(|of| of[in_account] == incident[in_status]), "{accounts:#?}\n{incident:#}");
    }
    // Its steps are in the entry, and are no entries of their own.
    assert_eq!([&first["attention"], &first["incidents"]].map(|all| all.as_array().unwrap().len()), [1, 1]);
    let steps: Vec<_> = accounts[0]["done"].as_array().unwrap().iter().map(|of| text(&of["step"])).collect();
    assert!(steps.starts_with(&["reroute", "restart"]) && steps.contains(&"page"), "{steps:?}");
}

#[tokio::test(start_paused = true)]
async fn pods_that_hang_together_are_one_incident_until_all_work_again() {
    let scenario = Scenario::of_full_nodes(5, &json!({})).await;
    sleep(WARM_UP).await;
    scenario.hang(POD);
    scenario.hang("full-nodes-2");
    sleep(MINUTE).await;
    let effects: Vec<_> = scenario.list_incidents().iter().map(|of| of["effect"].clone()).collect();
    assert_eq!(effects, ["full-nodes-1 and full-nodes-2 do not answer"]);
    scenario.wait_until_restarted(POD).await;
    scenario.wait_until_restarted("full-nodes-2").await;
    sleep(6 * MINUTE).await;
    let first = scenario.read_page("/").await;
    assert_eq!((&first["attention"], &first["incidents"][0]["pods"]), (&json!([]), &json!([POD, "full-nodes-2"])));
    assert_eq!(["incidents", "ended", "pagesAvoided", "paged"].map(|of| &first["worth"][of]), [1, 1, 1, 0]);
    assert_eq!(scenario.read_metric(r#"mainstay_incidents_total{cause="Hung",outcome="repaired"}"#).await, "1");
    assert_eq!(scenario.read_metric("mainstay_pages_avoided_total").await, "1");
    let seconds: f64 = scenario.read_metric("mainstay_incident_repair_seconds_sum").await.parse().unwrap();
    assert!((180.0..600.0).contains(&seconds) && first["worth"]["medianSecondsToRepair"] == seconds, "{seconds}");
}

#[tokio::test(start_paused = true)]
async fn incident_with_a_relapse_lasts_until_the_second_repair_and_is_counted_once() {
    let steps = json!({"remediation": {"restart": {"attempts": 2}, "page": {}}});
    let scenario = Scenario::of_full_nodes(3, &steps).await;
    scenario.hang(POD);
    scenario.wait_until_restarted(POD).await;
    scenario.hang(POD);
    sleep(30 * MINUTE).await;
    scenario.assert_removed(&[POD, POD]);
    let incidents = &scenario.read_page("/").await["incidents"];
    assert_eq!(incidents.as_array().unwrap().len(), 1, "{incidents:#}");
    assert!(incidents[0]["secondsToRecover"].as_u64().unwrap() > 2 * 180, "{incidents:#}");
    assert_eq!(scenario.read_metric(r#"mainstay_incidents_total{cause="Hung",outcome="repaired"}"#).await, "1");
}

#[tokio::test(start_paused = true)]
async fn cause_that_comes_back_is_named_and_a_short_pause_avoids_no_page() {
    let scenario = start_with_label().await;
    sleep(WARM_UP).await;
    for _ in 0..2 {
        scenario.hang(POD);
        sleep(MINUTE).await;
        scenario.recover(POD);
        sleep(10 * MINUTE).await;
    }
    let worth = &scenario.read_page("/").await["worth"];
    assert_eq!(
        ["incidents", "onlyRerouted", "ended", "pagesAvoided"].map(|of| &worth[of]),
        [2, 2, 0, 0],
        "{worth}"
    );
    let cause = &worth["recurringCauses"][0];
    assert_eq!(json!([cause["cause"], cause["policy"], cause["incidents"]]), json!(["Hung", FULL_NODES, 2]));
}

#[tokio::test(start_paused = true)]
async fn hang_stays_an_incident_of_its_own_in_a_halt_and_needs_no_person_once_it_is_over() {
    let scenario = Scenario::of_full_nodes(3, &json!({"guard": {"pause": ["maintenance"]}})).await;
    scenario.hang(POD);
    scenario.wait_for_page("firing").await;
    scenario.fleet.cluster.machines.halt(true);
    sleep(4 * MINUTE).await;
    let first = scenario.read_page("/").await;
    let causes: Vec<_> = first["attention"].as_array().unwrap().iter().map(|of| &of["account"]["cause"]).collect();
    assert!(causes.len() == 2 && causes.contains(&&json!("Hung")), "{first:#}");
    scenario.fleet.cluster.machines.halt(false);
    sleep(MINUTE).await;
    scenario.recover(POD);
    let incident = scenario
        .wait_for("its recovery", || scenario.list_incidents().pop().filter(|of| of["health"] == "Healthy"))
        .await;
    assert_eq!([&incident["effect"], &incident["attention"]], ["full-nodes-1 works again", "None"]);
}

#[tokio::test(start_paused = true)]
async fn page_without_a_step_is_an_incident_that_outlasts_the_operator() {
    let mut scenario = Scenario::of_full_nodes(1, &json!({})).await;
    scenario.edit_policy(FULL_NODES, &json!({"guard": {"pause": ["maintenance"]}})).await;
    scenario.hang("full-nodes-0");
    scenario.wait_for_page("firing").await;
    sleep(MINUTE).await;
    scenario.recover("full-nodes-0");
    scenario.wait_for_page("resolved").await;
    sleep(MINUTE).await;
    scenario.operators.clear();
    scenario.start_operator();
    sleep(2 * MINUTE).await;
    let first = scenario.read_page("/").await;
    assert_eq!(["incidents", "ended", "paged"].map(|of| &first["worth"][of]), [1, 0, 1], "{first:#}");
    assert!(
        first["incidents"][0]["ended"].is_string() && first["incidents"][0]["steps"] == json!([]),
        "{first:#}"
    );
}

#[tokio::test(start_paused = true)]
async fn chart_has_the_rising_lag_with_its_threshold_and_the_siblings() {
    let scenario = Scenario::of_full_nodes(3, &json!({"mode": "Observe"})).await;
    sleep(MINUTE).await;
    scenario.stall(POD);
    sleep(3 * MINUTE + 30 * SECOND).await;
    let target = scenario.read_page(&format!("/targets/chain/{FULL_NODES}/{POD}")).await;
    let signals = target["details"]["signals"].as_array().unwrap();
    let lag = signals.iter().find(|signal| signal["name"] == "head_lag").unwrap();
    let values = |of: &Value| of.as_array().unwrap().iter().filter_map(Value::as_f64).collect::<Vec<_>>();
    let (own, siblings) = (values(&lag["history"]), lag["siblings"].as_array().unwrap());
    let threshold = lag["thresholds"][0]["value"].as_f64().unwrap();
    assert!(own.len() > 40 && own[0] < threshold && own[own.len() - 1] > threshold, "{lag}");
    assert!(siblings.len() == 2 && siblings.iter().flat_map(values).all(|lag| lag < threshold), "{lag}");
}

#[tokio::test(start_paused = true)]
async fn restart_that_the_owner_has_forbidden_is_not_announced() {
    let window = json!({"windows": [{"deny": {"cron": "0 * * * *", "duration": "1h"}, "reason": "release"}]});
    for guard in [json!({"pause": ["release"]}), window, json!({})] {
        let scenario = start_with_label().await;
        sleep(WARM_UP).await;
        scenario.edit_policy(FULL_NODES, &json!({"guard": guard})).await;
        if guard == json!({}) {
            scenario.patch(STOP, &emergency_stop(Some("release"))).await;
        }
        scenario.hang(POD);
        sleep(MINUTE).await;
        let next = text(&scenario.list_incidents()[0]["next"]).to_owned();
        assert!(next.contains("is blocked: ") && next.contains("release") && !next.contains("follows"), "{next}");
    }
}
