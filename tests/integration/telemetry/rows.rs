//! Rows of the fault table without another place, each by name. The others: T01, T03, T04, T07, T12, T13, T14, T17, T18 and
//! T19 are in `garbage`, for every kind of source; T02 in `cometbft` and `runner`; T05 to T07, T09 to T12, T17, T20 and T21
//! in `pages`; T08 and T23 in `core::signal::latest_values`; T15, T16 and T26 in `client` and `telemetry::address`; T22 in
//! `decode`; T24 in the tests of `core::plan`; T25 in those of `core::health`.

use std::{sync::Arc, time::Duration};

use axum::Router;
use http::{HeaderMap, StatusCode, Uri};
use mainstay_core::{
    chain::NetworkView,
    health::{HealthState, TargetState},
    policy::validate,
    signal::{Mono, Signal, Unknown, Value, Wall},
};
use mainstay_net::{Client, Clock, SystemClock, address::Reach};
use mainstay_operator::config::Config;
use mainstay_resources::Family;
use mainstay_telemetry::{Prometheus, Query, Source};
use serde_json::json;

use crate::telemetry::{
    WALL, client, clock, contracts,
    hostile::{Act, Server, ok},
    of,
};

pub fn query(signal: Signal) -> Query {
    Query {
        text: "missed{namespace=\"$namespace\"}".into(),
        namespace: "cosmos".into(),
        target_label: "pod".into(),
        signal,
        stale_after: 15_000,
        timeout: Duration::from_secs(20),
    }
}

/// A Prometheus server with this result, whose samples are `age` seconds old.
async fn prometheus(result: &str, age: i64) -> Server {
    let (result, now) = (result.to_owned(), clock().wall().0 / 1000);
    Server::start(move |question| {
        let result = if question.contains("timestamp%28") {
            result.replace("VALUE", &(now - age).to_string())
        } else {
            result.replace("VALUE", "7")
        };
        let body = format!(r#"{{"status":"success","data":{{"resultType":"vector","result":[{result}]}}}}"#);
        Act::Say(ok(body))
    })
    .await
}

const ONE: &str = r#"{"metric":{"pod":"val-0","namespace":"cosmos"},"value":[1564660345,"VALUE"]}"#;

async fn asked(result: &str, age: i64) -> Result<Value, Unknown> {
    let server = prometheus(result, age).await;
    let reported = Prometheus::new(client(), &server.url(""), HeaderMap::new())
        .ask(&query(Signal::MissedBlocks), &["val-0".into()], &clock())
        .await;
    of(&reported[0].1, Signal::MissedBlocks).clone()
}

#[tokio::test]
async fn one_query_covers_all_targets() {
    let two = format!("{ONE},{}", ONE.replace("val-0", "val-1"));
    let server = prometheus(&two, 3).await;
    let targets: Vec<String> = (0..50).map(|index| format!("val-{index}")).collect();
    let prometheus = Prometheus::new(client(), &server.url(""), HeaderMap::new());
    let reported = prometheus.ask(&query(Signal::MissedBlocks), &targets, &clock()).await;
    assert_eq!(reported.len(), 50);
    assert_eq!(of(&reported[1].1, Signal::MissedBlocks), &Ok(Value::Whole(7)));
    assert!(of(&reported[2].1, Signal::MissedBlocks).is_err());
    let requests = server.requests.lock().unwrap();
    assert_eq!(requests.len(), 2, "the values and their times, whatever the number of targets");
    assert!(requests[0].contains("missed%7Bnamespace%3D%22cosmos%22%7D"), "{}", requests[0]);
}

#[tokio::test]
async fn t09_empty_result_is_unknown() {
    assert!(matches!(asked("", 0).await, Err(Unknown::Invalid(why)) if why.contains("no series")));
}

#[tokio::test]
async fn t10_two_series_of_one_target_are_invalid() {
    let two = format!("{ONE},{}", ONE.replace("\"namespace\"", "\"node\":\"b\",\"namespace\""));
    assert!(matches!(asked(&two, 0).await, Err(Unknown::Invalid(why)) if why.contains("namespace, node, pod")));
}

#[tokio::test]
async fn t20_old_sample_is_stale() {
    assert_eq!(asked(ONE, 10).await, Ok(Value::Whole(7)));
    assert!(matches!(asked(ONE, 60).await, Err(Unknown::Stale(60_000..62_000))));
}

#[tokio::test]
async fn t21_sample_from_the_future_is_invalid() {
    assert!(matches!(asked(ONE, -3600).await, Err(Unknown::Invalid(why)) if why.contains("in the future")));
}

/// As documented for Thanos (`warnings`) and `VictoriaMetrics` (`isPartial`).
#[tokio::test]
async fn incomplete_answer_is_unknown() {
    for part in [r#""warnings":["No StoreAPIs matched"]"#, r#""isPartial":true"#] {
        let body = format!(r#"{{"status":"success",{part},"data":{{"resultType":"vector","result":[{ONE}]}}}}"#);
        let server = Server::start(move |_| Act::Say(ok(body.replace("VALUE", "7")))).await;
        let store = Prometheus::new(client(), &server.url(""), HeaderMap::new());
        let reported = store.ask(&query(Signal::MissedBlocks), &["val-0".into()], &clock()).await;
        let value = of(&reported[0].1, Signal::MissedBlocks);
        assert!(matches!(value, Err(Unknown::Invalid(why)) if why.contains("incomplete")), "{value:?}");
        assert!(server.requests.lock().unwrap()[0].contains("partial_response=false"));
    }
}

/// Serves the same samples as each store does, at its own path. Returns the address.
async fn stores() -> String {
    let respond = |uri: Uri, headers: HeaderMap| async move {
        let now = WALL.0 / 1000;
        let times = uri.query().unwrap().contains("timestamp%28");
        // 90 s: a scrape interval of a minute, and the delay of `VictoriaMetrics`.
        let series = [("good", 0, 90), ("bad", 70, 90), ("old", 70, 200)].map(|(pod, value, age)| {
            let value = if times { now - age } else { value };
            json!({"metric": {"pod": pod, "namespace": "cosmos"}, "value": [now, value.to_string()]})
        });
        let mut body = json!({"status": "success", "data": {"resultType": "vector", "result": series}});
        match uri.path().strip_suffix("/api/v1/query").unwrap() {
            "" => body["infos"] = json!(["PromQL info: metric might not be a counter"]),
            "/select/0/prometheus" => body["isPartial"] = json!(false),
            "/thanos" => body["data"]["analysis"] = json!({}),
            "/prometheus" if headers.get("X-Scope-OrgID").is_some_and(|tenant| tenant == "validators") => {}
            _ => return (StatusCode::UNAUTHORIZED, "no org id\n".to_owned()),
        }
        (StatusCode::OK, body.to_string())
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, Router::new().fallback(respond)).await });
    url
}

