//! What a failover group adds to a rollout: the standbys go first, then the key moves to one of them, and the former signer is
//! replaced only when the new revision has signed for `soak`. Until then the key can go back.

use std::sync::Arc;

use mainstay_resources::{NodeRemediation, Phase, RolloutSwitch};

use super::{Fleet, PolicyEntry, Replica, releases::find_last_taken};
use crate::{
    health::{HealthState, span},
    plan::steps::acted_at,
    signal::Now,
    snapshot::{PolicySnapshot, RolloutState},
};

impl PolicyEntry {
    fn find_signer(&self) -> Option<&Replica> {
        Some(self.targets.get(self.signatures.group.as_ref()?.signer.as_ref()?)?)
    }

    /// For how long the present term has lasted (milliseconds), as far as that is known.
    fn measure_term(&self, journal: &[Arc<NodeRemediation>], now: Now) -> u64 {
        let before = self.signatures.group.as_ref().map(|group| group.epoch - 1);
        let own = journal.iter().filter(|of| of.serves(&self.policy.id) && of.phase() == Phase::Succeeded);
        let switch = own.filter(|of| of.spec.action.find_planned_switch() == before).find_map(|of| acted_at(of));
        switch.map_or(now.mono.since(self.signatures.term_seen_at), |at| now.server.since(at))
    }

    /// Says what a failover of the active signer would be for the rollout.
    pub(super) fn note_rollout_switch(
        &self,
        snapshot: &mut PolicySnapshot,
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) {
        let (Some(step), Some(rollout), Some(signer)) =
            (&self.policy.escalation.rollout, &snapshot.rollout, self.find_signer())
        else {
            return;
        };
        let is_on_trial = snapshot.group.as_ref().is_some_and(|group| group.follows_planned_switch)
            && !rollout.outdated.contains(&signer.pod.name)
            && self.measure_term(journal, now) < step.soak.as_millis();
        let switch = match &rollout.state {
            RolloutState::Switch { revision, .. } => Some((revision.as_str(), false)),
            _ => signer.pod.revision().filter(|_| is_on_trial).map(|revision| (revision, true)),
        };
        if let Some(target) = snapshot.targets.iter_mut().find(|target| target.facts.uid == signer.pod.uid) {
            target.facts.rollout_switch = switch
                .map(|(revision, has_failed)| Box::new(RolloutSwitch { revision: revision.into(), has_failed }));
        }
    }

    /// How a standby has failed when a rollout gave it the key. That stands until it has the key again, or another image.
    pub(super) fn explain_returned_key(
        &self,
        target: &Replica,
        journal: &[Arc<NodeRemediation>],
    ) -> Option<String> {
        let (pod, group) = (&target.pod, self.signatures.group.as_ref()?);
        let is_return = |of: &NodeRemediation| {
            let switch = of.spec.action.failover.as_ref().and_then(|failover| failover.rollout.as_ref());
            of.phase() == Phase::Succeeded
                && switch.is_some_and(|switch| switch.has_failed && Some(&*switch.revision) == pod.revision())
        };
        let (_, last) = find_last_taken(journal, (self, target), |of| {
            is_return(of) || (of.spec.target.uid == pod.uid && of.spec.action.image().is_some())
        })?;
        let ended = last.spec.action.failover.as_ref()?.epoch;
        let has_key_again = group.signer.as_ref() == Some(&pod.uid) && group.epoch > ended;
        let (revision, image) = (pod.revision()?, &self.policy.node_container(pod)?.image);
        (!has_key_again && self.has_outdated_pod()).then(|| {
            format!("it has stopped signing with revision {revision} and {image}, and has given the key back")
        })
    }
}

impl Fleet {
    /// What has to happen before this outdated member is replaced by one of `revision`.
    pub(super) fn prepare_group(
        &self,
        (entry, next): (&PolicyEntry, &Replica),
        revision: &str,
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) -> Option<RolloutState> {
        // Before the first term, no member has the key.
        let group = entry.signatures.group.as_ref().filter(|group| group.epoch > 0)?;
        let waits = |why: String| Some(RolloutState::Waits(why));
        let works = next.health.kind != HealthState::Unhealthy;
        if group.signer.as_ref() == Some(&next.pod.uid) {
            return if group.has_ready_standby {
                Some(RolloutState::Switch { uid: next.pod.uid.clone(), revision: revision.into() })
            } else {
                waits(format!("{} signs, and no standby is fit to take over", next.pod.name)).filter(|_| works)
            };
        }
        let Some(signer) = entry.find_signer() else {
            // The signer may be at another site.
            return waits("no member signs".into()).filter(|_| works && !self.is_standby(next));
        };
        let (soak, signatures) = (entry.policy.escalation.rollout.as_ref()?.soak.as_millis(), &entry.signatures);
        let signs = signatures.key_of(signer).is_none()
            || signatures.signed_at(signer, self.block_time(&entry.policy), now.mono).is_some();
        let is_proven = entry.is_outdated(signer) || (signs && entry.measure_term(journal, now) >= soak);
        waits(format!("{} has to sign for {}", signer.pod.name, span(soak))).filter(|_| works && !is_proven)
    }
}
