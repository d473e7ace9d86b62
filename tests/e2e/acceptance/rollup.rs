//! Real op-geth and op-node: the pairs of a sequencer and of a replica, without references.

use std::{thread, time::Duration};

use mainstay_test_support::cluster::{
    control::{cluster, pid, wait_at_most, wait_for},
    scenario::Scenario,
};
use serde_json::{Value, json};

use super::scenario::{finish, start_empty};
use crate::cluster::sink::Sink;

/// Each is a `StatefulSet` of one pod, and has a policy of its name.
const WORKLOADS: [&str; 4] = ["sequencer-geth", "sequencer-node", "replica-geth", "replica-node"];
const SEQUENCER: &str = "sequencer-node-0";
/// Longer than the preset waits before it restarts a node that stands.
const TIME_FOR_A_RESTART: Duration = Duration::from_secs(240);

fn start_rollup(name: &str) -> (Scenario, Sink) {
    let (scenario, sink) = start_empty(name);
    let namespace = &scenario.namespace;
    cluster(&["rollup", "up", "--namespace", namespace]).expect("a rollup");
    let config = wait_for("its chain id", || call(&scenario, "sequencer-node", "optimism_rollupConfig"));
    let mut objects =
        vec![json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": namespace},
        "spec": {"family": "EthereumExecution", "chainId": config["l2_chain_id"].to_string(), "blockTime": "2s",
            "allowedNamespaces": [namespace]}})];
    objects.extend(describe_policies(&scenario, "sequencer", "Validator"));
    objects.extend(describe_policies(&scenario, "replica", "FullNode"));
    scenario.apply(objects);
    wait_until_all_are_healthy(&scenario);
    // It has started last.
    scenario.wait_for_warm_up("replica-node-0", 2);
    (scenario, sink)
}

fn describe_policies(scenario: &Scenario, pair: &str, role: &str) -> [Value; 2] {
    let (geth, node) = (format!("{pair}-geth"), format!("{pair}-node"));
    let spec = json!({"telemetry": [{"name": "rpc", "opNode": {"port": "rpc"}}],
        "needs": [{"policy": geth, "match": "SameOrdinal"}], "notify": ["test"]});
    [
        scenario.preset_policy(&geth, "FullNode", &json!({"set": geth}), json!({"notify": ["test"]})),
        scenario.preset_policy(&node, role, &json!({"set": node}), spec),
    ]
}

fn wait_until_all_are_healthy(scenario: &Scenario) {
    for policy in WORKLOADS {
        scenario.wait_until_healthy(policy, 1);
    }
}

fn call(scenario: &Scenario, workload: &str, method: &str) -> Option<Value> {
    let answer = cluster(&["rollup", "call", "--namespace", &scenario.namespace, workload, method]).ok()?;
    serde_json::from_str::<Value>(&answer).ok()?.get("result").cloned()
}

/// The lower of its two heads: op-node keeps its own when op-geth loses blocks.
fn read_head(scenario: &Scenario, pair: &str) -> Option<u64> {
    let block = call(scenario, &format!("{pair}-geth"), "eth_blockNumber")?;
    let block = u64::from_str_radix(block.as_str()?.strip_prefix("0x")?, 16).ok()?;
    let status = call(scenario, &format!("{pair}-node"), "optimism_syncStatus")?;
    Some(block.min(status["unsafe_l2"]["number"].as_u64()?))
}

#[test]
#[ignore = "needs `make acceptance`"]
fn replica_follows_the_chain_again_after_its_execution_client_hung() {
    let (scenario, sink) = start_rollup("rollup-hang");

    scenario.hang("replica-geth-0");
    wait_at_most("the replica at the sequencer's head", Duration::from_mins(12), || {
        let goal = read_head(&scenario, "sequencer")?;
        thread::sleep(Duration::from_secs(2));
        (read_head(&scenario, "replica")? >= goal).then_some(())
    })
    .expect("a repair");
    wait_until_all_are_healthy(&scenario);
    // op-node needs a restart too if the kill has cost blocks, which depends on when op-geth has last flushed.
    let removed = &["replica-geth-0", "replica-node-0"][..scenario.removals().len().clamp(1, 2)];
    finish(&scenario, &sink, removed, 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn stopped_sequencer_is_named_and_not_restarted() {
    let (scenario, sink) = start_rollup("rollup-stop");
    let process = pid(&scenario.namespace, SEQUENCER).expect("a process");

    call(&scenario, "sequencer-node", "admin_stopSequencer").expect("a stop");
    let first_page = || sink.received("page").into_iter().next();
    let page = wait_at_most("a page", Duration::from_secs(60), first_page).expect("a page").to_string();
    assert!(page.contains(SEQUENCER) && page.contains("sequencer is stopped"), "{page}");

    // After a restart it would make blocks again, against the will of whoever has stopped it.
    thread::sleep(TIME_FOR_A_RESTART);
    assert_eq!(pid(&scenario.namespace, SEQUENCER), Ok(process));
    assert_eq!(call(&scenario, "sequencer-node", "admin_sequencerActive"), Some(json!(false)));
    finish(&scenario, &sink, &[], 1);
}