/// A clock that does not advance, so that a slow machine does not age the samples.
struct Stopped;

impl Clock for Stopped {
    fn mono(&self) -> Mono {
        Mono(1_000_000)
    }

    fn wall(&self) -> Wall {
        WALL
    }
}

/// The health of four targets under one policy, with this store in the operator's configuration.
async fn health_at(url: &str, headers: &serde_json::Value) -> Vec<HealthState> {
    let policy = json!({"metadata": {"name": "val", "namespace": "cosmos"},
        "spec": {"network": "hub", "role": "Signer", "selector": {"matchLabels": {"app": "val"}},
            "telemetry": [{"name": "store", "prometheus": {"query": "missed"}, "signals": [{"signal": "missed_blocks"}]}],
            "rules": [{"name": "missing", "signal": "missed_blocks", "above": 10, "for": "30s"}]}});
    let mut policy = validate(&serde_json::from_value(policy).unwrap(), Family::CometBFT).unwrap();
    // The rules of the preset need other sources.
    policy.rules.retain(|rule| rule.name == "missing");
    let stale_after = policy.sources.iter().find(|source| source.name == "store").unwrap().stale_after();
    let query = Query { stale_after, ..query(Signal::MissedBlocks) };
    let config = json!({"prometheus": {"url": url, "headers": headers, "queries": {"missed": query.text}}});
    let server = Config::parse("config.yaml".as_ref(), &config.to_string()).unwrap().prometheus.unwrap().server;
    let store = Prometheus::new(client(), server.url.as_str(), server.access.headers().unwrap());
    let polls = store.ask(&query, &["good", "bad", "old", "absent"].map(String::from), &Stopped).await;
    let health = polls.iter().map(|(_, poll)| {
        let mut target = TargetState::new(&policy, Mono(0));
        target.file(poll, 0, stale_after);
        target.evaluate(&NetworkView::default(), Stopped.mono());
        target.health().kind
    });
    health.collect()
}

