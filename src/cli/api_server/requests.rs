//! Repeats a request while the API server is busy, until its deadline.

use std::{
    future::poll_fn,
    pin::Pin,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use http::{Method, Request, Response, StatusCode, header::RETRY_AFTER};
use http_body::Body as _;
use kube::client::{Body, DynBody};
use mainstay_operator::cluster::clients::DEADLINE;
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, timeout_at},
};
use tower::{BoxError, Service, ServiceExt as _, util::BoxService};

use super::announced;

/// The first pause between two attempts; each is twice as long as the one before, up to `LONGEST`.
const FIRST: Duration = Duration::from_millis(250);
const LONGEST: Duration = Duration::from_secs(2);

pub(super) type Stack = BoxService<Request<Body>, Response<Box<DynBody>>, BoxError>;

#[derive(Debug, thiserror::Error)]
#[error("no answer from {url} within {} s", .limit.as_secs())]
struct Silent {
    url: String,
    limit: Duration,
}

/// No connection, or one that broke.
#[derive(Debug, thiserror::Error)]
#[error("{url}")]
struct Unreachable {
    url: String,
    source: BoxError,
}

/// The requests of one command.
pub(super) struct Requests {
    service: Mutex<Stack>,
    url: String,
    /// Deadline of all of them together.
    end: Option<Instant>,
    /// Whether a message about a wait has been printed; it is printed once.
    announced: AtomicBool,
}

impl Requests {
    pub(super) fn new(service: Stack, url: String, total: Option<Duration>) -> Self {
        let end = total.map(|total| Instant::now() + total);
        Self { service: Mutex::new(service), url, end, announced: AtomicBool::new(false) }
    }

    pub(super) fn into_service(
        self,
    ) -> impl Service<
        Request<Body>,
        Response = Response<Body>,
        Error = BoxError,
        Future = impl Future<Output = Result<Response<Body>, BoxError>> + Send + 'static,
    > + Send
    + 'static {
        let this = Arc::new(self);
        tower::service_fn(move |request| {
            let this = Arc::clone(&this);
            async move { this.send(request).await }
        })
    }

    async fn send(&self, request: Request<Body>) -> Result<Response<Body>, BoxError> {
        let end = Instant::now() + DEADLINE;
        let end = self.end.map_or(end, |all| all.min(end));
        let answer = async {
            let answer = timeout_at(end, self.attempts(request, end)).await;
            answer.unwrap_or_else(|_| Err(Silent { url: self.url.clone(), limit: DEADLINE }.into()))
        };
        let what = format!("the API server {}, {} s at most", self.url, DEADLINE.as_secs());
        announced(&what, &self.announced, answer).await
    }

    /// Adds the URL to a network error. kube's own errors, such as those of credentials, stay as they are: its client
    /// matches on their type.
    fn located(&self, source: BoxError) -> BoxError {
        if source.is::<kube::Error>() { source } else { Unreachable { url: self.url.clone(), source }.into() }
    }

    /// Repeats the request while the API server is busy and time is left for another attempt.
    async fn attempts(&self, request: Request<Body>, end: Instant) -> Result<Response<Body>, BoxError> {
        let (head, body) = request.into_parts();
        let body = body.collect_bytes().await?;
        let mut pause = FIRST;
        loop {
            let request = Request::from_parts(head.clone(), Body::from(body.clone()));
            // Only the start is exclusive, so that requests run side by side.
            let answer = self.service.lock().await.ready().await?.call(request);
            let answer = answer.await.map_err(|error| self.located(error))?;
            let answer = whole(answer).await.map_err(|error| self.located(error))?;
            let asked = answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
            let asked = asked.map(Duration::from_secs);
            let wait = asked.unwrap_or_default().max(pause);
            if !is_repeated(&head.method, answer.status(), asked.is_some()) || Instant::now() + wait >= end {
                return Ok(answer);
            }
            sleep(wait).await;
            pause = LONGEST.min(pause * 2);
        }
    }
}

/// Whether a request is repeated. A server that sends Retry-After has not processed it; kubectl repeats the same ones
/// (`checkWait` of client-go 0.36.3). Another 503 or 504 may come from a proxy although the API server has processed the
/// request, and an object must not be created twice.
fn is_repeated(method: &Method, status: StatusCode, asked_to_wait: bool) -> bool {
    match status {
        StatusCode::TOO_MANY_REQUESTS => true,
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => asked_to_wait || method != Method::POST,
        status => asked_to_wait && status.is_server_error(),
    }
}

/// Reads the whole body within the deadline: a server may also stop sending in the middle of it.
async fn whole(answer: Response<Box<DynBody>>) -> Result<Response<Body>, BoxError> {
    let (head, mut body) = answer.into_parts();
    let mut bytes = Vec::new();
    while let Some(frame) = poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await {
        if let Ok(data) = frame?.into_data() {
            bytes.extend_from_slice(&data);
        }
    }
    Ok(Response::from_parts(head, Body::from(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Requests to a server that always answers with this status, or never.
    fn requests(status: Option<StatusCode>, total: Option<Duration>) -> Requests {
        let answer = move |_: Request<Body>| async move {
            let Some(status) = status else { return std::future::pending().await };
            let body = http_body_util::BodyExt::map_err(Body::empty(), BoxError::from);
            Ok(Response::builder().status(status).body(Box::new(body) as Box<DynBody>)?)
        };
        Requests::new(tower::service_fn(answer).boxed(), "http://cluster.test".into(), total)
    }

    #[tokio::test(start_paused = true)]
    async fn all_requests_to_a_silent_server_end_at_one_deadline() {
        let (began, requests) = (Instant::now(), requests(None, Some(DEADLINE)));
        for _ in 0..2 {
            let error = requests.send(Request::new(Body::empty())).await.unwrap_err();
            assert_eq!(error.to_string(), "no answer from http://cluster.test within 10 s");
        }
        assert_eq!(began.elapsed().as_secs(), 10);
    }

    #[tokio::test(start_paused = true)]
    async fn request_to_a_busy_server_is_repeated_until_its_deadline() {
        let (began, requests) = (Instant::now(), requests(Some(StatusCode::SERVICE_UNAVAILABLE), None));
        let answer = requests.send(Request::new(Body::empty())).await.unwrap();
        assert_eq!(answer.status(), StatusCode::SERVICE_UNAVAILABLE);
        let waited = began.elapsed();
        assert!(waited + LONGEST >= DEADLINE && waited < DEADLINE, "{waited:?}");
    }
}
