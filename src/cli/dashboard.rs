//! `mainstay dashboard`: serves the dashboard on this machine, with the rights of the current context.

mod source;

use std::{error::Error, net::Ipv4Addr, process::ExitCode, sync::Arc};

use mainstay_net::ServeError;
use mainstay_operator::dashboard::{Source, router, serve};
use tokio::net::TcpListener;

use super::{
    api_server,
    failure::reading,
    namespaces::NamespaceFilter,
    terminal::{CliError, block_on, print},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    filter: NamespaceFilter,
    /// The port on 127.0.0.1; 0 chooses a free one
    #[arg(long, default_value_t = 8081)]
    port: u16,
}

/// Runs until it is interrupted.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    block_on(async {
        let cluster = api_server::connect(None).await.map_err(reading("the cluster"))?;
        let source = source::UserSource::new(cluster.client, args.filter.namespace().map(str::to_owned));
        let (port, serving) = listen(Arc::new(source), args.port).await?;
        // A page whose address was not printed cannot be opened.
        print(&format!("http://127.0.0.1:{port}  (Ctrl-C ends it)\n"))
            .map_err(|error| explain_port(port, &error))?;
        tokio::select! {
            ended = serving => ended.map_err(ServeError::Serve)?,
            _ = tokio::signal::ctrl_c() => {}
        }
        Ok(ExitCode::SUCCESS)
    })?
}

/// The port that it has got on 127.0.0.1, and the task that serves the pages there.
pub async fn listen(
    source: Arc<dyn Source>,
    port: u16,
) -> Result<(u16, impl Future<Output = std::io::Result<()>>), String> {
    let listener =
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.map_err(|error| explain_port(port, &error))?;
    Ok((listener.local_addr().map_or(port, |address| address.port()), serve(listener, router(source, true))))
}

fn explain_port(port: u16, error: &dyn Error) -> String {
    format!("failed to listen on port {port}: {error}; choose another one")
}
