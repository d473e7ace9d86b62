//! A launcher starts a real validator with its key, and stops it.

use mainstay_signing::{Phase, Proof};
use mainstay_test_support::cluster::control::{component_pid, signal, wait_for};

use super::super::{
    frozen::{Frozen, keep_fault},
    group::Group,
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
    wait_for(&format!("{to} to run"), || {
        group.pod(to)["status"]["containerStatuses"][0]["state"]["running"].is_object().then_some(())
    });
    group.order(&["failover", "val", "--to", to, "--no-wait"]).expect("an order");
}

/// Waits for a page about the first signing term, with this reason.
fn wait_for_page(sink: &Sink, group: &Group, reason: &str) {
    let alert = format!("\"failover/{}/1/{reason}\"", group.identity);
    wait_for("a page", || sink.alerts().contains(&alert).then_some(()));
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn launcher_moves_a_validator_to_the_standby_and_back() {
    let (group, watch) = launched("launched", "launcher", &[]);
    for (member, epoch) in [("b", 1), ("a", 2)] {
        group.wait_for_blocks(4);
        wait_for("the signing term", || (group.epoch() == epoch).then_some(()));
        order(&group, member);
        group.wait_for_handover(member, epoch);
        let fenced = group.proof(epoch);
        assert_eq!(fenced, Some(Proof::SignerRefuses), "its launcher saw the node end");
    }
    group.check_with(&watch);
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn frozen_machine_blocks_failover_until_its_launcher_has_stopped_the_node() {
    let sink = Sink::listen();
    let (group, watch) = launched("unproven", "launcher frozen", &["--set-json", &sink.values()]);
    group.wait_for_blocks(4);
    let kubelet = Frozen::process(component_pid("kubelet-1"));
    let machine = Frozen::container(&group, "a", "node");
    order(&group, "b");
    let missing = group.wait_until_blocked();
    println!("launcher frozen: {missing}");
    assert!(missing.contains("its pod is not being deleted"), "{missing}");
    wait_for_page(&sink, &group, "Proof");
    // Much longer than the hold: time alone is never sufficient.
    keep_fault(15);
    assert_eq!(group.epoch(), 1);
    let signers: Vec<_> = watch.seen().alone.into_keys().collect();
    assert_eq!(signers, [("a".into(), "1".into())], "no other process has the key");

    let thawed = machine.thaw();
    let handover = group.wait_for_handover("b", 1);
    println!("launcher frozen: b signs {} ms after the machine went on", handover.first.at - thawed);
    kubelet.thaw();
    assert!(handover.after > WAIT, "{} ms", handover.after);
    assert_eq!(group.proof(1), Some(Proof::SignerRefuses), "sealed");
    let late = group.signatures().into_iter().filter(|line| line.epoch == 1 && line.at > thawed).count();
    println!("launcher frozen: the resumed node signed {late} times before it was stopped");
    wait_for("the page to be resolved", || sink.is_over());
    group.check_with(&watch);
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn finalizer_keeps_a_force_deleted_pod_until_its_end_is_proven() {
    let (group, watch) = launched("latched", "launcher deleted by force", &[]);
    group.wait_for_blocks(4);
    let uid = |member: &str| group.pod(member)["metadata"]["uid"].clone();
    let delete = |member: &str| {
        let (former, pod) = (uid(member), format!("{member}-0"));
        // Without `--wait=false`, kubectl waits for the finalizer.
        group.scenario.kubectl(&["delete", "pod", &pod, "--force", "--grace-period=0", "--wait=false"]);
        former
    };

    // The kubelet hangs, and does not stop the orphaned signer. Its launcher reads the record, and seals the term.
    let kubelet = Frozen::process(component_pid("kubelet-1"));
    let former = delete("a");
    wait_for("the end of the orphan's term", || (group.proof(1) == Some(Proof::SignerRefuses)).then_some(()));
    let replacement = wait_for("the replacement", || {
        let pod = group.pod("a");
        (pod["metadata"]["uid"].is_string() && pod["metadata"]["uid"] != former).then_some(pod)
    });
    let made: jiff::Timestamp =
        replacement["metadata"]["creationTimestamp"].as_str().unwrap_or_default().parse().expect("a time");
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
    let handover = group.wait_for_handover("a", 1);
    println!("launcher deleted by force: the orphan sealed; its replacement signs after {} ms", handover.after);

    // The container is frozen, but its kubelet runs: the proof is the kubelet's report, after the wait.
    group.wait_for_blocks(4);
    order(&group, "b");
    group.wait_for_handover("b", 2);
    group.wait_for_blocks(4);
    let machine = Frozen::container(&group, "b", "node");
    let former = delete("b");
    let kept = group.pod("b")["metadata"].clone();
    assert!(kept["uid"] == former && kept["deletionTimestamp"].is_string(), "the finalizer keeps the pod: {kept}");
    order(&group, "a");
    let handover = group.wait_for_handover("a", 3);
    let found = group.proof(3);
    println!("launcher deleted by force: the kubelet ended a frozen one, after {} ms", handover.after);
    assert!(matches!(&found, Some(Proof::KubeletConfirmed(pod)) if former == pod.uid.as_str()), "{found:?}");
    assert!(handover.after >= WAIT, "{} ms", handover.after);
    wait_for("the finalizer to be removed", || (uid("b") != former).then_some(()));
    drop(machine);
    group.check_with(&watch);
}

/// With a killed launcher all processes of its container end, which only the kubelet can confirm. The next process in the
/// pod reports that, and exits.
#[test]
#[ignore = "needs the local cluster of two nodes"]
fn killed_launcher_is_reported_and_replaced_after_its_pod_ends() {
    let sink = Sink::listen();
    let (group, watch) = launched("lost", "launcher killed", &["--set-json", &sink.values()]);
    group.wait_for_blocks(4);
    signal(group.pid("a", "node"), "KILL").expect("a signal");
    let why = wait_for("the group to report it", || {
        let [_, reason, message] = group.condition("Ready");
        (reason == "NotUp").then_some(message)
    });
    println!("launcher killed: {why}");
    wait_for_page(&sink, &group, "Silent");
    assert_eq!((group.epoch(), group.proof(1)), (1, None), "no failover without a proof");

    group.scenario.kubectl(&["delete", "pod", "a-0", "--wait=false"]);
    let handover = group.wait_for_handover("a", 1);
    let found = group.proof(1);
    assert!(matches!(&found, Some(Proof::KubeletConfirmed(_))), "{found:?}");
    assert!(handover.after >= WAIT, "{} ms", handover.after);
    group.check_with(&watch);
}
