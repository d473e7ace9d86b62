//! Failovers with the roles and admission policies of the chart: members take over from each other, and no height is signed
//! twice.

use std::{sync::atomic::Ordering, time::Duration};

use mainstay_demo::signer::Signature;
use mainstay_signing::{Height, Phase, Record, SEAL_WITHIN};
use mainstay_test_support::{
    requests::{JSON, create, patch, send},
    wait::until,
};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::api_server::fixtures::{
    example::{GROUP, KEY, NAMESPACE, record_path},
    installation::{EMERGENCY_STOP, free_lease},
    orders::INIT,
    signing_group::SigningGroup,
};

#[tokio::test]
async fn orders_move_signing_between_members() {
    let group = SigningGroup::start().await;
    let _operator = group.server.start_failover_operator();
    group.wait_for_condition("Ready", "False NotBegun").await;
    group.assert_refused(&["failover"], "no record").await;

    let output = group.order(&INIT).await;
    assert!(output.contains("by admin") && output.contains("Done"), "{output}");
    let (first, _) = group.wait_until_signing("a", 1).await;
    assert_eq!((first.floor, first.adopted.0), (Height(0), 0));
    group.wait_for_condition("Ready", "True Held").await;
    group.wait_for_condition("Signing", "True Held").await;
    // The warning about the window blocks nothing.
    let wide = group.wait_for_condition("WideWindow", "True NearJail").await;
    assert!(wide.contains("jails after 100 missed blocks") && wide.contains("to 10 at most"), "{wide}");
    let version = async || group.get(GROUP).await["metadata"]["resourceVersion"].clone();
    let before = version().await;
    group.server.observe_for(Duration::from_secs(11)).await;
    assert_eq!(version().await, before, "an unchanged status is not written");
    group.assert_refused(&INIT, "no new key").await;

    // A failover to b does not wait, because the former signer seals its term.
    let output = group.order(&["failover", "--to", "b"]).await;
    assert!(output.contains("b signs in term 2"), "{output}");
    let (second, _) = group.wait_until_signing("b", 2).await;
    let last = group.chain.last_signature(1).unwrap();
    assert_eq!((last.member.as_str(), Height(last.height)), ("a", second.floor), "the last signed height");
    assert_invalid_orders_revoke_no_signer(&group, &second).await;

    // Of two orders at once, the first is carried out, and the second may come late.
    let orders = [group.create_failover_order(2, Some("a")).await, group.create_failover_order(2, None).await];
    group.wait_until_signing("a", 3).await;
    assert_eq!(group.wait_for_outcome(&orders[0]).await.0, "Done");
    let (outcome, why) = group.wait_for_outcome(&orders[1]).await;
    assert!(outcome == "Done" || why.contains("is outdated"), "{outcome}: {why}");

    // A failover to the active signer itself begins another term.
    group.order(&["failover", "--to", "a"]).await;
    let (fourth, _) = group.wait_until_signing("a", 4).await;
    // Adopting an existing record requires the number of its term.
    let (head, adopt) = (fourth.ceiling.0 + 100, ["adopt", "--assert", "all are off", "--head"]);
    for words in ["signing term 4 is Active", "--term 4"] {
        group.assert_not_ordered(&[&adopt[..], &["1"]].concat(), words).await;
    }
    group.order(&[&adopt[..], &[&head.to_string(), "--term", "4"]].concat()).await;
    let adopted = group.wait_for_record("adoption", |of| of.term.epoch.0 == 6).await;
    assert_eq!((adopted.adopted.0, adopted.floor.0), (5, head + 21));
    group
        .assert_refused(&[&adopt[..], &[&(head + 1_000).to_string(), "--term", "3"]].concat(), "is outdated")
        .await;
    group.chain.assert_no_double_signing();
    let outcomes = group.outcomes().await;
    assert!(outcomes.iter().all(|outcome| outcome == "Done" || outcome == "Refused"), "{outcomes:?}");
}

