//! Whether a node has a history that new data may lack.

use mainstay_resources::{Family, KEEP_OR_DISCARD};

use super::cause::Found;
use crate::{
    plan::steps::{
        Situation,
        plan::{Obstacle, impossible},
    },
    pod::PodView,
    policy::ResyncStep,
    snapshot::Target,
};

fn has_first_block(situation: &Situation<'_>, pod: &PodView) -> Option<bool> {
    situation.scope.get(&pod.uid)?.find_record()?.has_first_block
}

/// Refuses a source that starts from a recent state.
pub(super) fn check(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &Target,
    found: Found,
) -> Result<(), Obstacle> {
    // In other families, pruned nodes keep all blocks too.
    let reports_it = situation.snapshot.policy.family == Family::CometBFT;
    let archive = situation.snapshot.policy.explain_history(&target.pod);
    let why = match (&archive, has_first_block(situation, &target.pod)) {
        _ if step.discard_history => return Ok(()),
        (Some(why), _) => why.as_str(),
        (_, Some(true)) => "it has every block of its chain, and would lose that history",
        (_, None) if reports_it && !found.lacks_data => {
            "its earliest block is unknown, so it may lose its history"
        }
        _ => return Ok(()),
    };
    impossible(format!("{why}: {KEEP_OR_DISCARD}"))
}

/// Whether a claim is of a sibling that is known to keep as much history as the target may have.
pub(super) fn is_kept_by(situation: &Situation<'_>, target: &Target, claim: &str) -> bool {
    let (policy, own) = (&situation.snapshot.policy, &target.pod);
    let mut pods = situation.snapshot.targets.iter().map(|other| &other.pod);
    pods.find(|pod| policy.chain_claim(pod) == Ok(claim)).is_some_and(|pod| {
        let needs_all_blocks = policy.family == Family::CometBFT && has_first_block(situation, own) != Some(false);
        (pod.find_archive().is_some() || policy.explain_archive(own).is_none())
            && own.list_history_doubts().all(|doubt| pod.list_history_doubts().any(|same| same == doubt))
            && (!needs_all_blocks || has_first_block(situation, pod) == Some(true))
    })
}
