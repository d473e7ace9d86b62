//! Reads everything that releases stored, from `tests/kept`.

use std::{collections::BTreeSet, convert::Infallible, fs, future, path::PathBuf, process::Command, sync::Arc};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Client, client::Body, core::cel::apply_defaults};
use mainstay_analysis::foresight::Foresight;
use mainstay_apiserver::Definition;
use mainstay_core::{
    facts::Stop,
    fleet::{Fleet, testing},
    incident::Page,
    policy::Key,
    signal::{Mono, Now, Server},
};
use mainstay_operator::{
    cluster::{StopRef, read_stop},
    leader::{Timing, campaign},
    notify::StoredAlert,
};
use mainstay_resources::{
    Duration, Family, MAINSTAY, Network, NetworkLedger, ResyncOrder, ResyncReport, SigningIdentityStatus, crds,
    policy::NodeHealthPolicyStatus,
};
use mainstay_signer::{
    keymanager::export::Exports,
    last_height::{self, Past},
    signature_log::Line,
    store,
};
use mainstay_signing::{
    Record,
    sites::{RecordPin, SiteReport},
};
use mainstay_telemetry::witness::{Board, Claim, Signed, Statement, Tally};
use mainstay_test_support::repository;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::{sync::mpsc, time};

use super::{RELEASES, mainstay};

/// The releases with a learned state.
const SINCE_SECOND: &[&str] = RELEASES.split_at(1).1;
/// Those with resyncs, and a list of active alerts.
const SINCE_THIRD: &[&str] = RELEASES.split_at(2).1;
/// Those with files of signers, witnesses and sites. 49ee24f5 writes these as its predecessor does.
const WITH_FILES: &[&str] = RELEASES.split_at(4).0;
const WITH_WITNESSES: &[&str] = WITH_FILES.split_at(1).1;
/// Those with sites, and the stored history of a key manager.
const WITH_SITES: &[&str] = WITH_FILES.split_at(3).1;

/// The folders with objects.
pub fn versions() -> impl Iterator<Item = &'static str> {
    RELEASES.into_iter().chain(["unreleased"])
}

fn file(version: &str, name: &str) -> PathBuf {
    repository(&format!("tests/kept/{version}/{name}"))
}

fn text(version: &str, name: &str) -> String {
    fs::read_to_string(file(version, name)).unwrap_or_else(|error| panic!("{version}/{name}: {error}"))
}

pub fn kept(version: &str, plural: &str) -> Vec<Value> {
    let objects: Vec<Value> =
        serde_json::from_str(&text(version, &format!("objects/{plural}.json"))).expect("JSON");
    assert!(!objects.is_empty(), "{version} {plural}");
    objects
}

/// The objects of every kind that `version` stored.
pub fn custom_resources(version: &str) -> Vec<Value> {
    let plural = |crd: &Value| crd["spec"]["names"]["plural"].as_str().expect("a plural").to_owned();
    let stored = |plural: &String| file(version, &format!("objects/{plural}.json")).exists();
    crds::all().iter().map(plural).filter(stored).flat_map(|plural| kept(version, &plural)).collect()
}

/// An object after a round trip through the type `K`.
pub fn rewritten<K: DeserializeOwned + Serialize>(object: &Value) -> Value {
    let read: K = serde_json::from_value(object.clone()).unwrap_or_else(|error| panic!("{error}: {object}"));
    serde_json::to_value(&read).expect("JSON")
}

/// The same through the type of its kind.
fn rewrite_by_kind(object: &Value) -> Value {
    use mainstay_resources as types;
    match object["kind"].as_str().expect("a kind") {
        "Network" => rewritten::<types::Network>(object),
        "NodeHealthPolicy" => rewritten::<types::NodeHealthPolicy>(object),
        "FailoverGroup" => rewritten::<types::FailoverGroup>(object),
        "NodeRemediation" => rewritten::<types::NodeRemediation>(object),
        "NetworkLedger" => rewritten::<types::NetworkLedger>(object),
        "SigningIdentity" => rewritten::<types::SigningIdentity>(object),
        "SigningOrder" => rewritten::<types::SigningOrder>(object),
        "RemediationApproval" => rewritten::<types::RemediationApproval>(object),
        other => panic!("add the kind {other} here"),
    }
}

