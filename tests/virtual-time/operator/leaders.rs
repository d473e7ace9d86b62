//! Limits hold under leaders that have wrong clocks, are killed, lead at the same time, or have stale caches.

use mainstay_apiserver::{Effect, Fault};
use mainstay_demo::virtual_time::{SINK, SINK_URL, options};
use mainstay_operator::config::Config;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, PODS, SECOND, SEVERAL_EVALUATIONS, Scenario, WARM_UP, delay_status, redirect_lease, text,
};

const HOUR: i64 = 3_600_000;
/// Two of five, which the preset's `minHealthy` allows.
const HUNG: [&str; 2] = ["full-nodes-0", "full-nodes-2"];
const THIRD: &str = "full-nodes-1";

fn hourly_budget(actions: u32) -> serde_json::Value {
    json!({"guard": {"maxConcurrent": 1, "budget": [{"actions": actions, "per": "1h"}]}})
}

fn hang_two(scenario: &Scenario) {
    for pod in HUNG {
        scenario.hang(pod);
    }
}

async fn assert_restarted_one_after_the_other(scenario: &Scenario) {
    let is_repaired = |pod| scenario.remediations(pod).iter().any(|of| of["status"]["phase"] == "Succeeded");
    let both_are_repaired = || {
        assert!(scenario.count_locks() <= 1, "{}", scenario.ledger());
        HUNG.into_iter().all(is_repaired) && scenario.count_locks() == 0
    };
    scenario.wait_until("two restarts", both_are_repaired).await;
    scenario.wait_until_healthy(5).await;
    scenario.assert_removed_one_after_the_other(&HUNG);
}

async fn assert_budget_blocks_the_third(scenario: &Scenario) {
    scenario.hang(THIRD);
    scenario.wait_until_blocked(FULL_NODES, THIRD, "Budget").await;
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&HUNG);
}

/// Starts an operator whose wall clock is `hours` ahead, and waits until it leads.
async fn start_with_clock(scenario: &mut Scenario, hours: i64) {
    let config = format!("sinks: {{{SINK}: {{webhook: {{url: '{SINK_URL}'}}}}}}");
    let config = Config::parse("config.yaml".as_ref(), &config).expect("a configuration");
    let options = options(&format!("mainstay-{}", scenario.operators.len()));
    let operator = scenario.fleet.cluster.start_operator_with(options, config, hours * HOUR);
    scenario.operators.push(operator.expect("an operator"));
    scenario.wait_for_leaders(1).await;
    // The Lease contains the time of the leader's clock, for information only.
    let lease = scenario.fleet.cluster.api.list("coordination.k8s.io", "v1", "leases").remove(0);
    let renewed: jiff::Timestamp = text(&lease["spec"]["renewTime"]).parse().expect("a time");
    let ahead = renewed.as_millisecond() - scenario.fleet.cluster.now().as_millisecond();
    assert!((ahead - hours * HOUR).abs() < 60_000, "its clock is {ahead} ms ahead");
}

