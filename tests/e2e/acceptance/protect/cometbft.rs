//! The validator of `examples/validator-failover` on real `CometBFT`.

use std::{
    fs, thread,
    time::{Duration, Instant},
};

use mainstay_signer::signature_log::Line;
use mainstay_test_support::{
    chart::documents,
    cluster::{
        control::{container_pid, get, signal},
        scenario::{Scenario, get_json},
    },
    repository,
};
use serde_json::{Value, json};

use super::{allow_both_machines, find_volume, migrate, provide_volumes, remove_identity, wait_for_status};
use crate::{
    acceptance::{
        chains::HUB,
        scenario::{finish, start},
        validators::{read_key, wait_until_signing},
    },
    cluster::failover::{chain, oracle},
};

/// Moves the key and the settings of `val-0` to the example's `StatefulSet`.
pub fn start_example(scenario: &Scenario, change: impl FnOnce(&mut Value)) {
    let image = get(&["-n", &scenario.namespace, "pod", "val-0"])["spec"]["containers"][0]["image"].take();
    scenario.kubectl(&["delete", "statefulset", "val", "--cascade=foreground"]);
    HUB.wait_for_blocks(3);
    let file =
        |name: &str| format!("--from-file={}", find_volume(scenario, "val-0").join("config").join(name).display());
    scenario.kubectl(&["create", "secret", "generic", "val-key", &file("priv_validator_key.json")]);
    scenario.kubectl(&["create", "configmap", "chain", &file("genesis.json"), &file("config.toml")]);
    provide_volumes(scenario, &["home", "mainstay-state", "mainstay-tmkms"]);
    let example =
        fs::read_to_string(repository("examples/validator-failover/validator.yaml")).expect("the example");
    let mut set =
        documents(&example.replace("cometbft/cometbft:v0.38.17", image.as_str().expect("an image"))).remove(3);
    set["metadata"] = json!({"name": "single"});
    set["spec"]["template"]["spec"]["containers"][0]["env"] = json!([{"name": "GOMAXPROCS", "value": "1"}]);
    allow_both_machines(&mut set);
    change(&mut set["spec"]["template"]["spec"]);
    scenario.apply(vec![
        set,
        scenario.preset_policy("single", "Validator", &json!({"app": "val"}), json!({"notify": ["test"]})),
    ]);
    scenario.wait_until_healthy("single", 1);
}

pub fn read_signatures(scenario: &Scenario) -> Vec<Line> {
    let read = |member| oracle::read(&find_volume(scenario, &format!("mainstay-state-single-{member}-0")));
    ["a", "b"].into_iter().flat_map(read).collect()
}

#[track_caller]
pub fn assert_nothing_was_signed_twice(scenario: &Scenario, first_block: u64) {
    let (node, signatures) = (HUB.address(0), read_signatures(scenario));
    assert!(!signatures.is_empty() && oracle::conflicts(&signatures).is_empty());
    assert!((first_block..=HUB.head()).all(|height| chain::evidence(&node, height) == Some(0)));
}

fn count_missed_blocks(key: &str, since: u64) -> usize {
    let node = HUB.address(0);
    let read_votes = |height| {
        get_json((&node, 26657), &format!("/commit?height={height}"))["result"]["signed_header"]["commit"]
            .to_string()
    };
    (since..HUB.head()).filter(|height| !read_votes(*height).contains(key)).count()
}

#[test]
#[ignore = "needs `make acceptance`"]
fn group_misses_at_most_three_blocks_when_each_node_hangs_in_turn() {
    let (scenario, sink) = start("protect", 1, 0);
    let (key, first_block) = (read_key(&scenario, "val-0"), HUB.head());
    let send = |pod: &str, name: &str| {
        container_pid(&scenario.namespace, pod, "node").and_then(|pid| signal(pid, name)).expect("a signal");
    };
    remove_identity(&scenario);
    start_example(&scenario, |_| ());
    wait_until_signing(&key, true);

    let commands = migrate(&scenario, ["", ""], || {
        let stopped_at = HUB.head() + 1;
        HUB.wait_for_blocks(6);
        assert!(
            count_missed_blocks(&key, stopped_at) >= 5 && read_signatures(&scenario).is_empty(),
            "a copy signs"
        );
    });
    assert!(commands <= 6, "{commands}");
    // It leaves its socket behind.
    send("single-b-0", "KILL");
    wait_for_status(&scenario, "member a signs", 6);
    scenario.wait_for_warm_up("single-a-0", 5);

    let (mut due, mut missed) = (Instant::now(), Vec::new());
    for (pod, next) in [("single-a-0", "b"), ("single-b-0", "a")] {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        due += Duration::from_secs(600);
        let hung_at = HUB.head();
        send(pod, "STOP");
        wait_for_status(&scenario, &format!("member {next} signs"), 5);
        missed.push(count_missed_blocks(&key, hung_at));
        eprintln!("{commands} commands; missed blocks: {missed:?}");
        scenario.wait_for_success(pod, "restart");
        scenario.wait_until_healthy("single-members", 2);
    }
    assert_nothing_was_signed_twice(&scenario, first_block);
    assert!(missed.iter().all(|blocks| *blocks <= 3), "{missed:?}");
    finish(&scenario, &sink, &["single-a-0", "single-b-0"], 0);
}