/// The objects are valid by today's definitions, and the operator loses no field when it reads and writes them.
pub fn assert_valid_and_read_completely(objects: &[Value]) {
    for crd in crds::all() {
        let definition = Definition::new(&crd["spec"]["versions"][0]);
        for object in objects.iter().filter(|object| object["kind"] == crd["spec"]["names"]["kind"]) {
            let stored = apply_defaults(crds::schema(&crd), object);
            assert_eq!(definition.problems(&stored, None), [], "{object}");
        }
    }
    for object in objects {
        assert_nothing_lost(object, &rewrite_by_kind(object));
    }
}

pub fn assert_nothing_lost(before: &Value, after: &Value) {
    let mut lost = Vec::new();
    missing("", before, after, &mut lost);
    assert!(lost.is_empty(), "{lost:?} is lost of {before}");
}

fn missing(path: &str, before: &Value, after: &Value, lost: &mut Vec<String>) {
    match (before, after) {
        (Value::Object(before), Value::Object(after)) => {
            for (name, value) in before {
                let path = format!("{path}.{name}");
                match after.get(name) {
                    Some(after) => missing(&path, value, after, lost),
                    // An omitted field means its default.
                    None if is_default(value) => {}
                    None => lost.push(path),
                }
            }
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            for (at, (before, after)) in before.iter().zip(after).enumerate() {
                missing(&format!("{path}[{at}]"), before, after, lost);
            }
        }
        (Value::String(before), Value::String(after)) if is_same_time(before, after) => {}
        (Value::String(before), Value::Number(after)) if *before == after.to_string() => {}
        _ if before != after => lost.push(format!("{path}: {before} is {after}")),
        _ => {}
    }
}

/// Times may have more digits, and durations another unit.
fn is_same_time(before: &str, after: &str) -> bool {
    let instant = |text: &str| text.parse::<jiff::Timestamp>().ok();
    let duration = |text: &str| text.parse::<Duration>().ok();
    instant(before).is_some_and(|at| instant(after) == Some(at))
        || duration(before).is_some_and(|long| duration(after) == Some(long))
}

fn is_default(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(value) => !value,
        Value::Number(number) => number.as_i64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.is_empty(),
    }
}

#[test]
fn objects_of_every_release_are_read_completely() {
    for version in versions() {
        let objects = custom_resources(version);
        let kinds: BTreeSet<_> = objects.iter().map(|object| object["kind"].as_str()).collect();
        assert!(kinds.len() >= 8, "{version} has only {kinds:?}");
        assert_valid_and_read_completely(&objects);
    }
}

/// An unknown field in a ledger stops all actions on its network.
#[test]
fn ledgers_of_every_release_have_no_unknown_field() {
    for object in versions().flat_map(|version| kept(version, "networkledgers")) {
        let ledger: NetworkLedger = serde_json::from_value(object).expect("a ledger");
        assert_eq!(ledger.spec.later_field(), None);
    }
}

/// A record that is only partly understood could lead to double signing.
#[test]
fn signing_records_of_every_release_are_read_completely() {
    for version in versions() {
        for object in kept(version, "signingidentities") {
            let stored = object["status"].clone();
            let status: SigningIdentityStatus = serde_json::from_value(stored.clone()).expect("a status");
            let record = Record::try_from(&status).unwrap_or_else(|why| panic!("{why}: {stored}"));
            assert_eq!(serde_json::to_value(SigningIdentityStatus::from(&record)).expect("JSON"), stored);
        }
    }
}

/// `mainstay replay` succeeds only if it decides the same.
#[test]
fn decisions_of_every_release_are_replayed() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("remediation.json");
    for version in versions() {
        let mut decided = kept(version, "noderemediations");
        // A person's request records no decision.
        decided.retain(|object| object["spec"]["requestedBy"] == MAINSTAY);
        assert!(!decided.is_empty(), "{version}");
        for object in decided {
            fs::write(&file, object.to_string()).expect("a file");
            assert!(mainstay(["replay".as_ref(), file.as_os_str()]).contains("same decision"));
        }
    }
}