/// An order that comes late, or names a member that is unknown or cannot sign, does not revoke the active signer.
async fn assert_invalid_orders_revoke_no_signer(group: &SigningGroup, second: &Record) {
    let late = group.create_failover_order(1, Some("a")).await;
    let (outcome, why) = group.wait_for_outcome(&late).await;
    assert!(outcome == "Refused" && why.contains("is outdated"), "{outcome}: {why}");
    group.assert_refused(&["failover", "--to", "c"], "no member c").await;
    group.set_pod_phase("a", "Pending").await;
    group.assert_refused(&["failover"], "its pod is Pending").await;
    group.set_pod_phase("a", "Running").await;
    let release = ["release", "--pod", "u1", "--assert", "it is off"];
    group.assert_not_ordered(&release, "no failover waits for the pod u1: signing term 2 is Active").await;
    let now = group.record().await.unwrap();
    assert_eq!((now.term, &now.phase), (second.term, &second.phase));
}

#[tokio::test]
async fn successor_of_a_vanished_signer_signs_above_its_ceiling() {
    let mut group = SigningGroup::start().await;
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;

    // While the emergency stop is active, there is no failover.
    group.patch(EMERGENCY_STOP, &json!({"metadata": {"annotations": {"mainstay.dev/stop": "a drill"}}})).await;
    group.lose_member("a").await;
    group.wait_for_condition("Ready", "False HolderGone").await;
    group.wait_for_condition("Signing", "Unknown HolderGone").await;
    group.server.observe_for(Duration::from_secs(6)).await;
    let frozen = group.record().await.unwrap();
    assert_eq!((frozen.term.epoch.0, matches!(frozen.phase, Phase::Active(_))), (1, true));

    group.patch(EMERGENCY_STOP, &json!({"metadata": {"annotations": null}})).await;
    group.wait_for_record("revocation", |of| matches!(of.phase, Phase::Revoking { .. })).await;
    let begun = Instant::now();
    let (second, height) = group.wait_until_signing("b", 2).await;
    let waited = begun.elapsed();
    assert_eq!(second.floor, frozen.ceiling, "without a seal, the frozen ceiling is the floor");
    assert!(Height(height) > frozen.ceiling);
    if group.server.is_virtual() {
        assert!(waited.as_millis() + 1_000 > u128::from(SEAL_WITHIN), "no wait for a seal: {waited:?}");
    }

    // The recreated pod is a standby until a failover is ordered.
    let recreated = group.start_member("a").await;
    group.server.observe_for(Duration::from_secs(3)).await;
    assert_eq!(group.record().await.unwrap().term, second.term);
    group.order(&["failover"]).await;
    let (third, _) = group.wait_until_signing("a", 3).await;
    assert!(matches!(&third.phase, Phase::Active(holder) if holder.pod.uid == recreated.uid));
    group.chain.assert_no_double_signing();
}

#[tokio::test]
async fn recreated_pod_of_the_same_member_takes_over_without_an_order() {
    let mut group = SigningGroup::start().await;
    let operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    // The next pod has the same name, and differs only in its uid.
    group.lose_member("a").await;
    group.wait_for_condition("Ready", "False HolderGone").await;

    // The operator process that saw the former pod ends before the next pod exists.
    drop(operator);
    free_lease(&group.server.client).await;
    group.start_member("a").await;
    let _operator = group.server.start_failover_operator();
    let (second, height) = group.wait_until_signing("a", 2).await;
    assert!(Height(height) > second.floor);
    assert!(group.chain.signatures().iter().all(|of| of.member == "a"));
    group.chain.assert_no_double_signing();
}

