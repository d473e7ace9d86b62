//! Measures the dashboard and `/metrics` with ten thousand targets in fifty networks: the operator process on the API server
//! in memory, with simulated nodes. For comparison, what a dashboard in the browser would have to load: the objects.
//!
//! `MAINSTAY` names the program.

#![allow(clippy::disallowed_methods, clippy::unwrap_used, missing_docs)]
// For figures that are only printed.
#![allow(clippy::cast_precision_loss)]

use std::{
    env, fs,
    net::{IpAddr, Ipv4Addr},
    process::{Child, Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use futures::StreamExt as _;
use mainstay_apiserver::{
    ApiServer,
    controllers::{self, Runtime},
};
use mainstay_demo::serve_node;
use mainstay_resources::crds;
use serde_json::{Value, json};
use tokio::net::TcpListener;

const NETWORKS: usize = 50;
const POLICIES: usize = 4;
const PODS: usize = 50;
const INCIDENTS: usize = 2_000;
const VISITORS: u32 = 10;
const MEASURED: Duration = Duration::from_secs(20);

#[tokio::main]
async fn main() {
    mainstay_net::tls::install();
    let program = env::var("MAINSTAY").expect("MAINSTAY names the program: make bench NAME=dashboard");
    let nodes = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let port = nodes.local_addr().unwrap().port();
    tokio::spawn(serve_node(nodes));
    let server = fleet(port);
    // Once every pod is ready, the controllers would only take processor time.
    let run = tokio::spawn(controllers::run(server.clone(), Arc::new(Kubelet)));
    while !server.list("", "v1", "pods").iter().all(|pod| pod["status"]["containerStatuses"][0]["ready"] == true) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    run.abort();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let url = format!("http://localhost:{}", listener.local_addr().unwrap().port());
    tokio::spawn(server.clone().serve(listener));
    add_journal(&server, &url).await;
    let folder = tempfile::tempdir().unwrap();
    let kubeconfig = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "x",
        "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
        "clusters": [{"name": "x", "cluster": {"server": url}}], "users": [{"name": "x", "user": {}}],
    });
    fs::write(folder.path().join("kubeconfig"), kubeconfig.to_string()).unwrap();

    let operator = |ports: &[u16], dashboard: bool| {
        let mut command = Command::new(&program);
        command.args(["run", "--probe-loopback", "--listen", &format!("127.0.0.1:{}", ports[0])]);
        if dashboard {
            command.args(["--dashboard", &format!("127.0.0.1:{}", ports[1])]);
        }
        let log = fs::File::create(env::temp_dir().join("mainstay-bench-dashboard.log")).unwrap();
        command.env("KUBECONFIG", folder.path().join("kubeconfig")).stdout(log).stderr(Stdio::null());
        command.spawn().unwrap()
    };
    for dashboard in [false, true] {
        let ports = [free_port().await, free_port().await];
        let mut process = operator(&ports, dashboard);
        let metrics = format!("http://127.0.0.1:{}/metrics", ports[0]);
        healthy(&metrics).await;
        tokio::time::sleep(MEASURED).await;
        let resident = resident(&process);
        println!(
            "{resident} MiB resident {} the dashboard, without visitors",
            if dashboard { "with" } else { "without" }
        );
        if dashboard {
            let address = format!("http://127.0.0.1:{}", ports[1]);
            let bytes: f64 = read_metric(&metrics, "mainstay_signal_history_bytes ").await.unwrap();
            println!("the last hour of the signals: {:.1} MB", bytes / 1e6);
            load("/metrics", &metrics).await;
            load("first page", &format!("{address}/")).await;
            load("first page as JSON", &format!("{address}/api/")).await;
            load("page of a target", &format!("{address}/targets/n/network-0-0/network-0-0-0")).await;
            load("page of a network", &format!("{address}/networks/network-0")).await;
            let objects = "/apis/mainstay.dev/v1alpha1/nodehealthpolicies";
            load("for comparison, the policies as JSON", &format!("{url}{objects}")).await;
            load("for comparison, the pods as JSON", &format!("{url}/api/v1/pods")).await;
            updates(&process, &address).await;
        }
        process.kill().unwrap();
        process.wait().unwrap();
    }
}

async fn free_port() -> u16 {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap().local_addr().unwrap().port()
}

/// All nodes are one process.
struct Kubelet;

impl Runtime for Kubelet {
    fn start(&self, _: &Value) -> IpAddr {
        Ipv4Addr::LOCALHOST.into()
    }
    fn is_ready(&self, _: &Value) -> bool {
        true
    }
    fn stop(&self, _: &Value, _: bool) -> bool {
        true
    }
}

/// An API server with all objects.
fn fleet(port: u16) -> ApiServer {
    let server = ApiServer::default();
    let create =
        |object: Value| drop(server.create(object).unwrap_or_else(|refusal| panic!("{}", refusal.message)));
    crds::all().into_iter().for_each(create);
    create(json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "m"}}));
    for name in ["n", "mainstay-system"] {
        create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}));
    }
    let stop = json!({"name": "mainstay-stop", "namespace": "mainstay-system", "labels": {"app.kubernetes.io/name": "mainstay"}});
    create(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": stop}));
    for network in 0..NETWORKS {
        create(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": format!("network-{network}")},
            "spec": {"family": "CometBFT", "chainId": "demo-1", "blockTime": "1s", "allowedNamespaces": ["n"]},
        }));
        for policy in 0..POLICIES {
            let name = format!("network-{network}-{policy}");
            create(json!({
                "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy", "metadata": {"name": name, "namespace": "n"},
                "spec": {
                    "network": format!("network-{network}"), "role": "FullNode", "mode": "Observe",
                    "selector": {"matchLabels": {"app": name}}, "guard": {"evidenceMaxAge": "3m"},
                    "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}, "every": "60s", "timeout": "10s"}],
                    // A sample of a minute ago is 60 blocks behind.
                    "rules": [
                        {"name": "preset/behind", "signal": "head_lag", "above": 300, "for": "3m"},
                        {"name": "preset/lagging", "signal": "head_lag", "above": 200, "severity": "Warning"},
                    ],
                },
            }));
            for pod in 0..PODS {
                create(json!({
                    "apiVersion": "v1", "kind": "Pod",
                    "metadata": {"name": format!("{name}-{pod}"), "namespace": "n", "labels": {"app": name}},
                    "spec": {"nodeName": "m", "containers": [{"name": "node", "image": "x", "ports": [{"name": "rpc", "containerPort": port}]}]},
                }));
            }
        }
    }
    server
}