#[tokio::test]
async fn policy_has_the_same_health_at_prometheus_victoria_metrics_thanos_and_mimir() {
    use HealthState::{Healthy, Unhealthy, Unknown};
    let (url, none, tenant) = (stores().await, json!({}), json!({"X-Scope-OrgID": "validators"}));
    for (store, path, headers) in [
        ("Prometheus", "", &none),
        ("VictoriaMetrics", "/select/0/prometheus", &none),
        ("Thanos", "/thanos", &none),
        ("Mimir", "/prometheus", &tenant),
    ] {
        let health = health_at(&format!("{url}{path}"), headers).await;
        assert_eq!(health, [Healthy, Unhealthy, Unknown, Unknown], "{store}");
    }
    assert_eq!(health_at(&format!("{url}/prometheus"), &none).await, [Unknown; 4], "Mimir without a tenant");
}

#[tokio::test]
async fn series_of_another_namespace_is_ignored() {
    let foreign = ONE.replace("\"cosmos\"", "\"osmosis\"");
    assert!(asked(&foreign, 0).await.is_err());
}

#[tokio::test]
async fn unreachable_prometheus_is_an_error_on_our_side() {
    let reported = Prometheus::new(client(), "http://127.0.0.1:1", HeaderMap::new())
        .ask(&query(Signal::MissedBlocks), &["val-0".into()], &SystemClock::start())
        .await;
    assert!(matches!(of(&reported[0].1, Signal::MissedBlocks), Err(Unknown::OurSide(_))));
}

#[tokio::test]
async fn history_before_the_start_is_read() {
    let body = r#"{"status":"success","data":{"resultType":"matrix","result":[
        {"metric":{"pod":"val-0"},"values":[[1564660300,"1"],[1564660315,"NaN"],[1564660330,"3"]]}]}}"#;
    let server = Server::start(move |_| Act::Say(ok(body))).await;
    let history = Prometheus::new(client(), &server.url(""), HeaderMap::new())
        .history(&query(Signal::MissedBlocks), Duration::from_secs(3600), &clock())
        .await
        .unwrap();
    let values: Vec<_> = history["val-0"].iter().map(|(at, value)| (at.0, value.clone())).collect();
    assert_eq!(values, [(1_564_660_300_000, Value::Whole(1)), (1_564_660_330_000, Value::Whole(3))]);
    assert!(server.requests.lock().unwrap()[0].contains("&start=1564656745&end=1564660345&step=15"));
}

/// T15: the client connects to the address that was checked at resolution, so a denied address is refused under any name.
#[tokio::test]
async fn t15_name_of_the_api_server_is_refused() {
    let server = Server::healthy().await;
    let guarded = Client::new(Reach::Anywhere, &[server.address.ip()]).unwrap();
    let url = format!("http://localhost:{}/status", server.address.port());
    let deadline = mainstay_net::Deadline::within(Duration::from_secs(5));
    assert!(guarded.get(&url, deadline, 1000).await.is_err());
    assert_eq!(server.requests.lock().unwrap().len(), 0);
}

/// T03, T12: the memory cost of faulty targets. In a separate process, because the other tests use memory too.
#[test]
fn memory_is_bounded_under_endless_answers() {
    let mut alone = std::process::Command::new(std::env::current_exe().unwrap());
    alone.args(["--exact", "rows::endless_answers_in_a_separate_process", "--ignored", "--nocapture"]);
    let output = alone.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[ignore = "the process that memory_is_bounded_under_endless_answers starts"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn endless_answers_in_a_separate_process() {
    let flood = || Act::Flood(b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n\r\nx 1\n".to_vec());
    let server = Arc::new(Server::start(move |_| flood()).await);
    let poll = async |rounds: usize| {
        for _ in 0..rounds {
            for kind in contracts::kinds() {
                let mut source = contracts::source(&kind, server.address, Duration::from_secs(20), None);
                source.poll(&clock(), &[]).await;
            }
        }
    };
    poll(3).await;
    let before = resident();
    poll(20).await;
    let after = resident();
    assert!(after < before + 16 * 1024, "{before} KiB before, {after} KiB after");
}

/// Resident memory of this process (KiB).
fn resident() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches("kB").trim().parse().unwrap()
}
