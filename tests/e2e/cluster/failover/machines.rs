//! Machines and their components that are frozen or killed, and come back.

use std::fs;

use mainstay_signing::Phase;
use mainstay_test_support::cluster::control::{component_pid, signal, wait_for};

use super::{
    frozen::{Frozen, keep_fault},
    group::{Group, WINDOW},
};

/// Freezes the signer of `a`, and revokes its term.
fn revoked_while_frozen(group: &Group) -> Frozen {
    let signer = Frozen::signer(group, "a");
    group.order(&["failover", "val", "--to", "b", "--no-wait"]).expect("a failover");
    wait_for("the former signer to be revoked", || {
        group.record().filter(|record| matches!(record.phase, Phase::Revoking { .. }))
    });
    signer
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn signer_that_resumes_during_a_failover_seals_its_term() {
    let group = Group::new("thawed", "signer thawed during the handover");
    group.wait_for_blocks(4);
    let signer = revoked_while_frozen(&group);
    signer.thaw();
    let handover = group.wait_for_handover("b", 1);
    assert_eq!(handover.floor, handover.head, "sealed at the last signed height");
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn signer_frozen_for_a_minute_signs_nothing_of_the_next_term() {
    let group = Group::new("minute", "signer frozen for a minute");
    group.wait_for_blocks(4);
    let signer = Frozen::signer(&group, "a");
    keep_fault(20);
    group.order(&["failover", "val", "--to", "b"]).expect("a failover");
    group.wait_for_handover("b", 1);
    keep_fault(30);
    let thawed = signer.thaw();
    group.wait_until_caught_up("a");
    let late = group.signatures().into_iter().filter(|line| line.member == "a" && line.at > thawed);
    println!("signer frozen for a minute: it signed {} times after it resumed", late.count());
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn killed_kubelet_does_not_interrupt_signing() {
    let group = Group::new("kubelet", "kubelet killed");
    group.wait_for_blocks(4);
    signal(component_pid("kubelet-1"), "KILL").expect("a signal");
    group.wait_for_blocks(10);
    let lines = group.signatures();
    assert!(lines.iter().all(|line| line.epoch == 1 && line.boot == lines[0].boot), "the same process signs all");
    assert_eq!(group.holes(), Vec::<u64>::new());
    group.order(&["failover", "val", "--to", "b"]).expect("a switch");
    group.wait_for_handover("b", 1);
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn signer_signs_on_during_an_api_outage() {
    let group = Group::new("outage", "API server away");
    let first = group.wait_for_blocks(4);
    let server = Frozen::process(component_pid("kube-apiserver"));
    let last = group.wait_for_blocks(10 * WINDOW);
    server.thaw();
    assert!(wait_for("the record", || group.record()).floor.0 < first);
    assert_eq!(group.holes().into_iter().filter(|height| (first..last).contains(height)).count(), 0);
    assert!(group.signatures().iter().any(|line| line.height >= last));
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn signer_restarts_in_the_same_term_after_containerd_is_killed() {
    let group = Group::new("runtime", "containerd killed");
    group.wait_for_blocks(4);
    let (before, signer) = (group.signatures(), group.pid("a", "gate"));
    let ceiling = group.record().expect("a record").ceiling.0;
    // The shim of the pod's containers is killed, too, so that no part of the runtime knows of them.
    let shim = parent(signer);
    for pid in [component_pid("containerd-1"), shim] {
        signal(pid, "KILL").expect("a signal");
    }
    let first = group.wait_for_signature_of_new_process(&before);
    let last = group.signatures().iter().filter(|line| line.boot == before[0].boot).map(|line| line.height).max();
    println!(
        "containerd killed: another process signs at {}, the last one was {last:?}, the ceiling then {ceiling}",
        first.height
    );
    assert_eq!((first.epoch, &first.pod_uid), (1, &before[0].pod_uid), "the same pod");
    group.order(&["failover", "val", "--to", "b"]).expect("a switch");
    group.wait_for_handover("b", 1);
    group.check();
}

/// The ID of a process's parent.
fn parent(pid: u32) -> u32 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("a process");
    let line = status.lines().find_map(|line| line.strip_prefix("PPid:")).expect("a parent");
    line.trim().parse().expect("a number")
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn revoked_signer_stays_below_the_next_floor_during_an_api_outage() {
    let group = Group::new("middle", "API server away during the handover");
    group.wait_for_blocks(4);
    let signer = revoked_while_frozen(&group);
    let server = Frozen::process(component_pid("kube-apiserver"));
    // It resumes, and cannot read that it was revoked.
    let thawed = signer.thaw();
    keep_fault(120);
    let during = group.signatures().into_iter().filter(|line| line.at > thawed);
    let during: std::collections::BTreeSet<_> = during.map(|line| line.height).collect();
    let back = server.thaw();
    let handover = group.wait_for_handover("b", 1);
    println!(
        "API server away during the handover: the revoked signer signed {} heights meanwhile, up to {:?}; the next one \
        signs {} ms after the server's return",
        during.len(),
        during.last(),
        handover.first.at - back,
    );
    assert!(!during.is_empty(), "the revoked signer continues");
    assert!(during.last().is_some_and(|last| *last <= handover.floor), "{during:?} beyond {}", handover.floor);
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn orphaned_signer_of_a_force_deleted_pod_seals_its_term() {
    let group = Group::new("orphan", "pod deleted by force");
    group.wait_for_blocks(4);
    let before = group.signatures();
    let kubelet = Frozen::process(component_pid("kubelet-1"));
    group.scenario.kubectl(&["delete", "pod", "a-0", "--force", "--grace-period=0"]);
    wait_for("the orphaned signer's term to end", || {
        group.record().filter(|record| record.term.epoch.0 > 1 || matches!(record.phase, Phase::Fenced(_)))
    });
    kubelet.thaw();
    let handover = group.wait_for_handover("a", 1);
    assert_ne!(handover.first.pod_uid, before[0].pod_uid, "the replacement is another pod");
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn signer_that_lost_its_state_restarts_above_its_reserved_heights() {
    let group = Group::new("lost", "state volume lost");
    group.wait_for_blocks(4);
    let signer = Frozen::signer(&group, "a");
    let before = group.signatures();
    let ceiling = group.record().expect("a record").ceiling.0;
    // Delete the signer's state. Only its log is moved, because the oracle needs it.
    let (state, aside) = (group.state("a"), group.state("a-lost"));
    fs::create_dir_all(&aside).expect("a folder");
    for entry in fs::read_dir(&state).expect("a state").flatten() {
        let path = entry.path();
        if path.ends_with("signatures.log") {
            fs::rename(&path, aside.join("signatures.log")).expect("a log");
        } else {
            fs::remove_file(&path).expect("a file");
        }
    }
    signer.kill();
    let first = group.wait_for_signature_of_new_process(&before);
    let last = before.iter().map(|line| line.height).max();
    println!(
        "state volume lost: signs again at {}, the last one was {last:?}, the ceiling {ceiling}",
        first.height
    );
    assert!(first.height > ceiling, "{} is not above {ceiling}", first.height);
    assert_eq!(first.epoch, 1);
    group.check();
}
