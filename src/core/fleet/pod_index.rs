//! Finds the pods of a policy without a pass over all pods.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::{pod::PodView, policy::Policy};

/// Namespace, label and value. The empty label has all pods of the namespace.
type Label<'a> = (&'a str, &'a str, &'a str);

pub(super) struct PodIndex<'a>(BTreeMap<Label<'a>, Vec<&'a Arc<PodView>>>);

impl<'a> PodIndex<'a> {
    pub fn new(pods: &'a [Arc<PodView>], policies: &[Policy]) -> Self {
        let used: BTreeSet<_> =
            policies.iter().flat_map(|policy| policy.selector.required()).map(|(key, _)| key).collect();
        let mut index = BTreeMap::<_, Vec<_>>::new();
        for pod in pods.iter().filter(|pod| !pod.finished || pod.blocks_its_replacement()) {
            let labels = pod.labels.iter().map(|(key, value)| (key.as_str(), value.as_str()));
            for (key, value) in labels.filter(|(key, _)| used.contains(key)).chain([("", "")]) {
                index.entry((pod.namespace.as_str(), key, value)).or_default().push(pod);
            }
        }
        Self(index)
    }

    pub fn selected_by(&self, policy: &Policy) -> Vec<&'a Arc<PodView>> {
        let with =
            |key, value| self.0.get(&(policy.id.namespace.as_str(), key, value)).map_or(&[][..], Vec::as_slice);
        let choices = policy
            .selector
            .required()
            .map(|(key, values)| values.iter().map(|value| with(key, value.as_str())).collect());
        let fewest = choices
            .chain([vec![with("", "")]])
            .min_by_key(|lists| lists.iter().map(|pods| pods.len()).sum::<usize>());
        fewest
            .into_iter()
            .flatten()
            .flatten()
            .copied()
            .filter(|pod| policy.selector.matches(&pod.labels))
            .collect()
    }
}
