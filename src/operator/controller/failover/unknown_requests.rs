//! Whether the active remote signer has refused requests that it does not know. Its votes go on, so only that signer knows.

use super::{observe::Observation, signer_metrics::LastAsked};
use crate::controller::context::Context;

/// The time between two requests (milliseconds). A signer that does not answer delays the reconcile.
const EVERY: u64 = 60_000;

/// What the signer of one signing term has reported.
#[derive(Clone, Debug, Default)]
pub struct UnknownRequests {
    asked: LastAsked,
    /// The name of its pod, if it has refused any. The next one may be days away, so this lasts as long as its process.
    pub pod: Option<String>,
}

impl UnknownRequests {
    /// Asks the active signer, if it is time. No answer changes nothing.
    pub async fn ask(&mut self, ctx: &Context, seen: &Observation) {
        if let Some((pod, metrics)) = self.asked.read(ctx, seen, EVERY).await
            && let Some(count) = metrics.count_unknown_requests()
        {
            self.pod = (count > 0).then(|| pod.to_owned());
        }
    }
}
