//! How the policies with many pods need fewer requests and remediations for their re-routings, when many fail at once.

use mainstay_core::{
    facts::{Live, PeerView, PodFacts},
    health::HealthState,
    plan::{Decision, DecisionContext, LARGE_POLICY, Proposal, Step, propose},
    pod::{Place, Services},
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::policy::Mode;

use super::context::Context;
use crate::cluster::{Failed, ServiceList};

pub(super) fn rotates_in_batches(snapshot: &PolicySnapshot) -> bool {
    let policy = &snapshot.policy;
    policy.mode == Mode::Enforce && policy.serves_clients() && snapshot.targets.len() >= LARGE_POLICY as usize
}

/// Pods that fail together are due up to a polling interval apart. While other steps wait anyway, those go first, so that one
/// remediation takes all of these pods out.
pub(super) fn waits_for_siblings(ctx: &Context, snapshot: &PolicySnapshot) -> bool {
    let is_due_soon = |target: &Target| {
        let health = &target.facts.health;
        health.kind == HealthState::Suspect
            && target.live.pod.place() == Place::In
            && !target.may_need_a_step()
            && health.critical().any(|finding| !finding.clearing)
    };
    rotates_in_batches(snapshot) && ctx.are_steps_waiting() && snapshot.targets.iter().any(is_due_soon)
}

/// Confirms a change of rotation from caches and shared reads. `None`: a live check has to decide. The last check before the step is
/// live in both cases.
pub(super) async fn confirm_rotation(
    ctx: &Context,
    round: &DecisionContext<'_>,
    (target, step): (&Target, Step),
    services: &ServiceList,
    peers: &PeerView,
) -> Result<Option<(Proposal, Live)>, Failed> {
    let mut live = Live { peers: peers.clone(), ..target.live.clone() };
    let PodFacts::Present(pod) = &mut live.pod else { return Ok(None) };
    if !rotates_in_batches(round.snapshot()) {
        return Ok(None);
    }
    pod.protected = ctx.installation.is_protected(&target.pod);
    pod.rotation.services =
        Services::Read(services.read_cached_endpoints(&ctx.clients.actuator, &target.pod).await?);
    live.stop = ctx.read_recent_stop().await?;
    Ok(match propose(&round.facts(target, &live)) {
        Decision::Proposed(proposal) if proposal.step == step => Some((proposal, live)),
        _ => None,
    })
}
