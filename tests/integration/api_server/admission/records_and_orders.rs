//! Which changes of a signing record the API server accepts from a remote signer, and from other clients. Accepted writes
//! come from the signer's own code, with a token of its pod.

use kube::Client;
use mainstay_signer::registry::RegistryError;
use mainstay_signing::{
    Activation, Epoch, Event, HandOver, Height, Phase, Pod, Record, Share, Shut,
    renewal::{Renewal, RenewalOffer, TrustedValidators, Validator},
};
use mainstay_test_support::requests::{MERGE, create, dry_run, get, send, wait_for_rejection};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{DENIED, Example, KEY, NAMESPACE, member_pod, record_path},
    manifests::{self, merge},
    server::ApiServer,
    signers::RemoteSigner,
};

const NOT_YOURS: &str = "is not the active signer";
const UNTOUCHED: &str = "a signer can change only its boot id, the ceiling and the seal of a record, and report";
const NONE_OF_THESE: &str = "this update is not allowed";

/// Number of heights that the example's signer reserves ahead of the chain.
const WINDOW: i64 = 20;

fn offered(pod: &Pod, activation: u128) -> Event {
    Event::Offered { pod: pod.clone().into(), activation: Activation(activation), hand_over: HandOver::Gate }
}

/// Changes the record in a dry run.
async fn change(
    client: &Client,
    example: &Example,
    change_record: impl FnOnce(&mut Value),
) -> Result<Value, String> {
    let mut object = example.identity().await;
    change_record(&mut object);
    send(client, "PUT", &format!("{}?dryRun=All", record_path()), "application/json", &object).await
}

