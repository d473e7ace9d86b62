//! Explains the policies of files. Their networks may be in any of them.

use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitCode,
};

use mainstay_core::policy::ChainKind;
use mainstay_manifests::{check::check, explain, networks, policies};
use mainstay_resources::Family;

use super::{experimental, highlight};
use crate::cli::{
    check::to_page,
    output::{Output, to_list},
    terminal::{CliError, in_lines, print, warn},
};

/// Explains every policy, or prints what is wrong with the files.
pub fn explain(files: &[(String, String)], family: Option<Family>, output: Output) -> Result<ExitCode, CliError> {
    let report = check(files, family);
    let texts = || files.iter().map(|(_, text)| text.as_str());
    for warning in texts().flat_map(experimental::warnings) {
        warn(&warning);
    }
    let lacks = |what: &str| match files {
        [(file, _)] => format!("{file} has no {what}"),
        _ => format!("none of the {} files has a {what}", files.len()),
    };
    let policies: Vec<_> = texts().flat_map(policies).map(in_lines).collect();
    if report.errors() > 0 || policies.is_empty() {
        output.tell(to_page(&report));
        if report.errors() == 0 {
            warn(&lacks("NodeHealthPolicy"));
        }
        return Ok(ExitCode::from(1));
    }
    let networks: BTreeMap<_, _> = texts().flat_map(networks).collect();
    let (mut missing, mut pages, mut manifests) = (BTreeSet::new(), Vec::new(), Vec::new());
    for object in &policies {
        let network = networks.get(&object.spec.network);
        let chain = network.map(|of| ChainKind::from(&of.spec)).or(family.map(Into::into));
        if chain.is_none() && missing.insert(&object.spec.network) {
            warn(&format!("{}: assuming --family CometBFT", lacks(&format!("Network {}", object.spec.network))));
        }
        let chain = chain.unwrap_or(Family::CometBFT.into());
        if output.is_data() {
            manifests.push(explain::fill_defaults(object, chain)?);
        } else {
            pages.push(explain::explain(object, &chain) + &explain::limits(object, chain, network));
        }
    }
    match (output, manifests.as_slice()) {
        (Output::Yaml, _) => {
            let documents = manifests.iter().map(|manifest| output.format(manifest));
            print(&documents.collect::<Result<Vec<_>, _>>()?.join("---\n"))?;
        }
        (Output::Json, [manifest]) => print(&output.format(manifest)?)?,
        (Output::Json, _) => print(&output.format(&to_list(&manifests))?)?,
        _ => highlight(&pages.join("\n")).print()?,
    }
    Ok(ExitCode::SUCCESS)
}
