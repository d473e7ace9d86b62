//! Classifies the answers of the API server, in one place for all verbs.

use std::fmt;

use kube::core::Status;
use mainstay_core::signal::text::{first_chars, line};

use crate::cluster::clients::CallError;

/// The longest text that is kept of an answer (characters).
const LONGEST: usize = 512;
/// The wait if the API server does not state one (milliseconds).
const RETRY_AFTER: u64 = 1_000;

/// The kind of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Read,
    /// A change or creation of an object.
    Write,
    /// The deletion of an object.
    Delete,
    /// The eviction of a pod, subject to its disruption budget.
    Evict,
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Done,
    /// The object does not exist.
    Gone,
    /// A precondition failed: the object has changed since the decision.
    Moved(String),
    /// Blocked by a disruption budget. Not an error, and never a reason to delete the pod instead.
    Blocked(String),
    /// Several disruption budgets select the pod: no eviction succeeds until that is corrected.
    Misconfigured(String),
    /// Not applied, because the API server is overloaded or our credentials are being renewed.
    Throttled {
        /// The wait that it asks for (milliseconds).
        retry_after_ms: u64,
    },
    /// Not applied, and a retry would not change that.
    Refused(String),
    /// The request may have been applied: read the object before anything else.
    Unknown(String),
}

/// A request that failed, or may have failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to {doing}: {outcome}")]
pub struct Failed {
    /// What was tried, as in "failed to …".
    pub doing: &'static str,
    /// The result of the request.
    pub outcome: Outcome,
}

impl Failed {
    pub fn of(doing: &'static str, verb: Verb, error: &CallError) -> Self {
        Self { doing, outcome: Outcome::of(verb, error) }
    }

    /// The outcome of a change whose read before it has failed: nothing was written, whatever the answer was.
    pub fn before_write(self) -> Outcome {
        match self.outcome {
            Outcome::Unknown(why) => Outcome::Moved(why),
            outcome => outcome,
        }
    }
}

impl Outcome {
    /// Classifies an error.
    pub fn of(verb: Verb, error: &CallError) -> Self {
        match error {
            CallError::Kube(kube::Error::Api(status)) => Self::of_status(verb, status),
            // The request is invalid and was never sent.
            CallError::Kube(kube::Error::BuildRequest(why)) => Self::Refused(bounded(&why.to_string())),
            CallError::Kube(_) | CallError::Deadline(_) => Self::Unknown(bounded(&error.to_string())),
        }
    }

    /// Classifies a failure Status. The HTTP code is not enough: an eviction can be answered `201 Created` with a failure in
    /// the body.
    pub fn of_status(verb: Verb, status: &Status) -> Self {
        let why = || bounded(&status.message);
        match (status.code, verb) {
            // Only the API server knows that an object is gone; a 404 of a proxy in between means nothing.
            (404, _) if status.reason == "NotFound" => Self::Gone,
            (409, _) => Self::Moved(why()),
            (429, _) => match budget(status) {
                Some(cause) => Self::Blocked(bounded(&cause)),
                None => Self::Throttled { retry_after_ms: retry_after(status) },
            },
            (401, _) => Self::Throttled { retry_after_ms: retry_after(status) },
            // The only 500 with a known meaning. Any other may follow a write that was applied.
            (500, Verb::Evict) if status.message.contains("more than one PodDisruptionBudget") => {
                Self::Misconfigured(why())
            }
            // Possibly a proxy's answer: the request may have reached the API server.
            (404 | 408, _) => Self::Unknown(format!("{}: {}", status.code, why())),
            (400..=499, _) => Self::Refused(why()),
            (code, _) => Self::Unknown(format!("{code}: {}", why())),
        }
    }

    /// A static label for metrics.
    pub const fn label(&self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Gone => "gone",
            Self::Moved(_) => "moved",
            Self::Blocked(_) => "blocked",
            Self::Misconfigured(_) => "misconfigured",
            Self::Throttled { .. } => "throttled",
            Self::Refused(_) => "refused",
            Self::Unknown(_) => "unknown",
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => write!(f, "done"),
            Self::Gone => write!(f, "it does not exist"),
            Self::Moved(why) => write!(f, "it has changed meanwhile: {why}"),
            Self::Blocked(why) => write!(f, "blocked by a disruption budget: {why}"),
            Self::Misconfigured(why) | Self::Refused(why) => write!(f, "refused: {why}"),
            Self::Throttled { retry_after_ms } => write!(f, "the API server asks to wait {retry_after_ms} ms"),
            Self::Unknown(why) => write!(f, "outcome unknown: the request may have been applied: {why}"),
        }
    }
}

/// The explanation of the disruption budget that refused.
fn budget(status: &Status) -> Option<String> {
    let causes = &status.details.as_ref()?.causes;
    let cause = causes.iter().find(|cause| cause.reason == "DisruptionBudget")?;
    Some(if cause.message.is_empty() { status.message.clone() } else { cause.message.clone() })
}

