//! The signer's HTTP endpoints: `/livez`, `/status` and `/metrics`.

use std::sync::Arc;

use axum::{Router, extract::State, http::StatusCode, response::IntoResponse, routing::get};
use prometheus_client::{encoding::text::encode, registry::Registry};

use super::counts::Counts;

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The routes. `/livez` only checks that the process answers: a restart would not repair an unreachable API server or node,
/// and costs the unused reserved heights.
pub fn router(counts: &Counts) -> Router {
    let shown = counts.clone();
    Router::new()
        .route("/livez", get(async || "ok\n"))
        .route("/status", get(async move || describe(&shown) + "\n"))
        .route("/metrics", get(metrics))
        .with_state(Arc::new(counts.registry()))
}

fn describe(counts: &Counts) -> String {
    let term = counts.epoch.get();
    counts.waits_for().unwrap_or_else(|| match (counts.locked_out.get(), counts.holding.get()) {
        (0, 0) => format!("not signing in signing term {term}"),
        (0, _) => format!("active signer of signing term {term}"),
        _ => "action required: see this signer's log".into(),
    })
}

async fn metrics(State(registry): State<Arc<Registry>>) -> impl IntoResponse {
    let mut text = String::new();
    match encode(&mut text, &registry) {
        Ok(()) => (StatusCode::OK, [("content-type", OPENMETRICS)], text).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