async fn refused(client: &Client, example: &Example, title: &str, patch: Value, words: &str) {
    let change_record = |object: &mut Value| merge(&mut object["status"], &patch);
    let error = change(client, example, change_record).await.expect_err(title);
    assert!(error.contains(words), "{title}: {error}");
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn signer_may_change_only_its_own_fields_of_the_record() {
    let example = Example::install(ApiServer::real().await).await;
    let (a, b) = (example.create_pod("a").await, example.create_pod("b").await);
    let client = example.signer_client(&a).await;

    // Only the operator process may create a record.
    let record = Record::adopted(Epoch(0), Activation(1), Height(100));
    let begun = json!({"status": mainstay_resources::SigningIdentityStatus::from(&record)});
    let error = change(&client, &example, |object| merge(object, &begun)).await.unwrap_err();
    assert!(error.contains("`mainstay init` or `mainstay adopt`"), "{error}");
    example.write_record(|none| none.map_or(record, |_| panic!("there is a record"))).await;
    example.apply_event(offered(&a, 2)).await;

    let mut first = RemoteSigner::start(&example, &a, 1).await;
    assert_eq!(first.sync(101).await.unwrap().claims, 1);
    assert_eq!(first.sync(101).await.unwrap().ceiling, Height(121));
    invalid_writes_of_the_active_signer_are_refused(&client, &example).await;
    other_clients_cannot_raise_the_ceiling(&example, &a, &b).await;
    signer_account_has_no_other_rights(&client).await;

    // The highest request of a node that the signer still accepts.
    let jump = u64::try_from(WINDOW * 50).unwrap();
    assert_eq!(first.sync(121 + jump).await.unwrap().ceiling, Height(121 + jump + 20));
    first.handle(&mainstay_signing::signing::Event::Stop);
    let lowered = first.sync(0).await.unwrap();
    assert_eq!((lowered.ceiling, lowered.lowered), (Height(100), true));
    refused(&client, &example, "a raise after the shutdown", json!({"ceiling": 120}), NONE_OF_THESE).await;

    // The next process of the same pod.
    let mut second = RemoteSigner::start(&example, &a, 2).await;
    assert_eq!(second.sync(101).await.unwrap().claims, 2);
    assert_eq!(second.sync(101).await.unwrap().ceiling, Height(121));

    example.apply_event(Event::Wanted { epoch: Epoch(1) }).await;
    for (title, patch) in [
        ("a raise while the window is frozen", json!({"ceiling": 122})),
        ("a lower ceiling while the window is frozen", json!({"ceiling": 110, "lowered": true})),
        ("a claim while the window is frozen", json!({"holder": {"bootId": "0".repeat(32)}, "claims": 3})),
    ] {
        refused(&client, &example, title, patch, NONE_OF_THESE).await;
    }
    refused(&client, &example, "a return to Active", json!({"phase": "Active"}), UNTOUCHED).await;
    assert_eq!(second.sync(110).await.unwrap().sealed, Some(Height(100)));
    for (title, sealed) in [("another seal", json!(110)), ("a removed seal", Value::Null)] {
        refused(&client, &example, title, json!({"sealed": sealed}), NONE_OF_THESE).await;
    }

    // The other member signs in the next term, until the chain punishes the key.
    let fenced = example.apply_event(Event::Found { proof: None, share: Share::Unknown, waited: 0 }).await;
    assert!(matches!(fenced.phase, Phase::Fenced(_)));
    let proof = json!({"phase": "Active", "proof": null, "holder": {"member": "a", "podUid": a.uid, "node": "n"}});
    refused(&client, &example, "a claim of a fenced term", proof, NOT_YOURS).await;
    example.apply_event(offered(&b, 3)).await;
    let mut third = RemoteSigner::start(&example, &b, 3).await;
    third.sync(101).await.unwrap();
    third.sync(101).await.unwrap();
    refused(&client, &example, "the former holder", json!({"ceiling": 130}), NOT_YOURS).await;
    example.apply_event(Event::Shut(Shut::Punished)).await;
    let theirs = example.signer_client(&b).await;
    refused(&theirs, &example, "a raise of a punished key", json!({"ceiling": 130}), NONE_OF_THESE).await;
    let claim = json!({"holder": {"bootId": "0".repeat(32)}, "claims": 2});
    refused(&theirs, &example, "a claim of a punished key", claim, NONE_OF_THESE).await;
    refused(&theirs, &example, "enabling a punished key", json!({"shut": null}), UNTOUCHED).await;
    assert_eq!(third.sync(110).await.unwrap().sealed, Some(Height(100)));

    // A person adopts the identity. A signer that sees a foreign signature seals its term without a revocation.
    example.apply_event(Event::Adopted { above: Epoch(2), floor: Height(500), activation: Activation(4) }).await;
    example.apply_event(offered(&a, 5)).await;
    let mut fourth = RemoteSigner::start(&example, &a, 4).await;
    fourth.sync(501).await.unwrap();
    others_may_only_disable_the_key(&example, &a, &b).await;
    fourth.handle(&mainstay_signing::signing::Event::ForeignSignature);
    let shut = fourth.sync(501).await.unwrap();
    assert_eq!((shut.sealed, shut.shut), (Some(Height(500)), Some(Shut::Foreign)));
    let theirs = example.signer_client(&a).await;
    refused(&theirs, &example, "enabling a key with a foreign signature", json!({"shut": null}), UNTOUCHED).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn signer_that_commits_renew_may_write_far_above_the_ceiling_but_not_its_renewal() {
    let example = Example::install(ApiServer::real().await).await;
    let pod = example.create_pod("a").await;
    let client = example.signer_client(&pod).await;
    example.write_record(|_| Record::adopted(Epoch(0), Activation(1), Height(100))).await;
    example.apply_event(offered(&pod, 2)).await;
    let mut signer = RemoteSigner::start(&example, &pod, 1).await;
    signer.sync(101).await.unwrap();
    let validators = (0..=u8::MAX).map(|key| Validator { key: [key; 32], power: 1 }).collect();
    let renewal = Renewal { heights: 4, trusted: TrustedValidators { height: Height(100), validators } };
    let own = json!({"ceiling": 110, "renewal": {"heights": 4, "trustedHeight": 1, "trustedValidators": []}});
    refused(&client, &example, "a renewal of its own", own, UNTOUCHED).await;

    example.apply_event(Event::Renewable(RenewalOffer { renewal, verified_from: None })).await;
    for patch in [json!({"ceiling": 9_000}), json!({"ceiling": 9_000, "lowered": true}), json!({"sealed": 9_000})]
    {
        change(&client, &example, |object| merge(&mut object["status"], &patch)).await.unwrap();
    }
    for renewal in [Value::Null, json!({"heights": 9}), json!({"trustedValidators": []})] {
        refused(&client, &example, "another renewal", json!({"ceiling": 110, "renewal": renewal}), UNTOUCHED)
            .await;
    }
}

/// The record: `Active`, with the member a as signer and the floor 500.
async fn others_may_only_disable_the_key(example: &Example, a: &Pod, b: &Pod) {
    let (holder, standby) = (example.signer_client(a).await, example.signer_client(b).await);
    let shut = |object: &mut Value| object["status"]["shut"] = json!("Foreign");
    change(&standby, example, shut).await.expect("a standby may report a foreign signature");
    change(&holder, example, shut).await.expect("the active signer may report it, too");
    let unbound = example.account_client("val-a", None).await;
    let patch = json!({"shut": "Foreign"});
    refused(&unbound, example, "no pod", patch.clone(), NOT_YOURS).await;
    refused(&example.server.client, example, "an administrator", patch, NOT_YOURS).await;
    for (title, patch) in [
        ("a punishment", json!({"shut": "Punished"})),
        ("a seal by a standby", json!({"shut": "Foreign", "sealed": 500})),
        ("a raise by a standby", json!({"shut": "Foreign", "ceiling": 520})),
        ("a claim with it", json!({"shut": "Foreign", "holder": {"bootId": "0".repeat(32)}, "claims": 2})),
    ] {
        refused(&standby, example, title, patch, NOT_YOURS).await;
    }
    refused(&holder, example, "a raise with it", json!({"shut": "Foreign", "ceiling": 520}), UNTOUCHED).await;
}

/// The record: `Active`, signing term 1, member a, floor 100, ceiling 121.
async fn invalid_writes_of_the_active_signer_are_refused(client: &Client, example: &Example) {
    let boot = "f".repeat(32);
    for (title, patch) in [
        ("a raise above the limit", json!({"ceiling": 121 + WINDOW * 51 + 1})),
        ("a lower ceiling without `lowered`", json!({"ceiling": 120})),
        ("a ceiling below the floor", json!({"ceiling": 99, "lowered": true})),
        ("a higher ceiling with `lowered`", json!({"ceiling": 122, "lowered": true})),
        ("a seal below the floor", json!({"sealed": 99})),
        ("a seal above the ceiling", json!({"sealed": 122})),
        ("a seal that raises", json!({"sealed": 110, "ceiling": 122})),
        ("a claim that is not counted", json!({"holder": {"bootId": boot}})),
        ("a claim that counts twice", json!({"holder": {"bootId": boot}, "claims": 3})),
        ("a claim that raises", json!({"holder": {"bootId": boot}, "claims": 2, "ceiling": 122})),
        ("a claim that seals", json!({"holder": {"bootId": boot}, "claims": 2, "sealed": 110})),
        ("a count without a claim", json!({"claims": 2})),
        ("a claim without a process", json!({"holder": {"bootId": null}, "claims": 2})),
        ("no change", json!({})),
    ] {
        refused(client, example, title, patch, NONE_OF_THESE).await;
    }
    for (title, patch) in [
        ("another signing term", json!({"epoch": 2})),
        ("another activation", json!({"activation": boot})),
        ("another adoption", json!({"adopted": 1})),
        ("a lower floor", json!({"floor": 99})),
        ("a punishment", json!({"shut": "Punished"})),
        ("its own revocation", json!({"phase": "Revoking"})),
        ("another member", json!({"holder": {"member": "b"}})),
        ("another pod", json!({"holder": {"podUid": "0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10"}})),
        ("another node", json!({"holder": {"node": "n9"}})),
        ("another method", json!({"handover": "Launcher", "timing": {"hold": 1, "drift": 1, "margin": 1}})),
        ("a timing", json!({"timing": {"hold": 1, "drift": 1, "margin": 1}})),
        ("a blocked failover", json!({"blocked": "Proof"})),
        ("a proof", json!({"proof": {"kind": "Asserted"}})),
        ("its own fencing", json!({"phase": "Fenced", "holder": null, "proof": {"kind": "SignerRefuses"}})),
    ] {
        refused(client, example, title, patch, UNTOUCHED).await;
    }
    let gone = change(client, example, |object| drop(object.as_object_mut().unwrap().remove("status"))).await;
    let error = gone.expect_err("a removed record");
    assert!(error.contains("cannot be removed"), "{error}");
}

/// Other clients may not make the changes of the active signer.
async fn other_clients_cannot_raise_the_ceiling(example: &Example, a: &Pod, b: &Pod) {
    let raise = || json!({"ceiling": 122});
    let admin = example.server.client.clone();
    let unbound = example.account_client("val-a", None).await;
    // The same service account in a pod with another uid, as after a forced deletion.
    let mut twin = member_pod("a", "0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10");
    twin["metadata"]["name"] = json!("val-a-twin");
    let twin = create(&admin, &twin).await;
    assert_ne!(twin["metadata"]["uid"], a.uid);
    let twin =
        example.account_client("val-a", Some(("val-a-twin", twin["metadata"]["uid"].as_str().unwrap()))).await;
    let standby = example.signer_client(b).await;
    for (title, client) in
        [("an administrator", admin), ("no pod", unbound), ("a recreated pod", twin), ("a standby", standby)]
    {
        refused(&client, example, title, raise(), NOT_YOURS).await;
    }
    let holder = example.signer_client(a).await;
    change(&holder, example, |object| object["status"]["ceiling"] = json!(122)).await.expect("the active signer");
}

/// The rights that the example grants.
async fn signer_account_has_no_other_rights(client: &Client) {
    let all = "/apis/mainstay.dev/v1alpha1/signingidentities";
    let own = format!("{all}/{KEY}");
    let orders = format!("/apis/mainstay.dev/v1alpha1/namespaces/{NAMESPACE}/signingorders");
    let order = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
        "metadata": {"name": "x", "namespace": NAMESPACE}, "spec": {"identity": KEY, "epoch": 1,
        "by": "system:serviceaccount:validator:val-a", "failover": {}}});
    get(client, &own).await.expect("its own identity");
    for (title, outcome) in [
        ("all identities", get(client, all).await),
        ("another one", get(client, &format!("{all}/demo-1.x")).await),
        ("its spec", send(client, "PATCH", &own, MERGE, &json!({"spec": {"window": 4}})).await),
        ("a deletion", send(client, "DELETE", &own, "application/json", &json!({})).await),
        ("orders", get(client, &orders).await),
        ("an order", dry_run(client, &order).await),
        ("the key", get(client, &format!("/api/v1/namespaces/{NAMESPACE}/secrets/val-key")).await),
        ("pods", get(client, &format!("/api/v1/namespaces/{NAMESPACE}/pods")).await),
    ] {
        let error = outcome.expect_err(title);
        assert!(error.contains("cannot"), "{title}: {error}");
    }
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn signer_gets_the_reason_of_a_rejected_write() {
    let example = Example::install(ApiServer::real().await).await;
    let (a, b) = (example.create_pod("a").await, example.create_pod("b").await);
    example.write_record(|_| Record::adopted(Epoch(0), Activation(1), Height(100))).await;
    example.apply_event(offered(&a, 2)).await;
    // The signer in b's pod is configured as member a, by a wrong environment variable.
    let mut wrong = RemoteSigner::start(&example, &b, 1).await;
    wrong.gate.me.pod = a.into();
    let Err(RegistryError::Forbidden(said)) = wrong.sync(101).await else { panic!("not refused") };
    assert!(said.contains(NOT_YOURS), "{said}");
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn each_kind_of_order_needs_its_right_and_the_authors_name() {
    let example = Example::install(ApiServer::real().await).await;
    let admin = &example.server.client;
    let own = example.server.operator_client();
    for object in accounts_and_roles() {
        create(admin, &object).await;
    }
    let (ann, bob) = (example.account_client("ann", None).await, example.account_client("bob", None).await);
    let name = |person: &str| format!("system:serviceaccount:{NAMESPACE}:{person}");
    let order = |by: &str, what: Value| {
        let mut spec = json!({"identity": KEY, "epoch": 0, "by": by});
        merge(&mut spec, &what);
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
            "metadata": {"generateName": "val-", "namespace": NAMESPACE}, "spec": spec})
    };
    let kinds = [
        (json!({"init": {"assertion": "new"}}), "may not create records of signing identities"),
        (json!({"adopt": {"floor": 7, "assertion": "stopped"}}), "may not create records of signing identities"),
        (json!({"failover": {}}), "may not order failovers in namespace validator"),
        (json!({"release": {"podUid": "u", "assertion": "off"}}), "may not confirm that a signer has stopped"),
    ];
    for (what, words) in kinds {
        dry_run(&ann, &order(&name("ann"), what.clone())).await.expect("on-call may order it");
        let error = dry_run(&bob, &order(&name("bob"), what.clone())).await.expect_err("others may not order it");
        assert!(error.contains(words), "{what}: {error}");
        for by in [name("bob"), "ann".into(), "mainstay".into()] {
            let error = dry_run(&ann, &order(&by, what.clone())).await.expect_err("another name");
            assert!(error.contains(&format!("write by: {}", name("ann"))), "{what}: {error}");
        }
        // Mainstay orders failovers for an escalation. It neither creates records nor confirms that a signer has stopped.
        let outcome = dry_run(&own, &order("mainstay", what.clone())).await;
        assert_eq!(outcome.is_ok(), what.get("failover").is_some(), "{what}: {outcome:?}");
    }
}