/// A last height that is read too low allows a double signature.
#[test]
fn signer_state_and_signature_log_of_every_release_are_read_completely() {
    for (release, signer) in WITH_FILES.iter().flat_map(|release| [(release, "signer-a"), (release, "signer-b")]) {
        let log = text(release, &format!("{signer}/signatures.log"));
        let lines = log.lines().map(|written| {
            let line: Line = serde_json::from_str(written).expect("a line of the log");
            assert_nothing_lost(&serde_json::from_str(written).expect("JSON"), &json!(line));
            line
        });
        let logged = lines.collect::<Vec<_>>().pop().expect("a signature");

        let folder = file(release, signer);
        let slots = fs::read(folder.join("slots")).expect("the state");
        let (_, state) = store::newest(&slots).expect("a known format").expect("an intact slot");
        let last = state.disk.last.expect("a last signature");
        assert_eq!(
            (last.at.height.0, last.at.round, last.key.term.epoch.0, last.content.when),
            (logged.height, logged.round, logged.epoch, logged.timestamp),
            "{release} {signer}"
        );
        assert!(state.sign_bytes.ends_with(b"demo-1"), "{release} {signer}");
        for path in [folder.join("slots"), folder.join("signatures.log"), folder] {
            assert_eq!(last_height::read(&path).expect("a height"), Past::Gate(logged.height));
        }
    }
}

#[test]
fn learned_state_of_every_release_is_restored_completely() {
    for object in SINCE_SECOND.iter().flat_map(|release| kept(release, "learned")) {
        let map: ConfigMap = serde_json::from_value(object).expect("a ConfigMap");
        for (entry, saved) in map.binary_data.expect("entries") {
            let (namespace, name) = entry.split_once('_').expect("a policy");
            let (policy, mut foresight) =
                (Key { namespace: namespace.into(), name: name.into() }, Foresight::default());
            assert!(foresight.restore(policy.clone(), &saved.0), "{entry}");
            // The tests of `foresight` compare the fields before and after the migration.
            let migrated = foresight.save(&policy).expect("a state");
            assert!(migrated.len() > saved.0.len() * 3 / 4, "{entry}");
            assert!(foresight.restore(policy.clone(), &migrated), "{entry}");
            assert_eq!(foresight.save(&policy), Some(migrated), "{entry}");
        }
    }
}

#[test]
fn witness_statements_of_every_release_are_verified_and_counted() {
    for release in WITH_WITNESSES {
        let networks = kept(release, "networks").into_iter();
        let mut networks =
            networks.map(|object| serde_json::from_value::<Network>(object).expect("a network").spec);
        let network = networks.find(|spec| spec.witnesses.is_some()).expect("a network with witnesses");
        let published = text(release, "witness.jsonl");
        let times = published.lines().map(|line| {
            let signed: Signed = serde_json::from_str(line).expect("a line");
            serde_json::from_str::<Statement>(&signed.statement).expect("a statement").time
        });
        let now = times.max().expect("statements");

        let mut board = Board::new(&network.chain_id, &network.witnesses.expect("witnesses"));
        board.read(&published, now);
        assert_eq!(board.file(now), published);
        let claims: Vec<_> = board.tallies(now).iter().map(Tally::majority).collect();
        assert_eq!(claims, [Some(Claim::Up), Some(Claim::Up), Some(Claim::Down)], "the chain and two endpoints");
    }
}

#[test]
fn recorded_signatures_of_every_release_are_replayed() {
    for release in WITH_WITNESSES {
        let path = format!("tests/kept/{release}/signatures.csv");
        let printed = mainstay(["simulate", &path, "--slashing", "window=40,min-signed=0.5", "-o", "json"]);
        let replayed: Value = serde_json::from_str(&printed).expect("JSON");
        let recorded = text(release, "signatures.csv");
        assert_eq!(replayed["blocks"], recorded.lines().count() - 1);
        assert_eq!(replayed["validators"], recorded.lines().next().expect("a header").matches(',').count());
        // One validator never signs, and one misses 30 blocks in a row.
        let jailed = replayed["jailed"].as_array().expect("a list").iter().map(|of| of["validator"].as_str());
        assert_eq!(jailed.collect::<BTreeSet<_>>().len(), 2, "{printed}");
    }
}

fn assert_read_completely<K: DeserializeOwned + Serialize>(json: &str) {
    let stored = serde_json::from_str(json).expect("JSON");
    assert_nothing_lost(&stored, &rewritten::<K>(&stored));
}

