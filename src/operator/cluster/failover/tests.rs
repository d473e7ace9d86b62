use mainstay_core::facts::GroupFacts::{
    Absent, Forbidden, Foreign, Moving, NoRecord, NoStandby, NotHolder, Ready,
};
use mainstay_resources::{Duration, SigningIdentityStatus};
use mainstay_signing::{Activation, Boot, Epoch, Height, Holder, Pod, Shut};
use serde_json::{Value, json};

use super::*;
use crate::cluster::fake::{Answer, Fake};

const IDENTITY: &str = "hub-1.k";

fn action() -> FailoverAction {
    FailoverAction {
        rollout: None,
        group: "hub".into(),
        identity: IDENTITY.into(),
        epoch: 4,
        within: Duration::from_millis(120_000),
    }
}

const BLOCKED: &str = "blocked: the chain cannot pass its ceiling without this key";
const OF: GroupRef<'static> = GroupRef { name: "hub", network: "cosmoshub", pod: "u1", order: "val-a-0-abc" };

fn given<'a>(action: &'a FailoverAction, rules: &'a [String]) -> Given<'a> {
    Given {
        namespace: "cosmos",
        name: "val-a-0-abc",
        remediation: "r1",
        action,
        pod: "val-a-0",
        rules,
        requested_by: MAINSTAY,
    }
}

fn group(members: &[&str]) -> Answer {
    let members: Vec<_> =
        members.iter().map(|name| json!({"name": name, "statefulSet": format!("val-{name}")})).collect();
    Answer::json(
        200,
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup",
            "metadata": {"name": "hub", "namespace": "cosmos"},
            "spec": {"network": "cosmoshub", "identity": IDENTITY, "members": members, "handover": {"gate": {}},
                "automatic": true}}),
    )
}

/// Signing term 4 of `a`, whose pod is `u1`.
fn record() -> Record {
    let pod = Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() };
    let holder = Holder { pod: pod.into(), boot: Some(Boot(1)) };
    let (ceiling, claims) = (Height(120), 1);
    let adopted = Record::adopted(Epoch(4), Activation(1), Height(100));
    Record { adopted: Epoch(3), phase: Phase::Active(holder), ceiling, claims, ..adopted }
}

fn blocked() -> Record {
    let Phase::Active(holder) = record().phase else { panic!("it is active") };
    Record { phase: Phase::Revoking { holder, blocked: Some(Missing::ChainNeedsUs) }, ..record() }
}

fn identity_of(group: &str, record: Option<&Record>) -> Answer {
    Answer::json(
        200,
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity",
            "metadata": {"name": IDENTITY, "uid": "i1", "resourceVersion": "7"},
            "spec": {"network": "cosmoshub", "namespace": "cosmos", "group": group, "window": 20},
            "status": record.map(SigningIdentityStatus::from)}),
    )
}

fn identity(record: &Record) -> Answer {
    identity_of("hub", Some(record))
}

fn stored(name: &str, status: &Value) -> Value {
    let action = action();
    let mut order = serde_json::to_value(order(&given(&action, &["preset/silent".into()]))).unwrap();
    order["metadata"]["name"] = json!(name);
    order["status"] = status.clone();
    order
}

fn refused(code: u16, reason: &str) -> Answer {
    Answer::status(code, reason)
}

#[tokio::test]
async fn group_state_follows_the_signing_record() {
    let both = || group(&["a", "b"]);
    let found = || Ready { identity: IDENTITY.into(), epoch: 4, automatic: true };
    let fenced = Record { phase: Phase::Fenced(mainstay_signing::Proof::SignerRefuses), ..record() };
    let other = {
        let pod = Pod { member: "b".into(), uid: "u2".into(), node: "n2".into() };
        Record { phase: Phase::Active(Holder { pod: pod.into(), boot: None }), ..record() }
    };
    let (open, done) = (json!({}), json!({"outcome": "Done"}));
    let table = [
        (vec![both(), identity(&record()), Answer::list(&[], "")], found()),
        (
            vec![
                both(),
                identity(&record()),
                Answer::list(&[stored("old", &done), stored("val-a-0-abc", &open)], ""),
            ],
            found(),
        ),
        (
            vec![both(), identity(&record()), Answer::list(&[stored("x", &json!({"outcome": "Accepted"}))], "")],
            Moving("SigningOrder x of mainstay is not finished".into()),
        ),
        (vec![refused(404, "NotFound")], Absent),
        (vec![refused(403, "Forbidden")], Forbidden),
        (vec![both(), refused(403, "Forbidden")], Forbidden),
        (vec![both(), identity(&record()), refused(403, "Forbidden")], Forbidden),
        (vec![both(), refused(404, "NotFound")], Foreign("there is no SigningIdentity hub-1.k".into())),
        (
            vec![both(), identity_of("other", Some(&record()))],
            Foreign("SigningIdentity hub-1.k is for cosmos/other".into()),
        ),
        (vec![both(), identity_of("hub", None)], NoRecord),
        (
            vec![both(), identity(&Record { shut: Some(Shut::Foreign), ..record() })],
            GroupFacts::Shut(Shut::Foreign.because().into()),
        ),
        (vec![both(), identity(&other)], NotHolder("b".into())),
        (vec![group(&["a"]), identity(&record())], NoStandby),
        (vec![both(), identity(&fenced)], Moving("signing term 4 has ended, and the next has not begun".into())),
        (vec![both(), identity(&blocked())], Moving(format!("signing term 4 of a is being revoked: {BLOCKED}"))),
    ];
    for (answers, expected) in table {
        let (client, _) = Fake::answering(answers);
        assert_eq!(read_group(&client, "cosmos", OF).await, Ok(expected));
    }
    let elsewhere = GroupRef { network: "osmosis", ..OF };
    let (client, _) = Fake::answering([both(), identity(&record())]);
    assert!(matches!(read_group(&client, "cosmos", elsewhere).await, Ok(Foreign(_))));
    let (client, _) = Fake::answering([both(), refused(500, "InternalError")]);
    assert!(read_group(&client, "cosmos", OF).await.is_err());
}

