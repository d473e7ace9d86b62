//! Many pods fail at once: steps come before reports, and cost few writes.

use http::Method;
use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::stateful_set;
use serde_json::json;
use tokio::time::sleep;

use super::{
    scenario::{FULL_NODES, MINUTE, SECOND, STOP, Scenario, WARM_UP, emergency_stop, policy_with, text},
    service::{IN_ROTATION, serving, start_behind_service},
};

fn name_pods(policy: &str, count: usize) -> impl Iterator<Item = String> {
    (0..count).map(move |index| format!("{policy}-{index}"))
}

fn count_writes(scenario: &Scenario, path: &str) -> usize {
    let requests = scenario.api_requests().into_iter().filter(|request| request.method != Method::GET);
    requests.filter(|request| request.uri.path().contains(path) && !request.uri.path().contains("/leases")).count()
}

#[tokio::test(start_paused = true)]
async fn third_of_a_large_policy_leaves_within_20_s_and_returns() {
    let scenario = start_behind_service(90).await;
    let before = count_writes(&scenario, "");
    name_pods(FULL_NODES, 30).for_each(|pod| scenario.hang(&pod));
    sleep(20 * SECOND).await;
    assert_eq!(serving(&scenario).len(), 60, "{}", scenario.describe());
    assert!(name_pods(FULL_NODES, 30).all(|pod| !serving(&scenario).contains(&pod)));
    let journal = scenario.fleet.list("noderemediations");
    let others = journal.iter().filter_map(|entry| entry["status"]["otherPods"].as_array()).flatten();
    assert_eq!(journal.len() + others.count(), 30, "the journal names each pod");
    let writes = count_writes(&scenario, "") - before;
    assert!(writes <= 30 * 5, "{writes} writes");

    name_pods(FULL_NODES, 30).for_each(|pod| scenario.recover(&pod));
    sleep(3 * MINUTE).await;
    assert_eq!(serving(&scenario).len(), 90);
}

