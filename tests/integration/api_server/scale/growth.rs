//! How CPU, memory and requests grow with the fleet, beside Prometheus scraping the same targets as often.

use std::{fs, path::Path, time::Duration};

use kube::{
    api::{ListParams, ObjectList},
    core::Request,
};
use mainstay_test_support::ports::free_port;
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::time::Instant;

use super::fleet::{Fleet, PODS, Replica, address, seconds_until};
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement of seven minutes; needs the real API server (KUBEBUILDER_ASSETS) and Prometheus"]
async fn growth() {
    let server = ApiServer::real().await;
    let fleet = Fleet::start(&server).await;
    println!(
        "| pods | CPU | memory | requests/s | five cold starts without listing (s) | with it | Prometheus CPU | memory |"
    );
    let mut per_pod = [f64::INFINITY; 4];
    for (before, pods) in [(0, 1_000), (1_000, 3_000), (3_000, 10_000)] {
        fleet.add(before..pods).await;
        let (mut starts, mut whole) = (Vec::new(), Vec::new());
        for _ in 0..5 {
            let listing = listing(&fleet).await;
            let replica = Replica::start(&server);
            let cold =
                seconds_until("all targets", 50, async || replica.metric("mainstay_targets{").await == pods).await;
            starts.push(cold - listing);
            whole.push(cold);
        }
        starts.sort_by(f64::total_cmp);
        whole.sort_by(f64::total_cmp);
        let replica = Replica::start(&server);
        let folder = tempfile::tempdir().unwrap();
        let rival = free_port();
        let prometheus = prometheus(folder.path(), pods, fleet.port, rival);
        seconds_until("all healthy", 2_000, async || fleet.healthy().await == u64::from(pods)).await;
        let pids = [replica.pid(), prometheus.pid()];
        let (cpu, requests) = (pids.map(cpu_seconds), server.audit_log().lines().count());
        for _ in 0..2 {
            tokio::time::sleep(Duration::from_secs(MEASURED.into()) / 2).await;
            assert_eq!(replica.metric("mainstay_targets{verdict=\"Healthy\"").await, pods);
        }
        let requests = mainstay_analysis::foresight::float(server.audit_log().lines().count() - requests)
            / f64::from(MEASURED);
        let cpu = [0, 1].map(|of| (cpu_seconds(pids[of]) - cpu[of]) * 100.0 / f64::from(MEASURED));
        let memory = pids.map(|pid| f64::from(u32::try_from(peak_megabytes(pid)).unwrap()));
        let [ours, theirs] = [0, 1].map(|of| format!("{:.1} % | {} MB", cpu[of], memory[of]));
        println!("| {pods} | {ours} | {requests:.1} | {starts:.2?} | {:.2} | {theirs} |", whole[2]);
        assert_eq!(scraped(rival).await, pods.to_string(), "targets that Prometheus scrapes");
        assert!(memory[0] < 200.0 && requests < f64::from(pods) / 200.0 && starts[2] < COLD_START);
        let costs = [("CPU", cpu[0]), ("memory", memory[0]), ("requests", requests), ("cold start", whole[2])];
        for ((what, cost), previous) in costs.into_iter().zip(&mut per_pod) {
            let cost = cost / f64::from(pods);
            assert!(cost <= *previous * LINEAR, "{what} grows faster than linearly from {before} to {pods} pods");
            *previous = cost;
        }
    }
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

async fn scraped(prometheus: u16) -> String {
    let answer = reqwest::get(format!("http://127.0.0.1:{prometheus}/api/v1/query?query=sum(up)")).await.unwrap();
    let answer: serde_json::Value = answer.json().await.unwrap();
    answer["data"]["result"][0]["value"][1].as_str().unwrap_or_default().to_owned()
}

fn prometheus(folder: &Path, pods: u32, port: u16, listen: u16) -> Process {
    let targets: Vec<_> = (0..pods).map(|pod| format!("{}:{port}", address(pod))).collect();
    let job = json!({"job_name": "nodes", "scrape_interval": "15s", "static_configs": [{"targets": targets}]});
    fs::write(folder.join("config.yaml"), json!({"scrape_configs": [job]}).to_string()).unwrap();
    let at = folder.display();
    let arguments = [
        format!("--config.file={at}/config.yaml"),
        format!("--storage.tsdb.path={at}/data"),
        format!("--web.listen-address=127.0.0.1:{listen}"),
    ];
    Process::start_program("prometheus", &arguments, folder)
}
