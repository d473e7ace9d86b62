//! How soon a failing node leaves its Service, and when it stays.

use std::time::Duration;

use axum::Router;
use http::StatusCode;
use mainstay_apiserver::{Effect, Fault};
use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::{NAMESPACE, stateful_set};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{
    scenario::{FULL_NODES, MINUTE, SECOND, Scenario, WARM_UP, goes_to, text},
    service::{IN_ROTATION, serving, start, start_behind_service},
};

const POD: &str = "full-nodes-0";
/// The requests of one step, and the interval at which these tests look.
const REQUESTS: Duration = Duration::from_millis(300);

fn serves(scenario: &Scenario, pod: &str) -> bool {
    serving(scenario).iter().any(|name| name == pod)
}

async fn assert_leaves_within(scenario: &Scenario, pod: &str, limit: Duration) {
    sleep(limit + REQUESTS).await;
    assert!(!serves(scenario, pod), "{}", scenario.describe());
}

/// The node holds requests until its pause ends, as a stopped process does. `remaining` gets the time since now.
fn pause(scenario: &Scenario, remaining: impl Fn(Duration) -> Duration + Send + 'static) {
    let (api, began) = (scenario.fleet.cluster.api.clone(), Instant::now());
    scenario.operators[0].intercept(move |request| {
        let remaining = remaining(began.elapsed());
        (!remaining.is_zero() && goes_to(&api, request.uri(), POD)).then_some(Interference::Delay(remaining))
    });
}

#[tokio::test(start_paused = true)]
async fn hung_node_of_two_leaves_within_15_s_at_any_point_of_the_interval() {
    for offset in 0..5 {
        let scenario = start_behind_service(2).await;
        sleep(offset * SECOND).await;
        scenario.hang(POD);
        assert_leaves_within(&scenario, POD, 15 * SECOND).await;
        scenario.operators[0].kill();
    }
}