#[tokio::test(start_paused = true)]
async fn pods_that_leave_together_heed_the_emergency_stop_and_leave_the_last_of_a_service() {
    let scenario = start_behind_service(20).await;
    let selector =
        json!({"statefulset.kubernetes.io/pod-name": "full-nodes-3", "mainstay.dev/in-rotation": "true"});
    scenario.fleet.create(
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "archive", "namespace": "chain"},
        "spec": {"selector": selector, "ports": [{"port": 26657}]}}),
    );
    scenario.patch(STOP, &emergency_stop(Some("maintenance"))).await;
    name_pods(FULL_NODES, 5).for_each(|pod| scenario.hang(&pod));
    let list_left =
        || name_pods(FULL_NODES, 20).filter(|pod| !serving(&scenario).contains(pod)).collect::<Vec<_>>();
    sleep(30 * SECOND).await;
    assert_eq!(list_left(), [""; 0]);
    scenario.patch(STOP, &emergency_stop(None)).await;
    sleep(10 * SECOND).await;
    assert_eq!(list_left(), ["full-nodes-0", "full-nodes-1", "full-nodes-2", "full-nodes-4"]);
    assert_eq!(scenario.fleet.list("noderemediations").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn pods_of_many_workloads_leave_together_but_for_one_that_would_be_disowned() {
    let (mut scenario, served) = (Scenario::empty(), json!({"app": FULL_NODES, IN_ROTATION: "true"}));
    for name in name_pods("node", 20) {
        let (mut workload, labels) =
            (stateful_set(&name, 1), json!({"app": FULL_NODES, "node": name, IN_ROTATION: "true"}));
        workload["spec"]["selector"]["matchLabels"] =
            if name == "node-3" { labels.clone() } else { json!({"node": name}) };
        workload["spec"]["template"]["metadata"]["labels"] = labels;
        scenario.fleet.create(workload);
    }
    scenario.fleet.create(
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": FULL_NODES, "namespace": "chain"},
        "spec": {"selector": served, "ports": [{"port": 26657}]}}),
    );
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", &json!({})));
    scenario.start_operator();
    scenario.wait_until_healthy(20).await;
    scenario.patch(STOP, &emergency_stop(Some("not yet"))).await;
    name_pods("node", 7).for_each(|workload| scenario.hang(&format!("{workload}-0")));
    sleep(20 * SECOND).await;
    scenario.operators[0].intercept(|request| {
        request.uri().path().contains("/statefulsets/").then_some(Interference::Delay(SECOND))
    });
    scenario.patch(STOP, &emergency_stop(None)).await;
    sleep(20 * SECOND).await;
    assert_eq!(serving(&scenario).len(), 14, "{}", scenario.describe());
    assert!(serving(&scenario).iter().any(|pod| pod == "node-3-0"));
    let remediation = scenario.wait_for_phase("node-0-0", "reroute", "Succeeded").await;
    assert_eq!(remediation["status"]["otherPods"].as_array().unwrap().len(), 5, "{}", scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn emergency_stop_and_change_of_mode_end_a_batch_that_has_begun() {
    let observe = json!({"spec": {"mode": "Observe"}});
    let policy = format!("/apis/mainstay.dev/v1alpha1/namespaces/chain/nodehealthpolicies/{FULL_NODES}");
    for (path, change) in [(STOP, emergency_stop(Some("maintenance"))), (&policy, observe)] {
        let scenario = start_behind_service(40).await;
        // All are due when the first remediation begins.
        scenario.patch(STOP, &emergency_stop(Some("not yet"))).await;
        name_pods(FULL_NODES, 15).for_each(|pod| scenario.hang(&pod));
        sleep(20 * SECOND).await;
        scenario.operators[0].intercept(|request| {
            let is_rotation = request.method() == Method::PATCH && request.uri().path().contains("/pods/");
            is_rotation.then_some(Interference::Delay(2 * SECOND))
        });
        scenario.patch(STOP, &emergency_stop(None)).await;
        while scenario.fleet.list("noderemediations").is_empty() {
            sleep(SECOND / 10).await;
        }
        sleep(SECOND).await;
        scenario.patch(path, &change).await;
        sleep(10 * SECOND).await;
        assert_eq!(serving(&scenario).len(), 40 - 9, "{path}: the eight writes under way, and the target");
    }
}

/// Three of twenty pods are due when the first remediation begins, whose target is the first of them.
async fn start_batch_with_interference_at_its_target(interference: fn() -> Interference) -> Scenario {
    let mut scenario = start_behind_service(20).await;
    scenario.start_operator();
    scenario.patch(STOP, &emergency_stop(Some("not yet"))).await;
    sleep(MINUTE).await;
    name_pods(FULL_NODES, 3).for_each(|pod| scenario.hang(&pod));
    sleep(20 * SECOND).await;
    scenario.operators[0].intercept(move |request| {
        (request.method() == Method::PATCH && request.uri().path().ends_with("/pods/full-nodes-0"))
            .then(interference)
    });
    scenario.patch(STOP, &emergency_stop(None)).await;
    scenario
}

#[tokio::test(start_paused = true)]
async fn next_leader_records_the_pods_of_an_interrupted_batch() {
    let scenario = start_batch_with_interference_at_its_target(|| Interference::KillAfter).await;
    let remediation = scenario.wait_for_phase("full-nodes-0", "reroute", "Succeeded").await;
    assert_eq!(remediation["status"]["otherPods"], json!(["full-nodes-1", "full-nodes-2"]));
}

#[tokio::test(start_paused = true)]
async fn withdrawn_remediation_names_the_pods_that_have_left_all_the_same() {
    let scenario = start_batch_with_interference_at_its_target(|| Interference::Drop).await;
    scenario.wait_until("two pods leave", || serving(&scenario).len() == 18).await;
    scenario.patch(STOP, &emergency_stop(Some("maintenance"))).await;
    let remediation = scenario.wait_for_phase("full-nodes-0", "reroute", "Withdrawn").await;
    let message = text(&remediation["status"]["message"]);
    assert!(message.ends_with("the step was already taken for full-nodes-1, full-nodes-2"), "{message}");
}

/// Each has ten pods behind a Service.
async fn start_policies_at_a_slow_api_server(count: usize, config: &str) -> (Scenario, Vec<String>) {
    let (mut scenario, policies) = (Scenario::empty(), name_pods("shard", count).collect::<Vec<_>>());
    for name in &policies {
        let (mut nodes, labels) = (stateful_set(name, 10), json!({"app": name, IN_ROTATION: "true"}));
        nodes["spec"]["template"]["metadata"]["labels"] = labels.clone();
        scenario.fleet.create(nodes);
        scenario.fleet.create(
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "chain"},
            "spec": {"selector": labels, "ports": [{"port": 26657}]}}),
        );
        scenario.fleet.create(policy_with(name, "FullNode", &json!({})));
    }
    scenario.start_configured_operator(config);
    scenario.wait_until_healthy(10 * count).await;
    scenario.operators[0]
        .intercept(|request| request.uri().path().starts_with("/api").then_some(Interference::Delay(SECOND / 10)));
    (scenario, policies)
}

