//! A step with two changes is interrupted between them.

use http::Method;
use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::stateful_set;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{SEVERAL_EVALUATIONS, STOP, Scenario, emergency_stop, name, policy_with};

#[tokio::test(start_paused = true)]
async fn emergency_stop_keeps_the_standby_at_zero_until_it_is_lifted() {
    let mut scenario = Scenario::empty();
    scenario.add_observed_validators();
    scenario.fleet.create(stateful_set("hermes", 1));
    scenario.fleet.create(stateful_set("hermes-spare", 0));
    let fields = json!({
        "selector": {"matchExpressions": [{"key": "app", "operator": "In", "values": ["hermes", "hermes-spare"]}]},
        "telemetry": [{"name": "metrics", "scrape": {"port": "rpc"}}],
        "remediation": {"standby": {"kind": "StatefulSet", "primary": "hermes", "secondary": "hermes-spare"}},
    });
    scenario.fleet.create(policy_with("hermes", "Relayer", &fields));
    scenario.start_operator().intercept(|request| {
        let scales = request.method() != Method::GET && request.uri().path().ends_with("/scale");
        scales.then_some(Interference::KillAfter)
    });
    scenario.wait_until_healthy(3).await;
    scenario.hang("hermes-0");
    scenario.wait_until("the first change", || scenario.operators[0].has_ended()).await;

    scenario.patch(STOP, &emergency_stop(Some("maintenance"))).await;
    scenario.start_operator();
    scenario.wait_for_phase("hermes-0", "standby", "Verifying").await;
    sleep(SEVERAL_EVALUATIONS).await;
    let relayers = || {
        let pods = scenario.fleet.pods();
        pods.iter().map(|pod| name(pod).to_owned()).filter(|pod| pod.starts_with("hermes")).collect::<Vec<_>>()
    };
    assert_eq!((relayers(), scenario.count_locks()), (Vec::new(), 1));

    scenario.patch(STOP, &emergency_stop(None)).await;
    scenario.wait_until("the standby runs", || relayers() == ["hermes-spare-0"]).await;
    assert_eq!(scenario.steps("hermes-0"), ["standby"]);
}
