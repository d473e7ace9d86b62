//! What the other replicas of the installation ask: whether this one sends the alerts, and its observation of one target. For
//! that, a caller must know the uids of a policy and of a pod, and learns only whether that pod answers this replica.

use std::sync::{Arc, OnceLock};

use axum::{
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use mainstay_core::signal::PeerObservation;
use parking_lot::Mutex;

use super::ServedState;

/// Its path, which other versions use too.
pub(super) const PATH: &str = "/vantage/{policy}/{pod}";
pub const ALERTING_PATH: &str = "/alerting";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Duty {
    Leader,
    /// It sends the alerts while no replica leads.
    Deputy,
    #[default]
    Follower,
}

type Look = dyn Fn(&str, &str) -> PeerObservation + Send + Sync;

/// Answers requests once [`PeerApi::opens`] was called. Cheap to clone; all clones share their state.
#[derive(Clone, Default)]
pub struct PeerApi {
    look: Arc<OnceLock<Box<Look>>>,
    duty: Arc<Mutex<Duty>>,
}

impl PeerApi {
    /// Sets the function that observes a pod (uid) under a policy (uid). It must be quick; only the first one counts.
    pub fn opens(&self, look: impl Fn(&str, &str) -> PeerObservation + Send + Sync + 'static) {
        drop(self.look.set(Box::new(look)));
    }

    pub fn set_duty(&self, duty: Duty) {
        *self.duty.lock() = duty;
    }
}

pub(super) async fn report(
    State(vitals): State<ServedState>,
    Path((policy, pod)): Path<(String, String)>,
) -> Response {
    match vitals.peer_api.look.get() {
        Some(look) => axum::Json(look(&policy, &pod)).into_response(),
        None => (StatusCode::SERVICE_UNAVAILABLE, "starting\n").into_response(),
    }
}

pub(super) async fn report_duty(State(vitals): State<ServedState>) -> axum::Json<Duty> {
    axum::Json(*vitals.peer_api.duty.lock())
}