/// Mainstay orders the failovers of an escalation under its own name, so the author of the escalation needs the right.
#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn failover_step_of_a_policy_needs_the_right_to_order_failovers() {
    let example = Example::install(ApiServer::real().await).await;
    for object in accounts_and_roles() {
        create(&example.server.client, &object).await;
    }
    let (ann, bob, own) = (
        example.account_client("ann", None).await,
        example.account_client("bob", None).await,
        example.account_client("operator", None).await,
    );
    let with = |object: Value, spec: Value| {
        let mut object = object;
        object["metadata"] = json!({"generateName": "val-", "namespace": NAMESPACE});
        merge(&mut object["spec"], &spec);
        object
    };
    let escalation =
        json!({"role": "Validator", "mode": "Enforce", "remediation": {"failover": {"group": "val"}, "page": {}}});
    let policy = with(manifests::policy(), escalation);
    let action = json!({"page": null, "failover": {"group": "val", "identity": KEY, "epoch": 4, "within": "2m"}});
    let by = |who: &str| with(manifests::remediation(), json!({"action": action, "requestedBy": who}));
    let dry = with(policy.clone(), json!({"mode": "DryRun"}));

    let refused = |outcome: Result<Value, String>| {
        let error = outcome.expect_err("the right to order failovers is missing");
        assert!(
            error.contains("may not: ask for a Role that allows the verb failover on failovergroups"),
            "{error}"
        );
    };
    wait_for_rejection(DENIED, async || dry_run(&bob, &policy).await).await;
    for (title, object) in [("a policy", &policy), ("a remediation", &by("bob")), ("as Mainstay", &by("mainstay"))]
    {
        dry_run(&ann, object).await.unwrap_or_else(|error| panic!("{title}: {error}"));
        refused(dry_run(&bob, object).await);
    }
    dry_run(&bob, &dry).await.expect("DryRun orders nothing");
    dry_run(&own, &by("mainstay")).await.expect("a remediation of a policy");
    refused(dry_run(&own, &by("ann")).await);
}

