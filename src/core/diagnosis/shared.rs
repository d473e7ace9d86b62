//! Causes that only the comparison of several pods shows. In one pod alone, each looks like a hang.

use crate::{
    cause::{Cause, Diagnosis},
    diagnosis::Case,
    signal::Now,
    snapshot::{PolicySnapshot, Target},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SharedFault {
    Overload,
    /// Most pods answered before, all are ready, and none accepts Mainstay's connections.
    Unreachable,
}

impl SharedFault {
    pub fn find(snapshot: &PolicySnapshot, now: Now) -> Option<Self> {
        let is_unreachable = |target: &Target| {
            let is_silent =
                !target.is_healthy() && target.current(crate::signal::Signal::Reachable, now.mono) == Some(0);
            target.pod.ready && is_silent && target.values.fault.is_none()
        };
        // A firewall may refuse connections too, but in a lone pod that is more likely a process that has closed its port.
        let is_unusual = snapshot.targets.len() > 1 || snapshot.targets.iter().any(|target| target.facts.cut_off);
        // A pod that was just replaced has had no chance to answer.
        let most_have_answered =
            2 * snapshot.targets.iter().filter(|target| target.has_answered()).count() > snapshot.targets.len();
        if is_unusual && most_have_answered && snapshot.targets.iter().all(is_unreachable) {
            return Some(Self::Unreachable);
        }
        snapshot.is_overloaded(now.mono).then_some(Self::Overload)
    }
}

pub(super) fn diagnose(case: &Case<'_>) -> Option<Diagnosis> {
    match case.shared_fault? {
        SharedFault::Overload => {
            let evidence = "it answers only now and then, like other pods";
            case.target.facts.health.is_intermittent().then(|| Diagnosis::new(Cause::Overloaded, evidence))
        }
        SharedFault::Unreachable => {
            let evidence = "Mainstay can connect to no pod of the policy any more, although all are ready";
            let advice = "check NetworkPolicies and the network between Mainstay and the pods: they may work well";
            // A partition may end by itself.
            Some(Diagnosis::guess(Cause::Configuration, evidence).with_advice(advice))
        }
    }
}
