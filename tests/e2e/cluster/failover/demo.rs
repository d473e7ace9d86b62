//! The scenario of `make demo-failover`: a validator's machine is lost while its node continues to sign. Then the same by
//! hand, without fencing.

use std::{fs, path::Path};

use mainstay_signing::Phase;
use mainstay_test_support::cluster::{
    control::{block, block_to, component_pid, kubectl, launcher, now, remediations, wait_at_most},
    scenario::SILENT,
};
use mainstay_test_support::wait::PATIENCE;

use super::{
    frozen::Frozen,
    group::Group,
    oracle::ranges,
    picture::{Panel, draw},
    unprotected::by_hand,
};

/// For so many blocks, half a minute, the signer is cut off and signs on.
const CUT_OFF_FOR: u64 = 60;

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn failover_from_a_lost_machine_that_keeps_signing() {
    let group = Group::unsigned("demo", "fenced", &[]);
    let punishes = if group.kind.rest().is_some() { " that punishes double signatures" } else { "" };
    say(&format!(
        "five validators on a chain{punishes}; the fifth has failover: one key, two members on two nodes"
    ));
    group.begin();
    group.scenario.kubectl(&["patch", "fog", "val", "--type=merge", "-p", r#"{"spec":{"automatic":true}}"#]);
    let escalation = "{failover: {group: val, within: 3m}, page: {}}";
    group.scenario.policy_on(
        "members",
        "Validator",
        "Enforce",
        "{role: gated}",
        SILENT,
        escalation,
        "{warmUp: 1s}",
    );
    group.scenario.wait_until_healthy("members", 2);
    group.wait_for_blocks(8);

    say(
        "the machine of a is lost: its kubelet hangs, its RPC is unreachable, and its signer cannot reach the API server;",
    );
    say("but its node still has its peers, and continues to sign");
    let (kubelet, lost) = (Frozen::process(component_pid("kubelet-1")), now());
    cut(&group, true);
    wait_at_most("a failover", PATIENCE, || {
        group.record().filter(|record| matches!(record.phase, Phase::Revoking { .. }))
    })
    .expect("an order of the policy");
    say(
        "the policy orders a failover; but commits still have the key, so no other member may sign, and none needs to",
    );
    group.wait_for_blocks(CUT_OFF_FOR);
    assert_eq!(group.epoch(), 1);
    say("now its node and its signer freeze, too");
    let (frozen, frozen_at) =
        (["node", "gate"].map(|container| Frozen::process(group.pid("a", container))), now());
    report_progress(&group, frozen_at);
    let handover = group.wait_for_handover("b", 1);
    let first = handover.first.clone();
    say(&format!(
        "b signs height {}, {:.1} s later; a had signed up to {}, and can never sign above {}",
        first.height,
        seconds(first.at - frozen_at),
        handover.head,
        handover.floor,
    ));
    group.wait_for_blocks(10);

    say("the machine comes back: its signer reads that its term is over");
    drop(frozen);
    cut(&group, false);
    kubelet.thaw();
    group.wait_until_caught_up("a");
    let lines = group.signatures();
    println!("\n   term  member  first height  last height  (from the logs of both signers)");
    for ((epoch, _, member), (low, high)) in ranges(&lines) {
        println!("  {epoch:>5}  {member:>6}  {low:>12}  {high:>11}");
    }
    group.check();
    let fenced = format!(
        "with Mainstay: no height is signed by both; b signs {:.1} s after a has frozen",
        seconds(first.at - frozen_at)
    );
    say(&fenced);
    drop(group);

    say("the same by hand, without fencing: the pod is deleted by force, and the standby starts to sign");
    let outcome = by_hand("demo-by-hand");
    assert!(outcome.conflicts > 0 && outcome.shared > 0, "the oracle detects no double signatures");
    let end = outcome.tombstoned.map(|after| format!(", after {:.1} s the key is tombstoned", seconds(after)));
    let by_hand = format!(
        "by hand: the first double signature after {:.1} s{}",
        seconds(outcome.after),
        end.unwrap_or_default()
    );
    say(&format!(
        "{by_hand}; double signatures: {}, heights signed by both: {}, evidence on the chain: {}",
        outcome.conflicts, outcome.shared, outcome.evidence,
    ));

    let panels = [
        Panel {
            title: fenced,
            lines: &lines,
            instants: vec![(lost, "cut off".into()), (frozen_at, "frozen".into()), (first.at, "b signs".into())],
            heights: vec![(handover.floor, format!("a cannot sign above {}", handover.floor))],
            since: lost - 5_000,
        },
        Panel {
            title: by_hand,
            lines: &outcome.lines,
            instants: vec![(outcome.decided, "b may sign".into())],
            heights: Vec::new(),
            since: outcome.decided - 5_000,
        },
    ];
    // The build folder, which contains `debug/examples/`.
    let file = launcher().ancestors().nth(3).unwrap_or(Path::new(".")).join("failover.svg");
    fs::write(&file, draw(&panels)).expect("a picture");
    println!("\nThe picture:  {}\nRemove it:    make down", file.display());
}

/// Cuts the pod of `a` off from the network except for its node's peers, or reconnects it.
fn cut(group: &Group, cut: bool) {
    let namespace = &group.scenario.namespace;
    block(namespace, "a-0", "--dport", "26657", cut).expect("iptables");
    for port in ["443", "6443"] {
        block_to(namespace, "a-0", port, cut).expect("iptables");
    }
}

/// Prints all changes until the next term has begun.
fn report_progress(group: &Group, since: i64) {
    let mut reported = Vec::new();
    wait_at_most("the next term", PATIENCE, || {
        let record = group.record().expect("a record");
        let (epoch, signed) = (record.term.epoch.0, group.signatures().iter().map(|line| line.height).max());
        let ordered = remediations(&group.scenario.namespace).len();
        let place = match &record.phase {
            Phase::Active(holder) => format!("in term {epoch} the signer is {}", holder.pod.member),
            Phase::Revoking { .. } => {
                format!("term {epoch} is revoked: its ceiling is frozen at {}", record.ceiling.0)
            }
            Phase::Fenced(_) => {
                format!(
                    "term {epoch} is over: no later term signs at or below {}",
                    record.sealed.unwrap_or(record.ceiling).0
                )
            }
        };
        let current = (ordered, place.clone());
        if reported.last() != Some(&current) {
            let order = if ordered > 0 { "; the policy has ordered a failover" } else { "" };
            say(&format!(
                "+{:>5.1} s  {place}; signed so far: {}{order}",
                seconds(now() - since),
                signed.unwrap_or_default()
            ));
            reported.push(current);
        }
        (epoch > 1 && matches!(record.phase, Phase::Active(_))).then_some(())
    })
    .unwrap_or_else(|why| panic!("{why}: {:?}", kubectl(&["get", "nrem,sord,fog", "-A"])));
}

fn say(what: &str) {
    println!("— {what}");
}

#[expect(clippy::cast_precision_loss, reason = "only printed")]
fn seconds(milliseconds: i64) -> f64 {
    milliseconds as f64 / 1000.0
}
