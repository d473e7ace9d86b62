//! `tests/kept/VERSION/objects` contains objects that this version stored in a cluster.

use std::{convert::Infallible, fmt::Debug, fs, future, path::Path, sync::Arc};

use kube::{Client, client::Body};
use mainstay_apiserver::Definition;
use mainstay_core::plan::Stop;
use mainstay_operator::{
    cluster::{StopRef, read_stop},
    leader::{Timing, campaign},
};
use mainstay_resources::crds;
use mainstay_resources::{
    Duration, FailoverGroup, Network, NetworkLedger, NodeHealthPolicy, NodeRemediation, RemediationApproval,
    SigningIdentity, SigningIdentityStatus, SigningOrder,
};
use mainstay_signing::Record;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::{sync::mpsc, time};

const VERSIONS: [&str; 1] = ["0.1.0"];

fn kept(version: &str, plural: &str) -> Vec<Value> {
    let path = format!("tests/kept/{version}/objects/{plural}.json");
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("objects");
    let objects: Vec<Value> = serde_json::from_str(&text).expect("JSON");
    assert!(!objects.is_empty(), "{version} {plural}");
    objects
}

/// Objects are valid, and reading and writing them loses no field.
fn opens_whole<K: DeserializeOwned + Serialize + Debug>(plural: &str) {
    let definition = crds::all().into_iter().find(|crd| crd["spec"]["names"]["plural"] == plural).expect("a kind");
    let definition = Definition::new(&definition["spec"]["versions"][0]);
    for version in VERSIONS {
        for object in kept(version, plural) {
            assert_eq!(definition.problems(&object, None), [], "{version} {plural}: {object}");
            let read: K =
                serde_json::from_value(object.clone()).unwrap_or_else(|error| panic!("{error}: {object}"));
            let written = serde_json::to_value(&read).expect("JSON");
            let mut lost = Vec::new();
            missing("", &object, &written, &mut lost);
            assert!(lost.is_empty(), "{version} {plural} loses {lost:?}");
        }
    }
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
    opens_whole::<Network>("networks");
    opens_whole::<NodeHealthPolicy>("nodehealthpolicies");
    opens_whole::<FailoverGroup>("failovergroups");
    opens_whole::<NodeRemediation>("noderemediations");
    opens_whole::<NetworkLedger>("networkledgers");
    opens_whole::<SigningIdentity>("signingidentities");
    opens_whole::<SigningOrder>("signingorders");
    opens_whole::<RemediationApproval>("remediationapprovals");
}

/// A record that is only partly understood could lead to double signing.
#[test]
fn signing_records_of_every_release_are_read_completely() {
    for version in VERSIONS {
        for object in kept(version, "signingidentities") {
            let stored = object["status"].clone();
            let status: SigningIdentityStatus = serde_json::from_value(stored.clone()).expect("a status");
            let record = Record::try_from(&status).unwrap_or_else(|why| panic!("{why}: {stored}"));
            assert_eq!(serde_json::to_value(SigningIdentityStatus::from(&record)).expect("JSON"), stored);
        }
    }
}

/// Recorded decisions can be replayed offline.
#[test]
fn decisions_of_every_release_are_replayed() {
    for version in VERSIONS {
        for object in kept(version, "noderemediations") {
            let folder = tempfile::tempdir().expect("a folder");
            let file = folder.path().join("remediation.json");
            fs::write(&file, object.to_string()).expect("a file");
            let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_mainstay"));
            let output = command.arg("replay").arg(&file).output().expect("it runs");
            assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stdout));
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
    let stop = StopRef { namespace: "mainstay-system".into(), name: "mainstay-stop".into() };
    for mut object in VERSIONS.into_iter().flat_map(|version| kept(version, "configmaps")) {
        assert_eq!(read_stop(&serving(&object).0, &stop).await, Ok(Stop::Go));
        object["metadata"]["annotations"] = json!({"mainstay.dev/stop": "audit"});
        assert_eq!(read_stop(&serving(&object).0, &stop).await, Ok(Stop::Stopped("audit".into())));
    }
}

// The clock is simulated.
#[allow(clippy::disallowed_methods)]
#[tokio::test(start_paused = true)]
async fn lease_of_every_release_is_taken_over_only_after_its_duration() {
    for lease in VERSIONS.into_iter().flat_map(|version| kept(version, "leases")) {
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
