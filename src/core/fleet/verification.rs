//! Whether a replica works again after a step.

use super::{Fleet, PolicyEntry, Replica, attesting::awaits_first_attestation};
use crate::{health::HealthState, pod::PodView, policy::Key, remediation::Observation, signal::Mono};

impl Fleet {
    /// Observes the pod that fills a slot after an action on the pod `former`; `stays`: the action does not replace that
    /// pod.
    pub fn observe(&self, key: &Key, slot: &str, former: &str, stays: bool, now: Mono) -> Observation {
        let is_kept = |pod: &PodView| stays && pod.uid == former && !pod.terminating;
        let kept =
            self.policies.get(key).and_then(|entry| entry.targets.get(former)).is_some_and(|of| is_kept(&of.pod));
        self.observe_pod(key, &|pod| if kept { is_kept(pod) } else { pod.replaces(slot, former) }, now)
    }

    /// The successor of a hung pod, once it has answered for `clear` and lacks only what no step can give it.
    pub fn find_answering_successor(&self, key: &Key, slot: &str, former: &str, now: Mono) -> Option<String> {
        let entry = self.policies.get(key)?;
        let target = entry.targets.values().find(|target| target.pod.replaces(slot, former))?;
        let since = target.sound_since().filter(|_| target.health.needs_only_its_owner())?;
        (now.since(since) >= entry.policy.clear_for()).then(|| target.pod.name.clone())
    }

    /// The first pod of a policy that fits, if it has worked and hangs. It will not recover by more waiting.
    pub fn find_relapsed_pod(&self, key: &Key, fits: &dyn Fn(&PodView) -> bool, now: Mono) -> Option<String> {
        let entry = self.policies.get(key)?;
        let target = entry.targets.values().find(|target| fits(&target.pod))?;
        let has_relapsed =
            target.has_worked_and_died(&entry.policy, entry.signatures.find_last_signature(target), now)
                && !self.still_signs(entry, target, target, now);
        has_relapsed.then(|| target.pod.name.clone())
    }

    /// Observes the first pod of a policy that fits.
    pub fn observe_pod(&self, key: &Key, fits: &dyn Fn(&PodView) -> bool, now: Mono) -> Observation {
        let Some(entry) = self.policies.get(key) else {
            return Observation::Unknown(
                "the policy or its Network is gone or invalid, so the target is not observed".into(),
            );
        };
        match entry.targets.values().find(|target| fits(&target.pod)) {
            Some(target) => judge(entry, target, now),
            None => Observation::Unknown("there is no replacement pod yet".into()),
        }
    }
}

pub(super) fn judge(entry: &PolicyEntry, target: &Replica, now: Mono) -> Observation {
    let health = &target.health;
    let pod = target.pod.name.clone();
    let rose = !target.awaits_first_block(&entry.policy);
    match target.works_since().map_or((health.kind, None), |since| (HealthState::Healthy, Some(since))) {
        (HealthState::Healthy, _) if awaits_first_attestation(entry, target, now) => {
            Observation::NotYet(format!("{pod}: it has not attested yet"))
        }
        (HealthState::Healthy, _)
            if entry.policy.reads_vote_accounts() && entry.signatures.awaits_first_vote(target, now) =>
        {
            Observation::NotYet(format!("{pod}: it has not voted yet"))
        }
        (HealthState::Healthy, _) if entry.signatures.awaits_first_rise(target) => {
            Observation::NotYet(format!("{pod}: it has not signed yet"))
        }
        (HealthState::Healthy, Some(since)) if rose => Observation::Healthy { pod, lasted: now.since(since) },
        (HealthState::Healthy, _) => Observation::NotYet(format!("{pod}: its head has not risen yet")),
        // An unverified step is the last, and this pod is a reason to fail over.
        (HealthState::Unknown, _) if target.pod.is_pending() && entry.policy.escalation.standby.is_some() => {
            Observation::NotYet(format!("{pod}: it is still Pending"))
        }
        (HealthState::Unknown, _) => Observation::Unknown(format!("{pod}: {}", health.unknown)),
        (HealthState::Suspect | HealthState::Unhealthy, _) => {
            let evidence = health.findings.first().map(|finding| finding.evidence.clone());
            Observation::NotYet(format!("{pod}: {}", evidence.unwrap_or_default()))
        }
    }
}
