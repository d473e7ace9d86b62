//! Who may write a signing record: the active signer its own part, from its pod; the operator process the rest; no other
//! client anything. And every order has the name of its author.

use std::sync::{Arc, Mutex};

use kube::Client;
use mainstay_operator::cluster::signing::{read_identity, write_record};
use mainstay_signer::{
    Counts, DoubleSignGuard, SigningRequest,
    durable_guard::{DurableGuard, lock},
    follow::look,
    privval::{BlockId, PartSetHeader, Place, Step, Timestamp, Vote, canonical, message},
    registry::Identity,
    signature_log::SignatureLog,
    store::Slots,
};
use mainstay_signing::{Activation, Boot, Epoch, Event, HandOver, Height, Phase, Pod, Record, signing::Me, step};
use mainstay_test_support::requests::{JSON, dry_run, send, wait_for_rejection};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::failover_values,
    installation::{install_admission_policies, install_definitions},
    server::ApiServer,
};

const NAME: &str = "hub-1.03a0e8054ca936d500c841d6b50f5b1637cd83c06882b6ae41941a5ea8ea3871";
const IDENTITIES: &str = "/apis/mainstay.dev/v1alpha1/signingidentities";

async fn post(client: &Client, path: &str, object: &Value) -> Value {
    send(client, "POST", path, JSON, object).await.unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Creates a pod of a member. Returns its uid, and a client with a token that is bound to it.
async fn create_member(server: &ApiServer, name: &str) -> (String, Client) {
    let admin = &server.client;
    let core = "/api/v1/namespaces/default";
    post(admin, &format!("{core}/serviceaccounts"), &json!({"metadata": {"name": name}})).await;
    let pod = json!({"metadata": {"name": name}, "spec": {"nodeName": "none", "serviceAccountName": name,
        "containers": [{"name": "gate", "image": "mainstay"}]}});
    let pod = post(admin, &format!("{core}/pods"), &pod).await;
    let uid = pod["metadata"]["uid"].as_str().unwrap().to_owned();
    let wanted = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {
        "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": name, "uid": uid}}});
    let token = post(admin, &format!("{core}/serviceaccounts/{name}/token"), &wanted).await;
    let binding = json!({
        "metadata": {"name": name},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "gate"},
        "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "default"}],
    });
    post(admin, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", &binding).await;
    (uid, server.client_with_token(token["status"]["token"].as_str().unwrap()))
}

/// A process of a member's remote signer, with its folder.
fn open_signer(member: &str, uid: &str, boot: u128) -> (Arc<Mutex<DurableGuard<Slots>>>, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let pod = Pod { member: member.into(), uid: uid.into(), node: "none".into() };
    let me = Me { pod: Arc::new(pod), boot: Boot(boot) };
    let (slots, signature_log) = (Slots::open(folder.path()).unwrap(), SignatureLog::open(folder.path()).unwrap());
    let guard = DurableGuard::open(me, slots, signature_log, Counts::default(), || 0).unwrap();
    (Arc::new(Mutex::new(guard)), folder)
}

/// The node requests a signature at a height. The answer does not matter.
fn request_signature(guard: &Arc<Mutex<DurableGuard<Slots>>>, height: u64) {
    let hash = [1; 32];
    let vote = Vote {
        kind: message::PREVOTE,
        height: height.try_into().unwrap(),
        round: 0,
        block: BlockId { hash: &hash, parts: PartSetHeader { total: 1, hash: &hash } },
        time: Timestamp::new(1, 0).unwrap(),
        address: &[],
        index: 0,
        signature: &[],
        extension: &[],
        extension_signature: &[],
    };
    let sign_bytes = canonical::vote("hub-1", &vote);
    let place = Place { height, round: 0, step: Step::Prevote };
    Arc::clone(guard).decide(&SigningRequest {
        place,
        block: vote.block,
        time: vote.time,
        sign_bytes: &sign_bytes,
    });
}

async fn record(client: &Client) -> Record {
    read_identity(client, NAME).await.unwrap().unwrap().record.unwrap().unwrap()
}

