//! Handovers between the members of a validator.

use mainstay_test_support::cluster::control::{now, pid, signal, wait_at_most};
use mainstay_test_support::wait::PATIENCE;

use super::members::Members;

#[test]
#[ignore = "needs the local cluster"]
fn adopted_validator_survives_a_switch_a_killed_signer_and_a_forced_deletion() {
    let members = Members::new("failover");
    let scenario = &members.scenario;

    // A planned switch: the former signer seals its term, and the next one signs.
    let begun = now();
    println!("{}", members.order(&["failover", "--to", "b"]));
    let first = members.signing("b", begun);
    println!("planned switch: b signed height {} after {} ms", first.height, first.at - begun);
    let record = members.record();
    assert_eq!((record["phase"].as_str(), record["holder"]["member"].as_str()), (Some("Active"), Some("b")));
    members.check();

    // The signer is killed: the next process in the same pod signs above all heights that may have been signed.
    let (before, signer) = (members.record(), pid_of_signer(scenario, "member-b-0"));
    let begun = now();
    signal(signer, "KILL").expect("a signal");
    let again = members.signing_by_another(&first, begun);
    println!("signer killed: the next process signed height {} after {} ms", again.height, again.at - begun);
    assert_eq!(members.record()["epoch"], before["epoch"], "a restarted signer keeps its term");
    members.check();

    // The pod is deleted by force: its replacement needs a new term, because the former pod may still run.
    let begun = now();
    scenario.kubectl(&["delete", "pod", "member-b-0", "--force", "--grace-period=0"]);
    let next = wait_at_most("a signature in a new term", PATIENCE, || {
        let lines = members.lines().into_iter().filter(|line| line.at > begun && line.epoch > again.epoch);
        lines.min_by_key(|line| line.at)
    })
    .unwrap_or_else(|why| panic!("{why}: {}\n{}", members.record(), members.logs()));
    println!("pod deleted by force: {} signed height {} after {} ms", next.member, next.height, next.at - begun);
    members.check();
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    members.wait_for_blocks(5);
    members.check();
}

/// The process ID of a remote signer on this machine.
fn pid_of_signer(scenario: &mainstay_test_support::cluster::scenario::Scenario, pod: &str) -> u32 {
    let node = pid(&scenario.namespace, pod).expect("a process");
    let own = std::fs::read_to_string(format!("/proc/{node}/cgroup")).unwrap_or_default();
    // The signer is the other container of the pod: its cgroup has the same parent.
    let parent =
        own.trim().rsplit_once("::").map(|(_, path)| path.rsplit_once('/').map_or(path, |(parent, _)| parent));
    let parent = parent.expect("a cgroup").to_owned();
    for process in std::fs::read_dir("/proc").expect("processes").flatten() {
        let Some(other) = process.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else { continue };
        let read = |file: &str| std::fs::read_to_string(format!("/proc/{other}/{file}")).unwrap_or_default();
        if read("cgroup").contains(&parent) && read("cmdline").contains("--identity") {
            return other;
        }
    }
    panic!("no signer beside {node} in {parent}")
}
