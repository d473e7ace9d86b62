//! The operator, the init container and `mainstay old-data` together. The nodes are simulated, and the volume is real.

use std::{sync::Arc, time::Duration};

use mainstay_demo::{Condition, virtual_time::Interference};
use mainstay_test_support::fleet::stateful_set;
use mainstay_test_support::operator::scenario::{
    FULL_NODES, MINUTE, PODS, Scenario, condition, has_ended, name, outcome, patch, policy_with, text,
};
use tokio::time::{self, sleep};

use super::*;
use crate::commands::{
    fleet::run_in_namespace,
    runner::{Cli, listen},
};

const TARGET: &str = "full-nodes-0";

/// Mounts the `ConfigMap`, with its times moved from the virtual clock to the real one, and runs the init container.
fn start_init_container(scenario: &Scenario, volume: &Pod) {
    let cluster = &scenario.fleet.cluster;
    let shift = jiff::Timestamp::now().as_second() - cluster.now().as_second();
    fs::remove_dir_all(volume.path("orders")).unwrap();
    fs::create_dir(volume.path("orders")).unwrap();
    let maps = cluster.api.list("", "v1", "configmaps");
    let orders = maps.iter().find(|map| name(map) == "mainstay-resync");
    for (key, value) in orders.and_then(|map| map["data"].as_object()).into_iter().flatten() {
        let mut value: Value = serde_json::from_str(text(value)).unwrap();
        if value["putBack"].is_null() && value["byUser"].is_null() {
            let field = if key == TARGET { "expires" } else { "deleteAfter" };
            value[field] = json!(value[field].as_i64().unwrap() + shift);
        }
        volume.write(&format!("orders/{}", key.replace(TARGET, "node-0")), &value.to_string());
    }
    volume.start();
}

/// The target stalls while its volume has a file `stalls`.
async fn start(volume: Pod) -> (Arc<Scenario>, Arc<Pod>) {
    let (mut scenario, mut nodes) = (Scenario::empty(), stateful_set(FULL_NODES, 3));
    nodes["spec"]["template"]["spec"]["initContainers"] =
        json!([{"name": "mainstay-prepare", "image": "mainstay"}]);
    let resync = json!({"from": [{"prepare": "reset"}], "causes": ["DataCorrupt", "Stalled"], "discardHistory": true,
        "keepOld": "1m", "within": "10m"});
    let steps = json!({"remediation": {"restart": {"attempts": 1, "within": "5m"}, "resync": resync, "page": {}}});
    scenario.fleet.create(nodes);
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", &steps));
    scenario.start_operator();
    let shared = (Arc::new(scenario), Arc::new(volume.with_arguments(&ARGUMENTS[..2])));
    let (scenario, volume) = shared.clone();
    tokio::spawn(async move {
        loop {
            start_new_pod(&scenario, &volume).await;
            sleep(Duration::from_millis(50)).await;
        }
    });
    shared.0.wait_until_healthy(3).await;
    sleep(MINUTE).await;
    shared
}

/// Does what the kubelet would. Returns whether the target has a new pod.
async fn start_new_pod(scenario: &Scenario, volume: &Pod) -> bool {
    let pod = scenario.pod(TARGET);
    let is_new = pod["status"]["phase"] == "Running" && pod["status"]["initContainerStatuses"].is_null();
    if is_new {
        start_init_container(scenario, volume);
        let ended = json!({"name": "mainstay-prepare", "image": "mainstay", "imageID": "", "ready": true,
            "restartCount": 0, "state": {"terminated": {"exitCode": 0, "message": volume.read("report")}}});
        let change = json!({"status": {"initContainerStatuses": [ended]}});
        patch(scenario.client(), &format!("{PODS}/{TARGET}/status"), &change).await;
        if volume.files("home").keys().any(|file| file.ends_with("stalls")) {
            scenario.set_node(TARGET, Condition::Stuck);
        }
    }
    is_new
}

