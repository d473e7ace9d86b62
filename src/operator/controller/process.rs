//! The operator as a process of this machine: its configuration file, kubeconfig, listening sockets and signals.

use mainstay_net::Environment;
use tokio::signal::unix::{SignalKind, signal};

use super::{Operator, Options, RunError, dashboard};
use crate::config::Config;

/// Runs until SIGTERM or SIGINT.
pub async fn run(options: Options) -> Result<(), RunError> {
    let config = Config::load(options.config.as_deref())?;
    let listener = mainstay_net::listen(&options.listen).await?;
    let mut terminate = signal(SignalKind::terminate()).map_err(|_| RunError::Task("signals"))?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(|_| RunError::Task("signals"))?;
    let dashboard_address = options.dashboard.clone();

    let mut operator = Operator::start(options, config, kube::Config::infer().await?, Environment::system())?;

    let server = mainstay_net::serve(listener, operator.routes(), operator.stop.clone().cancelled_owned());
    operator.essential.spawn(async move {
        if let Err(error) = server.await {
            tracing::error!(%error, "the HTTP server stopped");
        }
        "serve"
    });
    if let Some(address) = dashboard_address {
        let (source, stop) = (operator.dashboard.clone(), operator.stop.clone());
        // Not essential: healing goes on without it.
        tokio::spawn(async move {
            if let Err(error) = dashboard::serve(source, &address, stop).await {
                tracing::error!(%error, "the dashboard is not served");
            }
        });
    }
    let signalled = async {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    };
    operator.run_until(signalled).await
}
