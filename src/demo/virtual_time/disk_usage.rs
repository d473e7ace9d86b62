//! A Prometheus that knows only how full the claims are.

use std::{collections::BTreeMap, sync::Arc};

use axum::{Json, Router, http::Uri};
use mainstay_net::Environment;
use parking_lot::Mutex;
use serde_json::json;

pub(super) const HOST: &str = "prometheus.test";

/// The used share of each claim, by namespace and name.
type Shares = BTreeMap<(String, String), f64>;

#[derive(Clone, Default)]
pub struct DiskUsage(Arc<Mutex<Shares>>);

impl DiskUsage {
    pub fn set(&self, namespace: &str, claim: &str, share: f64) {
        self.0.lock().insert((namespace.to_owned(), claim.to_owned()), share);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    pub(super) fn routes(self, environment: Environment) -> Router {
        Router::new().fallback(move |uri: Uri| {
            let now = environment.timestamp().as_second();
            let asks_for_times = uri.query().is_some_and(|query| query.starts_with("query=timestamp"));
            let series = |((namespace, claim), share): (&(String, String), &f64)| {
                let value = if asks_for_times { now.to_string() } else { share.to_string() };
                json!({"metric": {"namespace": namespace, "persistentvolumeclaim": claim}, "value": [now, value]})
            };
            let result: Vec<_> = self.0.lock().iter().map(series).collect();
            std::future::ready(Json(
                json!({"status": "success", "data": {"resultType": "vector", "result": result}}),
            ))
        })
    }
}
