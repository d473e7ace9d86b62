//! Nodes that have gone past a declared height with their old release. Only a plan on the chain makes them halt there.

use std::collections::BTreeSet;

use crate::{
    fleet::{Fleet, Member, Scope},
    policy::upgrade::{Activation, Scheduled, image::is_newer},
    signal::{Now, Signal},
};

/// After this long (milliseconds), an image whose tag is no version may be a later release than the declared one.
const NEXT_RELEASE_AFTER: u64 = 24 * 3_600_000;

/// One line for each such pod of a network.
pub fn explain_skipped_upgrades(fleet: &Fleet, network: &str) -> Vec<String> {
    let Some(network) = fleet.networks.get(network).filter(|network| network.plan.upgrades) else {
        return Vec::new();
    };
    let plan = &network.plan;
    let height_of = |upgrade: Scheduled| match upgrade.activation {
        Activation::Height(height) if upgrade.halts => Some((height, upgrade)),
        Activation::Height(_) | Activation::Time(_) => None,
    };
    let declared: Vec<_> = plan.scheduled().filter_map(height_of).collect();
    let explain = |target: Member<'_>| {
        let (pod, (head, _)) = (&target.pod, target.values.peak(Signal::Head)?);
        let (height, upgrade) =
            declared.iter().filter(|(height, _)| head > *height).max_by_key(|(height, _)| height)?;
        let current = &target.policy().node_container(pod)?.image;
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
    let scopes = fleet.scopes(Now::default()).filter(|of| !declared.is_empty() && of.policy.network == plan.name);
    scopes.flat_map(Scope::members).filter_map(explain).collect::<BTreeSet<_>>().into_iter().collect()
}
