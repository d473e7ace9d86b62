//! Fleets without references in which too few nodes are left to compare a failed one with.

use mainstay_demo::virtual_time::Interference;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, RULE_FOR, SECOND, SEVERAL_EVALUATIONS, Scenario, WARM_UP, goes_to};

const PODS: [&str; 3] = ["full-nodes-0", "full-nodes-1", "full-nodes-2"];

async fn start_warm(replicas: usize) -> Scenario {
    let scenario = Scenario::of_full_nodes(replicas, &json!({})).await;
    sleep(WARM_UP).await;
    scenario.assert_alerts(0);
    scenario
}

/// Fails the first `failed` pods, which must be restarted once each, the first within the design's 200 s.
async fn assert_healed(replicas: usize, failed: usize, fail: fn(&Scenario, &str)) {
    let scenario = start_warm(replicas).await;
    let (failed, failed_at) = (&PODS[..failed], scenario.elapsed());
    for pod in failed {
        fail(&scenario, pod);
    }
    for pod in failed {
        scenario.wait_until_restarted(pod).await;
    }
    scenario.wait_until_healthy(replicas).await;
    scenario.assert_removed_after_a_trial(failed);
    assert!(scenario.removals()[0].at <= failed_at + 200 * SECOND, "{}", scenario.describe());
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn lone_hung_node_is_restarted() {
    assert_healed(1, 1, Scenario::hang).await;
}

#[tokio::test(start_paused = true)]
async fn hung_node_of_two_is_restarted() {
    assert_healed(2, 1, Scenario::hang).await;
}

#[tokio::test(start_paused = true)]
async fn stalled_node_of_two_is_not_mistaken_for_a_slow_block() {
    assert_healed(2, 1, Scenario::stall).await;
}

#[tokio::test(start_paused = true)]
async fn two_hung_nodes_of_three_are_restarted_one_after_the_other() {
    assert_healed(3, 2, Scenario::hang).await;
}

#[tokio::test(start_paused = true)]
async fn three_hung_nodes_of_three_are_restarted_after_one_trial() {
    assert_healed(3, 3, Scenario::hang).await;
}

#[tokio::test(start_paused = true)]
async fn recent_block_outranks_two_nodes_that_stand_at_an_old_one() {
    let scenario = start_warm(3).await;
    scenario.stall(PODS[0]);
    scenario.stall(PODS[1]);
    scenario.wait_until_restarted(PODS[0]).await;
    scenario.wait_until_restarted(PODS[1]).await;
    scenario.assert_removed_one_after_the_other(&PODS[..2]);
}

#[tokio::test(start_paused = true)]
async fn trial_that_does_not_help_is_the_only_restart() {
    let scenario = start_warm(3).await;
    scenario.add_observed_validators();
    scenario.keep_hanging(&PODS);
    let trial = scenario.wait_for("a restart", || scenario.removals().pop()).await;
    scenario.wait_for_phase(&trial.pod, "restart", "Failed").await;
    sleep(SEVERAL_EVALUATIONS).await;
    assert_eq!(scenario.removals().len(), 1, "{}", scenario.describe());
    assert_ne!(scenario.pages().len(), 0);
}

#[tokio::test(start_paused = true)]
async fn lone_node_that_hangs_during_a_halt_is_not_restarted() {
    let scenario = start_warm(1).await;
    scenario.fleet.cluster.machines.halt(true);
    sleep(2 * MINUTE).await;
    scenario.hang(PODS[0]);
    scenario.wait_until_blocked(FULL_NODES, PODS[0], "NetworkStalled").await;
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn lone_node_that_stands_and_hides_its_peers_is_neither_healthy_nor_restarted() {
    let scenario = start_warm(1).await;
    scenario.operators[0]
        .intercept(|request| (request.uri().path() == "/dump_consensus_state").then_some(Interference::Refuse));
    scenario.stall(PODS[0]);
    sleep(RULE_FOR + SEVERAL_EVALUATIONS).await;
    assert_eq!(scenario.target(FULL_NODES, PODS[0])["verdict"], "Unknown");
    scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn lone_node_that_accepts_no_connection_is_not_restarted() {
    let scenario = start_warm(1).await;
    let api = scenario.fleet.cluster.api.clone();
    scenario.operators[0].intercept(move |request| goes_to(&api, request.uri(), "").then_some(Interference::Drop));
    sleep(RULE_FOR + SEVERAL_EVALUATIONS).await;
    assert_eq!(scenario.target(FULL_NODES, PODS[0])["verdict"], "Unknown");
    scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn written_limit_of_the_network_holds_after_a_trial_also_if_it_is_the_default() {
    let scenario = start_warm(3).await;
    let network = format!("/apis/mainstay.dev/v1alpha1/networks/{}", mainstay_test_support::fleet::NETWORK);
    scenario.patch(&network, &json!({"spec": {"maxConcurrent": 1}})).await;
    PODS[..3].iter().for_each(|pod| scenario.hang(pod));
    for pod in &PODS[..3] {
        scenario.wait_until_restarted(pod).await;
    }
    scenario.assert_removed_one_after_the_other(&PODS[..3]);
}
