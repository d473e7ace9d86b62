//! A thousand of ten thousand pods hang at once, and validators fail in that minute. This build takes turns with `RIVAL`, the path
//! of another. Both have the shipped presets.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::Router;
use futures::{StreamExt, future::join_all, stream};
use mainstay_analysis::foresight::float;
use mainstay_test_support::cluster::traffic::LABEL;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{
    endpoints::Endpoints,
    fleet::{Fleet, MOST_MEGABYTES, PODS, POLICIES, Replica, seconds_until},
    nodes::VALIDATORS,
};
use crate::api_server::fixtures::{operator::Flags, process::peak_megabytes, server::ApiServer};

const SIZE: u32 = 10_000;
/// The first pods: five of each policy.
const HUNG: u32 = 1_000;
/// The seconds after them at which validators hang.
const DELAYS: [u64; 3] = [0, 30, 55];
/// Ends before the first restarts of nodes.
const REROUTING: Duration = Duration::from_secs(100);
const API: &str = "/apis/mainstay.dev/v1alpha1";

#[derive(Debug)]
struct Figures {
    /// Until 95 % had left their Services; infinite beyond [`REROUTING`].
    seconds: f64,
    /// Of all kinds, for each pod that had left.
    writes: f64,
    /// The longest time from the hang of a validator to its restart.
    validator: f64,
    /// The most of any network.
    pages: f64,
    megabytes: f64,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes half an hour; needs the real API server (KUBEBUILDER_ASSETS)"]
async fn storm() {
    let server = ApiServer::real().await;
    let fleet = Fleet { age: Duration::from_secs(3_600), ..Fleet::start(&server, &json!({})).await };
    fleet.add(0..SIZE).await;
    fleet.add(VALIDATORS).await;
    let rival = std::env::var_os("RIVAL").map(PathBuf::from);
    let (mut ours, mut theirs, mut plain, mut alone) = (Vec::new(), Vec::new(), Vec::new(), [None; 2]);
    for run in 0..read_number("RUNS", 3) {
        plain.push(reset(&fleet).await);
        // Pages are due after ten minutes: `WATCH=660` lets the first run wait for them.
        let watch = Duration::from_secs(if run == 0 { read_number("WATCH", 0) } else { 0 });
        ours.push(measure(&server, &fleet, None, watch, &mut alone[0]).await);
        if rival.is_some() {
            reset(&fleet).await;
            theirs.push(measure(&server, &fleet, rival.as_deref(), Duration::ZERO, &mut alone[1]).await);
        }
    }
    let (ours, theirs, plain) = (summarize(&ours), rival.map(|_| summarize(&theirs)), find_median(plain));
    println!(
        "this build: {ours:.1?}\nrival: {theirs:.1?}\na validator alone: {alone:.1?} s; a plain client: {plain:.1} s"
    );
    assert!(ours.seconds <= f64::max(30.0, 2.0 * plain), "the pods left late");
    assert!(ours.validator <= alone[0].unwrap() + 10.0, "a validator was restarted late");
    assert!(ours.pages <= 1.0, "a network had several pages");
    assert!(ours.writes <= 5.0, "too many writes");
    assert!(
        theirs.is_none_or(|theirs| ours.seconds <= theirs.seconds * 1.1),
        "the pods left later than with the rival"
    );
    assert!(ours.megabytes <= to_float(MOST_MEGABYTES), "too much memory");
}

fn read_number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |number| number.parse().unwrap())
}

fn to_float(number: u64) -> f64 {
    u32::try_from(number).unwrap().into()
}

fn find_median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// The medians, and the most pages.
fn summarize(runs: &[Figures]) -> Figures {
    let median = |read: fn(&Figures) -> f64| find_median(runs.iter().map(read).collect());
    Figures {
        seconds: median(|run| run.seconds),
        writes: median(|run| run.writes),
        validator: median(|run| run.validator),
        pages: runs.iter().map(|run| run.pages).fold(0.0, f64::max),
        megabytes: median(|run| run.megabytes),
    }
}

/// `alone`: the seconds until the restart of a validator without a storm, which the first run measures.
async fn measure(
    server: &ApiServer,
    fleet: &Fleet,
    program: Option<&Path>,
    watch: Duration,
    alone: &mut Option<f64>,
) -> Figures {
    let mut endpoints = Endpoints::create(fleet).await;
    let (config, pages) = start_sink(server).await;
    let flags = Flags { probe_loopback: true, metrics: true, config: Some(&config), program, ..Flags::default() };
    let replica = Replica(server.start_operator_with(flags));
    seconds_until("all healthy", 3_000, async || fleet.healthy().await > u64::from(SIZE) + DELAYS.len() as u64)
        .await;
    // The first polls ask more.
    sleep(Duration::from_secs(10)).await;
    if alone.is_none() {
        *alone = Some(hang_validator(fleet, VALIDATORS.end - 1, 0).await);
    }
    let (logged, begun) = (server.audit_log().len(), Instant::now());
    println!("{HUNG} pods hang");
    fleet.nodes.silent.lock().unwrap().extend(0..HUNG);
    let rerouting = async {
        timeout(REROUTING, endpoints.follow()).await.expect_err("the watch of the pods has ended");
        count_writes(&server.audit_log()[logged..])
    };
    let validators = join_all(VALIDATORS.zip(DELAYS).map(|(pod, delay)| hang_validator(fleet, pod, delay)));
    let (writes, validators, ()) = tokio::join!(rerouting, validators, sleep_until(begun + watch));
    let left = endpoints.left_at;
    let [first, half, most] = [0, HUNG / 2, HUNG * 95 / 100]
        .map(|rank| left.get(rank as usize).map_or(f64::INFINITY, |at| (*at - begun).as_secs_f64()));
    println!(
        "{} left, the first after {first:.1} s and half after {half:.1} s; validators: {validators:.1?} s",
        left.len()
    );
    let figures = Figures {
        seconds: most,
        writes: float(writes) / float(left.len()),
        validator: validators.into_iter().fold(0.0, f64::max),
        pages: float(pages.lock().unwrap().values().map(BTreeSet::len).max().unwrap_or(0)),
        megabytes: to_float(peak_megabytes(replica.pid())),
    };
    println!("{}: {figures:.1?}", program.map_or("this build", |_| "rival"));
    figures
}

