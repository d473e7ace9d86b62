//! Serves routes over HTTP until a shutdown.

use std::{io, time::Duration};

use axum::Router;
use tokio::{net::TcpListener, time};

use crate::listener;

/// How long a shutdown waits for running requests.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// Why the HTTP server failed.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    #[error("failed to listen on {address}: {source}")]
    Listen { address: String, source: io::Error },
    #[error("failed to serve health and metrics: {0}")]
    Serve(#[source] io::Error),
}

/// Listens on `address`, such as `127.0.0.1:8080`, or `:8080` for every address, IPv6 and IPv4.
pub async fn listen(address: &str) -> Result<TcpListener, ServeError> {
    listener::bind(address).await.map_err(|source| ServeError::Listen { address: address.to_owned(), source })
}

/// Serves until `shutdown`, then gives running requests a few seconds to finish.
pub async fn serve(
    listener: TcpListener,
    router: Router,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> Result<(), ServeError> {
    if let Ok(address) = listener.local_addr() {
        tracing::info!(%address, "serves health and metrics");
    }
    let (leaving, mut left) = tokio::sync::watch::channel(());
    let stop = async move {
        shutdown.await;
        drop(leaving);
    };
    let server = axum::serve(listener::Bounded::new(listener), router).with_graceful_shutdown(stop);
    tokio::select! {
        biased;
        ended = server => ended.map_err(ServeError::Serve),
        // A client that never finishes its request must not delay the exit.
        () = async { while left.changed().await.is_ok() {} time::sleep(SHUTDOWN_TIMEOUT).await } => Ok(()),
    }
}