/// If the signer is not a process of Mainstay, a member's service account may not write the record.
#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn term_without_a_signer_has_no_other_writer() {
    let example = Example::install(ApiServer::real().await).await;
    let a = example.create_pod("a").await;
    let client = example.signer_client(&a).await;
    example.write_record(|_| Record::adopted(Epoch(0), Activation(1), Height(100))).await;
    for (epoch, hand_over) in [(1, HandOver::Job), (3, HandOver::Label), (5, HandOver::Gate)] {
        let pod = a.clone().into();
        let record = example.apply_event(Event::Offered { pod, activation: Activation(2), hand_over }).await;
        assert_eq!(record.term.epoch, Epoch(epoch));
        let claim = json!({"holder": {"bootId": "0".repeat(32)}, "claims": 1});
        for (title, patch) in
            [("claim", claim), ("raise", json!({"ceiling": 1_000})), ("seal", json!({"sealed": 100}))]
        {
            let tried = change(&client, &example, |object| merge(&mut object["status"], &patch)).await;
            assert_eq!(tried.is_ok(), hand_over == HandOver::Gate && title == "claim", "{title} {tried:?}");
        }
        let activation = Activation(40 + u128::from(epoch));
        example.apply_event(Event::Adopted { above: Epoch(epoch), floor: Height(100), activation }).await;
    }
}

