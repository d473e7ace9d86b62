//! An API server that is away, slow or overloaded delays repairs, and no page.

use axum::body::Bytes;
use http::Request;
use mainstay_apiserver::{Effect, Fault};
use mainstay_demo::virtual_time::Interference;
use serde_json::json;
use tokio::time::sleep;

use super::{
    overlapping_faults::{SIGNER, start_group, wait_for_standby},
    peer_observations::start_in_pod,
    scenario::{MINUTE, SECOND, Scenario, WARM_UP, text},
};

const VALIDATOR: &str = "validators-0";

fn to_api_server(how: Interference) -> impl Fn(&Request<Bytes>) -> Option<Interference> + Clone {
    move |request| request.uri().path().starts_with("/api").then_some(how)
}

async fn start_validators_and_two_replicas() -> Scenario {
    let mut scenario = Scenario::empty();
    scenario.fleet.add("validators", "Validator", 4);
    start_in_pod(&mut scenario).await;
    scenario.wait_until_healthy(4).await;
    start_in_pod(&mut scenario).await;
    sleep(WARM_UP).await;
    scenario
}

fn list_page_states(scenario: &Scenario) -> Vec<String> {
    scenario.pages().iter().map(|page| text(&page["state"]).to_owned()).collect()
}

#[tokio::test(start_paused = true)]
async fn one_replica_pages_a_hang_during_an_outage_and_ends_the_page_after_it() {
    for (how, loses_leader) in
        [(Interference::Drop, false), (Interference::Refuse, false), (Interference::Drop, true)]
    {
        let scenario = start_validators_and_two_replicas().await;
        scenario.operators.iter().for_each(|operator| operator.intercept(to_api_server(how)));
        if loses_leader {
            scenario.operators[0].kill();
            let address = text(&scenario.pod("mainstay-0")["status"]["podIP"]).to_owned();
            scenario.fleet.cluster.serve(&address, axum::Router::new());
        }
        sleep(12 * MINUTE).await;
        assert_eq!(list_page_states(&scenario), [""; 0], "the validators work");

        scenario.hang(VALIDATOR);
        sleep(150 * SECOND).await;
        assert_eq!(list_page_states(&scenario), ["firing"], "{how:?}, {loses_leader}: {:#?}", scenario.pages());
        assert!(text(&scenario.pages()[0]["text"]).contains("API server"), "{:#?}", scenario.pages());

        scenario.operators.iter().for_each(|operator| operator.intercept(|_| None));
        if loses_leader {
            scenario.delete("/api/v1/namespaces/mainstay-system/pods/mainstay-0").await;
        }
        scenario.wait_until_restarted(VALIDATOR).await;
        scenario.wait_for_page("resolved").await;
        scenario.assert_alerts(1);
    }
}

#[tokio::test(start_paused = true)]
async fn former_leader_that_alone_has_lost_the_api_server_leaves_the_pages_to_the_next() {
    let scenario = start_validators_and_two_replicas().await;
    scenario.operators[0].intercept(to_api_server(Interference::Drop));
    sleep(MINUTE).await;
    scenario.hang(VALIDATOR);
    scenario.wait_until_restarted(VALIDATOR).await;
    sleep(12 * MINUTE).await;
    scenario.assert_alerts(0);
}

#[tokio::test(start_paused = true)]
async fn group_that_stops_without_the_api_server_is_paged_and_no_member_is_blamed() {
    let scenario = start_group().await;
    let outage = |method| Fault { method, path: String::new(), after: 0, times: u32::MAX, effect: Effect::Lost };
    scenario.fleet.cluster.api.faults().inject(outage(""));
    sleep(5 * MINUTE).await;
    assert_eq!(list_page_states(&scenario), ["firing"], "{:#?}", scenario.pages());
    assert!(text(&scenario.pages()[0]["title"]).contains("the API server is away"), "{:#?}", scenario.pages());

    scenario.fleet.cluster.api.faults().clear();
    scenario.wait_for_page("resolved").await;
    sleep(5 * MINUTE).await;
    assert_eq!(scenario.steps(SIGNER), [""; 0]);
    scenario.assert_alerts(1);
}

#[tokio::test(start_paused = true)]
async fn group_fails_over_when_each_request_takes_two_seconds() {
    let scenario = start_group().await;
    scenario.operators[0].intercept(to_api_server(Interference::Delay(2 * SECOND)));
    scenario.hang(SIGNER);
    let took = wait_for_standby(&scenario).await;
    assert!(took < 150 * SECOND, "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn validator_is_restarted_when_every_third_request_is_throttled() {
    let scenario = start_validators_and_two_replicas().await;
    for after in (0..3_000).step_by(3) {
        let effect = Effect::Refused(429, Some(1));
        scenario.fleet.cluster.api.faults().inject(Fault {
            method: "",
            path: String::new(),
            after,
            times: 1,
            effect,
        });
    }
    scenario.hang(VALIDATOR);
    sleep(90 * SECOND).await;
    scenario.assert_removed(&[VALIDATOR]);
}

#[tokio::test(start_paused = true)]
async fn emergency_stop_on_the_lease_holds_without_that_of_the_config_map() {
    let scenario = start_validators_and_two_replicas().await;
    let lease = "/apis/coordination.k8s.io/v1/namespaces/mainstay-system/leases/mainstay";
    let stop = |why: Option<&str>| json!({"metadata": {"annotations": {"mainstay.dev/stop": why}}});
    scenario.patch(lease, &stop(Some("an audit"))).await;
    scenario.hang(VALIDATOR);
    assert!(scenario.wait_until_blocked("validators", VALIDATOR, "EmergencyStop").await.contains("an audit"));
    sleep(5 * MINUTE).await;
    scenario.assert_removed(&[]);
    scenario.patch(lease, &stop(None)).await;
    scenario.wait_until_restarted(VALIDATOR).await;
}
