//! The common part of all signer processes: their identity, the access to the API server, and the metrics server.

use std::{future::Future, io, sync::Arc, time::Duration};

use mainstay_net::ServeError;
use mainstay_signing::{Boot, Pod, signing::Me};
use ring::rand::{SecureRandom, SystemRandom};
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
    task::JoinHandle,
};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{counts::Counts, registry::Identity, status_server};

/// The configuration of every signer process.
#[derive(Clone, Debug)]
pub struct Member {
    /// Name of the `SigningIdentity`: the chain's id, a dot, and the public key in hexadecimal digits.
    pub identity: String,
    /// Name of the member in its `FailoverGroup`.
    pub name: String,
    pub pod_uid: String,
    /// The Kubernetes node that the pod runs on.
    pub node: String,
    /// The address for health and metrics.
    pub listen: String,
    /// How often the record is read.
    pub every: Duration,
}

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("failed to create an API client: {0}; the signer must run in a pod with a service account")]
    Cluster(#[from] kube::Error),
    #[error("failed to find the API server: {0}; the signer must run in a pod with a service account")]
    Config(#[from] kube::config::InferConfigError),
    #[error(transparent)]
    Serve(#[from] ServeError),
    #[error("failed to get a random number from the system")]
    Dice,
    /// The process exits, so that the container's restarts show the problem.
    #[error(
        "an earlier process of this pod was the active signer and ended without sealing its signing term: delete the pod, \
         but never by force, so that the end of that process can be proven"
    )]
    Lost,
    #[error("failed to listen for signals: {0}")]
    Signals(io::Error),
}

impl Member {
    /// Identifies this process by a new random ID.
    pub fn drawn(&self) -> Result<Me, StartError> {
        let mut bytes = [0; 16];
        SystemRandom::new().fill(&mut bytes).map_err(|_| StartError::Dice)?;
        Ok(self.me(Boot(u128::from_be_bytes(bytes))))
    }

    /// The process with this ID.
    pub fn me(&self, boot: Boot) -> Me {
        let (member, uid, node) = (self.name.clone(), self.pod_uid.clone(), self.node.clone());
        Me { pod: Arc::new(Pod { member, uid, node }), boot }
    }

    /// Connects to the API server, and listens for HTTP requests.
    pub async fn connect(&self) -> Result<(Identity, TcpListener), StartError> {
        self.connect_to(kube::Client::try_from(kube::Config::infer().await?)?).await
    }

    pub(crate) async fn connect_to(&self, client: kube::Client) -> Result<(Identity, TcpListener), StartError> {
        let registry = Identity::new(client, &self.identity);
        Ok((registry, mainstay_net::listen(&self.listen).await?))
    }
}

/// Completes when this process receives SIGTERM or SIGINT.
pub fn termination_signal() -> Result<impl Future<Output = ()>, StartError> {
    let mut terminate = signal(SignalKind::terminate()).map_err(StartError::Signals)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(StartError::Signals)?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}

/// The server for health and metrics.
pub struct Pages(JoinHandle<Result<(), ServeError>>);

impl Pages {
    /// Serves until `over` is cancelled.
    pub fn serve(listener: TcpListener, counts: &Counts, over: &CancellationToken) -> Self {
        let ended = over.clone().cancelled_owned();
        Self(tokio::spawn(mainstay_net::serve(listener, status_server::router(counts), ended)))
    }

    /// Waits until the server has stopped.
    pub async fn ended(self) {
        if let Ok(Err(error)) = self.0.await {
            warn!(%error, "the server for health and metrics had failed before");
        }
    }
}
