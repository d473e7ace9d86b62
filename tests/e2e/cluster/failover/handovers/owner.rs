//! An owner's job moves a real validator: it chooses the member that may sign, and confirms that the former one has stopped.

use std::fs;

use mainstay_signing::Proof;
use mainstay_test_support::cluster::control::{apply, wait_for};

use super::super::{
    frozen::Frozen,
    group::Group,
    keys::{Watch, prepare},
    shape::Shape,
};
use crate::cluster::sink::Sink;

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn handover_job_moves_a_validator_and_its_failure_blocks_failover() {
    let sink = Sink::listen();
    let helm = ["--set", "jobs.enabled=true,jobs.unbounded=true", "--set-json", &sink.values()];
    let watch = Watch::over("e2e-owned");
    let group = Group::shaped("owned", "job", &helm, Shape::Owned, prepare);
    let cron_job = group.filled(include_str!("job.yaml")).replace("@namespace", &group.scenario.namespace);
    apply(&cron_job).expect("a CronJob");
    group.begin();
    group.wait_for_blocks(4);

    // The job succeeds, which is the owner's confirmation.
    group.order(&["failover", "val", "--to", "b"]).expect("a switch");
    group.wait_for_handover("b", 1);
    assert_eq!(group.proof(1), Some(Proof::JobSucceeded), "its success is the proof");
    group.wait_for_blocks(4);

    // The active signer hangs. Its end cannot be confirmed, so the job fails, and an operator is paged.
    let machine = Frozen::container(&group, "b", "node");
    group.order(&["failover", "val", "--to", "a", "--no-wait"]).expect("an order");
    let missing = group.wait_until_blocked();
    println!("job: {missing}");
    assert!(missing.contains("the owner's job does not confirm it"), "{missing}");
    let alert = format!("\"failover/{}/2/Proof\"", group.identity);
    wait_for("a page", || sink.alerts().contains(&alert).then_some(()));
    group.wait_for_blocks(20);
    assert_eq!(group.epoch(), 2, "no other member signs");

    // The operator sees that the node has ended, and confirms it.
    machine.thaw();
    let runs = group.shared().join("runs-b");
    wait_for("the node to end", || (!runs.exists()).then_some(()));
    let pod = group.pod("b")["metadata"]["uid"].as_str().expect("a uid").to_owned();
    let word =
        ["release", "val", "--pod", &pod, "--term", "2", "--assert", "its node has ended, and may not start"];
    group.order(&word).expect("a release");
    group.wait_for_handover("a", 2);
    assert_eq!(group.proof(2), Some(Proof::Asserted));
    let jobs = fs::read_to_string(group.shared().join("jobs")).expect("the log of the jobs");
    let reported: Vec<_> = jobs.lines().map(|line| line.rsplit_once(' ').unwrap_or_default()).collect();
    let expected = [
        "activate 1 from= to=a",
        "revoke 1 from=a to=b",
        "activate 2 from=a to=b",
        "revoke 2 from=b to=a",
        "activate 3 from=b to=a",
    ];
    assert_eq!(reported, expected.map(|line| (line, group.identity.as_str())), "each phase runs once");
    group.check_with(&watch);
}
