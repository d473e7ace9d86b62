//! `mainstay store-history`: puts the slashing protection of a former validator client where the signers of its group read it.

use std::{fs::File, path::PathBuf, process::ExitCode};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api,
    api::{Patch, PatchParams},
};
use mainstay_signer::keymanager::interchange::Interchange;
use serde_json::json;

use super::{
    api_server,
    namespaces::connect_in,
    terminal::{CliError, block_on, print},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// What the client has exported after its end (EIP-3076), of any size
    file: PathBuf,
    /// The existing `ConfigMap` that gets the newest signatures of each key, as interchange.json
    #[arg(long, value_name = "NAME")]
    config_map: String,
    /// Its namespace; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let history = File::open(&args.file)
        .and_then(Interchange::read_former)
        .map_err(|error| format!("failed to read {}: {error}", args.file.display()))?;
    let patch = Patch::Merge(json!({"data": {"interchange.json": history.to_json()}}));
    let stored = block_on(async {
        let (client, namespace) = connect_in(args.namespace.as_deref()).await?;
        Api::<ConfigMap>::namespaced(client, &namespace)
            .patch(&args.config_map, &PatchParams::default(), &patch)
            .await
    })?;
    stored.map_err(|error| {
        format!("failed to write ConfigMap {}: {}", args.config_map, api_server::reason(&error))
    })?;
    print(&format!("stored the newest signatures of {} keys\n", history.count_keys()))?;
    Ok(ExitCode::SUCCESS)
}