#[tokio::test]
async fn failover_of_a_key_that_the_chain_needs_waits_for_a_release() {
    let mut group = SigningGroup::start().await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.node.power.store(34, Ordering::SeqCst);
    group.kill_signer("a");
    let order = group.create_failover_order(1, Some("b")).await;
    let why = group.wait_for_condition("Blocked", "True ChainNeedsUs").await;
    let uid = group.record().await.unwrap().holder().unwrap().pod.uid.clone();
    assert!(why.contains(&format!("mainstay release val -n {NAMESPACE} --pod {uid} --term 1")), "{why}");
    group.wait_for_condition("Ready", "False ChainNeedsUs").await;
    group.wait_for_condition("Signing", "Unknown Frozen").await;
    let blocked = group.record().await.unwrap();
    assert!(matches!(blocked.phase, Phase::Revoking { blocked: Some(_), .. }));

    let release = |uid| ["release", "--pod", uid, "--term", "1", "--assert", "its machine is off"];
    group.assert_not_ordered(&release("u9"), &uid).await;
    let output = group.order(&release(&uid)).await;
    assert!(output.contains("signing term 1 is over"), "{output}");
    let (second, height) = group.wait_until_signing("b", 2).await;
    assert_eq!(second.floor, blocked.ceiling);
    assert!(Height(height) > blocked.ceiling);
    assert_eq!(group.wait_for_outcome(&order).await.0, "Done");
    group.wait_for_condition("Blocked", "False Nothing").await;

    // If the chain turns out not to need the key, the failover continues by itself.
    group.kill_signer("b");
    group.create_failover_order(2, Some("a")).await;
    group.wait_for_record("blocker", |of| matches!(of.phase, Phase::Revoking { blocked: Some(_), .. })).await;
    group.node.power.store(33, Ordering::SeqCst);
    group.wait_for_record("term 3", |of| of.term.epoch.0 == 3).await;
    group.chain.assert_no_double_signing();
}

/// The runbook of `ChainNeedsUs`, command by command: the machine is lost, but its volume is still readable.
#[tokio::test]
async fn key_that_the_chain_needs_is_adopted_from_the_log_of_a_lost_pod() {
    let mut group = SigningGroup::start().await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.node.power.store(34, Ordering::SeqCst);
    // The chain stops after the last block that it signed, when much of its window is left.
    group.chain.needs_key.store(true, Ordering::SeqCst);
    group.lose_member("a").await;
    until("the chain has stopped", || group.chain.is_waiting()).await;
    group.create_failover_order(1, Some("b")).await;
    let why = group.wait_for_condition("Blocked", "True ChainNeedsUs").await;
    let blocked = group.record().await.unwrap();
    let uid = blocked.holder().unwrap().pod.uid.clone();
    assert!(why.contains(&format!("mainstay adopt val -n {NAMESPACE} --pod {uid} --term 1 --state")), "{why}");

    let last = group.chain.last_signature(1).unwrap().height;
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
    let adopt = |uid| ["adopt", "--pod", uid, "--term", "1", "--state", log, "--assert", "its machine is lost"];
    group.assert_refused(&adopt("u9"), "the pod u9 is not its signer").await;
    let output = group.order(&adopt(&uid)).await;
    assert!(output.contains(&format!("signing term 2 has begun, above height {last}")), "{output}");
    // In a group that is not automatic, another member signs only after an order.
    group.order(&["failover", "--to", "b"]).await;
    let (third, height) = group.wait_until_signing("b", 3).await;
    assert_eq!((third.floor, third.adopted.0), (Height(last), 2));
    assert!(Height(height) > third.floor && Height(height) <= blocked.ceiling, "{height}");
    group.assert_refused(&adopt(&uid), "is outdated").await;
    group.wait_for_condition("Blocked", "False Nothing").await;
    group.chain.assert_no_double_signing();
}

#[tokio::test]
async fn member_without_a_pod_is_skipped() {
    let mut group = SigningGroup::start().await;
    group.lose_member("a").await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    let (first, _) = group.wait_until_signing("b", 1).await;
    group.assert_refused(&["failover", "--to", "a"], "no member a with a pod").await;
    group.assert_refused(&["failover"], "no other member has a pod").await;
    assert_eq!(group.record().await.unwrap().term, first.term, "the signer is not revoked");
    let members = group.get(GROUP).await["status"]["members"].clone();
    assert_eq!((&members[0]["fit"], &members[0]["message"]), (&json!(false), &json!("it has no pod")));
    assert_eq!(members[1]["fit"], true);

    // Member a is preferred to b, but takes over only after an order.
    group.start_member("a").await;
    group.server.observe_for(Duration::from_secs(6)).await;
    assert_eq!(group.record().await.unwrap().term, first.term);
    group.order(&["failover"]).await;
    group.wait_until_signing("a", 2).await;
    group.chain.assert_no_double_signing();
}

