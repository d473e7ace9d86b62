//! `mainstay status`: the first page of the dashboard as text.

use std::process::ExitCode;

use mainstay_operator::dashboard::{Filter, Overview, text};

use super::{
    api_server,
    cluster_reader::ClusterReader,
    terminal::{CliError, block_on, print},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// Show only this namespace, for which the permission to list suffices; defaults to all
    #[arg(long, short)]
    namespace: Option<String>,
    /// Show only this network
    #[arg(long)]
    network: Option<String>,
}

#[derive(Debug, thiserror::Error)]
#[error("failed to read the cluster: {}", api_server::reason(.0))]
pub struct StatusError(kube::Error);

impl StatusError {
    pub const fn new(error: kube::Error) -> Self {
        Self(error)
    }
}

/// Exit code 0: nothing needs attention; 1: something does, or nothing is watched; 2: the policies cannot be read.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let filter = Filter { network: args.network.clone().unwrap_or_default(), ..Filter::default() };
    let state = block_on(async {
        let cluster = api_server::connect(None).await.map_err(StatusError)?;
        let (state, failure) = ClusterReader::new(cluster.client, args.namespace.clone()).read().await;
        failure.map_or(Ok(state), |error| Err(StatusError(error)))
    })??;
    let overview = Overview::of(&state, &filter);
    if let Some(name) = args.network.as_ref().filter(|_| overview.networks.is_empty()) {
        let known: Vec<_> = state.networks.iter().filter_map(|network| network.metadata.name.as_deref()).collect();
        return Err(format!("there is no Network {name} here; there is [{}]", known.join(", ")).into());
    }
    print(&text(&state, &filter))?;
    let well = overview.matters.is_empty() && overview.more == 0 && state.banners.is_empty();
    Ok(if well && !state.policies.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(1) })
}
