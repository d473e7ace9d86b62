//! HTTP routes for probes, Prometheus and other replicas.

use axum::{Router, body::Body};
use http::{Request, StatusCode, header::CONTENT_TYPE};
use http_body_util::BodyExt;
use mainstay_core::signal::PeerObservation;
use mainstay_operator::server::{ServedState, router};
use mainstay_signer::{Counts, status_server};
use serde_json::Value;
use tower::ServiceExt;

async fn get(router: &Router, path: &str) -> (StatusCode, String, String) {
    let request = Request::get(path).body(Body::empty()).expect("a request");
    let response = router.clone().oneshot(request).await.expect("an answer");
    let kind = response.headers().get(CONTENT_TYPE).map(|kind| kind.to_str().expect("text").to_owned());
    let status = response.status();
    let body = response.into_body().collect().await.expect("a body").to_bytes();
    (status, kind.unwrap_or_default(), String::from_utf8(body.to_vec()).expect("text"))
}

const PLAIN: &str = "text/plain; charset=utf-8";
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

#[tokio::test]
async fn operator_routes_stay() {
    let vitals = ServedState::default();
    let router = router(vitals.clone());
    assert_eq!(get(&router, "/livez").await, (StatusCode::OK, PLAIN.into(), "ok\n".into()));
    let (status, kind, text) = get(&router, "/metrics").await;
    assert_eq!((status, kind.as_str()), (StatusCode::OK, OPENMETRICS));
    assert!(text.ends_with("# EOF\n"), "{text}");

    let cache = vitals.readiness.gate("cache");
    let (status, _, text) = get(&router, "/readyz").await;
    let report: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!((status, &report["ready"]), (StatusCode::SERVICE_UNAVAILABLE, &Value::Bool(false)));
    assert_eq!(report["gates"]["cache"]["state"], "Waiting");
    assert!(
        report["gates"]["cache"]["for"].is_string() && report["gates"]["cache"]["since"].is_string(),
        "{text}"
    );
    cache.ready();
    assert_eq!(get(&router, "/readyz").await.0, StatusCode::OK);
    let (status, _, text) = get(&router, "/readyz?verbose").await;
    assert!(status == StatusCode::OK && text.starts_with("[+] cache ready"), "{text}");

    assert_eq!(get(&router, "/vantage/p/q").await.0, StatusCode::SERVICE_UNAVAILABLE);
    vitals.peer_api.opens(|_, _| PeerObservation::Silent { age: 7 });
    let (status, _, text) = get(&router, "/vantage/p/q").await;
    assert_eq!((status, text.as_str()), (StatusCode::OK, r#"{"silent":{"age":7}}"#));
}

#[tokio::test]
async fn signer_routes_stay() {
    let router = status_server::router(&Counts::default());
    assert_eq!(get(&router, "/livez").await, (StatusCode::OK, PLAIN.into(), "ok\n".into()));
    let (status, kind, _) = get(&router, "/metrics").await;
    assert_eq!((status, kind.as_str()), (StatusCode::OK, OPENMETRICS));
}
