//! A launcher starts a real validator with its key, and stops it.

use std::time::Duration;

use mainstay_signing::{Phase, Proof};
use mainstay_test_support::cluster::{
    rig::{pid_component, signal, wait},
    stage::{LATER, SOON},
};

use super::super::{
    frozen::{Frozen, pause},
    group::{BLOCK, Group, within},
    keys::{Watch, prepare},
    shape::Shape,
};
use crate::cluster::sink::Sink;

/// How long the operator process waits in addition to a proof, with a hold of 20 s (milliseconds).
const WAIT: i64 = 25_000;

/// A chain of four validators, and a fifth that a launcher starts at `a`.
fn launched(name: &str, label: &'static str, helm: &[&str]) -> (Group, Watch) {
    let watch = Watch::over(&format!("e2e-{name}"));
    let group = Group::shaped(name, label, helm, Shape::Launched, prepare);
    group.begin();
    (group, watch)
}

/// Orders a switch without waiting for its end. First the member's container has to run: a kubelet delays the restart of a
/// container that has ended.
fn order(group: &Group, to: &str) {
    wait(&format!("{to} to run"), LATER, || {
        group.pod(to)["status"]["containerStatuses"][0]["state"]["running"].is_object().then_some(())
    })
    .expect("a standby");
    group.order(&["failover", "val", "--to", to, "--no-wait"]).expect("an order");
}

/// Waits for a page about the first signing term, with this reason.
fn calls(sink: &Sink, group: &Group, reason: &str, within: Duration) {
    let alert = format!("\"failover/{}/1/{reason}\"", group.identity);
    wait("a page", within, || sink.alerts().contains(&alert).then_some(())).expect("a page");
}

#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover-full"]
fn a_launched_validator_is_moved_there_and_back() {
    let (group, watch) = launched("launched", "launcher", &[]);
    for (member, epoch) in [("b", 1), ("a", 2)] {
        group.blocks(4);
        wait("the signing term", SOON, || (group.epoch() == epoch).then_some(())).expect("a term");
        order(&group, member);
        let handed = group.handed(member, epoch);
        // One node has to stop, and the other one has to start and catch up.
        within(&handed, 30, 2, BLOCK);
        let fenced = group.proof(epoch);
        assert_eq!(fenced, Some(Proof::SignerRefuses), "its launcher saw the node end");
    }
    group.check_with(&watch);
}

#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover-full"]
fn a_frozen_machine_blocks_until_its_launcher_has_seen_the_node_end() {
    let sink = Sink::listen();
    let (group, watch) = launched("unproven", "launcher frozen", &["--set-json", &sink.values()]);
    group.blocks(4);
    let kubelet = Frozen::process(pid_component("kubelet-1"));
    let machine = Frozen::container(&group, "a", "node");
    order(&group, "b");
    let missing = group.blocked();
    println!("launcher frozen: {missing}");
    assert!(missing.contains("its pod is not being deleted"), "{missing}");
    calls(&sink, &group, "Proof", SOON);
    // Much longer than the hold: time alone is never sufficient.
    pause(15);
    assert_eq!(group.epoch(), 1);
    let signers: Vec<_> = watch.seen().alone.into_keys().collect();
    assert_eq!(signers, [("a".into(), "1".into())], "no other process has the key");

    let thawed = machine.thaw();
    let handed = group.handed("b", 1);
    println!("launcher frozen: b signs {} ms after the machine went on", handed.first.at - thawed);
    kubelet.thaw();
    assert!(handed.after > WAIT, "{} ms", handed.after);
    assert_eq!(group.proof(1), Some(Proof::SignerRefuses), "sealed");
    let late = group.signatures().into_iter().filter(|line| line.epoch == 1 && line.at > thawed).count();
    println!("launcher frozen: the resumed node signed {late} times before it was stopped");
    wait("the page to be resolved", SOON, || sink.is_over()).expect("an end");
    group.check_with(&watch);
}

