//! Adds learned rules to a policy.

use mainstay_core::policy::Rule;
use serde::Deserialize;
use serde_yaml::Value;

use crate::cli::{
    explain::filled,
    spec::checked,
    terminal::{self, CliError},
};

const NEW: &str = "apiVersion: mainstay.dev/v1alpha1\nkind: NodeHealthPolicy\nmetadata: {name: learned}\n\
    spec: {network: my-network, role: FullNode, selector: {matchLabels: {app: my-node}}, mode: Observe}";

/// The documents of a file, and which of them is the policy.
pub struct Manifest(Vec<Value>, usize);

impl Manifest {
    pub fn read(file: Option<&str>) -> Result<Self, CliError> {
        let text = file.map_or_else(|| Ok(NEW.to_owned()), terminal::read)?;
        let file = file.unwrap_or_default();
        checked(file, &text)?;
        let documents = serde_yaml::Deserializer::from_str(&text).map(Value::deserialize);
        let mut documents = documents.collect::<Result<Vec<_>, _>>()?;
        documents.retain(|document| !document.is_null());
        let policies: Vec<_> =
            (0..documents.len()).filter(|at| documents[*at]["kind"] == "NodeHealthPolicy").collect();
        match policies[..] {
            [policy] => Ok(Self(documents, policy)),
            _ => {
                Err(format!("{file} has {} policies: name a file with one NodeHealthPolicy", policies.len())
                    .into())
            }
        }
    }

    /// The file with these rules, which replace those of the same name.
    pub fn with<'a>(mut self, learned: impl Iterator<Item = &'a Rule>) -> Result<String, CliError> {
        let spec = &mut self.0[self.1]["spec"];
        let mut rules = spec["rules"].as_sequence().cloned().unwrap_or_default();
        for rule in learned {
            rules.retain(|known| known["name"] != rule.name);
            rules.push(serde_yaml::to_value(filled::rule(rule))?);
        }
        spec["rules"] = rules.into();
        let text = self.0.iter().map(serde_yaml::to_string).collect::<Result<Vec<_>, _>>()?.join("---\n");
        checked("the policy with the learned rules", &text)?;
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::explain;
    use mainstay_analysis::foresight::learn::learn;
    use mainstay_core::signal::Signal;

    #[test]
    fn learning_again_replaces_the_rule_and_keeps_the_network() {
        let lesson = learn(Signal::Peers, &[(0..48).map(|hour| (hour * 3_600_000, 40.0)).collect()]).unwrap();
        let rule = lesson.proposal.unwrap().0;
        let text =
            Manifest::read(Some("examples/quickstart.yaml")).unwrap().with([&rule, &rule].into_iter()).unwrap();
        assert_eq!((explain::policies(&text)[0].spec.rules.len(), explain::networks(&text).len()), (1, 1));
        assert!(text.contains("below: 38"), "{text}");
    }
}
