//! `mainstay explain`: a policy with every default filled in, in plain words.

mod experimental;
pub(super) mod filled;
pub mod live;
mod words;

use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitCode,
};

use clap::ValueEnum;
use serde_json::Value;

pub use live::LiveError;

use super::{
    check,
    terminal::{CliError, in_lines, print, warn},
};
use mainstay_core::policy::{self, ChainKind};
use mainstay_resources::{Family, Network, NodeHealthPolicy};

/// Arguments of `mainstay explain`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// File with the policy, `-` for stdin, or `nhp/NAME` for a policy in the cluster
    #[arg(value_name = "FILE|nhp/NAME")]
    file: String,
    /// Namespace of a policy in the cluster; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    /// Show only this target of a policy in the cluster
    #[arg(long, value_name = "POD")]
    target: Option<String>,
    /// Family of the policy's network, if the file does not contain that network
    #[arg(long, value_parser = super::family::family)]
    family: Option<Family>,
    /// What to print
    #[arg(long, short, value_enum, default_value_t = Output::Text)]
    output: Output,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Output {
    /// An explanation in words
    Text,
    /// The same policy with every value written out
    Yaml,
}

/// Explains every policy of a file, or prints what is wrong with it.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if let Some(name) = args.file.strip_prefix("nhp/") {
        let found = super::terminal::block_on(live::find(name, args.namespace.as_deref()))??;
        print(&live::explain(&found, args.target.as_deref())?)?;
        return Ok(ExitCode::SUCCESS);
    }
    let text = super::terminal::read(&args.file)?;
    let report = check::check(&[(args.file.clone(), text.clone())], args.family);
    for warning in experimental::warnings(&text) {
        warn(&warning);
    }
    let policies: Vec<_> = policies(&text).into_iter().map(in_lines).collect();
    if report.errors() > 0 || policies.is_empty() {
        print(&report.to_string())?;
        if report.errors() == 0 {
            warn(&format!("{} contains no NodeHealthPolicy", args.file));
        }
        return Ok(ExitCode::from(1));
    }
    let networks = networks(&text);
    let mut missing = BTreeSet::new();
    let explained = policies.iter().map(|object| {
        let network = &object.spec.network;
        let chain = networks.get(network).map(|of| ChainKind::from(&of.spec)).or(args.family.map(Into::into));
        if chain.is_none() && missing.insert(network) {
            warn(&format!("{} has no Network {network}: assuming --family CometBFT", args.file));
        }
        explain(object, chain.unwrap_or(Family::CometBFT.into()), args.output)
    });
    let separator = if args.output == Output::Yaml { "---\n" } else { "\n" };
    print(&explained.collect::<Result<Vec<_>, _>>()?.join(separator))?;
    Ok(ExitCode::SUCCESS)
}

/// Explains one policy in which `check` found no error.
pub fn explain(object: &NodeHealthPolicy, chain: ChainKind, output: Output) -> Result<String, serde_yaml::Error> {
    match policy::validate(object, chain) {
        Ok(policy) if output == Output::Text => Ok(words::explain(object, &policy, chain)),
        Ok(policy) => serde_yaml::to_string(&filled::object(object, &policy)),
        Err(problem) => Ok(format!("{problem}\n")),
    }
}

/// The readable policies of a YAML text.
pub fn policies(text: &str) -> Vec<NodeHealthPolicy> {
    objects(text, "NodeHealthPolicy")
}

/// The readable networks of a YAML text, by name.
pub fn networks(text: &str) -> BTreeMap<String, Network> {
    objects::<Network>(text, "Network")
        .into_iter()
        .filter_map(|of| Some((of.metadata.name.clone()?, of)))
        .collect()
}

fn objects<T: serde::de::DeserializeOwned>(text: &str, kind: &str) -> Vec<T> {
    let documents = check::documents(text).0.into_iter().map(|document| check::without_nulls(document.value));
    documents
        .filter(|value: &Value| value["kind"] == kind)
        .filter_map(|value| serde_json::from_value(value).ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: &str = include_str!("explain/testdata/short.yaml");
    const LONG: &str = include_str!("explain/testdata/long.yaml");

    fn explained(text: &str, output: Output) -> String {
        let report = check::check(&[("policy.yaml".into(), text.into())], None);
        assert_eq!(report.errors(), 0, "{report}");
        explain(&policies(text)[0], Family::CometBFT.into(), output).unwrap()
    }

    #[test]
    fn short_policy_shows_what_its_preset_adds() {
        insta::assert_snapshot!(explained(SHORT, Output::Text));
    }

    #[test]
    fn long_policy_shows_its_own_values() {
        insta::assert_snapshot!(explained(LONG, Output::Text));
    }

    #[test]
    fn yaml_output_has_every_default() {
        insta::assert_snapshot!(explained(LONG, Output::Yaml));
    }

    #[test]
    fn yaml_output_means_the_same_as_its_input() {
        for text in [SHORT, LONG] {
            let filled = explained(text, Output::Yaml);
            let meaning = |text: &str| policy::validate(&policies(text)[0], Family::CometBFT).unwrap();
            let (short, long) = (meaning(text), meaning(&filled));
            let sorted = |mut policy: policy::Policy| {
                policy.rules.sort_by(|a, b| a.name.cmp(&b.name));
                policy
            };
            assert_eq!(sorted(short), sorted(long));
            assert_eq!(explained(&filled, Output::Yaml), filled, "all defaults are present already");
        }
    }

    #[test]
    fn short_policy_fits_on_one_screen() {
        assert!(explained(SHORT, Output::Text).lines().count() <= 50);
    }
}