#[test]
fn resync_orders_and_reports_of_every_release_are_read_completely() {
    for release in SINCE_THIRD {
        let maps = kept(release, "resync-orders");
        let entries = maps.iter().flat_map(|map| map["data"].as_object().expect("entries"));
        let orders: Vec<_> = entries.filter(|(pod, _)| !pod.starts_with("confirmed_")).collect();
        assert!(!orders.is_empty(), "{release}");
        for (_, order) in orders {
            assert_read_completely::<ResyncOrder>(order.as_str().expect("an order"));
        }
        for case in ["finished", "failed"] {
            assert_read_completely::<ResyncReport>(&text(release, &format!("prepare/{case}/report.json")));
        }
    }
}

#[test]
fn volumes_of_every_release_start_with_the_data_that_their_resync_has_left() {
    for release in SINCE_THIRD {
        for (case, has_old_data) in [("finished", false), ("failed", true), ("interrupted", true)] {
            let (stored, folder) =
                (file(release, &format!("prepare/{case}/home")), tempfile::tempdir().expect("a folder"));
            assert!(Command::new("cp").arg("-r").args([&stored, folder.path()]).status().expect("cp").success());
            let paths = ["home", "orders", "report"]
                .map(|name| format!("--{name}={}", folder.path().join(name).display()));
            mainstay(
                ["prepare", "--pod=node-1", "--reset=data"].into_iter().chain(paths.iter().map(String::as_str)),
            );
            let read = |name: &str| fs::read_to_string(folder.path().join("home").join(name)).ok();
            assert_eq!(
                read("data/state.db/000001.ldb").as_deref(),
                has_old_data.then_some("old state\n"),
                "{case}"
            );
            assert_eq!(read("data/download"), None, "{case}");
            for key in ["config/node_key.json", "data/priv_validator_state.json"] {
                assert_eq!(read(key), Some(fs::read_to_string(stored.join(key)).expect("a key")), "{case}");
            }
        }
    }
}

/// An alert that the next leader cannot read is never resolved.
#[test]
fn active_alerts_of_every_release_are_read_completely() {
    for map in SINCE_THIRD.iter().flat_map(|release| kept(release, "alerts")) {
        let lines = map["data"]["alerts.jsonl"].as_str().filter(|lines| !lines.is_empty()).expect("alerts");
        lines.lines().for_each(assert_read_completely::<StoredAlert>);
    }
}

/// A report that another site cannot read blocks its takeover.
#[test]
fn site_reports_and_record_pins_of_every_release_are_read_completely() {
    for release in WITH_SITES {
        for lease in kept(release, "site-reports") {
            let report = lease["metadata"]["annotations"]["mainstay.dev/site-report"].as_str();
            assert_read_completely::<SiteReport>(report.expect("a report"));
        }
        for signer in ["signer-a", "signer-b"] {
            assert_read_completely::<RecordPin>(&text(release, &format!("{signer}/record-pin.json")));
        }
    }
}

/// A history that is not found looks like that of a key that has never signed.
#[test]
fn slashing_protection_of_every_release_is_read() {
    for release in WITH_SITES {
        let identities = kept(release, "signingidentities");
        let identity = identities.iter().find(|of| of["spec"]["additionalKeys"].is_array()).expect("many keys");
        let named = identity["metadata"]["name"].as_str().and_then(|name| name.split_once('.')).expect("a name").1;
        let additional = identity["spec"]["additionalKeys"][0].as_str().expect("a key");
        for (key, folder) in
            [(named, "keymanager".to_owned()), (additional, format!("keymanager/keys/{additional}"))]
        {
            let history = Exports::new(&file(release, &folder), key).read().expect("a history");
            assert!(history.is_some_and(|history| history.contains("target_epoch")), "{release} {key}");
        }
    }
}

/// A client of an API server that has only this object, and the bodies of the writes to it.
fn serving(object: &Value) -> (Client, mpsc::UnboundedReceiver<Value>) {
    let (stored, (sender, writes)) = (object.to_string(), mpsc::unbounded_channel());
    let service = tower::service_fn(move |request: http::Request<Body>| {
        let (stored, sender) = (stored.clone(), sender.clone());
        async move {
            let body = request.into_body().collect_bytes().await.expect("a body");
            if let Ok(written) = serde_json::from_slice(&body) {
                sender.send(written).expect("a receiver");
            }
            Ok::<_, Infallible>(http::Response::new(Body::from(stored.into_bytes())))
        }
    });
    (Client::new(service, "default"), writes)
}

