//! The most common cases: an ordered switch, a killed signer, and a frozen machine.

use mainstay_signing::{Phase, Proof};
use mainstay_test_support::cluster::control::signal;

use super::{conformance::Write, frozen::Frozen, group::Group};

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn planned_switch_continues_above_the_last_signed_height() {
    let group = Group::new("switch", "planned switch");
    for (member, epoch) in [("b", 1), ("a", 2)] {
        group.wait_for_blocks(4);
        assert_eq!(group.epoch(), epoch);
        group.order(&["failover", "val", "--to", member]).expect("a switch");
        let handover = group.wait_for_handover(member, epoch);
        assert_eq!(handover.floor, handover.head, "sealed at the last signed height");
    }
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn killed_signer_restarts_above_its_reserved_heights() {
    let group = Group::new("killed", "signer killed");
    group.wait_for_blocks(4);
    let before = group.signatures();
    let ceiling = group.record().expect("a record").ceiling.0;
    signal(group.pid("a", "gate"), "KILL").expect("a signal");
    let first = group.wait_for_signature_of_new_process(&before);
    assert_eq!((first.epoch, &first.pod_uid), (1, &before[0].pod_uid), "the same pod continues in the same term");
    assert!(first.height > ceiling, "{} is not above the killed process's ceiling {ceiling}", first.height);
    let last =
        group.signatures().into_iter().filter(|line| line.boot == before[0].boot).map(|line| line.height).max();
    println!("signer killed: signs again at {}, the last one was {last:?}, the ceiling {ceiling}", first.height);
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn frozen_machine_cannot_sign_after_it_resumes() {
    let group = Group::new("frozen", "node frozen");
    group.wait_for_blocks(4);
    let machine = Frozen::machine(&group, "a", 1);
    group.order(&["failover", "val", "--to", "b"]).expect("a failover");
    let handover = group.wait_for_handover("b", 1);
    let is_absent = |write: &Write| write.record.phase == Phase::Fenced(Proof::AbsentFromCommits);
    assert!(group.writes().iter().any(is_absent), "the frozen signer has not sealed");
    // It may still sign its renewed heights, but no others.
    machine.thaw();
    group.wait_until_caught_up("a");
    let late = group.signatures().into_iter().filter(|line| line.member == "a" && line.at > handover.decided);
    println!("node frozen: the former signer signed {} times after it resumed", late.count());
    let record = group.record().expect("a record");
    let holder = record.holder().map(|holder| holder.pod.member.as_str());
    assert_eq!((record.term.epoch.0, holder), (handover.first.epoch, Some("b")), "there is no failback");
    group.check();
}
