//! An hour of twenty nodes, three of which fail.

use std::{collections::BTreeMap, time::Duration};

use mainstay_demo::{
    Condition,
    virtual_time::{self, ApiRequest, Notice},
};
use mainstay_test_support::fleet::Fleet;
use tokio::time::{Instant, sleep_until};

const MINUTE: Duration = Duration::from_secs(60);

/// All that the operator did.
struct Run {
    failed: Vec<String>,
    replaced: Vec<String>,
    /// Target and phase of each restart.
    restarts: Vec<(String, String)>,
    healthy: u64,
    requests: Vec<ApiRequest>,
    notices: Vec<Notice>,
}

/// The seed also chooses the nodes that fail, and when.
fn run(seed: u64, minutes: u32) -> Run {
    virtual_time::run(async {
        let (began, fleet, mut random) = (Instant::now(), Fleet::new(seed), fastrand::Rng::with_seed(seed));
        fleet.add("full-nodes", "FullNode", 16);
        fleet.add("validators", "Validator", 4);
        let operator = fleet.cluster.start_operator("mainstay").expect("an operator");
        fleet.wait_until_healthy(20).await;
        let pods_before = pod_uids(&fleet);

        let faults = [
            (5, format!("full-nodes-{}", random.u8(..8)), false),
            (25, format!("full-nodes-{}", random.u8(8..16)), true),
            (45, format!("validators-{}", random.u8(..4)), false),
        ];
        let mut failed = Vec::new();
        for (minute, pod, is_stuck) in faults.into_iter().filter(|(minute, ..)| *minute < minutes) {
            sleep_until(began + MINUTE * minute + Duration::from_millis(random.u64(..60_000))).await;
            let fail = |_, height, _| if is_stuck { Condition::Stuck(height) } else { Condition::Hung };
            assert!(fleet.cluster.machines.set(&pod, fail), "{pod} runs");
            failed.push(pod);
        }
        sleep_until(began + MINUTE * minutes).await;

        failed.sort();
        let replaced = pod_uids(&fleet).into_iter().filter(|(name, uid)| pods_before[name] != *uid);
        Run {
            failed,
            replaced: replaced.map(|(name, _)| name).collect(),
            restarts: restarts(&fleet),
            healthy: fleet.count_healthy(),
            requests: operator.api_requests(),
            notices: fleet.cluster.notices(),
        }
    })
    .expect("a runtime")
}

fn text(value: &serde_json::Value) -> String {
    value.as_str().expect("a text").to_owned()
}

fn pod_uids(fleet: &Fleet) -> BTreeMap<String, String> {
    fleet.pods().iter().map(|pod| (text(&pod["metadata"]["name"]), text(&pod["metadata"]["uid"]))).collect()
}

fn restarts(fleet: &Fleet) -> Vec<(String, String)> {
    let remediations = fleet.list("noderemediations");
    let restarts = remediations.iter().filter(|of| of["spec"]["action"]["restart"].is_object());
    let mut restarts: Vec<_> =
        restarts.map(|of| (text(&of["spec"]["target"]["pod"]), text(&of["status"]["phase"]))).collect();
    restarts.sort();
    restarts
}

#[test]
fn presets_restart_each_failed_node_of_twenty_once_in_an_hour() {
    let run = run(1, 60);
    assert_eq!(run.failed.len(), 3);
    assert_eq!(run.replaced, run.failed);
    let succeeded: Vec<_> = run.failed.iter().map(|pod| (pod.clone(), "Succeeded".to_owned())).collect();
    assert_eq!(run.restarts, succeeded);
    assert_eq!(run.healthy, 20);
    let pages: Vec<_> = run.notices.iter().filter(|notice| notice.body["severity"] == "page").collect();
    // A validator is paged after two minutes, unless its restart has begun by then.
    assert!(pages.iter().all(|page| page.body["labels"]["policy"] == "validators"), "{pages:?}");
    assert!(pages.len() <= 2 && pages.last().is_none_or(|page| page.body["state"] == "resolved"), "{pages:?}");
}

#[test]
fn same_seed_gives_the_same_requests_and_notices_to_the_millisecond() {
    let (first, second) = (run(2, 60), run(2, 60));
    assert!(!first.restarts.is_empty() && !first.notices.is_empty());
    for (one, other) in first.requests.iter().zip(&second.requests) {
        assert_eq!(one, other);
    }
    assert_eq!(first.requests.len(), second.requests.len());
    assert_eq!(first.notices, second.notices);
    assert!(!first.requests.starts_with(&run(3, 1).requests), "another seed gives another run");
}
