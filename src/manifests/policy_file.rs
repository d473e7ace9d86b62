//! Adds rules to the policy in a file.

use std::error::Error;

use mainstay_core::policy::Rule;
use serde::Deserialize;
use serde_yaml::Value;

use crate::{check::require_valid, explain::defaults};

/// The fields of a rule as people write them.
const ORDER: [&str; 6] = ["name", "signal", "above", "below", "for", "clear"];

/// The documents of a file, and which of them is the policy.
pub struct PolicyFile(Vec<Value>, usize);

impl PolicyFile {
    pub fn parse(file: &str, text: &str) -> Result<Self, Box<dyn Error>> {
        require_valid(file, text)?;
        let documents = mainstay_core::yaml::read_documents(text)?.map(Value::deserialize);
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
    pub fn with_rules<'a>(mut self, learned: impl Iterator<Item = &'a Rule>) -> Result<String, Box<dyn Error>> {
        let spec = &mut self.0[self.1]["spec"];
        let mut rules = spec["rules"].as_sequence().cloned().unwrap_or_default();
        for rule in learned {
            rules.retain(|known| known["name"] != rule.name);
            let Value::Mapping(fields) = serde_yaml::to_value(defaults::rule(rule))? else { continue };
            let mut fields = Vec::from_iter(fields);
            fields.sort_by_key(|(key, _)| ORDER.iter().position(|known| key == known).unwrap_or(ORDER.len()));
            rules.push(Value::Mapping(fields.into_iter().collect()));
        }
        spec["rules"] = rules.into();
        let text = self.0.iter().map(serde_yaml::to_string).collect::<Result<Vec<_>, _>>()?.join("---\n");
        require_valid("the policy with the learned rules", &text)?;
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use mainstay_analysis::foresight::learn::learn;
    use mainstay_core::signal::Signal;

    use super::*;

    #[test]
    fn learning_again_replaces_the_rule_and_keeps_the_network() {
        let lesson = learn(Signal::Peers, &[(0..48).map(|hour| (hour * 3_600_000, 40.0)).collect()]).unwrap();
        let rule = lesson.proposal.unwrap().0;
        let text = PolicyFile::parse("quickstart.yaml", include_str!("../../examples/quickstart.yaml"))
            .unwrap()
            .with_rules([&rule, &rule].into_iter())
            .unwrap();
        assert_eq!((crate::policies(&text)[0].spec.rules.len(), crate::networks(&text).len()), (1, 1));
        assert!(text.contains("- name: learned-peers\n    signal: peers\n    below: 38"), "{text}");
    }
}