/// Accounts: one is on call, one may only create orders, one has the rights of an operator process. All may delete pods.
fn accounts_and_roles() -> Vec<Value> {
    let rbac = "rbac.authorization.k8s.io";
    let bound = |person: &str, role: &str| {
        json!({"apiVersion": format!("{rbac}/v1"), "kind": "ClusterRoleBinding", "metadata": {"name": person},
            "roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": role},
            "subjects": [{"kind": "ServiceAccount", "name": person, "namespace": NAMESPACE}]})
    };
    let account = |person: &str| json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": person, "namespace": NAMESPACE}});
    let orders = json!({"apiVersion": format!("{rbac}/v1"), "kind": "ClusterRole", "metadata": {"name": "orders"},
        // The right to write the status of remediations does not make an account the operator.
        "rules": [{"apiGroups": ["mainstay.dev"], "resources": ["signingorders"], "verbs": ["create"]},
            {"apiGroups": ["mainstay.dev"], "resources": ["noderemediations/status"], "verbs": ["update"]}]});
    let role = |name: &str, rules: Value| json!({"apiVersion": format!("{rbac}/v1"), "kind": "ClusterRole", "metadata": {"name": name}, "rules": rules});
    let editor = role(
        "editor",
        json!([
            {"apiGroups": ["mainstay.dev"], "resources": ["nodehealthpolicies", "noderemediations"], "verbs": ["create"]},
            {"apiGroups": [""], "resources": ["pods"], "verbs": ["delete"]},
        ]),
    );
    let journal = role(
        "journal",
        json!([
            {"apiGroups": ["mainstay.dev"], "resources": ["networkledgers"], "verbs": ["update"]},
        ]),
    );
    // The right to order failovers is granted for a namespace.
    let switches = json!({"apiVersion": format!("{rbac}/v1"), "kind": "RoleBinding",
        "metadata": {"name": "ann", "namespace": NAMESPACE},
        "roleRef": {"apiGroup": rbac, "kind": "Role", "name": "oncall"},
        "subjects": [{"kind": "ServiceAccount", "name": "ann", "namespace": NAMESPACE}]});
    let mut all = vec![orders, editor, journal, switches];
    for (person, also) in [("ann", "validator.oncall"), ("bob", "orders"), ("operator", "journal")] {
        let mut editor = bound(person, "editor");
        editor["metadata"]["name"] = json!(format!("{person}-editor"));
        all.extend([account(person), bound(person, also), editor]);
    }
    all
}