/// Restarts of the last days, each with its recorded decision.
async fn add_journal(server: &ApiServer, url: &str) {
    let example: Value = serde_json::from_str(include_str!("../examples/report/journal.json")).unwrap();
    let (policies, client) =
        (server.list("mainstay.dev", "v1alpha1", "nodehealthpolicies"), reqwest::Client::new());
    for number in 0..INCIDENTS {
        let (mut entry, policy) = (example["items"][0].clone(), &policies[number % policies.len()]);
        let meta = &policy["metadata"];
        let pod = format!("{}-{}", meta["name"].as_str().unwrap(), number / policies.len());
        let began = jiff::Timestamp::now() - Duration::from_secs(250 * (number as u64 + 1));
        entry["metadata"] = json!({"name": pod, "namespace": "n"});
        entry["spec"]["network"] = policy["spec"]["network"].clone();
        entry["spec"]["policy"] = json!({"name": meta["name"], "uid": meta["uid"], "generation": 1});
        (entry["spec"]["target"]["pod"], entry["spec"]["target"]["slot"]) = (json!(pod), json!(pod));
        entry["spec"]["breachAt"] = json!(began.as_millisecond());
        let last = json!({"phase": "Succeeded", "reason": "Healthy", "at": began + Duration::from_secs(200)});
        let status = json!({"status": {"phase": "Succeeded", "reason": "Healthy", "timeline": [last]}});
        server.create(entry).unwrap_or_else(|refusal| panic!("{}", refusal.message));
        let request =
            client.patch(format!("{url}/apis/mainstay.dev/v1alpha1/namespaces/n/noderemediations/{pod}/status"));
        let request = request.header("content-type", "application/merge-patch+json").body(status.to_string());
        request.send().await.unwrap().error_for_status().unwrap();
    }
}

async fn read_metric(url: &str, series: &str) -> Option<f64> {
    let page = reqwest::get(url).await.ok()?.text().await.ok()?;
    page.lines().find_map(|line| line.strip_prefix(series))?.parse().ok()
}

/// Waits until every target was observed.
async fn healthy(metrics: &str) {
    let begun = Instant::now();
    loop {
        let count = read_metric(metrics, "mainstay_targets{verdict=\"Healthy\"} ").await.unwrap_or(0.0);
        if count >= (NETWORKS * POLICIES * PODS) as f64 {
            return;
        }
        assert!(begun.elapsed() < Duration::from_secs(400), "{count} targets are healthy");
        eprintln!("{count} targets are healthy");
        tokio::time::sleep(Duration::from_secs(10)).await;
    }
}

async fn load(what: &str, url: &str) {
    let mut times = Vec::new();
    let mut bytes = 0;
    for _ in 0..10 {
        let begun = Instant::now();
        bytes = reqwest::get(url).await.unwrap().bytes().await.unwrap().len();
        times.push(begun.elapsed());
        // Requests within half a second share their work.
        tokio::time::sleep(Duration::from_millis(600)).await;
    }
    times.sort();
    let [median, longest] = [times[5], times[9]].map(|time| time.as_secs_f64() * 1e3);
    println!("{what}: {:.0} kB in {median:.0} ms (median of 10), at most {longest:.0} ms", bytes as f64 / 1e3);
}

/// The processor time of an update: with open pages, less the time without.
async fn updates(process: &Child, address: &str) {
    let before = processor_time(process);
    tokio::time::sleep(MEASURED).await;
    let idle = processor_time(process) - before;
    let visits = (0..VISITORS).map(|_| {
        let url = format!("{address}/live?page=%2F");
        tokio::spawn(async move {
            let mut events = reqwest::get(url).await.unwrap().bytes_stream();
            while events.next().await.is_some() {}
        })
    });
    let visits: Vec<_> = visits.collect();
    tokio::time::sleep(Duration::from_secs(2)).await;
    let before = processor_time(process);
    tokio::time::sleep(MEASURED).await;
    let spent = processor_time(process) - before - idle;
    visits.iter().for_each(tokio::task::JoinHandle::abort);
    let each = spent / f64::from(VISITORS) / MEASURED.as_secs_f64();
    println!("an update of an open page, one a second: {:.1} ms of processor time", each * 1e3);
}

/// Seconds, in user and kernel mode.
fn processor_time(process: &Child) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{}/stat", process.id())).unwrap();
    let fields: Vec<f64> =
        stat.rsplit(')').next().unwrap().split_whitespace().map(|field| field.parse().unwrap_or(0.0)).collect();
    (fields[11] + fields[12]) / 100.0
}

fn resident(process: &Child) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", process.id())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches("kB").trim().parse::<u64>().unwrap() / 1024
}
