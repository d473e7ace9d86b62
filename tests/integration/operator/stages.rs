//! A step with two changes is interrupted between them.

use http::Method;
use mainstay::cli::retire::retire;
use mainstay_core::signal::Server;
use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::stateful_set;
use serde_json::json;

use super::scenario::{STOP, Scenario, emergency_stop, name, policy_with};

/// The operator is killed when it has stopped the primary workload.
async fn interrupt_failover() -> Scenario {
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
    scenario
}

fn list_relayers(scenario: &Scenario) -> Vec<String> {
    let pods = scenario.fleet.pods();
    pods.iter().map(|pod| name(pod).to_owned()).filter(|pod| pod.starts_with("hermes")).collect()
}

#[tokio::test(start_paused = true)]
async fn emergency_stop_lets_a_failover_to_a_standby_finish() {
    let mut scenario = interrupt_failover().await;
    scenario.patch(STOP, &emergency_stop(Some("maintenance"))).await;
    scenario.start_operator();
    scenario.wait_until("the standby runs", || list_relayers(&scenario) == ["hermes-spare-0"]).await;
    assert_eq!(scenario.steps("hermes-0"), ["standby"]);
}

#[tokio::test(start_paused = true)]
async fn uninstall_starts_the_primary_workload_again() {
    let scenario = interrupt_failover().await;
    scenario.wait_until("the end of the relayer", || list_relayers(&scenario).is_empty()).await;
    let now = Server(scenario.fleet.cluster.now().as_millisecond());
    Box::pin(retire(&scenario.client(), "mainstay-system/mainstay", &[], now)).await.expect("an uninstall");
    scenario.wait_until("the relayer runs", || list_relayers(&scenario) == ["hermes-0"]).await;
}
