//! Nodes that have gone past a declared height with their old release. Only a plan on the chain makes them halt there.

use super::{Fleet, PolicyEntry, Replica};
use crate::{
    policy::upgrade::{Activation, Scheduled, image::is_newer},
    signal::Signal,
};

/// After this long (milliseconds), an image whose tag is no version may be a later release than the declared one.
const NEXT_RELEASE_AFTER: u64 = 24 * 3_600_000;

impl Fleet {
    /// One line for each such pod of a network.
    pub fn explain_skipped_upgrades(&self, network: &str) -> Vec<String> {
        let Some(network) = self.networks.get(network).filter(|network| network.plan.upgrades) else {
            return Vec::new();
        };
        let plan = &network.plan;
        let height_of = |upgrade: Scheduled| match upgrade.activation {
            Activation::Height(height) if upgrade.halts => Some((height, upgrade)),
            Activation::Height(_) | Activation::Time(_) => None,
        };
        let declared: Vec<_> = plan.scheduled().filter_map(height_of).collect();
        let explain = |entry: &PolicyEntry, target: &Replica| {
            let (pod, (head, _)) = (&target.pod, target.values.peak(Signal::Head)?);
            let (height, upgrade) =
                declared.iter().filter(|(height, _)| head > *height).max_by_key(|(height, _)| height)?;
            let current = &entry.policy.node_container(pod)?.image;
            let image = plan.find_image(&upgrade.name, current)?;
            let chain = network.chain.seen_from(&pod.namespace);
            let is_recent = chain.time_for(head - height) < NEXT_RELEASE_AFTER;
            let is_old = is_newer(image, current) || (is_recent && !plan.is_release_of(&upgrade.name, current));
            // No old release passes a plan, and Cosmovisor changes no image.
            let is_upgraded = pod.details.setup.is_under_cosmovisor
                || chain.passed_upgrade().is_some_and(|passed| passed.height >= *height);
            (is_old && !is_upgraded).then(|| {
                format!(
                    "{}/{} has passed {upgrade} with {current}: switch it to {image}, or correct spec.declaredUpgrades",
                    pod.namespace, pod.name
                )
            })
        };
        let entries =
            self.policies.values().filter(|entry| !declared.is_empty() && entry.policy.network == plan.name);
        let mut lines: Vec<_> =
            entries.flat_map(|entry| entry.targets.values().filter_map(|target| explain(entry, target))).collect();
        lines.sort();
        lines.dedup();
        lines
    }
}
