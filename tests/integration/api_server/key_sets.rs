//! Identities with the many keys of an Ethereum validator client: which keys a signing term gets, and a key in two groups.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use axum::{Json, Router, routing::get};
use mainstay_operator::cluster::signing::{read_identity, write_record};
use mainstay_signer::{counts::Counts, registry::Identity, status_server};
use mainstay_signing::{
    Activation, Boot, Epoch, Height, LaunchedSigner, Phase, Record,
    signing::{Launcher, Me},
    watermark::BeaconClock,
};
use mainstay_test_support::{
    requests::{create, dry_run, patch, wait_for_condition, wait_for_object},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, GROUP, NAMESPACE, NETWORK, failover_values, pod_path},
    installation::allow_unknown_fields,
    operator::{Flags, Operator},
    orders::INIT,
    signers::sync_launcher,
    webhook::Webhook,
};

const IDENTITIES: &str = "/apis/mainstay.dev/v1alpha1/signingidentities";

fn keys(numbers: impl IntoIterator<Item = usize>) -> BTreeSet<String> {
    numbers.into_iter().map(|number| format!("{number:0>96}")).collect()
}

fn name(key: usize) -> String {
    format!("demo-1.{key:0>96}")
}

fn identity(key: usize, group: &str, additional: &BTreeSet<String>) -> Value {
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": name(key)},
        "spec": {"network": "demo", "namespace": NAMESPACE, "group": group, "additionalKeys": additional}})
}

/// A reference that knows only the chain's constants.
async fn add_beacon_node(example: &Example) {
    let constants = json!({"data": {"CONFIG_NAME": "demo-1", "SECONDS_PER_SLOT": "12", "SLOTS_PER_EPOCH": "32",
        "genesis_time": "1700000000", "genesis_validators_root": "0x01"}});
    let answer = get(async move || Json(constants.clone()));
    let routes =
        Router::new().route("/eth/v1/config/spec", answer.clone()).route("/eth/v1/beacon/genesis", answer);
    let url = format!("http://{}", example.server.serve(routes).await);
    example.patch(NETWORK, &json!({"spec": {"references": [{"name": "beacon", "url": url}]}})).await;
}

/// The example's group with the keys 0 to 99, and its operator.
struct Group {
    _operator: Operator,
    example: Example,
    /// The metrics of its signers.
    counts: Counts,
}

impl Group {
    /// `others`: identities that exist before.
    async fn start(others: &[Value]) -> Self {
        Self::start_beside(Example::install_for_operator(&failover_values()).await, others, None).await
    }

    async fn start_beside(example: Example, others: &[Value], config: Option<&Value>) -> Self {
        for object in others.iter().chain([&identity(0, "val", &keys(1..100))]) {
            create(&example.server.client, object).await;
        }
        add_beacon_node(&example).await;
        let spec = json!({"identity": name(0), "automatic": true, "handover": {"gate": null, "keymanager": {}}});
        example.patch(GROUP, &json!({"spec": spec})).await;
        let counts = Counts::default();
        let signer = example.server.serve(status_server::router(&counts)).await;
        let declare_port =
            |pod: &mut Value| pod["spec"]["initContainers"][2]["ports"][0]["containerPort"] = json!(signer.port());
        let status =
            json!({"status": {"phase": "Running", "podIP": signer.ip(), "podIPs": [{"ip": signer.ip()}]}});
        for member in ["a", "b"] {
            example.create_pod_with(member, declare_port).await;
            example.patch(&format!("{}/status", pod_path(member)), &status).await;
        }
        let flags = Flags { failover: true, config, ..Flags::default() };
        let this = Self { _operator: example.server.start_operator_with(flags), example, counts };
        this.example.order(&INIT).await;
        this
    }

    async fn record(&self) -> Record {
        let read = read_identity(&self.example.server.client, &name(0)).await.unwrap();
        read.unwrap().record.unwrap().unwrap()
    }

    /// Waits for a signing term and the chain's clock, and returns their record.
    async fn wait_for_term(&self, epoch: u64) -> Record {
        let begun = |record: &Record| record.term.epoch.0 == epoch && BeaconClock::of(record).is_some();
        eventually("the term begins", async || Some(self.record().await).filter(begun).ok_or("not yet")).await
    }

    /// Claims the term as its signer does. The result seals it when it reads the record again.
    async fn claim(&self) -> (Launcher, Identity) {
        let pod = Arc::clone(&self.record().await.holder().unwrap().pod);
        let registry = Identity::new(self.example.server.operator_client(), name(0));
        let mut launcher = Launcher::new(Me { pod, boot: Boot(1) }, LaunchedSigner::Key);
        sync_launcher(&mut launcher, &registry).await.unwrap().expect("a claim");
        (launcher.retired(), registry)
    }