#[tokio::test(start_paused = true)]
async fn pod_whose_workload_selects_the_label_stays_in_its_service_and_is_restarted() {
    let scenario = start_behind_service(2).await;
    let selector = json!({"spec": {"selector": {"matchLabels": {"mainstay.dev/in-rotation": "true"}}}});
    scenario.patch(&format!("/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/full-nodes"), &selector).await;
    scenario.hang(POD);
    scenario.wait_until_restarted(POD).await;
    assert_eq!(scenario.steps(POD), ["restart"], "{}", scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn pod_whose_workload_may_not_be_read_stays_in_its_service_and_is_restarted() {
    let (mut nodes, labels) = (stateful_set(FULL_NODES, 2), json!({"app": FULL_NODES, IN_ROTATION: "true"}));
    (nodes["kind"], nodes["spec"]["template"]["metadata"]["labels"]) = (json!("Deployment"), labels.clone());
    let scenario = start(nodes, &labels).await;
    let (path, effect) = ("/replicasets/".into(), Effect::Refused(403, None));
    scenario.operators[0].api_faults().inject(Fault { method: "GET", path, after: 0, times: u32::MAX, effect });
    let pod = serving(&scenario).remove(0);
    scenario.hang(&pod);
    sleep(10 * MINUTE).await;
    assert_eq!(scenario.steps(&pod), ["restart"], "{}", scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn node_that_answers_with_errors_leaves_within_15_s_and_is_restarted() {
    let scenario = start_behind_service(2).await;
    let errors = Router::new().fallback(async || StatusCode::INTERNAL_SERVER_ERROR);
    scenario.fleet.cluster.serve(text(&scenario.pod(POD)["status"]["podIP"]), errors);
    assert_leaves_within(&scenario, POD, 15 * SECOND).await;
    scenario.wait_until_restarted(POD).await;
    scenario.wait_until_healthy(2).await;
    assert_eq!(serving(&scenario).len(), 2);
}

#[tokio::test(start_paused = true)]
async fn node_that_answers_only_now_and_then_leaves_and_is_restarted() {
    let scenario = start_behind_service(2).await;
    sleep(WARM_UP).await;
    pause(&scenario, |since| (10 * SECOND).saturating_sub(Duration::from_secs(since.as_secs() % 15)));
    assert_leaves_within(&scenario, POD, 80 * SECOND).await;
    scenario.wait_for_phase(POD, "restart", "Verifying").await;
}

#[tokio::test(start_paused = true)]
async fn pauses_of_10_s_cause_no_step() {
    let scenario = start_behind_service(2).await;
    // The period is no multiple of the interval, so that the pauses begin at every point of it.
    pause(&scenario, |since| {
        (10 * SECOND).saturating_sub(Duration::from_millis(u64::try_from(since.as_millis() % 120_300).unwrap()))
    });
    sleep(36 * MINUTE).await;
    assert_eq!(scenario.steps(POD), [""; 0], "{}", scenario.describe());
    scenario.assert_alerts(0);
}

#[tokio::test(start_paused = true)]
async fn policy_can_wait_longer_before_it_reroutes() {
    let scenario = start_behind_service(2).await;
    scenario.edit_policy(FULL_NODES, &json!({"remediation": {"reroute": {"after": "1m"}}})).await;
    scenario.hang(POD);
    sleep(55 * SECOND).await;
    assert!(serves(&scenario, POD));
    assert_leaves_within(&scenario, POD, 15 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn second_hung_node_leaves_when_the_first_has_not_recovered_without_load() {
    let scenario = start_behind_service(3).await;
    scenario.hang(POD);
    scenario.hang("full-nodes-1");
    sleep(35 * SECOND).await;
    assert_eq!(serving(&scenario), ["full-nodes-2"]);
}

/// The healthy pods of such a policy are evaluated less often.
#[tokio::test(start_paused = true)]
async fn node_among_forty_leaves_as_soon_as_one_among_few() {
    let scenario = start_behind_service(40).await;
    scenario.stall(POD);
    assert_leaves_within(&scenario, POD, 35 * SECOND).await;
    sleep(MINUTE).await;
    scenario.hang("full-nodes-1");
    assert_leaves_within(&scenario, "full-nodes-1", 15 * SECOND).await;
}

/// The first pod cannot bear its share of the load, and three others cannot bear more than theirs.
#[tokio::test(start_paused = true)]
async fn overloaded_fleet_is_not_emptied() {
    let scenario = start_behind_service(5).await;
    let pods: Vec<_> = serving(&scenario);
    for _ in 0..8 * 60 {
        let serving = serving(&scenario);
        assert!(serving.len() >= 4, "{}", scenario.describe());
        for (index, pod) in pods.iter().enumerate() {
            // The last pod has a larger machine, and stays healthy.
            let is_overloaded = serving.contains(pod) && (index == 0 || (serving.len() < 5 && index < 4));
            if is_overloaded { scenario.hang(pod) } else { scenario.recover(pod) }
        }
        sleep(SECOND).await;
        if !scenario.removals().is_empty() {
            break;
        }
    }
    assert!(scenario.steps(POD).starts_with(&["reroute".into(), "rejoin".into()]), "{}", scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn last_pod_of_a_service_is_not_read_every_second_of_its_outage() {
    let scenario = start_behind_service(1).await;
    scenario.edit_policy(FULL_NODES, &json!({"remediation": {"reroute": {}, "page": {}}})).await;
    scenario.hang(POD);
    let count_reads = || {
        let requests = scenario.operators[0].api_requests();
        requests.iter().filter(|request| request.uri.to_string().contains("/pods/full-nodes-0")).count()
    };
    sleep(10 * MINUTE).await;
    let before = count_reads();
    sleep(5 * MINUTE).await;
    assert!((1..100).contains(&(count_reads() - before)), "{} reads in five minutes", count_reads() - before);
}