#[tokio::test(start_paused = true)]
async fn many_policies_at_a_slow_api_server_need_few_remediations_and_no_whole_list_of_endpoints() {
    let (scenario, policies) = start_policies_at_a_slow_api_server(24, "").await;
    let before = scenario.api_requests().len();
    policies.iter().flat_map(|name| name_pods(name, 3)).for_each(|pod| scenario.hang(&pod));
    sleep(30 * SECOND).await;
    assert_eq!(serving(&scenario).len(), 24 * 7);
    let remediations = scenario.fleet.list("noderemediations").len();
    assert!(remediations < 2 * policies.len(), "{remediations} remediations");
    let requests = scenario.api_requests().split_off(before);
    let of_endpoints =
        requests.iter().map(|request| request.uri.to_string()).filter(|uri| uri.contains("/endpointslices"));
    let (cheap, whole): (Vec<_>, Vec<_>) =
        of_endpoints.partition(|uri| uri.contains("resourceVersion=0") || uri.contains("fieldSelector"));
    assert!(!cheap.is_empty() && whole.is_empty(), "{whole:?}");
}

/// One pod of each policy but `shard-0` is due to leave its Service, which keeps all workers busy for most of a minute.
async fn start_backlog_of_steps() -> Scenario {
    let (scenario, policies) = start_policies_at_a_slow_api_server(13, "concurrency: 2").await;
    // Until then, the unknown health after the start counts as an outage, which is too old to wait.
    sleep(2 * MINUTE).await;
    scenario.operators[0].intercept(|request| {
        let is_rotation = request.method() == Method::PATCH && request.uri().path().contains("/pods/");
        is_rotation.then_some(Interference::Delay(9 * SECOND))
    });
    policies[1..].iter().flat_map(|name| name_pods(name, 1)).for_each(|pod| scenario.hang(&pod));
    scenario.wait_until("the first pods leave", || serving(&scenario).len() < 10 * policies.len()).await;
    scenario
}

#[tokio::test(start_paused = true)]
async fn in_a_backlog_a_pod_waits_for_a_sibling_that_is_due_soon() {
    let mut waits = Vec::new();
    for count in [1, 4] {
        let scenario = start_backlog_of_steps().await;
        let began = tokio::time::Instant::now();
        for pod in name_pods("shard-0", count) {
            scenario.hang(&pod);
            sleep(3 * SECOND).await;
        }
        let list_steps = || name_pods("shard-0", count).flat_map(|pod| scenario.steps(&pod)).collect::<Vec<_>>();
        scenario.wait_until("a step", || !list_steps().is_empty()).await;
        waits.push(began.elapsed());
        sleep(90 * SECOND).await;
        assert_eq!(list_steps(), ["reroute"]);
        assert!(name_pods("shard-0", count).all(|pod| !serving(&scenario).contains(&pod)));
    }
    assert!(waits[0] + SECOND < waits[1] && waits[1] < waits[0] + 15 * SECOND, "{waits:?}");
}

#[tokio::test(start_paused = true)]
async fn in_a_backlog_only_the_rerouting_that_blocks_another_is_verified() {
    let scenario = start_backlog_of_steps().await;
    let list_policies = |phase: &str| -> Vec<_> {
        let steps =
            scenario.fleet.list("noderemediations").into_iter().filter(|of| of["status"]["phase"] == phase);
        steps.map(|of| text(&of["spec"]["policy"]["name"]).to_owned()).collect()
    };
    let policy = scenario.wait_for("a step that is taken", || list_policies("Verifying").pop()).await;
    scenario.hang(&format!("{policy}-1"));
    scenario.wait_until("a verified step", || !list_policies("Succeeded").is_empty()).await;
    assert_eq!(list_policies("Succeeded"), [policy]);
    assert!(serving(&scenario).len() > 13 * 9, "other steps still wait");
}

