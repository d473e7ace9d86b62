//! How CPU, memory and requests grow with the fleet, and how soon a hung node among it leaves its Service. Mainstay has the
//! shipped preset, and Prometheus scrapes the same nodes as often.

use std::{fs, path::Path, sync::atomic::Ordering::Relaxed, time::Duration};

use futures::future::join_all;
use kube::{
    api::{ListParams, ObjectList},
    core::Request,
};
use mainstay_analysis::foresight::float;
use mainstay_test_support::{cluster::traffic::LABEL, ports::free_port};
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{
    fleet::{Fleet, MOST_MEGABYTES, PODS, Replica, seconds_until},
    nodes::address,
};
use crate::api_server::fixtures::{
    process::{Process, cpu_seconds, peak_megabytes},
    server::ApiServer,
};

/// Seconds: the longest period of the operator's requests.
const MEASURED: u32 = 60;
/// Seconds, for the median of five starts.
const COLD_START: f64 = 1.5;
/// By how much a cost per pod may exceed that of the previous size: measurements on shared cores vary.
const LINEAR: f64 = 1.25;

/// Seconds: an interval of the polls, and `reroute.after`. No sooner can a hang just after a poll be distinguished from a
/// pause of 10 s just before the next.
const PROVEN_WITHIN: f64 = 15.0;
/// Seconds for the step.
const STEP: f64 = 1.0;
/// Prometheus would need more than two cores for all. Its cost for each scrape is compared, which grows with its targets.
const MOST_SCRAPED: u32 = 2_000;
/// The nodes that hang, each in a network of its own.
const HUNG: u32 = 10;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement of eight minutes; needs the real API server (KUBEBUILDER_ASSETS) and Prometheus"]
async fn growth() {
    let server = ApiServer::real().await;
    let fleet = Fleet::start(&server, &json!({})).await;
    let (mut per_pod, mut misses) = ([f64::INFINITY; 4], Vec::new());
    // `LARGEST=1` leaves out the smaller fleets.
    let all: &[_] = &[(0, 1_000), (1_000, 3_000), (3_000, 10_000)];
    for &(before, pods) in if std::env::var_os("LARGEST").is_some() { &[(0, 10_000)] } else { all } {
        fleet.add(before..pods).await;
        let (start, whole_start) = measure_cold_starts(&server, &fleet, pods).await;
        let replica = Replica::start(&server);
        let Costs { cpu, micros_a_poll: [ours, theirs], memory, requests } =
            measure_costs(&server, &fleet, &replica, pods).await;
        println!(
            "{pods} pods: {requests:.1} requests a second; cold start {whole_start:.2} s, {start:.2} s without listing"
        );
        let mut require =
            |holds: bool, what: &str| misses.extend((!holds).then(|| format!("{pods} pods: {what}")));
        require(ours <= theirs / 2.0, "more than half of Prometheus' CPU");
        require(memory <= MOST_MEGABYTES, "too much memory");
        require(requests < f64::from(pods) / 200.0, "too many requests");
        require(start < COLD_START, "a slow start");
        let memory = f64::from(u32::try_from(memory).unwrap());
        let costs = [("CPU", cpu), ("memory", memory), ("requests", requests), ("cold start", whole_start)];
        for ((what, cost), previous) in costs.into_iter().zip(&mut per_pod) {
            let cost = cost / f64::from(pods);
            require(cost <= *previous * LINEAR, &format!("{what} grows faster than linearly"));
            *previous = cost;
        }
        if pods == 10_000 {
            super::endpoints::Endpoints::create(&fleet).await;
            let mut seconds = join_all((0..HUNG).map(|pod| measure_rerouting(&fleet, pod))).await;
            seconds.sort_by(f64::total_cmp);
            println!("hung nodes left their Services after {seconds:.1?} s");
            require(seconds[seconds.len() / 2] <= PROVEN_WITHIN, "half of the hung nodes left late");
            require(seconds.iter().all(|seconds| *seconds <= PROVEN_WITHIN + STEP), "a hung node left late");
        }
    }
    assert_eq!(misses, [""; 0]);
}

/// The medians of five, in seconds: without the time of a plain listing of the pods, and whole.
async fn measure_cold_starts(server: &ApiServer, fleet: &Fleet, pods: u32) -> (f64, f64) {
    let (mut starts, mut whole) = (Vec::new(), Vec::new());
    for _ in 0..5 {
        let listing = listing(fleet).await;
        let replica = Replica::start(server);
        let cold =
            seconds_until("all targets", 50, async || replica.metric("mainstay_targets{").await == pods).await;
        starts.push(cold - listing);
        whole.push(cold);
    }
    starts.sort_by(f64::total_cmp);
    whole.sort_by(f64::total_cmp);
    (starts[2], whole[2])
}

