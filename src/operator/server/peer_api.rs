//! The peer observation of one target, for the other replicas of the installation. A caller must know the uids of a policy
//! and of a pod, and learns only whether that pod answers this replica.

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use axum::{
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use mainstay_core::signal::PeerObservation;

use super::ServedState;

/// Its path, which other versions use too.
pub(super) const PATH: &str = "/vantage/{policy}/{pod}";

type Look = dyn Fn(&str, &str) -> PeerObservation + Send + Sync;

/// Answers requests once [`PeerApi::opens`] was called. Cheap to clone; all clones share their state.
#[derive(Clone, Default)]
pub struct PeerApi(Arc<OnceLock<Box<Look>>>);

impl PeerApi {
    /// Sets the function that observes a pod (uid) under a policy (uid). It must be quick; only the first one counts.
    pub fn opens(&self, look: impl Fn(&str, &str) -> PeerObservation + Send + Sync + 'static) {
        drop(self.0.set(Box::new(look)));
    }
}

impl fmt::Debug for PeerApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeerApi").finish_non_exhaustive()
    }
}

pub(super) async fn report(
    State(vitals): State<ServedState>,
    Path((policy, pod)): Path<(String, String)>,
) -> Response {
    match vitals.peer_api.0.get() {
        Some(look) => axum::Json(look(&policy, &pod)).into_response(),
        None => (StatusCode::SERVICE_UNAVAILABLE, "starting\n").into_response(),
    }
}
