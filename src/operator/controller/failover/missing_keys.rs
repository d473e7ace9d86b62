//! Whether the active signer's validator client lacks some of its keys. The others sign, so only that signer knows.

use super::{observe::Observation, signer_metrics::LastAsked};
use crate::controller::context::Context;

/// The time between two requests (milliseconds).
const EVERY: u64 = 15_000;

/// What the signer of one signing term has reported.
#[derive(Clone, Debug, Default)]
pub struct MissingKeys {
    asked: LastAsked,
    last_answer: bool,
    /// The name of its pod, while keys are missing there.
    pub pod: Option<String>,
}

impl MissingKeys {
    /// Asks the active signer, if it is time. No answer changes nothing.
    pub async fn ask(&mut self, ctx: &Context, seen: &Observation) {
        if let Some((pod, metrics)) = self.asked.read(ctx, seen, EVERY).await
            && let Some(answer) = metrics.needs_a_person()
        {
            self.note(pod, answer);
        }
    }

    /// An answer counts when it is repeated: a key is not reported during each further attempt to import it.
    fn note(&mut self, pod: &str, answer: bool) {
        if std::mem::replace(&mut self.last_answer, answer) == answer {
            self.pod = answer.then(|| pod.to_owned());
        }
    }
}
