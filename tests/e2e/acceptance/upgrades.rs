//! The steps `upgrade` and `rollout` on wasmd. Each changes its whole chain, and so has one of its own.

#![allow(clippy::unwrap_used)]

use mainstay_test_support::cluster::control::{signal, wait_for};
use serde_json::json;

use super::{
    chains::{describe_network, start_nodes},
    scenario::{finish, start_empty},
};
use crate::cluster::upgrades::fleet::{FIRST, Fleet, NEXT};

/// Four validators and three full nodes.
fn start(name: &str) -> Fleet {
    let (scenario, sink) = start_empty(name);
    let namespace = &scenario.namespace;
    start_nodes(namespace, "wasmd", 4, 3, &[]);
    scenario.apply(vec![describe_network(namespace, namespace, namespace)]);
    Fleet::of(scenario, sink, 4, 3)
}

#[test]
#[ignore = "needs `make acceptance`"]
fn every_node_passes_the_height_without_a_person() {
    let fleet = start("upgrade");
    fleet.enforce(&json!({"upgrade": {}}));
    fleet.declare(NEXT);
    let height = fleet.plan_upgrade(40);
    fleet.scenario.wait_for_success("full-0", "pull");

    fleet.wait_for_height("full-0", height - 8);
    let (lagging, _) = fleet.scenario.hang("full-0");
    fleet.wait_for_height("val-0", height + 1);
    assert_eq!(fleet.image("full-0"), FIRST, "it has not halted yet");
    signal(lagging, "CONT").unwrap();
    fleet.check_upgrade(height);
    assert!(fleet.switch_times("full-2")[0] > fleet.switch_times("full-1")[0] + 5_000, "it was held back");

    fleet.scenario.kubectl(&["delete", "pod", "full-1"]);
    fleet.wait_for_height("full-1", fleet.height("val-0") + 3);
    assert_eq!(fleet.image("full-1"), NEXT);
    let to_commit =
        || fleet.condition(&["nhp", "full"], "AheadOfTemplate").filter(|message| message.contains(NEXT));
    wait_for("the image to commit", to_commit);
    finish(&fleet.scenario, &fleet.sink, &[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn rollout_stops_at_its_second_pod_and_the_validators_keep_signing() {
    let fleet = start("rollout");
    let script =
        r#"if [ -e /etc/next ] && [ "$POD" = full-1 ]; then exit 1; fi; exec wasmd start --home=/home/node"#;
    fleet.enforce(&json!({"rollout": {"soak": "30s", "rollbackTo": [FIRST]}}));
    let uids = || fleet.pods.iter().map(|pod| fleet.pod(pod)["metadata"]["uid"].take()).collect::<Vec<_>>();
    let (before, first_block) = (uids(), fleet.height("val-0"));
    for set in ["val", "full"] {
        fleet.change_container(set, json!({"image": NEXT, "command": ["/bin/sh", "-c", script], "args": null}));
    }

    fleet.wait_for_notice("notify", "revert or correct the template");
    fleet.scenario.wait_for_success("full-1", "rollback");
    fleet.wait_for_height("full-1", fleet.height("val-0") + 25);
    assert_eq!(["full-2", "full-1", "full-0"].map(|pod| fleet.image(pod)), [NEXT, FIRST, FIRST]);
    assert_eq!(uids()[..5], before[..5]);
    // A validator that waits a block time for the CPU misses one commit, whatever Mainstay does.
    let commits: Vec<_> = (first_block..fleet.height("val-0")).map(|height| fleet.signatures(height)).collect();
    for validator in 0..4 {
        assert_eq!(fleet.pod(&fleet.pods[validator])["status"]["containerStatuses"][0]["restartCount"], 0);
        assert!(commits.windows(2).all(|pair| pair[0][validator] || pair[1][validator]), "{commits:?}");
    }
    finish(&fleet.scenario, &fleet.sink, &["full-2", "full-1"], 0);
}
