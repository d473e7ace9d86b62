//! Whether a replica works again after a step.

use crate::{
    fleet::{Member, Scope},
    health::HealthState,
    pod::PodView,
    policy::EPOCH,
    signal::{Server, Signal},
};

/// What was observed while verifying: the health of the target, the endpoints after a change of rotation, or the state of
/// the order after a failover.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Observation {
    /// This pod no longer hangs, and stays unhealthy for a reason that no step can end.
    Answers(String),
    /// This pod has worked since the step, and hangs again.
    Relapsed(String),
    /// The replacement has been healthy for `lasted` milliseconds, by samples newer than the action, and its head has risen.
    Healthy {
        /// The name of the replacement, or of the new active signer.
        pod: String,
        lasted: u64,
    },
    /// The replacement exists, but is not healthy.
    NotYet(String),
    /// Final: the job has failed, or the order was refused.
    Failed(String),
    /// There is no replacement, or no sample of it.
    Unknown(String),
}

impl<'a> Scope<'a> {
    /// The first pod that fits.
    pub fn find(self, fits: &dyn Fn(&PodView) -> bool) -> Option<Member<'a>> {
        self.members().find(|target| fits(&target.pod))
    }

    /// The pod that fills a replica after a step on the pod `former` (uid). `stays`: the step does not replace that pod.
    pub fn find_successor(self, replica: &str, former: &str, stays: bool) -> Option<Member<'a>> {
        self.get(former)
            .filter(|of| stays && !of.pod.terminating)
            .or_else(|| self.find(&|pod| pod.replaces(replica, former)))
    }
}

/// Observes the pod that `find` finds in a policy. `changed_at`: when its release changed, if the step has done that.
pub fn observe<'a>(
    scope: Option<Scope<'a>>,
    find: impl FnOnce(Scope<'a>) -> Option<Member<'a>>,
    changed_at: Option<Server>,
) -> Observation {
    match (scope.map(find), changed_at) {
        (None, _) => Observation::Unknown(
            "the policy or its Network is gone or invalid, so the target is not observed".into(),
        ),
        (Some(None), _) => Observation::Unknown("there is no replacement pod yet".into()),
        (Some(Some(target)), None) => judge(target),
        (Some(Some(target)), Some(since)) => super::steps::rollout::releases::judge_release(target, since),
    }
}

/// Whether the successor of a hung pod has answered for `clear`, and lacks only what no step can give it.
pub fn needs_only_its_owner(target: Member<'_>) -> bool {
    target.health.needs_only_its_owner()
        && target.sound_since().is_some_and(|since| target.now().since(since) >= target.policy().clear_for())
}

/// Whether it has worked, and hangs. It will not recover by more waiting.
pub fn has_relapsed(target: Member<'_>) -> bool {
    target.is_dead() && !target.still_signs(&target)
}

/// What shows that the restart of a validator client has failed: its new pod has answered, and then hangs or misses its duties
/// for as long as a rule allows. The rest of its time is for a wait for doppelgangers, which it does not have.
pub fn find_idleness(target: Member<'_>) -> Option<String> {
    let (now, first) =
        (target.now(), target.answers.first.filter(|_| target.policy().has_only_validator_clients())?);
    let has_duties = target.current(Signal::Signing, now) != Some(0);
    let is_idle =
        now.since(first) >= 2 * EPOCH && target.is_answering() && has_duties && !target.membership.need_fails;
    let finding = target.health.find_firing(if is_idle { Signal::LastSignedAge } else { Signal::Reachable })?;
    Some(format!("{}: {}", target.pod.name, finding.evidence))
}

/// Whether it works. Health alone does not show that of a new pod: it also has to get a block, attest, vote or sign.
pub(crate) fn judge(target: Member<'_>) -> Observation {
    let (entry, now) = (target.scope.entry, target.now());
    let health = &target.health;
    let pod = target.pod.name.clone();
    let rose = !target.awaits_first_block(&entry.policy);
    match target.works_since().map_or((health.kind, None), |since| (HealthState::Healthy, Some(since))) {
        (HealthState::Healthy, _) if target.awaits_first_attestation() => {
            Observation::NotYet(format!("{pod}: it has not attested yet"))
        }
        (HealthState::Healthy, _)
            if entry.policy.reads_vote_accounts() && entry.signatures.awaits_first_vote(&target, now) =>
        {
            Observation::NotYet(format!("{pod}: it has not voted yet"))
        }
        (HealthState::Healthy, _) if entry.signatures.awaits_first_rise(&target) => {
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