#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover-full"]
fn a_pod_that_is_deleted_by_force_is_kept_until_its_end_is_proven() {
    let (group, watch) = launched("latched", "launcher deleted by force", &[]);
    group.blocks(4);
    let uid = |member: &str| group.pod(member)["metadata"]["uid"].clone();
    let delete = |member: &str| {
        let (former, pod) = (uid(member), format!("{member}-0"));
        // Without `--wait=false`, kubectl waits for the finalizer.
        group.stage.kubectl(&["delete", "pod", &pod, "--force", "--grace-period=0", "--wait=false"]);
        former
    };

    // The kubelet hangs, and does not stop the orphaned signer. Its launcher reads the record, and seals the term.
    let kubelet = Frozen::process(pid_component("kubelet-1"));
    let former = delete("a");
    wait("the end of the orphan's term", SOON, || (group.proof(1) == Some(Proof::SignerRefuses)).then_some(()))
        .expect("a seal");
    let replacement = wait("the replacement", SOON, || {
        let pod = group.pod("a");
        (pod["metadata"]["uid"].is_string() && pod["metadata"]["uid"] != former).then_some(pod)
    });
    let made: jiff::Timestamp = replacement.expect("another pod")["metadata"]["creationTimestamp"]
        .as_str()
        .unwrap_or_default()
        .parse()
        .expect("a time");
    let over = group
        .writes()
        .into_iter()
        .find(|write| matches!(write.record.phase, Phase::Fenced(_)) && write.record.term.epoch.0 == 1);
    // The creation time is in whole seconds.
    assert!(
        over.is_some_and(|over| over.at < made.as_millisecond() + 1_000),
        "the replacement was created before the end of the term"
    );
    kubelet.thaw();
    let handed = group.handed("a", 1);
    println!("launcher deleted by force: the orphan sealed; its replacement signs after {} ms", handed.after);

    // The container is frozen, but its kubelet runs: the proof is the kubelet's report, after the wait.
    group.blocks(4);
    order(&group, "b");
    group.handed("b", 2);
    group.blocks(4);
    let machine = Frozen::container(&group, "b", "node");
    let former = delete("b");
    let kept = group.pod("b")["metadata"].clone();
    assert!(kept["uid"] == former && kept["deletionTimestamp"].is_string(), "the finalizer keeps the pod: {kept}");
    order(&group, "a");
    let handed = group.handed("a", 3);
    let found = group.proof(3);
    println!("launcher deleted by force: the kubelet ended a frozen one, after {} ms", handed.after);
    assert!(matches!(&found, Some(Proof::KubeletConfirmed(pod)) if former == pod.uid.as_str()), "{found:?}");
    assert!(handed.after >= WAIT, "{} ms", handed.after);
    wait("the finalizer to be removed", SOON, || (uid("b") != former).then_some(())).expect("another pod");
    drop(machine);
    group.check_with(&watch);
}

/// With a killed launcher all processes of its container end, which only the kubelet can confirm. The next process in the
/// pod reports that, and exits.
#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover-full"]
fn killed_launcher_is_reported_and_replaced_after_its_pod_ends() {
    let sink = Sink::listen();
    let (group, watch) = launched("lost", "launcher killed", &["--set-json", &sink.values()]);
    group.blocks(4);
    signal(group.pid("a", "node"), "KILL").expect("a signal");
    let why = wait("the group to report it", LATER, || {
        let [_, reason, message] = group.says("Ready");
        (reason == "NotUp").then_some(message)
    })
    .expect("a condition");
    println!("launcher killed: {why}");
    calls(&sink, &group, "Silent", LATER);
    assert_eq!((group.epoch(), group.proof(1)), (1, None), "no failover without a proof");

    group.stage.kubectl(&["delete", "pod", "a-0", "--wait=false"]);
    let handed = group.handed("a", 1);
    let found = group.proof(1);
    assert!(matches!(&found, Some(Proof::KubeletConfirmed(_))), "{found:?}");
    assert!(handed.after >= WAIT, "{} ms", handed.after);
    group.check_with(&watch);
}