async fn apply_event(operator: &Client, event: Event) {
    let read = read_identity(operator, NAME).await.unwrap().unwrap();
    let next = step(read.record.as_ref().unwrap().as_ref().unwrap(), event);
    write_record(operator, &read, &next).await.unwrap();
}

async fn install_identity(server: &ApiServer) {
    install_definitions(&server.client).await;
    install_admission_policies(server, &failover_values(), &["-signing", "-orders", "-identities"]).await;
    let role = json!({"metadata": {"name": "gate"}, "rules": [
        {"apiGroups": ["mainstay.dev"], "resources": ["signingidentities"], "resourceNames": [NAME], "verbs": ["get"]},
        {"apiGroups": ["mainstay.dev"], "resources": ["signingidentities/status"], "resourceNames": [NAME],
         "verbs": ["update"]},
    ]});
    post(&server.client, "/apis/rbac.authorization.k8s.io/v1/clusterroles", &role).await;
    let nameless = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": "x"},
        "spec": {"network": "hub", "namespace": "default", "group": "val"}});
    wait_for_rejection("CHAIN_ID.PUBLIC_KEY", async || dry_run(&server.client, &nameless).await).await;
    let identity = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": NAME},
        "spec": {"network": "hub", "namespace": "default", "group": "val", "window": 20}});
    post(&server.client, IDENTITIES, &identity).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn only_the_active_signers_pod_may_claim_raise_and_seal() {
    let server = ApiServer::real().await;
    install_identity(&server).await;
    let operator = server.operator_client();
    let (uid, own) = create_member(&server, "a").await;
    let (other_uid, other) = create_member(&server, "b").await;

    let first = Record::adopted(Epoch(0), Activation(1), Height(100));
    let read = read_identity(&operator, NAME).await.unwrap().unwrap();
    write_record(&server.client, &read, &first).await.expect_err("an administrator may not create a record");
    write_record(&operator, &read, &first).await.expect("the operator process may create it");
    let pod = Pod { member: "a".into(), uid: uid.clone(), node: "none".into() };
    apply_event(
        &operator,
        Event::Offered { pod: Arc::new(pod), activation: Activation(2), hand_over: HandOver::Gate },
    )
    .await;

    // The real signer, with the rights of a member, claims the term and reserves heights ahead of its node.
    let (durable_guard, _kept) = open_signer("a", &uid, 7);
    request_signature(&durable_guard, 101);
    look(&durable_guard, &Identity::new(own.clone(), NAME)).await.expect("a claim and a raise");
    let held = record(&operator).await;
    assert_eq!((held.claims, held.ceiling), (1, Height(121)));

    // Another member's signer, and an administrator.
    let object = send(&own, "GET", &format!("{IDENTITIES}/{NAME}"), JSON, &Value::Null).await.unwrap();
    let write = async |client: &Client, change: &Value| {
        let mut next = object.clone();
        for (field, value) in change.as_object().unwrap() {
            next["status"][field] = value.clone();
        }
        send(client, "PUT", &format!("{IDENTITIES}/{NAME}/status?dryRun=All"), JSON, &next).await
    };
    let holder = |field: &str, value: &str| {
        let mut holder = object["status"]["holder"].clone();
        holder[field] = value.into();
        json!({"holder": holder})
    };
    let raise = json!({"ceiling": 140});
    write(&own, &raise).await.expect("a raise");
    for client in [&other, &server.client] {
        let error = write(client, &raise).await.expect_err("only the active signer may write this");
        assert!(error.contains("is not the active signer"), "{error}");
    }
    for (what, change, words) in [
        ("the floor", json!({"floor": 90}), "can change only its boot id"),
        ("the term", json!({"epoch": 2}), "can change only its boot id"),
        ("the activation", json!({"activation": "0".repeat(32)}), "can change only its boot id"),
        ("the phase", json!({"phase": "Revoking"}), "can change only its boot id"),
        ("a punishment", json!({"shut": "Punished"}), "can change only its boot id"),
        ("another pod", holder("podUid", &other_uid), "can change only its boot id"),
        ("another member", holder("member", "b"), "can change only its boot id"),
        ("a jump", json!({"ceiling": 121 + 20 * 51 + 1}), "this update is not allowed"),
        ("a lower ceiling", json!({"ceiling": 110}), "this update is not allowed"),
        ("a seal below the floor", json!({"sealed": 99}), "this update is not allowed"),
        ("a seal above the ceiling", json!({"sealed": 122}), "this update is not allowed"),
        ("a claim of the same process", json!({"claims": 2}), "this update is not allowed"),
        ("no change", json!({}), "this update is not allowed"),
    ] {
        let error = write(&own, &change).await.expect_err(what);
        assert!(error.contains(words), "{what}: {error}");
    }
    write(&own, &json!({"lowered": true, "ceiling": 105})).await.expect("a return of unused heights");
    let mut claim = holder("bootId", &"1".repeat(32));
    claim["claims"] = 2.into();
    write(&own, &claim).await.expect("the next process may claim the term");
    claim["ceiling"] = 140.into();
    write(&own, &claim).await.expect_err("a claim that raises");

    // After the revocation, the signer seals its term, and cannot change it any more.
    apply_event(&operator, Event::Wanted { epoch: Epoch(1) }).await;
    look(&durable_guard, &Identity::new(own.clone(), NAME)).await.expect("a seal");
    assert!(lock(&durable_guard).is_idle(), "the signer has no term any more");
    let sealed = record(&operator).await;
    assert_eq!(sealed.sealed, Some(Height(100)));
    assert!(matches!(sealed.phase, Phase::Revoking { .. }));
    let object = send(&own, "GET", &format!("{IDENTITIES}/{NAME}"), JSON, &Value::Null).await.unwrap();
    let mut again = object.clone();
    again["status"]["sealed"] = 119.into();
    let error =
        send(&own, "PUT", &format!("{IDENTITIES}/{NAME}/status"), JSON, &again).await.expect_err("a second seal");
    assert!(error.contains("this update is not allowed"), "{error}");
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn order_names_its_author_and_needs_a_right_of_its_own() {
    const ORDERS: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/signingorders";
    let server = ApiServer::real().await;
    install_identity(&server).await;
    let (_, other) = create_member(&server, "a").await;
    let admin = &server.client;
    let role = json!({"metadata": {"name": "orders", "namespace": "default"}, "rules": [
        {"apiGroups": ["mainstay.dev"], "resources": ["signingorders"], "verbs": ["create"]}]});
    post(admin, "/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles", &role).await;
    let binding = json!({"metadata": {"name": "orders", "namespace": "default"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "orders"},
        "subjects": [{"kind": "ServiceAccount", "name": "a", "namespace": "default"}]});
    post(admin, "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings", &binding).await;
    let own = "system:serviceaccount:default:a";
    let order = |by: &str, what: &str, with: Value| {
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder", "metadata": {"generateName": "x-"},
            "spec": {"identity": NAME, "epoch": 1, "by": by, what: with}})
    };
    let word = json!({"assertion": "it is so"});
    let (adopt, release) =
        (json!({"floor": 5, "assertion": "it is so"}), json!({"podUid": "u1", "assertion": "it is so"}));
    let path = format!("{ORDERS}?dryRun=All");
    let give = async |client: &Client, order: &Value| send(client, "POST", &path, JSON, order).await;
    for (what, with) in [("init", &word), ("adopt", &adopt), ("failover", &json!({})), ("release", &release)] {
        give(admin, &order("admin", what, with.clone())).await.unwrap_or_else(|error| panic!("{what}: {error}"));
        let error = give(admin, &order("another user", what, with.clone())).await.expect_err(what);
        assert!(error.contains("write by: admin"), "{what}: {error}");
        let error = give(&other, &order(own, what, with.clone())).await.expect_err(what);
        assert!(error.contains("may not"), "{what}: {error}");
    }
    // Mainstay may order failovers, but not confirm that a signer has stopped.
    let operator = server.operator_client();
    give(&operator, &order("mainstay", "failover", json!({}))).await.expect("an order for an escalation");
    give(&operator, &order("mainstay", "release", release)).await.expect_err("only a person may confirm it");
    let mut both = order("admin", "failover", json!({}));
    both["spec"]["init"] = word;
    let error = give(admin, &both).await.expect_err("two at once");
    assert!(error.contains("exactly one of"), "{error}");
}
