//! A policy with every default filled in: in plain words, or as a manifest.

pub mod defaults;
mod words;

use mainstay_core::{
    limitations::{Limitation, limitations},
    policy::{self, ChainKind},
};
use mainstay_resources::{Network, NodeHealthPolicy};
use serde_json::Value;

/// Explains one policy in which `check` found no error.
pub fn explain(object: &NodeHealthPolicy, chain: &ChainKind) -> String {
    match policy::validate(object, chain) {
        Ok(policy) => {
            words::explain(object, &policy, ChainKind { client: policy.client.clone(), ..chain.clone() })
        }
        Err(problem) => format!("{problem}\n"),
    }
}

/// The same policy as a manifest with every value written out.
pub fn fill_defaults(object: &NodeHealthPolicy, chain: ChainKind) -> Result<Value, policy::Problem> {
    policy::validate(object, chain).map(|policy| defaults::object(object, &policy))
}

/// What the policy could not do if a pod failed, as far as its manifests show; empty if nothing.
pub fn limits(object: &NodeHealthPolicy, chain: ChainKind, network: Option<&Network>) -> String {
    let network = network.and_then(|network| policy::validate_network(network).ok());
    let found = policy::validate(object, chain).map(|policy| limitations(&policy, network.as_ref(), None));
    let line = |Limitation { field, message, .. }| format!("  {field}: {message}\n");
    let lines: Vec<_> = found.unwrap_or_default().into_iter().map(line).collect();
    if lines.is_empty() {
        String::new()
    } else {
        format!("\nWhat it could not do if a pod failed\n{}", lines.concat())
    }
}

#[cfg(test)]
mod tests {
    use mainstay_resources::Family;

    use super::*;
    use crate::{check, policies};

    const SHORT: &str = include_str!("testdata/short.yaml");
    const LONG: &str = include_str!("testdata/long.yaml");

    #[derive(Clone, Copy)]
    enum Output {
        Text,
        Yaml,
    }

    fn explained(text: &str, output: Output) -> String {
        let report = check::check(&[("policy.yaml".into(), text.into())], None);
        assert_eq!(report.errors(), 0, "{report}");
        let (object, chain) = (&policies(text)[0], Family::CometBFT.into());
        match output {
            Output::Text => explain(object, &chain),
            Output::Yaml => serde_yaml::to_string(&fill_defaults(object, chain).unwrap()).unwrap(),
        }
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
        let with_upstream = SHORT.replace("spec:\n", "spec:\n  needs: [{policy: upstreams, match: Serving}]\n");
        for text in [SHORT, LONG, &with_upstream] {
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
