//! Nodes that one replica of Mainstay cannot reach, but the other one can.

use std::{thread, time::Duration};

use mainstay_test_support::cluster::{
    rig::{block, block_from, get, kubectl, wait},
    stage::{SOON, Stage},
};

const RPC: &str = "26657";
/// Long enough for a wrong removal to happen.
const A_WHILE: Duration = Duration::from_secs(20);
const OPERATORS: &str = "app.kubernetes.io/component=operator";

/// The pod of the leader.
fn leader(stage: &Stage) -> Option<String> {
    let holder = get(&["-n", &stage.system, "lease", "mainstay"])["spec"]["holderIdentity"].clone();
    // The name of the pod, and a process ID.
    Some(holder.as_str()?.rsplit_once('_')?.0.to_owned())
}

/// Name and address of the leader, and of the other replica.
fn replicas(stage: &Stage) -> Option<[(String, String); 2]> {
    let leader = leader(stage)?;
    let pods = get(&["-n", &stage.system, "pods", "-l", OPERATORS])["items"].clone();
    let mut found: Vec<(String, String)> = pods
        .as_array()?
        .iter()
        .filter_map(|pod| {
            let text = |value: &serde_json::Value| value.as_str().map(str::to_owned);
            Some((text(&pod["metadata"]["name"])?, text(&pod["status"]["podIP"])?))
        })
        .collect();
    found.sort_by_key(|(name, _)| *name != leader);
    let found: [_; 2] = found.try_into().ok()?;
    (found[0].0 == leader).then_some(found)
}

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn silence_causes_a_restart_only_if_both_replicas_observe_it() {
    let stage = Stage::new("observers");
    stage.full_nodes("{minHealthy: 1, warmUp: 5s}");
    let [(first, address), (second, _)] =
        wait("a leader and another replica", SOON, || replicas(&stage)).expect("two replicas");

    block_from(&stage.namespace, "full-1", &address, RPC, true).expect("iptables");
    let why = stage.blocked_by("full-nodes", "full-1", "Unconfirmed");
    assert!(why.contains(&format!("replica {second} reaches the target")), "{why}");
    thread::sleep(A_WHILE);
    assert_eq!(stage.removals(), Vec::new(), "the network is broken, not the node");
    assert_eq!(leader(&stage), Some(first), "the leader has not changed");
    // The node was healthy all the time, which the leader sees when the network works again.
    block_from(&stage.namespace, "full-1", &address, RPC, false).expect("iptables");
    stage.healthy("full-nodes", 3);
    assert_eq!(stage.removals(), Vec::new());

    // A node that no replica reaches is restarted. The network namespace of the new pod does not have the rule.
    block(&stage.namespace, "full-1", "--dport", RPC, true).expect("iptables");
    stage.healed("full-1");
    stage.removed_one_after_the_other(&["full-1"]);
    stage.healthy("full-nodes", 3);
    assert_eq!(stage.seats(), 0);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn a_replica_that_is_ready_and_cannot_be_asked_holds_until_it_can_or_is_gone() {
    let stage = Stage::new("mute");
    stage.full_nodes("{minHealthy: 1, warmUp: 5s}");
    let [(_, address), (second, _)] =
        wait("a leader and another replica", SOON, || replicas(&stage)).expect("two replicas");
    block_from(&stage.system, &second, &address, "8080", true).expect("iptables");
    stage.hang("full-1");
    let why = stage.blocked_by("full-nodes", "full-1", "Unconfirmed");
    assert!(why.contains(&format!("replica {second} does not report")), "{why}");
    thread::sleep(A_WHILE);
    assert_eq!(stage.removals(), Vec::new(), "the leader itself may be cut off");

    // The network namespace of the replacement does not have the rule.
    kubectl(&["-n", &stage.system, "delete", "pod", &second, "--wait=false"]).expect("a pod to go");
    stage.healed("full-1");
    stage.removed_one_after_the_other(&["full-1"]);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}
