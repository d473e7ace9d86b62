//! Prometheus and compatible stores as a source.

use std::time::Duration;

use axum::Router;
use http::{HeaderMap, StatusCode, Uri};
use mainstay_core::{
    chain::NetworkView,
    health::HealthState,
    policy::validate,
    replica::Replica,
    signal::{Mono, Signal, Unknown, Value, Wall},
};
use mainstay_net::{Clock, SystemClock};
use mainstay_operator::config::Config;
use mainstay_resources::Family;
use mainstay_telemetry::{Prometheus, Query};
use mainstay_test_support::wait::PATIENCE;
use serde_json::json;

use crate::telemetry::{
    WALL, client, clock,
    fake_node::{Reaction, Server, ok},
    value_of,
};

pub fn query(signal: Signal) -> Query {
    Query {
        text: "missed{namespace=\"$namespace\"}".into(),
        namespace: "cosmos".into(),
        target_label: "pod".into(),
        signal,
        stale_after: 15_000,
        timeout: PATIENCE,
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
        Reaction::Send(ok(body))
    })
    .await
}

const ONE: &str = r#"{"metric":{"pod":"val-0","namespace":"cosmos"},"value":[1564660345,"VALUE"]}"#;

async fn asked(result: &str, age: i64) -> Result<Value, Unknown> {
    let server = prometheus(result, age).await;
    let reported = Prometheus::new(client(), &server.url(""), HeaderMap::new())
        .ask(&query(Signal::MissedBlocks), &["val-0".into()], &clock())
        .await;
    value_of(&reported[0].1, Signal::MissedBlocks).clone()
}

#[tokio::test]
async fn one_query_covers_all_targets() {
    let two = format!("{ONE},{}", ONE.replace("val-0", "val-1"));
    let server = prometheus(&two, 3).await;
    let targets: Vec<String> = (0..50).map(|index| format!("val-{index}")).collect();
    let prometheus = Prometheus::new(client(), &server.url(""), HeaderMap::new());
    let reported = prometheus.ask(&query(Signal::MissedBlocks), &targets, &clock()).await;
    assert_eq!(reported.len(), 50);
    assert_eq!(value_of(&reported[1].1, Signal::MissedBlocks), &Ok(Value::Whole(7)));
    assert!(value_of(&reported[2].1, Signal::MissedBlocks).is_err());
    let requests = server.requests.lock().unwrap();
    assert_eq!(requests.len(), 2, "the values and their times, whatever the number of targets");
    assert!(requests[0].contains("missed%7Bnamespace%3D%22cosmos%22%7D"), "{}", requests[0]);
}

#[tokio::test]
async fn empty_result_is_unknown() {
    assert!(matches!(asked("", 0).await, Err(Unknown::Invalid(why)) if why.contains("no series")));
}

#[tokio::test]
async fn two_series_of_one_target_are_invalid() {
    let two = format!("{ONE},{}", ONE.replace("\"namespace\"", "\"node\":\"b\",\"namespace\""));
    assert!(matches!(asked(&two, 0).await, Err(Unknown::Invalid(why)) if why.contains("namespace, node, pod")));
}

#[tokio::test]
async fn old_sample_is_stale() {
    assert_eq!(asked(ONE, 10).await, Ok(Value::Whole(7)));
    assert!(matches!(asked(ONE, 60).await, Err(Unknown::Stale(60_000..62_000))));
}

#[tokio::test]
async fn sample_from_the_future_is_invalid() {
    assert!(matches!(asked(ONE, -3600).await, Err(Unknown::Invalid(why)) if why.contains("in the future")));
}

/// As documented for Thanos (`warnings`) and `VictoriaMetrics` (`isPartial`).
#[tokio::test]
async fn incomplete_answer_is_unknown() {
    for part in [r#""warnings":["No StoreAPIs matched"]"#, r#""isPartial":true"#] {
        let body = format!(r#"{{"status":"success",{part},"data":{{"resultType":"vector","result":[{ONE}]}}}}"#);
        let server = Server::start(move |_| Reaction::Send(ok(body.replace("VALUE", "7")))).await;
        let store = Prometheus::new(client(), &server.url(""), HeaderMap::new());
        let reported = store.ask(&query(Signal::MissedBlocks), &["val-0".into()], &clock()).await;
        let value = value_of(&reported[0].1, Signal::MissedBlocks);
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
        let mut target = Replica::new(&policy, Mono(0));
        target.values.file(poll, 0, stale_after);
        target.evaluate(&NetworkView::default(), Stopped.mono());
        target.health.kind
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
    assert!(matches!(value_of(&reported[0].1, Signal::MissedBlocks), Err(Unknown::OurSide(_))));
}

#[tokio::test]
async fn history_before_the_start_is_read() {
    let body = r#"{"status":"success","data":{"resultType":"matrix","result":[
        {"metric":{"pod":"val-0"},"values":[[1564660300,"1"],[1564660315,"NaN"],[1564660330,"3"]]}]}}"#;
    let server = Server::start(move |_| Reaction::Send(ok(body))).await;
    let history = Prometheus::new(client(), &server.url(""), HeaderMap::new())
        .history(&query(Signal::MissedBlocks), Duration::from_secs(3600), &clock())
        .await
        .unwrap();
    let values: Vec<_> = history["val-0"].iter().map(|(at, value)| (at.0, value.clone())).collect();
    assert_eq!(values, [(1_564_660_300_000, Value::Whole(1)), (1_564_660_330_000, Value::Whole(3))]);
    assert!(server.requests.lock().unwrap()[0].contains("&start=1564656745&end=1564660345&step=15"));
}
