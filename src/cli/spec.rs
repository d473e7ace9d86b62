//! Reads the file of `probe --spec` and `demo --node`: a policy and its network.

use mainstay_core::{
    policy::{self, Policy},
    signal::text::line,
};
use mainstay_manifests::{check::require_valid, networks, policies};
use mainstay_resources::NetworkSpec;

use super::terminal::{self, CliError};

pub fn read(file: &str) -> Result<(Policy, NetworkSpec), CliError> {
    let text = terminal::read(file)?;
    let wrong = |why: &str| line(&format!("{file}: {why}"));
    require_valid(file, &text)?;
    let policies = policies(&text);
    let [object] = policies.as_slice() else {
        return Err(
            wrong(&format!("{} policies: write one NodeHealthPolicy and its Network", policies.len())).into()
        );
    };
    let name = &object.spec.network;
    let network = networks(&text).remove(name).ok_or_else(|| wrong(&format!("add the Network {name}")))?;
    let policy = policy::validate(object, &network.spec).map_err(|problem| wrong(&problem.to_string()))?;
    Ok((policy, network.spec))
}
