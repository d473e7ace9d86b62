//! Keeps the wait that an overloaded API server asks for.
//!
//! The filter for priority and fairness names it in the header `Retry-After` only, and answers with plain text (Kubernetes
//! 1.36, `priority-and-fairness.go`). kube makes a Status without details of such an answer, so the wait would be lost.

use bytes::Bytes;
use http::{
    Response, StatusCode,
    header::{CONTENT_LENGTH, CONTENT_TYPE, RETRY_AFTER},
};
use http_body_util::{Either, Full};
use serde_json::json;

/// Replaces such an answer by the Status that other parts of the API server send.
pub(super) fn explained<B>(response: Response<B>) -> Response<Either<B, Full<Bytes>>> {
    let text = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
    let is_status = text(CONTENT_TYPE).is_some_and(|kind| kind.starts_with("application/"));
    let seconds = text(RETRY_AFTER).and_then(|seconds| seconds.trim().parse::<u32>().ok());
    let Some(seconds) = seconds.filter(|_| response.status() == StatusCode::TOO_MANY_REQUESTS && !is_status)
    else {
        return response.map(Either::Left);
    };
    let status = json!({
        "apiVersion": "v1", "kind": "Status", "metadata": {}, "status": "Failure", "code": 429,
        "reason": "TooManyRequests", "message": "too many requests", "details": {"retryAfterSeconds": seconds},
    });
    let (mut parts, _) = response.into_parts();
    parts.headers.remove(CONTENT_LENGTH);
    Response::from_parts(parts, Either::Right(Full::from(status.to_string())))
}