#[tokio::test(start_paused = true)]
async fn status_does_not_wait_for_a_slow_step_while_workers_are_free() {
    let scenario = start_behind_service(3).await;
    scenario.operators[0].intercept(|request| {
        let is_rotation = request.method() == Method::PATCH && request.uri().path().contains("/pods/");
        is_rotation.then_some(Interference::Delay(8 * SECOND))
    });
    scenario.hang("full-nodes-0");
    scenario.wait_until("a step", || !scenario.remediations("full-nodes-0").is_empty()).await;
    let policies: Vec<_> = name_pods("shard", 10).collect();
    for name in &policies {
        scenario.fleet.create(policy_with(name, "FullNode", &json!({})));
    }
    sleep(2 * SECOND).await;
    assert!(policies.iter().all(|name| scenario.get("nodehealthpolicies", name)["status"].is_object()));
}

#[tokio::test(start_paused = true)]
async fn slow_writes_of_status_and_events_delay_no_step() {
    let scenario = start_behind_service(3).await;
    scenario.operators[0].intercept(|request| {
        let is_report = request.method() != Method::GET
            && ["/events", "/nodehealthpolicies/", "/networks/"]
                .iter()
                .any(|part| request.uri().path().contains(part));
        is_report.then_some(Interference::Delay(9 * SECOND))
    });
    scenario.hang("full-nodes-0");
    sleep(16 * SECOND).await;
    assert_eq!(serving(&scenario).len(), 2);
}

#[tokio::test(start_paused = true)]
async fn status_is_not_written_only_because_a_hang_lasts() {
    let scenario = Scenario::of_full_nodes(3, &json!({"remediation": {"page": {}}})).await;
    scenario.hang("full-nodes-0");
    sleep(15 * MINUTE).await;
    let before = count_writes(&scenario, "/nodehealthpolicies/");
    let status = scenario.get("nodehealthpolicies", FULL_NODES)["status"].clone();
    sleep(10 * MINUTE).await;
    assert_eq!(scenario.get("nodehealthpolicies", FULL_NODES)["status"], status);
    assert_eq!(count_writes(&scenario, "/nodehealthpolicies/"), before);
}

#[tokio::test(start_paused = true)]
async fn policies_of_a_network_share_the_page_of_one_outage_and_not_of_the_next() {
    let (mut scenario, policies) = (Scenario::empty(), ["archive", "index", "rpc"]);
    for name in policies {
        scenario.fleet.create(stateful_set(name, 10));
        scenario.fleet.create(policy_with(name, "FullNode", &json!({"remediation": {"page": {}}})));
    }
    scenario.fleet.add("wallet", "FullNode", 2);
    scenario.start_operator();
    scenario.wait_until_healthy(32).await;
    sleep(WARM_UP).await;
    policies.iter().flat_map(|name| name_pods(name, 4)).for_each(|pod| scenario.hang(&pod));
    sleep(11 * MINUTE).await;
    scenario.assert_alerts(1);
    let page = scenario.pages().remove(0);
    assert!(policies.iter().all(|name| text(&page["text"]).contains(name)), "{page}");
    scenario.keep_hanging(&["wallet-0", "wallet-1"]);
    sleep(3 * MINUTE).await;
    scenario.assert_alerts(2);
}

#[tokio::test(start_paused = true)]
async fn validator_that_fails_just_before_the_restarts_of_many_nodes_goes_first() {
    let scenario = Scenario::of_full_nodes(14, &json!({})).await;
    scenario.fleet.add("validators", "Validator", 4);
    sleep(2 * WARM_UP).await;
    name_pods(FULL_NODES, 3).for_each(|pod| scenario.hang(&pod));
    sleep(140 * SECOND).await;
    scenario.hang("validators-0");
    sleep(5 * MINUTE).await;
    let removed: Vec<_> = scenario.removals().into_iter().map(|removal| removal.pod).collect();
    assert!(removed.len() > 1 && removed[0] == "validators-0", "{removed:?}");
}
