//! The most common cases: an ordered switch, a killed signer, and a frozen machine.

use mainstay_test_support::cluster::rig::signal;

use super::{
    frozen::{Frozen, pause},
    group::{BLOCK, Group, within},
};

#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover"]
fn an_ordered_switch_takes_seconds_and_misses_next_to_nothing() {
    let group = Group::new("switch", "planned switch");
    for (member, epoch) in [("b", 1), ("a", 2)] {
        group.blocks(4);
        assert_eq!(group.epoch(), epoch);
        group.order(&["failover", "val", "--to", member]).expect("a switch");
        let handed = group.handed(member, epoch);
        within(&handed, 5, 2, BLOCK);
        assert_eq!(handed.floor, handed.head, "sealed at the last signed height");
        assert!(handed.missed <= 2, "{} blocks missed", handed.missed);
    }
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover"]
fn a_gate_that_is_killed_comes_back_and_waits_for_its_own_window() {
    let group = Group::new("killed", "signer killed");
    group.blocks(4);
    let before = group.signatures();
    let ceiling = group.record().expect("a record").ceiling.0;
    signal(group.pid("a", "gate"), "KILL").expect("a signal");
    let first = group.new_process_signs(&before);
    assert_eq!((first.epoch, &first.pod_uid), (1, &before[0].pod_uid), "the same pod continues in the same term");
    assert!(first.height > ceiling, "{} is not above the killed process's ceiling {ceiling}", first.height);
    let last =
        group.signatures().into_iter().filter(|line| line.boot == before[0].boot).map(|line| line.height).max();
    println!("signer killed: signs again at {}, the last one was {last:?}, the ceiling {ceiling}", first.height);
    group.check();
}

// W04.
#[test]
#[ignore = "needs the local cluster of two nodes: make e2e-failover"]
fn frozen_machine_cannot_sign_after_it_resumes() {
    let group = Group::new("frozen", "node frozen");
    group.blocks(4);
    let machine = Frozen::machine(&group, "a", 1);
    let ceiling = group.record().expect("a record").ceiling.0;
    group.order(&["failover", "val", "--to", "b"]).expect("a failover");
    let handed = group.handed("b", 1);
    assert_eq!(handed.floor, ceiling, "the frozen signer has not sealed");
    group.waited_for_floor(&handed);
    // It may still sign its reserved heights, but no others.
    machine.thaw();
    pause(10);
    let late = group.signatures().into_iter().filter(|line| line.member == "a" && line.at > handed.decided);
    println!("node frozen: the former signer signed {} times after it resumed", late.count());
    let record = group.record().expect("a record");
    let holder = record.holder().map(|holder| holder.pod.member.as_str());
    assert_eq!((record.term.epoch.0, holder), (handed.first.epoch, Some("b")), "there is no failback");
    group.check();
}