/// Every step of an escalation reads the group: an unreadable one must not prevent restarts.
#[tokio::test]
async fn unreadable_group_is_reported_without_an_error() {
    let broken = || Answer::json(200, json!({"metadata": {"name": "hub"}, "spec": {"network": 7}}));
    let both = || group(&["a", "b"]);
    let odd = || Answer::list(&[json!({"metadata": {"name": "x"}, "spec": {"identity": IDENTITY}})], "");
    for answers in [vec![broken()], vec![both(), identity(&record()), odd()]] {
        let (client, _) = Fake::answering(answers);
        let found = read_group(&client, "cosmos", OF).await;
        assert!(matches!(&found, Ok(Foreign(why)) if why.contains("cannot be read")), "{found:?}");
    }
}

#[tokio::test]
async fn order_has_its_identity_and_its_owner() {
    let (client, fake) = Fake::answering([Answer::json(201, stored("val-a-0-abc", &json!({})))]);
    let action = action();
    assert_eq!(order_failover(&client, &given(&action, &["preset/silent".into()])).await, Outcome::Done);
    let [request] = fake.requests().try_into().unwrap();
    assert_eq!(request.line(), "POST /apis/mainstay.dev/v1alpha1/namespaces/cosmos/signingorders");
    let spec = json!({"identity": IDENTITY, "epoch": 4, "by": "mainstay",
        "failover": {"reason": "val-a-0 is unwell: preset/silent"}});
    assert_eq!(request.body["spec"], spec);
    let owner = json!([{"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation", "name": "val-a-0-abc",
        "uid": "r1"}]);
    assert_eq!(request.body["metadata"]["ownerReferences"], owner);
}

#[tokio::test(start_paused = true)]
async fn order_is_created_only_once() {
    let exists = || refused(409, "AlreadyExists");
    let own = || Answer::json(200, stored("val-a-0-abc", &json!({})));
    let another = |change: fn(&mut Value)| {
        let mut order = stored("val-a-0-abc", &json!({}));
        change(&mut order);
        Answer::json(200, order)
    };
    let table = [
        (vec![exists(), own()], "done"),
        (vec![exists(), another(|order| order["spec"]["epoch"] = json!(3))], "refused"),
        (vec![exists(), another(|order| order["metadata"]["ownerReferences"][0]["uid"] = json!("r2"))], "refused"),
        (vec![exists(), refused(404, "NotFound")], "unknown"),
        (vec![refused(403, "Forbidden")], "refused"),
        (vec![Answer::Reset], "unknown"),
    ];
    for (answers, label) in table {
        let (client, _) = Fake::answering(answers);
        let action = action();
        assert_eq!(order_failover(&client, &given(&action, &["preset/silent".into()])).await.label(), label);
    }
}

#[tokio::test]
async fn order_state_is_read() {
    let read = |status: &Value| Answer::json(200, stored("val-a-0-abc", status));
    let accepted = || read(&json!({"outcome": "Accepted", "member": "b"}));
    let waits = format!("failing over to b: signing term 4 of a is being revoked: {BLOCKED}");
    let table = [
        (vec![read(&json!({"outcome": "Done", "member": "b"}))], OrderState::Done("b".into())),
        (
            vec![read(&json!({"outcome": "Refused", "reason": "no member is fit"}))],
            OrderState::Refused("no member is fit".into()),
        ),
        (vec![accepted(), identity(&blocked())], OrderState::Open(waits)),
        (vec![refused(404, "NotFound")], OrderState::Absent),
    ];
    let action = action();
    for (answers, expected) in table {
        let (client, _) = Fake::answering(answers);
        assert_eq!(read_order(&client, &given(&action, &["preset/silent".into()])).await, Ok(expected));
    }
    let (client, _) = Fake::answering([read(&json!({}))]);
    let other = Given { remediation: "r2", ..given(&action, &[]) };
    assert_eq!(read_order(&client, &other).await, Ok(OrderState::Absent), "the order of another remediation");
}