#[tokio::test]
async fn emergency_stop_of_every_release_is_read() {
    let stop =
        StopRef { namespace: "mainstay-system".into(), name: "mainstay-stop".into(), lease: "mainstay".into() };
    for release in RELEASES {
        let [before, after] = &kept(release, "configmaps")[..] else { panic!("{release} has not two states") };
        assert_eq!(read_stop(&serving(before).0, &stop).await, Ok(Stop::Go));
        let read = read_stop(&serving(after).0, &stop).await;
        assert!(matches!(&read, Ok(Stop::Stopped(why)) if why.starts_with("audit")), "{release}: {read:?}");
    }
}

// The clock is simulated.
#[allow(clippy::disallowed_methods)]
#[tokio::test(start_paused = true)]
async fn lease_of_every_release_is_taken_over_only_after_its_duration() {
    for lease in versions().flat_map(|version| kept(version, "leases")) {
        let ((client, mut writes), begun) = (serving(&lease), time::Instant::now());
        let clock = Arc::new(mainstay_net::VirtualClock::start(mainstay_core::signal::Wall(0)));
        let environment = mainstay_net::Environment::new(clock, mainstay_net::Transport::Sockets, 1);
        let (_leadership, task) = campaign(
            client,
            "mainstay-system",
            "mainstay",
            "new",
            Timing::default(),
            &environment,
            future::pending(),
        );
        let written = time::timeout(time::Duration::from_secs(600), writes.recv()).await;
        let written = written.ok().flatten().expect("a write");
        task.abort();
        let number = |field: &str| lease["spec"][field].as_u64().expect("a number");
        assert!(begun.elapsed().as_secs() >= number("leaseDurationSeconds"));
        assert_eq!(written["spec"]["holderIdentity"], "new");
        assert_eq!(written["spec"]["leaseTransitions"], number("leaseTransitions") + 1);
        assert_eq!(written["metadata"], lease["metadata"]);
    }
}

#[test]
fn outages_keep_their_incidents_and_pages_and_replicas_their_failures() {
    let (mut pages, mut failures) = (0, 0);
    for object in SINCE_THIRD.iter().flat_map(|version| kept(version, "nodehealthpolicies")) {
        let Ok(status) = serde_json::from_value::<NodeHealthPolicyStatus>(object["status"].clone()) else {
            continue;
        };
        let history = &object["status"]["history"];
        let now = Now { server: Server(history["writtenAt"].as_i64().unwrap_or(0)), ..Now::of(Mono(1 << 40)) };
        let (mut fleet, policy) = (Fleet::default(), testing::policy("p", Family::CometBFT, &json!({})));
        let key = Key::of(&policy);
        fleet.sync(vec![testing::network("net", "CometBFT", &["n"])], vec![policy], &[], now.mono, now.mono);
        let outages = fleet.resume_outages(&key, &status, now).unwrap_or_default();
        for listed in &status.outages {
            let outage = outages.of(&listed.replica).unwrap_or_else(|| panic!("{listed:?}"));
            assert_eq!((&outage.incident, &outage.pod), (&listed.incident, &listed.pod));
            assert_eq!(outage.page.shared_key().unwrap_or_default(), listed.shared_page);
            assert_eq!(outage.page == Page::Own, listed.alert == "page", "{listed:?}");
            pages += usize::from(outage.is_paged());
        }
        fleet.resume_policy(&key, &status, now);
        let state: Value =
            serde_json::from_str(&fleet.find_state(&key, now.mono).unwrap().write(now).data).unwrap();
        for old in history["replicas"].as_array().into_iter().flatten() {
            let new =
                state["replicas"].as_array().unwrap().iter().find(|of| of["name"] == old["replica"]).unwrap();
            assert_eq!(new["past"]["work"]["since"], old["work"][0], "{old}");
            assert_eq!(
                new["past"]["meters"][0].is_array(),
                old["losses"].is_array() || old["pod"]["breaches"].is_array(),
                "{old}"
            );
            failures += usize::from(old["losses"].is_array());
        }
    }
    assert!(pages >= 6 && failures >= 10, "{pages} pages, {failures} failures");
}
