//! Carries the questions of the telemetry to the port of a pod, over whatever reaches it.

use std::{io, sync::Arc, time::Duration};

use axum::body::Body;
use bytes::Bytes;
use futures::{
    StreamExt,
    channel::{mpsc, oneshot},
    future::{BoxFuture, join},
};
use mainstay_core::client::Software;
use mainstay_net::{Client, Servers, Transport, address::Reach};
use mainstay_telemetry::{Endpoint, identify::Identity};
use serde_json::Value;

use super::Pod;

/// Reaches the ports of pods.
pub trait Ports {
    fn ask(&self, pod: &Pod, port: u16, question: Question) -> impl Future<Output = Result<Reply, Silence>>;
}

/// A GET, or with a body a POST.
#[derive(Clone, Debug)]
pub struct Question {
    pub path: String,
    pub body: Option<Value>,
}

#[derive(Clone, Debug)]
pub struct Reply {
    pub status: u16,
    pub body: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Silence {
    Refused,
    /// No answer in time, or none in HTTP.
    NoAnswer,
    /// The port was not reached, which says nothing about it.
    NotAsked,
}

/// The answer to a GET; null if there is none, or none in JSON.
pub(crate) async fn get_json(ports: &impl Ports, pod: &Pod, port: u16, path: &str) -> Value {
    let reply = ports.ask(pod, port, Question { path: path.into(), body: None }).await.ok();
    reply.and_then(|reply| serde_json::from_str(&reply.body).ok()).unwrap_or_default()
}

pub(crate) struct Session<'a, P> {
    pub ports: &'a P,
    pub pod: &'a Pod,
    pub port: u16,
    /// That of the API or of the metrics; empty for the usual one.
    pub path: &'a str,
    /// For software of no family.
    pub client: Option<&'a mainstay_core::client::Client>,
}

type Exchange = (Question, oneshot::Sender<Reply>);

/// Stands for the port towards the HTTP client.
struct Relay(mpsc::UnboundedSender<Exchange>);

impl Servers for Relay {
    fn answer(&self, request: http::Request<Bytes>) -> BoxFuture<'static, io::Result<http::Response<Body>>> {
        let path = request.uri().path_and_query().map_or_else(|| "/".into(), ToString::to_string);
        let (sender, reply) = oneshot::channel();
        // Without a receiver, the reply is cancelled.
        drop(
            self.0.unbounded_send((Question { path, body: serde_json::from_slice(request.body()).ok() }, sender)),
        );
        Box::pin(async {
            let Reply { status, body } = reply.await.map_err(|_| io::ErrorKind::TimedOut)?;
            http::Response::builder().status(status).body(body.into()).map_err(io::Error::other)
        })
    }
}

impl<P: Ports> Session<'_, P> {
    /// Tries these APIs in turn; without any, reads the page of metrics.
    pub async fn identify(&self, apis: &[Software]) -> Result<Identity, Silence> {
        let ((relay, mut exchanges), mut silence) = (mpsc::unbounded(), Silence::NoAnswer);
        let client = Client::over(Transport::InMemory(Arc::new(Relay(relay))), Reach::Anywhere, &[], &[])
            .map_err(|_| Silence::NotAsked)?;
        let path = if apis.is_empty() && self.path.is_empty() { "/metrics" } else { self.path };
        // Each request has its timeout in `Ports`.
        let asking = Box::pin(async move {
            let at = |path: &str| Endpoint::new(client, Ok(format!("http://pod{path}")), Duration::from_secs(600));
            match self.client.filter(|_| !apis.is_empty()) {
                Some(described) => {
                    at("")
                        .identify_client(&*mainstay_core::policy::ClientPlan::validate(described, None).ok()?)
                        .await
                }
                None => at(path).identify(apis).await,
            }
        });
        let relaying = async {
            while let Some((question, sender)) = exchanges.next().await {
                match self.ports.ask(self.pod, self.port, question).await {
                    Ok(reply) => drop(sender.send(reply)),
                    Err(why) => silence = why,
                }
            }
        };
        let (identity, ()) = join(asking, relaying).await;
        identity.ok_or(silence)
    }
}
