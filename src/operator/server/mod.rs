//! The HTTP server: `/livez`, `/readyz`, `/heartbeat`, `/metrics`, the peer observations for other replicas, and the details
//! of a target for `mainstay dashboard`.
//!
//! Liveness means that no essential task is stuck. It does not depend on the API server or the network, because a restart
//! repairs neither. Readiness lists each gate and what it waits for.

use std::sync::Arc;

use axum::{
    Router,
    extract::{Request, State},
    http::{HeaderValue, StatusCode, Uri, header},
    middleware::{self, Next},
    response::{IntoResponse, Response},
    routing::get,
};
use tokio::sync::Semaphore;

mod details_api;
mod families;
mod health;
mod metrics;
mod peer_api;

pub use details_api::DetailsApi;
pub use families::{Families, Family};
pub use health::{Gate, GateReport, GateState, Liveness, Pulse, Readiness, ReadinessReport};
pub use metrics::{
    ActionResult, CacheKind, Clock, Controller, Effect, Guard, HealthLabel, IncidentEnd, Metrics, NoticeResult,
    Poll, Stage, WatchKind,
};
pub use peer_api::{ALERTING_PATH, Duty, PeerApi};

/// Maximum number of concurrent requests; others get 503 with `Retry-After`.
const MAX_REQUESTS: usize = 64;
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The data behind the endpoints.
#[derive(Clone, Default)]
pub struct ServedState {
    pub liveness: Liveness,
    pub readiness: Readiness,
    /// Whether Mainstay works, as in its heartbeat.
    pub heartbeat: Readiness,
    pub metrics: Metrics,
    pub peer_api: PeerApi,
    pub details_api: DetailsApi,
}

/// The routes, with a limit on concurrent requests.
pub fn router(vitals: ServedState) -> Router {
    let seats = Arc::new(Semaphore::new(MAX_REQUESTS));
    Router::new()
        .route("/heartbeat", get(heartbeat))
        .route("/livez", get(livez))
        .route("/readyz", get(readyz))
        .route("/metrics", get(metrics))
        .route(peer_api::PATH, get(peer_api::report))
        .route(ALERTING_PATH, get(peer_api::report_duty))
        .route(details_api::OF_POLICY, get(details_api::report))
        .route(details_api::OF_TARGET, get(details_api::report))
        .with_state(vitals)
        .layer(middleware::from_fn_with_state(seats, bounded))
}

async fn bounded(State(seats): State<Arc<Semaphore>>, request: Request, next: Next) -> Response {
    match seats.try_acquire() {
        Ok(_seat) => next.run(request).await,
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, [(header::RETRY_AFTER, "1")], "busy\n").into_response(),
    }
}

async fn livez(State(vitals): State<ServedState>) -> Response {
    let stuck = vitals.liveness.stuck();
    if stuck.is_empty() {
        return "ok\n".into_response();
    }
    (StatusCode::INTERNAL_SERVER_ERROR, format!("stuck: {}\n", stuck.join(", "))).into_response()
}

async fn readyz(State(vitals): State<ServedState>, uri: Uri) -> Response {
    let report = vitals.readiness.report();
    let code = if report.ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let verbose = uri
        .query()
        .is_some_and(|query| query.split('&').any(|part| part == "verbose" || part.starts_with("verbose=")));
    if verbose { (code, report.to_string()).into_response() } else { (code, axum::Json(report)).into_response() }
}

/// Witnesses read it over the internet, so it has no details.
async fn heartbeat(State(vitals): State<ServedState>) -> StatusCode {
    if vitals.heartbeat.report().ready && vitals.liveness.stuck().is_empty() {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    }
}

async fn metrics(State(vitals): State<ServedState>) -> Response {
    match vitals.metrics.encode() {
        Ok(text) => ([(header::CONTENT_TYPE, HeaderValue::from_static(OPENMETRICS))], text).into_response(),
        Err(error) => {
            (StatusCode::INTERNAL_SERVER_ERROR, format!("failed to write the metrics: {error}\n")).into_response()
        }
    }
}

#[cfg(test)]
mod tests;
