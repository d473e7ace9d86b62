//! The network in memory: which host answers a request, and what happens to it on the way.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, OnceLock},
    time::Duration,
};

use axum::{
    Router,
    body::{Body, Bytes},
};
use futures::future::BoxFuture;
use http::{Method, Request, Response, StatusCode, Uri};
use mainstay_apiserver::{ApiServer, Faults};
use mainstay_net::{Environment, Servers};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use crate::Machines;

pub(crate) const API_HOST: &str = "kubernetes.test";
const SINK_HOST: &str = "sink.test";
/// A request to the API server is under way for up to this long (milliseconds), so that seeds differ in the order of events.
const API_LATENCY: u64 = 4;

pub(super) fn kubeconfig() -> kube::Config {
    kube::Config::new(Uri::from_static("http://kubernetes.test"))
}

/// A request that the webhook has received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// Since the cluster was created.
    pub at: Duration,
    pub body: Value,
}

/// A request that has reached the API server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiRequest {
    /// Since the cluster was created.
    pub at: Duration,
    pub method: Method,
    pub uri: Uri,
    pub body: Bytes,
    /// Of the answer, if there was one.
    pub status: Option<StatusCode>,
}

/// What happens to a request of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interference {
    /// It arrives after this time, even if its sender has given up by then.
    Delay(Duration),
    /// It gets no answer.
    Drop,
    /// Its connection is refused.
    Refuse,
    /// It arrives with this part of its path replaced.
    Redirect { from: &'static str, to: &'static str },
    /// The replica is killed, and the request never arrives.
    KillBefore,
    /// The request is processed, and the replica is killed before it gets the answer.
    KillAfter,
}

pub(super) struct Hosts {
    pub environment: Environment,
    api: ApiServer,
    began: Instant,
    /// Set later, because the signers on them are clients of the API server.
    pub machines: OnceLock<Machines>,
    pub others: Mutex<BTreeMap<String, Router>>,
    pub notices: Mutex<Vec<Notice>>,
}

impl Hosts {
    pub fn new(api: ApiServer, environment: Environment) -> Self {
        let (machines, others, notices) = (OnceLock::new(), Mutex::default(), Mutex::default());
        Self { environment, api, began: Instant::now(), machines, others, notices }
    }

    pub fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// The answer of any host but the API server.
    async fn answer(&self, request: Request<Bytes>) -> io::Result<Response<Body>> {
        let host = request.uri().host().unwrap_or_default();
        let routes = self.others.lock().get(host).cloned();
        if let Some(routes) = routes {
            let Ok(answer) = routes.oneshot(request.map(Body::from)).await;
            return Ok(answer);
        }
        if host == SINK_HOST {
            let body = serde_json::from_slice(request.body())?;
            self.notices.lock().push(Notice { at: self.elapsed(), body });
            return Ok(Response::default());
        }
        let refused = || io::Error::from(io::ErrorKind::ConnectionRefused);
        let machines = self.machines.get().ok_or_else(refused)?;
        machines.answer_at(host, request.uri().clone(), request.body().clone()).await.ok_or_else(refused)
    }
}

type Interceptor = Box<dyn FnMut(&Request<Bytes>) -> Option<Interference> + Send>;

/// The connection of one process to all hosts.
#[derive(Clone)]
pub(super) struct Link(pub Arc<LinkState>);

pub(super) struct LinkState {
    hosts: Arc<Hosts>,
    pub faults: Faults,
    /// Once it is cancelled, nothing more is sent.
    pub killed: CancellationToken,
    pub interceptor: Mutex<Option<Interceptor>>,
    /// `None` if they are not recorded.
    pub api_requests: Mutex<Option<Vec<ApiRequest>>>,
}

impl Link {
    pub fn new(hosts: &Arc<Hosts>) -> Self {
        Self(Arc::new(LinkState {
            hosts: Arc::clone(hosts),
            faults: Faults::default(),
            killed: CancellationToken::new(),
            interceptor: Mutex::default(),
            api_requests: Mutex::new(Some(Vec::new())),
        }))
    }

    async fn send(self, mut request: Request<Bytes>) -> io::Result<Response<Body>> {
        if self.0.killed.is_cancelled() {
            return std::future::pending().await;
        }
        let interference = self.0.interceptor.lock().as_mut().and_then(|intercept| intercept(&request));
        match interference {
            None => return self.deliver(request).await,
            Some(Interference::Refuse) => return Err(io::ErrorKind::ConnectionRefused.into()),
            Some(Interference::Delay(by)) => {
                let late = async move {
                    sleep(by).await;
                    self.deliver(request).await
                };
                return tokio::spawn(late).await?;
            }
            Some(Interference::Redirect { from, to }) => {
                let uri = request.uri().to_string().replacen(from, to, 1);
                *request.uri_mut() = uri.parse().map_err(io::Error::other)?;
                return self.deliver(request).await;
            }
            Some(Interference::Drop) => {}
            Some(Interference::KillBefore) => self.0.killed.cancel(),
            Some(Interference::KillAfter) => {
                self.0.killed.cancel();
                // In a task of its own, which outlives those of the replica.
                tokio::spawn(async move { drop(self.deliver(request).await) });
            }
        }
        std::future::pending().await
    }

    async fn deliver(&self, request: Request<Bytes>) -> io::Result<Response<Body>> {
        let hosts = &self.0.hosts;
        if request.uri().host() != Some(API_HOST) {
            return hosts.answer(request).await;
        }
        sleep(Duration::from_millis(1 + hosts.environment.random() % API_LATENCY)).await;
        let (method, uri, body) = (request.method().clone(), request.uri().clone(), request.body().clone());
        let index = self.0.api_requests.lock().as_mut().map(|requests| {
            requests.push(ApiRequest { at: hosts.elapsed(), method, uri, body, status: None });
            requests.len() - 1
        });
        let answer = hosts.api.answer(request.map(Body::from), &self.0.faults).await?;
        if let Some((requests, index)) = self.0.api_requests.lock().as_mut().zip(index) {
            requests[index].status = Some(answer.status());
        }
        Ok(answer)
    }
}

impl Servers for Link {
    fn answer(&self, request: Request<Bytes>) -> BoxFuture<'static, io::Result<Response<Body>>> {
        Box::pin(self.clone().send(request))
    }
}
