//! Reads the file of `probe --spec` and `demo --node`: a policy and its network.

use mainstay_core::{
    policy::{self, Policy},
    signal::text::line,
};
use mainstay_resources::NetworkSpec;

use super::{
    check, explain,
    terminal::{self, CliError},
};

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SpecError(String);

pub fn read(file: &str) -> Result<(Policy, NetworkSpec), CliError> {
    let text = terminal::read(file)?;
    let wrong = |why: &str| SpecError(line(&format!("{file}: {why}")));
    checked(file, &text)?;
    let policies = explain::policies(&text);
    let [object] = policies.as_slice() else {
        return Err(
            wrong(&format!("{} policies: write one NodeHealthPolicy and its Network", policies.len())).into()
        );
    };
    let name = &object.spec.network;
    let network =
        explain::networks(&text).remove(name).ok_or_else(|| wrong(&format!("add the Network {name}")))?;
    let policy = policy::validate(object, &network.spec).map_err(|problem| wrong(&problem.to_string()))?;
    Ok((policy, network.spec))
}

/// Fails with the first error of `mainstay check`.
pub fn checked(file: &str, text: &str) -> Result<(), String> {
    let report = check::check(&[(file.to_owned(), text.to_owned())], None);
    report
        .findings
        .iter()
        .find(|finding| finding.weight == check::Weight::Error)
        .map_or(Ok(()), |error| Err(error.to_string()))
}