/// The keys of the pages, by network.
type Pages = Arc<Mutex<BTreeMap<String, BTreeSet<String>>>>;

/// Returns the configuration with it.
async fn start_sink(server: &ApiServer) -> (Value, Pages) {
    let pages = Pages::default();
    let received = Arc::clone(&pages);
    let routes = Router::new().fallback(move |body: String| {
        let notice: Value = serde_json::from_str(&body).unwrap();
        if notice["severity"] == "page" {
            received
                .lock()
                .unwrap()
                .entry(notice["labels"]["network"].to_string())
                .or_default()
                .insert(notice["dedupeKey"].as_str().unwrap().to_owned());
        }
        std::future::ready(())
    });
    (json!({"sinks": {"oncall": {"webhook": {"url": format!("http://{}", server.serve(routes).await)}}}}), pages)
}

/// Returns the seconds until its restart, which repairs it; infinite beyond two minutes.
async fn hang_validator(fleet: &Fleet, pod: u32, delay: u64) -> f64 {
    sleep(Duration::from_secs(delay)).await;
    fleet.nodes.silent.lock().unwrap().insert(pod);
    let path = format!("{PODS}/node-{pod}");
    let is_evicted =
        async || !fleet.send("GET", &path, Value::Null).await["metadata"]["deletionTimestamp"].is_null();
    let Ok(seconds) = timeout(Duration::from_secs(120), seconds_until("the restart", 500, is_evicted)).await
    else {
        return f64::INFINITY;
    };
    replace(fleet, pod).await;
    seconds
}

async fn replace(fleet: &Fleet, pod: u32) {
    fleet.send("DELETE", &format!("{PODS}/node-{pod}"), json!({"gracePeriodSeconds": 0})).await;
    fleet.nodes.silent.lock().unwrap().remove(&pod);
    fleet.create(pod).await;
}

/// Without those of the lease. Prints all requests by kind.
fn count_writes(audit_log: &str) -> usize {
    let mut requests = BTreeMap::<String, usize>::new();
    for request in audit_log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let [verb, resource] =
            [&request["verb"], &request["objectRef"]["resource"]].map(|word| word.as_str().unwrap_or_default());
        *requests.entry(format!("{verb} {resource}")).or_default() += 1;
    }
    println!("{requests:?}");
    requests.retain(|kind, _| !["get ", "list ", "watch ", " leases"].iter().any(|word| kind.contains(word)));
    requests.values().sum()
}

/// Undoes a run. Returns the seconds in which a plain client has written the labels of the pods that hang.
async fn reset(fleet: &Fleet) -> f64 {
    fleet.nodes.silent.lock().unwrap().clear();
    fleet.send("DELETE", "/apis/coordination.k8s.io/v1/namespaces/mainstay-system/leases", json!({})).await;
    let journal = format!("{API}/namespaces/default/noderemediations");
    for collection in
        [&journal, &format!("{API}/namespaces/default/nodehealthpolicies"), &format!("{API}/networkledgers")]
    {
        fleet.send("DELETE", collection, json!({})).await;
    }
    for held in fleet.send("GET", &journal, Value::Null).await["items"].as_array().unwrap() {
        let path = format!("{journal}/{}", held["metadata"]["name"].as_str().unwrap());
        fleet.send("PATCH", &path, json!({"metadata": {"finalizers": null}})).await;
    }
    fleet.add_policies(0..POLICIES, &json!({"notify": ["oncall"]})).await;
    fleet.add_policies(VALIDATORS, &json!({"notify": ["oncall"], "role": "Validator"})).await;
    let annotations = json!({"mainstay.dev/rotated-by": null, "mainstay.dev/rotated-at": jiff::Timestamp::now().as_millisecond().to_string()});
    let (patch, begun) =
        (json!({"metadata": {"labels": {LABEL: "true"}, "annotations": annotations}}), Instant::now());
    let label = async |pod| (pod, fleet.send("PATCH", &format!("{PODS}/node-{pod}"), patch.clone()).await);
    let pods: Vec<_> = stream::iter((0..HUNG).chain(VALIDATORS)).map(label).buffer_unordered(16).collect().await;
    let seconds = begun.elapsed().as_secs_f64();
    for (pod, _) in pods.iter().filter(|(_, object)| !object["metadata"]["deletionTimestamp"].is_null()) {
        replace(fleet, *pod).await;
    }
    seconds
}
