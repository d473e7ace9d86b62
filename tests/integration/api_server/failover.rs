//! Failovers by the operator process, with the rights and policies of the chart, and without kubelets: members take over
//! from each other, and no height is signed twice.

use std::{
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

use mainstay_demo::signer::Signature;
use mainstay_signing::{Height, Phase, Record, SEAL_WITHIN};
use serde_json::json;

use crate::api_server::{
    group::{GROUP, Group, NAMESPACE_OF, SOON},
    stage::{KEY, MERGE, NAMESPACE, send},
};

const INIT: [&str; 6] = ["init", "val", "-n", NAMESPACE, "--assert", "the key was made today"];
const SWITCH: [&str; 4] = ["failover", "val", "-n", NAMESPACE];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_place_changes_hands_as_it_is_ordered() {
    let group = Group::new().await;
    let _operator = group.stage.server.operator_of_groups("one");
    group.says("Ready", "False NotBegun").await;
    group.refused(&SWITCH, "no record").await;

    let said = group.ordered(&INIT).await;
    assert!(said.contains("by admin") && said.contains("Done"), "{said}");
    let (first, _) = group.signs("a", 1).await;
    assert_eq!((first.floor, first.adopted.0), (Height(0), 0));
    group.says("Ready", "True Held").await;
    group.says("Signing", "True Held").await;
    // The warning about the window blocks nothing.
    let wide = group.says("WideWindow", "True NearJail").await;
    assert!(wide.contains("jails after 100 missed blocks") && wide.contains("to 10 at most"), "{wide}");
    let version = async || group.get().await["metadata"]["resourceVersion"].clone();
    let before = version().await;
    tokio::time::sleep(Duration::from_secs(11)).await;
    assert_eq!(version().await, before, "an unchanged status is not written");
    group.refused(&INIT, "no new key").await;

    // A failover to b does not wait, because the former signer seals its term.
    let said = group.ordered(&[&SWITCH[..], &["--to", "b"]].concat()).await;
    assert!(said.contains("b signs in term 2"), "{said}");
    let (second, height) = group.signs("b", 2).await;
    let last = group.chain.last(1).unwrap();
    assert_eq!((last.member.as_str(), Height(last.height)), ("a", second.floor), "the last signed height");
    println!("switch: term 1 ended at {}, the first signature of term 2 at {height}", last.height);
    orders_that_change_nothing(&group, &second).await;

    // Of two orders at once, the first is carried out, and the second may come late.
    let orders = [group.switch(2, Some("a")).await, group.switch(2, None).await];
    group.signs("a", 3).await;
    assert_eq!(group.answer(&orders[0]).await.0, "Done");
    let (outcome, why) = group.answer(&orders[1]).await;
    assert!(outcome == "Done" || why.contains("is outdated"), "{outcome}: {why}");

    // A failover to the active signer itself begins another term.
    group.ordered(&[&SWITCH[..], &["--to", "a"]].concat()).await;
    let (fourth, _) = group.signs("a", 4).await;
    let adopt = |head: u64| {
        let head = head.to_string();
        let adopt = ["adopt", "val", "-n", NAMESPACE, "--head", &head, "--assert", "all are off"];
        adopt.map(ToOwned::to_owned)
    };
    let of = |epoch: &str, head: u64| [&adopt(head)[..], &["--epoch".into(), epoch.into()]].concat();
    // Adopting an existing record requires the number of its term.
    let said = group.order(&adopt(1)).await;
    let why = String::from_utf8_lossy(&said.stderr).into_owned();
    assert!(
        !said.status.success() && why.contains("signing term 4 is Active") && why.contains("--term 4"),
        "{why}"
    );
    let head = fourth.ceiling.0 + 1_000;
    group.ordered(&of("4", head)).await;
    let adopted = group.until("adoption", |of| (of.term.epoch.0 == 6).then(|| of.clone())).await;
    assert_eq!((adopted.adopted.0, adopted.floor.0), (5, head + 21));
    group.refused(&of("3", head + 1_000), "is outdated").await;
    group.chain.has_no_conflict();
    let outcomes = group.outcomes().await;
    assert!(outcomes.iter().all(|outcome| outcome == "Done" || outcome == "Refused"), "{outcomes:?}");
}

/// An order that comes late, or names a member that is unknown or cannot sign, does not revoke the active signer.
async fn orders_that_change_nothing(group: &Group, second: &Record) {
    let late = group.switch(1, Some("a")).await;
    let (outcome, why) = group.answer(&late).await;
    assert!(outcome == "Refused" && why.contains("is outdated"), "{outcome}: {why}");
    group.refused(&[&SWITCH[..], &["--to", "c"]].concat(), "no member c").await;
    let pod = format!("/api/v1/namespaces/{NAMESPACE}/pods/val-a-0/status");
    group.patch(&pod, &json!({"status": {"phase": "Pending"}})).await;
    group.refused(&SWITCH, "its pod is Pending").await;
    group.patch(&pod, &json!({"status": {"phase": "Running"}})).await;
    let release = ["release", "val", "-n", NAMESPACE, "--pod", "u1", "--assert", "it is off"];
    let said = group.order(&release).await;
    let why = String::from_utf8_lossy(&said.stderr).into_owned();
    assert!(
        !said.status.success() && why.contains("no failover waits for the pod u1: signing term 2 is Active"),
        "{why}"
    );
    let now = group.record().await.unwrap();
    assert_eq!((now.term, &now.phase), (second.term, &second.phase));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_holder_that_vanishes_is_waited_for_as_long_as_it_may_sign() {
    let mut group = Group::new().await;
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    let _operator = group.stage.server.operator_of_groups("one");
    group.ordered(&INIT).await;
    group.signs("a", 1).await;

    // While the emergency stop is active, there is no failover.
    let stop = format!("{NAMESPACE_OF}/configmaps/mainstay-stop");
    group.patch(&stop, &json!({"metadata": {"annotations": {"mainstay.dev/stop": "a drill"}}})).await;
    group.kill("a");
    group.delete_by_force("a").await;
    group.says("Ready", "False HolderGone").await;
    group.says("Signing", "Unknown HolderGone").await;
    tokio::time::sleep(Duration::from_secs(6)).await;
    let frozen = group.record().await.unwrap();
    assert_eq!((frozen.term.epoch.0, matches!(frozen.phase, Phase::Active(_))), (1, true));

    group.patch(&stop, &json!({"metadata": {"annotations": null}})).await;
    group.until("revocation", |of| matches!(of.phase, Phase::Revoking { .. }).then_some(())).await;
    let begun = Instant::now();
    let (second, height) = group.signs("b", 2).await;
    let waited = begun.elapsed();
    assert_eq!(second.floor, frozen.ceiling, "without a seal, the frozen ceiling is the floor");
    assert!(Height(height) > frozen.ceiling);
    assert!(waited.as_millis() + 1_000 > u128::from(SEAL_WITHIN), "{waited:?}");
    println!("vanished: {waited:?} from revocation to first signature, above {}: {height}", frozen.ceiling.0);

    // The recreated pod is a standby until a failover is ordered.
    let recreated = group.start("a").await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(group.record().await.unwrap().term, second.term);
    group.ordered(&SWITCH).await;
    let (third, _) = group.signs("a", 3).await;
    assert!(matches!(&third.phase, Phase::Active(holder) if holder.pod.uid == recreated.uid));
    group.chain.has_no_conflict();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_twin_takes_over_automatically() {
    let mut group = Group::new().await;
    let operator = group.stage.server.operator_of_groups("one");
    group.ordered(&INIT).await;
    group.signs("a", 1).await;
    // The next pod has the same name, and differs only in its uid.
    group.kill("a");
    group.delete_by_force("a").await;
    group.says("Ready", "False HolderGone").await;

    // The operator process that saw the former pod ends before the next pod exists.
    drop(operator);
    group.free_the_lease().await;
    group.start("a").await;
    let _operator = group.stage.server.operator_of_groups("two");
    let (second, height) = group.signs("a", 2).await;
    assert!(Height(height) > second.floor);
    assert!(group.chain.signatures().iter().all(|of| of.member == "a"));
    group.chain.has_no_conflict();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_that_the_chain_needs_is_released_by_a_person() {
    let mut group = Group::new().await;
    let _operator = group.stage.server.operator_of_groups("one");
    group.ordered(&INIT).await;
    group.signs("a", 1).await;
    group.node.power.store(34, Ordering::SeqCst);
    group.kill("a");
    let order = group.switch(1, Some("b")).await;
    let why = group.says("Blocked", "True ChainNeedsUs").await;
    let uid = group.record().await.unwrap().holder().unwrap().pod.uid.clone();
    assert!(why.contains(&format!("mainstay release val -n {NAMESPACE} --pod {uid} --term 1")), "{why}");
    group.says("Ready", "False ChainNeedsUs").await;
    group.says("Signing", "Unknown Frozen").await;
    let blocked = group.record().await.unwrap();
    assert!(matches!(blocked.phase, Phase::Revoking { blocked: Some(_), .. }));

    let word = ["--epoch", "1", "--assert", "its machine is off"];
    let release = |uid: &str| [&["release", "val", "-n", NAMESPACE, "--pod", uid][..], &word].concat().join("\n");
    let wrong = group.order(&release("u9").split('\n').collect::<Vec<_>>()).await;
    assert!(!wrong.status.success() && String::from_utf8_lossy(&wrong.stderr).contains(&uid), "another pod");
    let said = group.ordered(&release(&uid).split('\n').collect::<Vec<_>>()).await;
    assert!(said.contains("signing term 1 is over"), "{said}");
    let (second, height) = group.signs("b", 2).await;
    assert_eq!(second.floor, blocked.ceiling);
    assert!(Height(height) > blocked.ceiling);
    assert_eq!(group.answer(&order).await.0, "Done");
    group.says("Blocked", "False Nothing").await;

    // If the chain turns out not to need the key, the failover continues by itself.
    group.kill("b");
    group.switch(2, Some("a")).await;
    group.until("blocker", |of| matches!(of.phase, Phase::Revoking { blocked: Some(_), .. }).then_some(())).await;
    group.node.power.store(33, Ordering::SeqCst);
    group.until("term 3", |of| (of.term.epoch.0 == 3).then_some(())).await;
    group.chain.has_no_conflict();
}

/// The runbook of `ChainNeedsUs`, command by command: the machine is lost, but its volume is still readable.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_that_the_chain_needs_goes_on_after_the_state_of_a_pod_that_is_gone() {
    let mut group = Group::new().await;
    let _operator = group.stage.server.operator_of_groups("one");
    group.ordered(&INIT).await;
    group.signs("a", 1).await;
    group.node.power.store(34, Ordering::SeqCst);
    // The chain stops after the last block that it signed, when much of its window is left.
    group.chain.needs_us.store(true, Ordering::SeqCst);
    group.kill("a");
    group.delete_by_force("a").await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    group.switch(1, Some("b")).await;
    let why = group.says("Blocked", "True ChainNeedsUs").await;
    let blocked = group.record().await.unwrap();
    let uid = blocked.holder().unwrap().pod.uid.clone();
    assert!(why.contains(&format!("mainstay adopt val -n {NAMESPACE} --pod {uid} --term 1 --state")), "{why}");

    let last = group.chain.last(1).unwrap().height;
    assert!(Height(last) < blocked.ceiling, "some of its window is left");
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("signatures.log");
    let line = |of: Signature| {
        let line = json!({"at": 1, "member": of.member, "podUid": uid, "boot": "b", "epoch": of.epoch, "activation": "c",
            "height": of.height, "round": 0, "type": "precommit", "block": null, "timestamp": 2});
        format!("{line}\n")
    };
    std::fs::write(&log, group.chain.signatures().into_iter().map(line).collect::<String>()).unwrap();
    let log = log.to_str().unwrap();
    let adopt = |uid: &str| {
        let words =
            ["adopt", "val", "-n", NAMESPACE, "--pod", uid, "--epoch", "1", "--state", log, "--assert", "burnt"];
        words.map(ToOwned::to_owned)
    };
    group.refused(&adopt("u9"), "the pod u9 is not its signer").await;
    let said = group.ordered(&adopt(&uid)).await;
    assert!(said.contains(&format!("signing term 2 has begun, above height {last}")), "{said}");
    // In a group that is not automatic, another member signs only after an order.
    group.ordered(&[&SWITCH[..], &["--to", "b"]].concat()).await;
    let (third, height) = group.signs("b", 3).await;
    assert_eq!((third.floor, third.adopted.0), (Height(last), 2));
    assert!(Height(height) > third.floor && Height(height) <= blocked.ceiling, "{height}");
    group.refused(&adopt(&uid), "is outdated").await;
    group.says("Blocked", "False Nothing").await;
    group.chain.has_no_conflict();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_without_a_pod_is_passed_over() {
    let mut group = Group::new().await;
    group.kill("a");
    group.delete_by_force("a").await;
    let _operator = group.stage.server.operator_of_groups("one");
    group.ordered(&INIT).await;
    let (first, _) = group.signs("b", 1).await;
    group.refused(&[&SWITCH[..], &["--to", "a"]].concat(), "no member a with a pod").await;
    group.refused(&SWITCH, "no other member has a pod").await;
    assert_eq!(group.record().await.unwrap().term, first.term, "the signer is not revoked");
    let members = group.get().await["status"]["members"].clone();
    assert_eq!((&members[0]["fit"], &members[0]["message"]), (&json!(false), &json!("it has no pod")));
    assert_eq!(members[1]["fit"], true);

    // Member a is preferred to b, but takes over only after an order.
    group.start("a").await;
    tokio::time::sleep(Duration::from_secs(6)).await;
    assert_eq!(group.record().await.unwrap().term, first.term);
    group.ordered(&SWITCH).await;
    group.signs("a", 2).await;
    group.chain.has_no_conflict();
}

/// A damaged record blocks every failover until an operator adopts the identity.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_record_that_cannot_be_read_is_adopted_or_left_alone() {
    let group = Group::new().await;
    let _operator = group.stage.server.operator_of_groups("one");
    group.ordered(&INIT).await;
    let (first, _) = group.signs("a", 1).await;
    let own = group.stage.server.own_account();
    let status = format!("/apis/mainstay.dev/v1alpha1/signingidentities/{KEY}/status");
    let spoilt = send(&own, "PATCH", &status, MERGE, &json!({"status": {"holder": null}})).await.unwrap();
    let why = group.says("Invalid", "True BrokenRecord").await;
    assert!(why.contains("status.phase"), "{why}");
    group.says("Ready", "False BrokenRecord").await;
    group.refused(&SWITCH, "status.phase").await;
    group.refused(&INIT, "status.phase").await;
    let now = group.stage.identity().await;
    assert_eq!(now["metadata"]["resourceVersion"], spoilt["metadata"]["resourceVersion"], "it is unchanged");

    let head = (first.ceiling.0 + 1_000).to_string();
    let adopt = ["adopt", "val", "-n", NAMESPACE, "--head", &head, "--epoch", "1", "--assert", "all are off"];
    group.ordered(&adopt).await;
    let adopted = group.until("adoption", |of| (of.term.epoch.0 == 3).then(|| of.clone())).await;
    assert_eq!((adopted.adopted.0, adopted.floor.0), (2, first.ceiling.0 + 1_021));
    group.says("Invalid", "False Valid").await;
    group.chain.has_no_conflict();
}

/// C02: a write that was decided before the loss of the lease has an old resourceVersion, and fails after any other write.
/// Two operator processes run at a time, sometimes both lead, and they are killed after every change of the record.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_that_come_and_go_change_nothing() {
    const SWITCHES: u64 = 3;
    let group = Group::new().await;
    let operator = |name: u64| group.stage.server.operator_of_groups(&name.to_string());
    let (mut operators, mut names) = (vec![operator(0), operator(1)], 2);
    group.ordered(&INIT).await;
    group.signs("a", 1).await;
    for epoch in 1..=SWITCHES {
        let to = if epoch % 2 == 1 { "b" } else { "a" };
        let order = group.switch(epoch, Some(to)).await;
        let (mut before, begun) = (group.record().await.unwrap(), Instant::now());
        while before.term.epoch.0 <= epoch {
            let now = group.record().await.unwrap();
            let stands = |of: &Record| (of.term, std::mem::discriminant(&of.phase));
            if stands(&now) != stands(&before) {
                operators.clear();
                group.free_the_lease().await;
                operators.extend([operator(names), operator(names + 1)]);
                names += 2;
            } else if begun.elapsed().as_millis() % 3_000 < 100 {
                group.free_the_lease().await;
            }
            before = now;
            assert!(begun.elapsed() < SOON, "{before:?}\n{}", group.stage.server.log());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        group.signs(to, epoch + 1).await;
        assert_eq!(group.answer(&order).await.0, "Done");
    }
    let deaths = names - 2;
    println!("operators: {deaths} were killed in {SWITCHES} switches");
    assert!(deaths >= 2 * SWITCHES, "{deaths}");
    let outcomes = group.outcomes().await;
    assert!(outcomes.iter().all(|outcome| outcome == "Done"), "{outcomes:?}");
    group.chain.has_no_conflict();
}
