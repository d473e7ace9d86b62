//! A real Prometheus and a real `VictoriaMetrics` that scrape a real node.

use std::{fs, time::Duration};

use http::HeaderMap;
use mainstay_core::signal::{Signal, Unknown, Value};
use mainstay_net::{Client, SystemClock, address::Reach};
use mainstay_telemetry::{Prometheus, Query};

use crate::chains::{
    ethereum::answers,
    process::{Process, free_port, program, wait_for},
};

#[ignore = "needs geth, prometheus and victoria-metrics"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn named_query_has_the_same_result_at_prometheus_and_victoria_metrics() {
    let dir = tempfile::tempdir().unwrap();
    let (rpc, metrics, port, other) = (free_port(), free_port(), free_port(), free_port());
    let (at, page) = (rpc.to_string(), metrics.to_string());
    let args =
        ["--dev", "--dev.period", "1", "--http", "--http.port", &at, "--metrics", "--metrics.addr", "127.0.0.1"];
    let more = ["--metrics.port", &page, "--ipcdisable", "--port", "0", "--authrpc.port", "0"];
    let geth = Process::start(&program("geth"), &[&args[..], &more].concat(), &dir.path().join("geth"));
    answers(rpc).await;
    let config = format!(
        "global: {{scrape_interval: 1s}}\nscrape_configs:\n- job_name: nodes\n  metrics_path: /debug/metrics/prometheus\n  \
         static_configs:\n  - targets: ['127.0.0.1:{metrics}']\n    labels: {{namespace: eth, pod: geth-0}}\n  \
         - targets: ['127.0.0.1:1']\n    labels: {{namespace: eth, pod: gone-0}}\n"
    );
    fs::write(dir.path().join("prometheus.yml"), config).unwrap();
    let listen = format!("--web.listen-address=127.0.0.1:{port}");
    let args = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", &listen];
    let _prometheus = Process::start(&program("prometheus"), &args, dir.path());

    let (at, data) = (format!("-httpListenAddr=127.0.0.1:{other}"), dir.path().join("victoria"));
    let data = format!("-storageDataPath={}", data.display());
    let args = ["-promscrape.config=prometheus.yml", "-promscrape.config.strictParse=false", &at, &data];
    let _victoria = Process::start(&program("victoria-metrics"), &args, dir.path());

    let client = Client::new(Reach::Anywhere, &[]).unwrap();
    let server =
        |port: u16| Prometheus::new(client.clone(), &format!("http://127.0.0.1:{port}"), HeaderMap::new());
    let (server, other) = (server(port), server(other));
    let query = Query {
        text: "chain_head_block{namespace=\"$namespace\"}".into(),
        namespace: "eth".into(),
        target_label: "pod".into(),
        signal: Signal::Head,
        // VictoriaMetrics hides the newest 30 s.
        stale_after: 45_000,
        timeout: Duration::from_secs(5),
    };
    let targets = ["geth-0".to_owned(), "gone-0".to_owned()];
    let clock = SystemClock::start();
    let head = async || server.ask(&query, &targets, &clock).await[0].1.values[0].1.clone();
    wait_for("a sample", async || head().await.is_ok()).await;
    let there = async || other.ask(&query, &targets, &clock).await;
    wait_for("a sample of VictoriaMetrics", async || there().await[0].1.values[0].1.is_ok()).await;
    assert!(matches!(&there().await[1].1.values[0].1, Err(Unknown::Invalid(why)) if why.contains("gone-0")));
    // An expression whose last line is a comment.
    let sum = Query {
        text: "max by (pod, namespace) (chain_head_block{namespace=\"$namespace\"}) # highest".into(),
        ..query.clone()
    };
    for store in [&server, &other] {
        // VictoriaMetrics has the time of an expression only some seconds after the first sample.
        wait_for("a value of an expression", async || {
            store.ask(&sum, &targets, &clock).await[0].1.values[0].1.is_ok()
        })
        .await;
    }
    let reported = server.ask(&query, &targets, &clock).await;
    assert!(matches!(reported[0].1.values[0].1, Ok(Value::Whole(0..))));
    assert!(matches!(&reported[1].1.values[0].1, Err(Unknown::Invalid(why)) if why.contains("gone-0")));
    let history = async || server.history(&query, Duration::from_secs(600), &clock).await.unwrap();
    // It ends at the last whole second, and the first sample may be younger.
    wait_for("a history", async || !history().await.is_empty()).await;
    let history = history().await;
    assert!(!history["geth-0"].is_empty() && !history.contains_key("gone-0"));
    // Prometheus returns the last sample for five more minutes; Mainstay treats it as stale earlier.
    drop(geth);
    for store in [&server, &other] {
        wait_for("the sample to be too old", async || {
            let reported = store.ask(&query, &targets, &clock).await;
            matches!(reported[0].1.values[0].1, Err(Unknown::Stale(_) | Unknown::Invalid(_)))
        })
        .await;
    }
}