    async fn set_keys(&self, of: usize, additional: &BTreeSet<String>) {
        let path = format!("{IDENTITIES}/{}", name(of));
        patch(&self.example.server.client, &path, &json!({"spec": {"additionalKeys": additional}})).await;
    }
}

#[tokio::test]
async fn changed_keys_take_effect_with_the_next_signing_term() {
    let group = Group::start(&[]).await;
    assert_eq!(*group.wait_for_term(1).await.additional_keys, keys(1..100));
    group.example.wait_for_message("Ready", "False NotClaimed", "key stores of all keys").await;
    let (mut launcher, registry) = group.claim().await;

    group.set_keys(0, &keys(2..=101)).await;
    let why = group.example.wait_for_message("Ready", "True Held", "the next signing term adds 2 keys").await;
    assert!(why.contains("removes the key"), "{why}");
    assert_eq!(*group.record().await.additional_keys, keys(1..100));

    sync_launcher(&mut launcher, &registry).await.unwrap().expect("a seal");
    assert_eq!(*group.wait_for_term(2).await.additional_keys, keys(2..=101));
}

#[tokio::test]
async fn no_term_begins_while_another_identity_has_one_of_the_keys() {
    let group = Group::start(&[identity(200, "twin", &keys([57, 201]))]).await;
    let why = group.example.wait_for_condition("Ready", "False DuplicateKey").await;
    assert!(why.contains(&format!("{} of the group validator/twin also has the key", name(200))), "{why}");
    group.example.wait_for_condition("DuplicateKey", "True Elsewhere").await;
    assert!(matches!(group.record().await.phase, Phase::Fenced(_)));

    group.set_keys(200, &keys([201])).await;
    group.wait_for_term(1).await;
    group.claim().await;

    // An identity of one key counts as well. The active signer goes on, and signing does not move.
    create(&group.example.server.client, &identity(58, "single", &keys([]))).await;
    group.example.wait_for_message("DuplicateKey", "True Elsewhere", "validator/single").await;
    group.example.assert_refused(&["failover"], "DuplicateKey").await;
    assert!(matches!(group.record().await.phase, Phase::Active(_)));
}

/// The cache of the operator has only the identities that it can read.
#[tokio::test]
async fn key_of_an_unreadable_identity_is_found_before_a_term_begins() {
    let example = Example::install_for_operator(&failover_values()).await;
    allow_unknown_fields(&example.server.client, "signingidentities", &["spec"]).await;
    let mut twin = identity(200, "twin", &keys([57]));
    twin["spec"]["window"] = json!("many");
    let group = Group::start_beside(example, &[twin], None).await;
    group.example.wait_for_message("Ready", "False DuplicateKey", "validator/twin also has the key").await;
    assert!(matches!(group.record().await.phase, Phase::Fenced(_)));
}

#[tokio::test]
async fn alert_its_end_the_event_and_the_conditions_say_first_who_signs() {
    let example = Example::install_for_operator(&failover_values()).await;
    let webhook = Webhook::start(&example.server).await;
    let config = json!({"sinks": {"oncall": {"webhook": {"url": webhook.url}}}});
    example.patch(GROUP, &json!({"spec": {"notify": ["oncall"]}})).await;
    let group = Group::start_beside(example, &[], Some(&config)).await;
    group.wait_for_term(1).await;
    group.claim().await;
    group.example.wait_for_condition("Ready", "True Held").await;
    let title = async |state: &str| {
        let is_it = |body: &Value| body["state"] == state && body.to_string().contains("/1/DuplicateKey");
        let body =
            eventually(state, async || webhook.bodies().into_iter().find(is_it).ok_or("no such alert")).await;
        body["title"].as_str().unwrap().to_owned()
    };

    create(&group.example.server.client, &identity(200, "twin", &keys([57]))).await;
    let who = "Member a is the active signer. ";
    let fired = title("firing").await;
    assert!(fired.starts_with(&format!("{who}validator/val, signing term 1: ")), "{fired}");
    for (kind, state) in [("Ready", "False DuplicateKey"), ("DuplicateKey", "True Elsewhere")] {
        group.example.wait_for_message(kind, state, &format!(": {who}the SigningIdentity")).await;
    }
    let events = format!("/apis/events.k8s.io/v1/namespaces/{NAMESPACE}/events");
    let says_it = |event: &Value| event["note"].as_str().unwrap().starts_with(who);
    let has_event = |events: &Value| events["items"].as_array().unwrap().iter().any(says_it);
    wait_for_object(&group.example.server.client, "the Event", &events, has_event).await;

    // The alert outlasts the term in which it began.
    let own = group.example.server.operator_client();
    let read = read_identity(&own, &name(0)).await.unwrap().unwrap();
    write_record(&own, &read, &Record::adopted(Epoch(2), Activation(1), Height(0))).await.unwrap();
    group.example.wait_for_message("DuplicateKey", "True Elsewhere", ": No member signs. ").await;
    let twin = format!("/apis/mainstay.dev/v1alpha1/signingidentities/{}", name(200));
    let delete = http::Request::delete(twin).body(Vec::new()).unwrap();
    group.example.server.client.request::<Value>(delete).await.unwrap();
    let ended = title("resolved").await;
    assert!(webhook.bodies().iter().all(|body| !body.to_string().contains("/2/DuplicateKey")));
    assert!(ended.starts_with("No member signs. "), "{ended}");
}

