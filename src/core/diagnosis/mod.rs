//! PURE. Finds the cause of an outage, by one ranked list of explanations.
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

use mainstay_resources::reported::Cause;

use crate::{
    cause::Diagnosis,
    policy::Policy,
    signal::{Mono, Now, Reading, Signal, Unknown},
    snapshot::Target,
};

#[cfg(test)]
mod tests;

pub use comparison::Difference;
pub(crate) use pod::{find_crash_loop, has_not_recovered_from_exit};
pub use shared::SharedFault;

/// Everything that a diagnosis is based on.
#[derive(Clone, Copy, Debug)]
pub struct Case<'a> {
    pub policy: &'a Policy,
    pub target: &'a Target,
    /// Whether its replica has ever shown a signing key.
    pub has_signed: bool,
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

impl<'a> Case<'a> {
    /// Without what only other pods, its chain and its machine show.
    pub const fn alone(policy: &'a Policy, target: &'a Target, now: Now) -> Self {
        Self {
            policy,
            target,
            has_signed: false,
            lost_machine: None,
            chain_halted: false,
            shared_fault: None,
            difference: None,
            any_answered: true,
            before: None,
            now,
        }
    }

    /// A current value in millionths.
    fn micros(&self, signal: Signal) -> Option<i128> {
        self.target.values.read(signal, self.now.mono).known()?.value.micros()
    }

    /// Since when no poll has succeeded.
    pub(crate) fn silent_since(&self) -> Option<Mono> {
        self.target
            .values
            .last_known(Signal::Reachable)
            .find(|last| self.micros(Signal::Reachable) == Some(0) && last.micros == 0)
            .map(|last| last.since)
    }

    /// Why its newest answer is unusable, or why it cannot be asked.
    fn problem(&self) -> Option<Unknown> {
        [Signal::Reachable, Signal::Head].into_iter().find_map(|signal| {
            match self.target.values.read(signal, self.now.mono) {
                Reading::Unknown(why @ (Unknown::Invalid(_) | Unknown::WrongChain(_) | Unknown::OurSide(_))) => {
                    Some(why)
                }
                _ => None,
            }
        })
    }

    /// What a validator, a relayer or an oracle has not done although no rule breaches.
    fn find_missing_delivery(&self) -> Option<(Cause, &'static str)> {
        let misses = self.target.past.fault(Signal::LastSignedAge).is_some_and(|fault| fault.is_unreliable);
        let missing = self.target.missing_work.and_then(|missing| Some((missing.cause?, missing.what)));
        missing.or(misses.then_some((Cause::Stalled, "it signs only now and then")))
    }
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
    found.may_sign = case.has_signed || case.target.facts.possible_key.is_some();
    found
}
