//! Repeats a request that the API server has refused because it is overloaded. It was not applied, and without the repetition one
//! such answer would discard all other reads of a check.

use std::time::Duration;

use http::{Request, Response, StatusCode, header::RETRY_AFTER};
use kube::{Client, client::Body};

/// Together they fit into the deadline of a call. After a longer wait, the caller has to decide again.
const REPETITIONS: usize = 4;
const LONGEST_WAIT: Duration = Duration::from_secs(2);

pub fn repeat_throttled(client: Client) -> Client {
    let namespace = client.default_namespace().to_owned();
    Client::new(tower::service_fn(move |request| send(client.clone(), request)), namespace)
}

async fn send(client: Client, request: Request<Body>) -> Result<Response<Body>, kube::Error> {
    // A disruption budget refuses an eviction with the same code.
    let repetitions = if request.uri().path().ends_with("/eviction") { 0 } else { REPETITIONS };
    let (head, body) = request.into_parts();
    for _ in 0..repetitions {
        let Some(copy) = body.try_clone() else { break };
        let answer = client.send(Request::from_parts(head.clone(), copy)).await?;
        match find_short_wait(&answer) {
            Some(wait) => tokio::time::sleep(wait).await,
            None => return Ok(answer),
        }
    }
    client.send(Request::from_parts(head, body)).await
}

fn find_short_wait(answer: &Response<Body>) -> Option<Duration> {
    let wait = Duration::from_secs(answer.headers().get(RETRY_AFTER)?.to_str().ok()?.parse().ok()?);
    (answer.status() == StatusCode::TOO_MANY_REQUESTS && wait <= LONGEST_WAIT).then_some(wait)
}