fn retry_after(status: &Status) -> u64 {
    let seconds = status.details.as_ref().map_or(0, |details| u64::from(details.retry_after_seconds));
    if seconds == 0 { RETRY_AFTER } else { seconds * 1_000 }
}

pub(super) fn bounded(text: &str) -> String {
    first_chars(&line(text), LONGEST).to_owned()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    fn status(code: u16, reason: &str, details: &serde_json::Value) -> Status {
        let message = format!("message of {code}");
        serde_json::from_value(json!({
            "status": "Failure", "code": code, "reason": reason, "message": message, "details": details,
        }))
        .unwrap()
    }

    // 429 with Retry-After, 429 of a disruption budget, and 500 for a pod with two budgets.
    #[test]
    fn each_status_has_one_outcome() {
        let budget = json!({"causes": [{"reason": "DisruptionBudget", "message": "needs 2 healthy pods"}]});
        let other = json!({"causes": [{"reason": "Other"}], "retryAfterSeconds": 7});
        let none = json!({});
        let table = [
            (Verb::Evict, 404, "NotFound", &none, "gone"),
            (Verb::Write, 404, "NotFound", &none, "gone"),
            (Verb::Evict, 404, "Failed to parse error data", &none, "unknown"),
            (Verb::Evict, 409, "Conflict", &none, "moved"),
            (Verb::Delete, 409, "Conflict", &none, "moved"),
            (Verb::Write, 409, "AlreadyExists", &none, "moved"),
            (Verb::Evict, 429, "TooManyRequests", &budget, "blocked"),
            (Verb::Evict, 429, "TooManyRequests", &other, "throttled"),
            (Verb::Delete, 429, "TooManyRequests", &none, "throttled"),
            (Verb::Evict, 401, "Unauthorized", &none, "throttled"),
            (Verb::Evict, 400, "BadRequest", &none, "refused"),
            (Verb::Evict, 403, "Forbidden", &none, "refused"),
            (Verb::Write, 422, "Invalid", &none, "refused"),
            (Verb::Write, 408, "", &none, "unknown"),
            (Verb::Evict, 500, "InternalError", &none, "unknown"),
            (Verb::Delete, 500, "InternalError", &none, "unknown"),
            (Verb::Evict, 502, "", &none, "unknown"),
            (Verb::Evict, 503, "ServiceUnavailable", &none, "unknown"),
            (Verb::Write, 504, "Timeout", &none, "unknown"),
            (Verb::Write, 0, "", &none, "unknown"),
        ];
        for (verb, code, reason, details, label) in table {
            let outcome = Outcome::of_status(verb, &status(code, reason, details));
            assert_eq!(outcome.label(), label, "{verb:?} {code} {reason}: {outcome:?}");
        }
    }

    #[test]
    fn outcome_keeps_the_message_of_the_answer() {
        let budget = json!({"causes": [{"reason": "DisruptionBudget", "message": "needs 2 healthy pods"}]});
        let evict =
            |code, details: serde_json::Value| Outcome::of_status(Verb::Evict, &status(code, "", &details));
        assert_eq!(evict(429, budget), Outcome::Blocked("needs 2 healthy pods".into()));
        let silent = json!({"causes": [{"reason": "DisruptionBudget"}]});
        assert_eq!(evict(429, silent), Outcome::Blocked("message of 429".into()));
        assert_eq!(evict(429, json!({"retryAfterSeconds": 7})), Outcome::Throttled { retry_after_ms: 7_000 });
        assert_eq!(evict(429, json!({})), Outcome::Throttled { retry_after_ms: 1_000 });
        assert_eq!(evict(403, json!({})), Outcome::Refused("message of 403".into()));
    }

    #[test]
    fn two_disruption_budgets_are_a_misconfiguration() {
        let mut answer = status(500, "InternalError", &json!({}));
        answer.message =
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does not \
                          support."
                .into();
        assert_eq!(Outcome::of_status(Verb::Evict, &answer).label(), "misconfigured");
        assert_eq!(Outcome::of_status(Verb::Delete, &answer).label(), "unknown");
    }

    #[test]
    fn missing_or_invalid_answer_is_an_unknown_outcome() {
        let nonsense = serde_json::from_str::<u8>("{").unwrap_err();
        for error in [
            CallError::Deadline(Duration::from_secs(10)),
            CallError::Kube(kube::Error::SerdeError(nonsense)),
            CallError::Kube(kube::Error::Service("connection reset".into())),
        ] {
            assert_eq!(Outcome::of(Verb::Evict, &error).label(), "unknown");
        }
    }

    #[test]
    fn long_message_is_truncated() {
        let mut answer = status(403, "Forbidden", &json!({}));
        answer.message = "ä".repeat(10_000);
        assert_eq!(Outcome::of_status(Verb::Write, &answer), Outcome::Refused("ä".repeat(LONGEST)));
    }
}
