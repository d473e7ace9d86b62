//! The latest values of the targets of a policy, or of one of them, for `mainstay dashboard`. As for the other replicas, a
//! caller must know the uid of the policy, and so may read it.

use std::sync::{Arc, OnceLock};

use axum::{
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use futures::future::BoxFuture;
use serde_json::Value;

use super::ServedState;

pub(super) const OF_POLICY: &str = "/details/{policy}";
pub(super) const OF_TARGET: &str = "/details/{policy}/{pod}";

type Look = dyn Fn(String, Option<String>) -> BoxFuture<'static, Option<Value>> + Send + Sync;

/// Answers requests once [`DetailsApi::opens`] was called. Cheap to clone; all clones share their state.
#[derive(Clone, Default)]
pub struct DetailsApi(Arc<OnceLock<Box<Look>>>);

impl DetailsApi {
    /// Sets the function that describes a policy (uid), or a pod (uid) under it. Only the first one counts.
    pub fn opens(
        &self,
        look: impl Fn(String, Option<String>) -> BoxFuture<'static, Option<Value>> + Send + Sync + 'static,
    ) {
        drop(self.0.set(Box::new(look)));
    }
}

#[derive(serde::Deserialize)]
pub(super) struct Subject {
    policy: String,
    pod: Option<String>,
}

pub(super) async fn report(
    State(served): State<ServedState>,
    Path(Subject { policy, pod }): Path<Subject>,
) -> Response {
    let Some(look) = served.details_api.0.get() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "starting\n").into_response();
    };
    match look(policy, pod).await {
        Some(details) => axum::Json(details).into_response(),
        None => (StatusCode::NOT_FOUND, "no such target\n").into_response(),
    }
}