#[tokio::test(start_paused = true)]
async fn clock_that_is_an_hour_off_changes_no_limit() {
    let mut scenario = Scenario::empty();
    let began = scenario.fleet.cluster.now().as_millisecond();
    scenario.add_full_nodes(5, &hourly_budget(2));
    // By a clock that is behind, all pods started in the future, and their warm-up would last an hour.
    start_with_clock(&mut scenario, -1).await;
    scenario.wait_until_healthy(5).await;
    hang_two(&scenario);
    assert_restarted_one_after_the_other(&scenario).await;

    // By the next clock two hours have passed, and the budget would be free again.
    scenario.operators[0].kill();
    start_with_clock(&mut scenario, 1).await;
    assert_budget_blocks_the_third(&scenario).await;
    scenario.edit_policy(FULL_NODES, &hourly_budget(3)).await;
    scenario.wait_until_restarted(THIRD).await;
    scenario.assert_removed(&[HUNG[0], THIRD, HUNG[1]]);

    let (ledger, now) = (scenario.ledger(), scenario.fleet.cluster.now().as_millisecond());
    let times: Vec<_> = ledger["actions"].as_array().unwrap().iter().filter_map(|of| of["at"].as_i64()).collect();
    assert_eq!(times.len(), 3, "{ledger}");
    assert!(times.iter().all(|at| (began..=now).contains(at)), "by the API server's clock: {times:?}");
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn leader_that_is_killed_every_five_seconds_exceeds_no_limit() {
    let mut scenario = Scenario::of_full_nodes(5, &hourly_budget(2)).await;
    // A new operator observes for three minutes before it acts. These two can act as soon as they lead.
    scenario.start_operator();
    scenario.start_operator();
    hang_two(&scenario);
    scenario.wait_until("the first lock", || scenario.count_locks() == 1).await;
    for kill in 0..5 {
        let leader = scenario.wait_for_leaders(1).await[0];
        for _ in 0..5 {
            sleep(SECOND).await;
            assert!(scenario.count_locks() <= 1, "{}", scenario.ledger());
        }
        scenario.operators[leader].kill();
        if kill >= 2 {
            scenario.start_operator();
        }
    }
    assert_restarted_one_after_the_other(&scenario).await;
    assert_budget_blocks_the_third(&scenario).await;
    scenario.finish();
}

async fn start_two_leaders() -> Scenario {
    let mut scenario = Scenario::of_full_nodes(5, &json!({"guard": {"maxConcurrent": 1}})).await;
    scenario.operators[0].intercept(delay_status);
    scenario.start_second_leader(delay_status);
    scenario.wait_for_leaders(2).await;
    scenario
}

#[tokio::test(start_paused = true)]
async fn two_leaders_restart_one_node_after_the_other() {
    let scenario = start_two_leaders().await;
    hang_two(&scenario);
    assert_restarted_one_after_the_other(&scenario).await;
    assert_eq!(scenario.leaders().await, [0, 1]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn stale_caches_of_two_leaders_cause_no_action() {
    const ALL_PODS: &str = "/api/v1/pods";
    let scenario = start_two_leaders().await;
    let api = scenario.fleet.cluster.api.clone();
    let fault = |method, times, effect| Fault { method, path: ALL_PODS.into(), after: 0, times, effect };
    // No watch of pods reports a change, and every list shows the pods of this moment.
    let frozen = api.version();
    api.faults().inject(fault("WATCH", u32::MAX, Effect::Expired));
    for (index, operator) in scenario.operators.iter().enumerate() {
        let api = api.clone();
        operator.intercept(move |request| {
            let is_watch = request.uri().query().is_some_and(|query| query.contains("watch=true"));
            if request.uri().path() == ALL_PODS && !is_watch && !api.faults().are_over() {
                api.faults().inject(fault("GET", 1, Effect::Stale(api.version() - frozen)));
            }
            redirect_lease(request.uri()).filter(|_| index == 1).or_else(|| delay_status(request))
        });
    }
    // The open watches end within this time.
    sleep(30 * SECOND).await;

    // By the caches, the former pod has stopped answering. Its healthy replacement has the same name.
    scenario.delete(&format!("{PODS}/{}", HUNG[1])).await;
    sleep(WARM_UP + SEVERAL_EVALUATIONS).await;
    let target = scenario.target(FULL_NODES, HUNG[1]);
    assert_eq!(target["verdict"], "Unhealthy", "{}", scenario.describe());
    assert!(["Moved", "StaleCache"].contains(&text(&target["guard"])), "{target}");
    scenario.assert_removed(&[]);

    hang_two(&scenario);
    sleep(30 * SECOND).await;
    api.faults().clear();
    assert_restarted_one_after_the_other(&scenario).await;
    assert_eq!(scenario.leaders().await, [0, 1]);
    scenario.finish();
}