/// Damages the data of a validator, and kills Mainstay at the write with this number that follows. Returns whether there was one.
async fn repair_validator_with_a_kill(number: usize, is_before: bool) -> bool {
    let (mut scenario, volume) = (Scenario::empty(), validators::validator("download"));
    let mut set = stateful_set("validators", 1);
    (set["metadata"]["name"], set["spec"]["template"]["spec"]["initContainers"]) =
        (json!(FULL_NODES), json!([{"name": "mainstay-prepare", "image": "mainstay"}]));
    let resync = json!({"from": [{"prepare": "download"}], "keepSigningState": true});
    scenario.fleet.create(set);
    scenario.fleet.create(policy_with(
        "validators",
        "Validator",
        &json!({"remediation": {"resync": resync, "page": {}}}),
    ));
    scenario.fleet.add("rpc", "FullNode", 2);
    let mut left = number;
    scenario.start_operator().intercept(move |request| {
        let is_of_the_step = ["noderemediations", "networkledgers", "configmaps", "eviction"]
            .iter()
            .any(|word| request.uri().path().contains(word));
        (request.method() != "GET" && is_of_the_step).then_some(())?;
        left = left.wrapping_sub(1);
        (left == 0).then_some(if is_before { Interference::KillBefore } else { Interference::KillAfter })
    });
    let mut state = validators::SIGNED.to_owned();
    for tick in 0..15 * 60 * 4 {
        if start_new_pod(&scenario, &volume).await {
            assert_eq!(validators::read_state(&volume), state, "write {number}");
        }
        if tick == 4 * 90 {
            state = state.replace("5000", "5015");
            volume.add(&[(STATE, &state), ("data/stalls", "")]);
            scenario.stall(TARGET);
            let uid = text(&scenario.pod(TARGET)["metadata"]["uid"]).to_owned();
            scenario.fleet.cluster.api.set_log(&uid, "ERR leveldb/table: corruption on".into());
        }
        if scenario.operators.last().unwrap().has_ended() {
            scenario.start_operator();
        }
        let is_done = |step: &Value| {
            step["spec"]["action"]["resync"].is_object() && outcome(step).0 == "Succeeded" && has_ended(step)
        };
        if scenario.remediations(TARGET).iter().any(|step| is_done(step)) {
            assert!(volume.path("home/data/blockstore.db/9.ldb").exists());
            return scenario.operators.len() > 1;
        }
        sleep(Duration::from_millis(250)).await;
    }
    panic!("write {number}: {}", scenario.describe())
}

#[tokio::test(start_paused = true)]
#[ignore = "takes a minute"]
async fn validator_is_repaired_with_its_own_state_if_mainstay_is_killed_at_any_write() {
    let mut random = fastrand::Rng::with_seed(1);
    let mut number = 1;
    while repair_validator_with_a_kill(number, random.bool()).await {
        number += 1;
    }
    println!("killed at {number} writes");
    assert!(number > 8);
}

#[tokio::test(start_paused = true)]
async fn after_a_success_the_old_data_go_when_keep_old_is_over() {
    let (scenario, volume) = start(Pod::with_order("reset")).await;
    volume.add(&[("data/stalls", "")]);
    scenario.stall(TARGET);
    let resync = scenario.wait_for_phase(TARGET, "resync", "Succeeded").await;
    for are_kept in [true, false] {
        start_init_container(&scenario, &volume);
        assert_eq!(
            volume.path(&format!("home/.mainstay/{}/old", text(&resync["metadata"]["uid"]))).exists(),
            are_kept
        );
        sleep(2 * MINUTE).await;
    }
}

#[tokio::test(start_paused = true)]
async fn after_a_failure_the_old_data_outlast_keep_old_and_return_byte_for_byte() {
    let (scenario, volume) = start(Pod::with_order("reset")).await;
    volume.add(&[("stalls", "")]);
    // With a known cause it is no trial, after which the old data would return by themselves.
    let logging = Arc::clone(&scenario);
    tokio::spawn(async move {
        loop {
            let uid = text(&logging.pod(TARGET)["metadata"]["uid"]).to_owned();
            logging.fleet.cluster.api.set_log(&uid, "ERR leveldb/table: corruption on".into());
            sleep(Duration::from_secs(1)).await;
        }
    });
    let before = volume.files("home");
    scenario.stall(TARGET);
    let resync = scenario.wait_for_phase(TARGET, "resync", "Failed").await;
    assert!(text(&resync["status"]["message"]).contains("old-data restore full-nodes-0 -n chain"), "{resync}");
    volume.add(&[("data/state.db/1.ldb", "half synced")]);
    sleep(2 * MINUTE).await;
    scenario.delete(&format!("{PODS}/{TARGET}")).await;
    sleep(MINUTE).await;
    wait_until_limited(&scenario, "old data that stay until you delete them").await;

    scenario.operators[0].kill();
    time::resume();
    let cli = Cli::new(&listen(scenario.fleet.cluster.api.clone()).await, "token");
    let run = async |verb: &str| run_in_namespace(&cli, &format!("old-data {verb} {TARGET}")).await;
    run("list").await.assert_prints(0, text(&resync["metadata"]["uid"])).assert_prints(0, "kept until you delete");
    run("restore --id=other").await.assert_complains(2, "choose with --id");
    run("restore").await.assert_prints(0, "the old data are back");
    assert_eq!(volume.files("home"), before);

    run("delete").await.assert_prints(0, "will be deleted");
    start_init_container(&scenario, &volume);
    assert_eq!((volume.files("home"), &volume.report()["oldData"]), (before, &Value::Null));
}

async fn wait_until_limited(scenario: &Scenario, words: &str) {
    let limited = || condition(&scenario.get("nodehealthpolicies", FULL_NODES), "Limited");
    scenario.wait_until(words, || text(&limited()["message"]).contains(words)).await;
}

#[tokio::test(start_paused = true)]
async fn policy_says_in_advance_that_an_order_would_be_refused() {
    let volume = Pod::with_order("reset");
    std::os::unix::fs::symlink("../../cold", volume.path("home/data/ancient")).unwrap();
    let (scenario, _volume) = start(volume).await;
    wait_until_limited(&scenario, "would have refused reset: the link data/ancient leads nowhere").await;
    wait_until_limited(&scenario, "full-nodes-1 does not report whether an order would work").await;
}