struct Costs {
    /// Mainstay's, in percent of a core.
    cpu: f64,
    /// The CPU time of Mainstay and of Prometheus.
    micros_a_poll: [f64; 2],
    /// Mainstay's peak, in MB.
    memory: u64,
    /// To the API server, in a second.
    requests: f64,
}

async fn measure_costs(server: &ApiServer, fleet: &Fleet, replica: &Replica, pods: u32) -> Costs {
    let (folder, rival) = (tempfile::tempdir().unwrap(), free_port());
    seconds_until("all healthy", 2_000, async || fleet.healthy().await == u64::from(pods)).await;
    let scraped = pods.min(MOST_SCRAPED);
    let prometheus = prometheus(folder.path(), scraped, fleet.nodes.port, rival);
    seconds_until("all scraped", 2_000, async || count_scraped(rival).await == Some(scraped)).await;
    // Both do more in their first polls.
    tokio::time::sleep(Duration::from_secs(20)).await;
    let (processes, counters) = ([replica.pid(), prometheus.pid()], [&fleet.nodes.polls, &fleet.nodes.scrapes]);
    let count_requests = || server.audit_log().lines().count();
    let requests = count_requests();
    let (cpu, answered, begun) = (processes.map(cpu_seconds), counters.map(|of| of.load(Relaxed)), Instant::now());
    for _ in 0..2 {
        tokio::time::sleep(Duration::from_secs(MEASURED.into()) / 2).await;
        assert_eq!(replica.metric("mainstay_targets{verdict=\"Healthy\"").await, pods);
    }
    let (seconds, memory) = (begun.elapsed().as_secs_f64(), processes.map(peak_megabytes));
    let cpu = [0, 1].map(|of| (cpu_seconds(processes[of]) - cpu[of]) * 100.0 / seconds);
    let micros_a_poll = [(0, "Mainstay", pods), (1, "Prometheus", scraped)].map(|(of, name, nodes)| {
        let rate = f64::from(counters[of].load(Relaxed) - answered[of]) / seconds;
        let (each, share) = (cpu[of] * 1e4 / rate, rate * 500.0 / f64::from(nodes));
        println!("{nodes} pods, {name}: {:.1} % of a core, {} MB; {each:.0} µs a poll", cpu[of], memory[of]);
        assert!(share > 95.0, "{name} made only {share:.0} % of its polls");
        each
    });
    Costs { cpu: cpu[0], micros_a_poll, memory: memory[0], requests: float(count_requests() - requests) / seconds }
}

/// The seconds from the hang of a pod until its Service no longer selects it.
async fn measure_rerouting(fleet: &Fleet, pod: u32) -> f64 {
    fleet.nodes.silent.lock().unwrap().insert(pod);
    let path = format!("{PODS}/node-{pod}");
    let has_left = async || fleet.send("GET", &path, Value::Null).await["metadata"]["labels"][LABEL] != "true";
    seconds_until("the re-routing", 100, has_left).await
}

/// The seconds that the API server takes to send all pods, in the operator's pages.
async fn listing(fleet: &Fleet) -> f64 {
    let (mut params, mut took) = (ListParams::default().limit(500), Duration::ZERO);
    loop {
        let begun = Instant::now();
        let page = fleet.client.request_text(Request::new(PODS).list(&params).unwrap()).await.unwrap();
        took += begun.elapsed();
        match serde_json::from_str::<ObjectList<IgnoredAny>>(&page).unwrap().metadata.continue_ {
            Some(token) if !token.is_empty() => params = params.continue_token(&token),
            _ => return took.as_secs_f64(),
        }
    }
}

async fn count_scraped(prometheus: u16) -> Option<u32> {
    let answer = reqwest::get(format!("http://127.0.0.1:{prometheus}/api/v1/query?query=sum(up)")).await.ok()?;
    answer.json::<Value>().await.ok()?["data"]["result"][0]["value"][1].as_str()?.parse().ok()
}

fn prometheus(folder: &Path, pods: u32, port: u16, listen: u16) -> Process {
    let targets: Vec<_> = (0..pods).map(|pod| format!("{}:{port}", address(pod))).collect();
    let job = json!({"job_name": "nodes", "scrape_interval": "5s", "static_configs": [{"targets": targets}]});
    fs::write(folder.join("config.yaml"), json!({"scrape_configs": [job]}).to_string()).unwrap();
    let at = folder.display();
    let arguments = [
        format!("--config.file={at}/config.yaml"),
        format!("--storage.tsdb.path={at}/data"),
        format!("--web.listen-address=127.0.0.1:{listen}"),
    ];
    Process::start_program("prometheus", &arguments, folder)
}
