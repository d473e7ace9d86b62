//! Finds the cause of an outage, by one ranked list of explanations.
//!
//! What Kubernetes, the chain or a known line of the log reports counts as certain. What changed last, what the failing
//! pods share, and the innermost error of an unknown line are guesses, which never cost a node its data.

mod comparison;
mod effect;
mod key;
mod pod;
mod release;
mod shared;
mod signals;

use std::sync::Arc;

use mainstay_resources::reported::Cause;

use crate::{
    cause::{Diagnosis, LoggedCause},
    pod::PodView,
    policy::Policy,
    replica::roles::MissingWork,
    signal::{Fault, Mono, Now, Progress, Signal, Unknown},
    snapshot::TargetSnapshot,
};

#[cfg(test)]
mod tests;

pub use comparison::Difference;
pub(super) use pod::{find_crash_loop, has_not_recovered_from_exit};
pub use shared::SharedFault;

/// What is known of a target beside its health.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Symptoms {
    pub pod: Arc<PodView>,
    /// Whether this pod has ever answered.
    pub has_answered: bool,
    /// Since when no poll has succeeded.
    pub silent_since: Option<Mono>,
    /// Why its newest answer is unusable, or why it cannot be asked.
    pub problem: Option<Unknown>,
    /// What shows that its last failure was its own fault.
    pub fault: Option<Fault>,
    pub logged: Option<LoggedCause>,
    pub quote: Option<crate::signal::log::Quote>,
    /// Blocks behind the network.
    pub lag: Option<u64>,
    /// The age of its newest block (milliseconds).
    pub block_age: Option<u64>,
    pub has_no_peers: bool,
    pub missing_work: Option<MissingWork>,
    pub past: crate::replica::Past,
    pub repeated_crashes: Option<(Mono, Mono)>,
    /// Of its head, as of its last block.
    pub trend: Progress,
    pub disk_is_full: bool,
    /// The signal by which it reports that its signer or its execution client is offline.
    pub offline_partner: Option<Signal>,
    /// `None` if no source says.
    pub is_jailed: Option<bool>,
    /// Whether its replica has ever shown a signing key.
    pub has_signed: bool,
}

impl Symptoms {
    /// What a validator, a relayer or an oracle has not done although no rule breaches.
    fn find_missing_delivery(&self) -> Option<(Cause, &'static str)> {
        let misses = self.past.fault(Signal::LastSignedAge).is_some_and(|fault| fault.is_unreliable);
        let missing = self.missing_work.and_then(|missing| Some((missing.cause?, missing.what)));
        missing.or(misses.then_some((Cause::Stalled, "it signs only now and then")))
    }
}

/// Everything that a diagnosis is based on.
#[derive(Clone, Copy, Debug)]
pub struct Case<'a> {
    pub policy: &'a Policy,
    pub target: &'a TargetSnapshot,
    pub symptoms: &'a Symptoms,
    /// How its Kubernetes node is lost, such as `is not ready`.
    pub lost_machine: Option<&'a str>,
    pub chain_halted: bool,
    pub shared_fault: Option<SharedFault>,
    pub difference: Option<&'a Difference>,
    /// Whether any pod of the policy has ever answered.
    pub any_answered: bool,
    /// Its last diagnosis in this outage.
    pub before: Option<&'a Diagnosis>,
    pub now: Now,
}

/// The cause that explains most: a full disk before the crash that it leads to, and that before the silence.
pub fn diagnose(case: &Case<'_>) -> Diagnosis {
    let found = pod::lost_machine(case)
        .or_else(|| pod::known_exit(case).filter(|exit| exit.cause != Cause::Unknown))
        .or_else(|| pod::logged_line(case, true).filter(|logged| logged.cause != Cause::Unknown))
        .or_else(|| pod::killed_by_probe(case))
        .or_else(|| pod::known_exit(case))
        .or_else(|| pod::logged_line(case, true))
        .or_else(|| signals::lasting_fault(case))
        .or_else(|| signals::dependency(case))
        .or_else(|| pod::not_running(case))
        .or_else(|| signals::chain(case))
        .or_else(|| pod::crash_loop(case))
        .or_else(|| pod::logged_line(case, false))
        .or_else(|| shared::diagnose(case))
        .or_else(|| signals::answers(case))
        .or_else(|| pod::not_ready(case))
        .unwrap_or_else(|| signals::rules(case));
    let mut found = comparison::refine(case, release::refine(case, pod::refine(case, found)));
    if let Some(obstacle) = case.target.facts.restart_obstacle.as_ref().filter(|_| found.depth() == 1) {
        found.own_advice.clone_from(obstacle);
    }
    found.may_sign = case.symptoms.has_signed || case.target.facts.possible_key.is_some();
    found
}