/// A damaged record blocks every failover until a person adopts the identity.
#[tokio::test]
async fn damaged_record_blocks_failovers_until_it_is_adopted() {
    let group = SigningGroup::start().await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    let (first, _) = group.wait_until_signing("a", 1).await;
    let own = group.server.operator_client();
    let damaged = patch(&own, &record_path(), &json!({"status": {"holder": null}})).await;
    let why = group.wait_for_condition("Invalid", "True BrokenRecord").await;
    assert!(why.contains("status.phase"), "{why}");
    group.wait_for_condition("Ready", "False BrokenRecord").await;
    group.assert_refused(&["failover"], "status.phase").await;
    group.assert_refused(&INIT, "status.phase").await;
    let now = group.identity().await;
    assert_eq!(now["metadata"]["resourceVersion"], damaged["metadata"]["resourceVersion"], "it is unchanged");

    let head = (first.ceiling.0 + 100).to_string();
    let adopt = ["adopt", "--head", &head, "--term", "1", "--assert", "all are off"];
    group.order(&adopt).await;
    let adopted = group.wait_for_record("adoption", |of| of.term.epoch.0 == 3).await;
    assert_eq!((adopted.adopted.0, adopted.floor.0), (2, first.ceiling.0 + 121));
    group.wait_for_condition("Invalid", "False Valid").await;
    group.chain.assert_no_double_signing();
}

/// A write that was decided before the loss of the lease has an old resourceVersion, and fails after any other write.
/// Two operator processes run at a time, sometimes both lead, and they are killed after every change of the record.
#[tokio::test]
async fn failovers_complete_although_operators_are_killed_and_overlap() {
    const FAILOVERS: u64 = 3;
    const LEASE_LOST_EVERY: Duration = Duration::from_secs(3);
    let group = SigningGroup::start().await;
    let start_two = || vec![group.server.start_failover_operator(), group.server.start_failover_operator()];
    let (mut operators, mut kills) = (start_two(), 0);
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    let state = |record: &Record| (record.term, std::mem::discriminant(&record.phase));
    for epoch in 1..=FAILOVERS {
        let (to, mut before) = (if epoch % 2 == 1 { "b" } else { "a" }, group.record().await.unwrap());
        let order = group.create_failover_order(epoch, Some(to)).await;
        let (began, mut lease_lost) = (Instant::now(), None::<Instant>);
        while before.term.epoch.0 <= epoch {
            let now = group.record().await.unwrap();
            if state(&now) != state(&before) {
                operators.clear();
                free_lease(&group.server.client).await;
                operators.extend(start_two());
                kills += 1;
            } else if lease_lost.is_none_or(|at| at.elapsed() > LEASE_LOST_EVERY) {
                free_lease(&group.server.client).await;
                lease_lost = Some(Instant::now());
            }
            before = now;
            assert!(began.elapsed() < mainstay_test_support::wait::PATIENCE, "{before:?}");
            // Short, so that no phase passes unseen.
            sleep(Duration::from_millis(10)).await;
        }
        group.wait_until_signing(to, epoch + 1).await;
        assert_eq!(group.wait_for_outcome(&order).await.0, "Done");
    }
    // In real time, a loaded machine may let a phase pass unseen.
    assert!(kills >= if group.server.is_virtual() { 2 * FAILOVERS } else { FAILOVERS }, "{kills}");
    let outcomes = group.outcomes().await;
    assert!(outcomes.iter().all(|outcome| outcome == "Done"), "{outcomes:?}");
    group.chain.assert_no_double_signing();
}

/// The active signer dies. No policy watches the members, but the group reports it.
#[tokio::test]
async fn group_reports_a_dead_signer_and_a_lost_record() {
    let mut group = SigningGroup::start().await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.kill_signer("a");
    let why = group.wait_for_condition("Ready", "False Passed").await;
    assert!(why.contains("the last one that a has reserved"), "{why}");
    group.wait_for_condition("Signing", "False Passed").await;

    // The identity is recreated, as by `kubectl replace --force`. Its record is lost, and it is not treated as a new key.
    let admin = &group.server.client;
    let identity = group.identity().await;
    let path = format!("/apis/mainstay.dev/v1alpha1/signingidentities/{KEY}");
    send(admin, "DELETE", &path, JSON, &json!({})).await.unwrap();
    let recreated = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": KEY},
        "spec": identity["spec"]});
    create(admin, &recreated).await;
    let why = group.wait_for_condition("Ready", "False RecordGone").await;
    assert!(why.contains("a signed last"), "{why}");
}
