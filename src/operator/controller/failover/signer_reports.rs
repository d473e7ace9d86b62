//! Troubles that only the active remote signer knows of, because its votes go on.

use super::{observe::Observation, signer_metrics::LastAsked};
use crate::controller::context::Context;

/// The time between two requests (milliseconds). A signer that does not answer delays the reconcile.
const EVERY: u64 = 60_000;

/// What the signer of one signing term has reported, each with the name of its pod.
#[derive(Clone, Debug, Default)]
pub struct SignerReports {
    asked: LastAsked,
    /// It has refused requests that it does not know. The next one may be days away, so this lasts as long as its process.
    pub unknown_request: Option<String>,
    /// It could not read the record, twice in a row.
    pub cut_off: Option<String>,
    lacked_the_record: bool,
}

impl SignerReports {
    /// Asks the active signer, if it is time. No answer changes nothing.
    pub async fn ask(&mut self, ctx: &Context, seen: &Observation) {
        if let Some((pod, metrics)) = self.asked.read(ctx, seen, EVERY).await
            && let Some(count) = metrics.count_unknown_requests()
        {
            self.unknown_request = (count > 0).then(|| pod.to_owned());
            let lacks_the_record = metrics.lacks_the_record() == Some(true);
            self.cut_off = (self.lacked_the_record && lacks_the_record).then(|| pod.to_owned());
            self.lacked_the_record = lacks_the_record;
        }
    }
}
