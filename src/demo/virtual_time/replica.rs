//! One process of the operator in a virtual cluster.

use std::sync::Arc;

use axum::{
    Router,
    body::{Body, Bytes, to_bytes},
};
use http::{Request, StatusCode};
use mainstay_apiserver::Faults;
use mainstay_net::{Clock, Environment, Transport};
use mainstay_operator::{
    config::Config,
    controller::{Operator, Options, RunError},
    dashboard::{Source, router},
};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use super::hosts::{ApiRequest, Interference, Link, LinkState, kubeconfig};

/// A running operator. Dropping it kills it.
#[must_use = "dropping it kills the operator"]
pub struct Replica {
    /// What it serves at `--listen`.
    pub routes: Router,
    /// What it serves at `--dashboard`.
    pub dashboard: Router,
    /// What those pages are made of.
    pub source: Arc<dyn Source>,
    link: Arc<LinkState>,
    terminate: CancellationToken,
    task: JoinHandle<Option<Result<(), RunError>>>,
}

impl Replica {
    pub(super) fn start(
        options: Options,
        config: Config,
        link: Link,
        clock: Arc<dyn Clock>,
        seed: u64,
    ) -> Result<Self, RunError> {
        let environment = Environment::new(clock, Transport::InMemory(Arc::new(link.clone())), seed);
        let operator = Operator::start(options, config, kubeconfig(), environment)?;
        let (routes, source) = (operator.routes(), operator.dashboard_source());
        let dashboard = router(Arc::clone(&source), false);
        let terminate = CancellationToken::new();
        let running = operator.run_until(terminate.clone().cancelled_owned());
        let task = tokio::spawn(link.0.killed.clone().run_until_cancelled_owned(running));
        Ok(Self { routes, dashboard, source, link: link.0, terminate, task })
    }

    /// Like SIGKILL: it sends nothing more, and keeps its lease.
    pub fn kill(&self) {
        self.link.killed.cancel();
    }

    /// Whether it was killed, or has exited.
    pub fn has_ended(&self) -> bool {
        self.link.killed.is_cancelled() || self.task.is_finished()
    }

    /// Like SIGTERM. Waits until it has exited.
    pub async fn terminate(mut self) -> Result<(), RunError> {
        self.terminate.cancel();
        (&mut self.task).await.map_err(|_| RunError::Task("panic"))?.unwrap_or(Ok(()))
    }

    /// Faults of the API server that only this replica meets.
    pub fn api_faults(&self) -> &Faults {
        &self.link.faults
    }

    /// From now on, `interceptor` decides about each of its requests, to any host. `None` lets one pass.
    pub fn intercept(&self, interceptor: impl FnMut(&Request<Bytes>) -> Option<Interference> + Send + 'static) {
        *self.link.interceptor.lock() = Some(Box::new(interceptor));
    }

    /// Its requests that have reached the API server, in that order.
    pub fn api_requests(&self) -> Vec<ApiRequest> {
        self.link.api_requests.lock().clone().unwrap_or_default()
    }

    /// Keeps none of its requests: those of a month would take gigabytes.
    pub fn stop_recording(&self) {
        *self.link.api_requests.lock() = None;
    }

    /// The answer of its routes, or else of its dashboard, to a GET.
    pub async fn get(&self, path: &str) -> Result<(StatusCode, String), axum::BoxError> {
        let request = || Request::get(path).header("host", "localhost").body(Body::empty());
        let mut answer = self.routes.clone().oneshot(request()?).await?;
        if answer.status() == StatusCode::NOT_FOUND {
            answer = self.dashboard.clone().oneshot(request()?).await?;
        }
        let status = answer.status();
        Ok((status, String::from_utf8(to_bytes(answer.into_body(), usize::MAX).await?.into())?))
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.kill();
    }
}