#[tokio::test]
async fn removed_key_is_free_for_another_group_only_after_the_term_that_has_it() {
    let group = Group::start(&[]).await;
    group.wait_for_term(1).await;
    let (mut launcher, registry) = group.claim().await;
    group.set_keys(0, &keys(2..100)).await;

    let admin = &group.example.server.client;
    create(admin, &identity(200, "twin", &keys([1]))).await;
    let spec = json!({"network": "demo", "identity": name(200), "handover": {"keymanager": {}},
        "members": [{"name": "c", "statefulSet": "twin-c"}]});
    let metadata = json!({"name": "twin", "namespace": NAMESPACE});
    create(admin, &json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup", "metadata": metadata, "spec": spec})).await;
    let twin = GROUP.replace("groups/val", "groups/twin");
    wait_for_condition(admin, &twin, "DuplicateKey", "True Elsewhere", "validator/val still signs with the key")
        .await;

    sync_launcher(&mut launcher, &registry).await.unwrap().expect("a seal");
    assert_eq!(*group.wait_for_term(2).await.additional_keys, keys(2..100));
    wait_for_condition(admin, &twin, "DuplicateKey", "Unknown NotTold", "").await;
}

#[tokio::test]
async fn identity_has_at_most_a_thousand_well_formed_keys() {
    let group = Group::start(&[]).await;
    let admin = &group.example.server.client;
    let odd = [format!("0x{}", "a".repeat(94)), "A".repeat(96), "a".repeat(64)].map(|key| BTreeSet::from([key]));
    for additional in odd.iter().chain([&keys(1..=1_000)]) {
        let why = dry_run(admin, &identity(2_000, "twin", additional)).await.unwrap_err();
        assert!(why.contains("additionalKeys"), "{why}");
    }
    group.wait_for_term(1).await;
    let (mut launcher, registry) = group.claim().await;
    group.set_keys(0, &keys(1..1_000)).await;
    sync_launcher(&mut launcher, &registry).await.unwrap().expect("a seal");
    assert_eq!(group.wait_for_term(2).await.additional_keys.len(), 999);
    let size = group.example.get(&format!("{IDENTITIES}/{}", name(0))).await.to_string().len();
    assert!(size < 210_000, "{size} bytes");
}

#[tokio::test]
async fn key_that_the_client_lacks_has_an_alert_until_it_is_imported() {
    let example = Example::install_for_operator(&failover_values()).await;
    let webhook = Webhook::start(&example.server).await;
    let config = json!({"sinks": {"oncall": {"webhook": {"url": webhook.url}}}});
    let group = Group::start_beside(example, &[], Some(&config)).await;
    group.wait_for_term(1).await;
    group.claim().await;
    group.example.wait_for_condition("Ready", "True Held").await;
    let find = |state: &str| {
        let is_it = |body: &Value| body["state"] == state && body.to_string().contains("/1/KeyMissing");
        webhook.bodies().into_iter().find(is_it).ok_or("no such alert")
    };
    group.example.server.observe_for(Duration::from_secs(40)).await;
    assert!(find("firing").is_err(), "the client has every key");

    group.counts.locked_out.set(1);
    let alert = eventually("the alert", async || find("firing")).await.to_string();
    assert!(alert.contains("Member a is the active signer. ") && alert.contains("client in val-a-0"), "{alert}");
    assert!(find("resolved").is_err());
    group.counts.locked_out.set(0);
    eventually("its end", async || find("resolved")).await;
}

#[test]
fn check_finds_a_key_in_two_identities_without_a_cluster() {
    let first = identity(0, "val", &keys(1..100)).to_string();
    let check = |second: String| {
        mainstay_manifests::check::check(&[("a.json".into(), first.clone()), ("b.json".into(), second)], None)
    };
    let twin = |key, additional: &[usize]| identity(key, "twin", &keys(additional.to_vec())).to_string();
    for second in [twin(200, &[57]), twin(57, &[]), twin(200, &[0])] {
        let report = check(second);
        assert!(report.errors() > 0 && report.to_string().contains("validator/twin also has the key"), "{report}");
    }
    let report = check(twin(0, &[])).to_string();
    assert!(report.contains("also assigned to the group validator/val"), "{report}");
    for second in [twin(200, &[201]), twin(200, &[57]).replace("demo-1", "demo-2"), first.clone()] {
        assert_eq!(check(second).findings, []);
    }
}
