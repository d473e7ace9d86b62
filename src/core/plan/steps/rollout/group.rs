//! What a failover group adds to a rollout: the standbys go first, then the key moves to one of them, and the former signer is
//! replaced only when the new revision has signed for `soak`. Until then the key can go back.

use mainstay_resources::{NodeRemediation, Phase, RolloutSwitch};

use super::order::list_outdated;
use crate::{
    facts::RolloutState,
    fleet::{Member, Scope},
    health::span,
    journal::acted_at,
    snapshot::PolicySnapshot,
};

fn find_signer(scope: Scope<'_>) -> Option<Member<'_>> {
    scope.get(scope.entry.signatures.signer()?)
}

/// For how long the present term has lasted (milliseconds), as far as that is known.
fn measure_term(Scope { entry, policy, journal, now, .. }: Scope<'_>) -> u64 {
    let before = entry.signatures.group.as_ref().map(|group| group.epoch - 1);
    let own = journal.iter().filter(|of| of.serves(&policy.id) && of.phase() == Phase::Succeeded);
    let switch = own.filter(|of| of.spec.action.find_planned_switch() == before).find_map(|of| acted_at(of));
    switch.map_or(now.mono.since(entry.signatures.term_seen_at), |at| now.server.since(at))
}

/// Says what a failover of the active signer would be for the rollout.
pub(in crate::plan) fn note_switch(scope: Scope<'_>, snapshot: &mut PolicySnapshot) -> Option<()> {
    let (step, rollout, signer) =
        (scope.policy.escalation.rollout.as_ref()?, snapshot.rollout.as_ref()?, find_signer(scope)?);
    let is_on_trial = snapshot.group.as_ref().is_some_and(|group| group.follows_planned_switch)
        && !rollout.outdated.contains(&signer.pod.name)
        && measure_term(scope) < step.soak.as_millis();
    let switch = match &rollout.state {
        RolloutState::Switch { revision, .. } => RolloutSwitch { revision: revision.clone(), has_failed: false },
        _ => RolloutSwitch { revision: signer.pod.revision().filter(|_| is_on_trial)?.into(), has_failed: true },
    };
    snapshot.targets.iter_mut().find(|target| target.uid == signer.uid)?.facts.rollout_switch =
        Some(Box::new(switch));
    Some(())
}

/// How a standby has failed when a rollout gave it the key. That stands until it has the key again, or another image.
pub(super) fn explain_returned_key(target: Member<'_>) -> Option<String> {
    let (pod, group) = (&target.pod, target.scope.entry.signatures.group.as_ref()?);
    let is_return = |of: &NodeRemediation| {
        let switch = of.spec.action.failover.as_ref().and_then(|failover| failover.rollout.as_ref());
        of.phase() == Phase::Succeeded
            && switch.is_some_and(|of| of.has_failed && Some(&*of.revision) == pod.revision())
    };
    let (_, last) = target.find_last_step(|of| {
        is_return(of) || (of.spec.target.uid == pod.uid && of.spec.action.image().is_some())
    })?;
    let ended = last.spec.action.failover.as_ref()?.epoch;
    let has_key_again = group.signer.as_ref() == Some(&pod.uid) && group.epoch > ended;
    let (revision, image) = (pod.revision()?, &target.policy().node_container(pod)?.image);
    (!has_key_again && list_outdated(target.scope).next().is_some()).then(|| {
        format!("it has stopped signing with revision {revision} and {image}, and has given the key back")
    })
}

/// What has to happen before this outdated member is replaced by one of `revision`. Before the first term, no member has the key.
pub(super) fn prepare_group(next: Member<'_>, revision: &str) -> Option<RolloutState> {
    let (scope, signatures) = (next.scope, &next.scope.entry.signatures);
    let group = signatures.group.as_ref().filter(|group| group.epoch > 0)?;
    let waits = |why: String| (!next.is_unhealthy()).then_some(RolloutState::Waits(why));
    match find_signer(scope) {
        Some(signer) if signer.uid == next.uid && group.has_ready_standby => {
            Some(RolloutState::Switch { uid: next.uid.clone(), revision: revision.into() })
        }
        Some(signer) if signer.uid == next.uid => {
            waits(format!("{} signs, and no standby is fit to take over", next.pod.name))
        }
        Some(signer) => {
            let soak = scope.policy.escalation.rollout.as_ref()?.soak.as_millis();
            let signs = signatures.key_of(&signer).is_none() || signer.signed_at().is_some();
            let is_proven =
                list_outdated(scope).any(|(of, _)| of.uid == signer.uid) || (signs && measure_term(scope) >= soak);
            waits(format!("{} has to sign for {}", signer.pod.name, span(soak))).filter(|_| !is_proven)
        }
        // The signer may be at another site.
        None => waits("no member signs".into()).filter(|_| !next.is_standby()),
    }
}
