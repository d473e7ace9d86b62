//! What the failing pods of a policy share, and the working ones lack.

use super::Case;
use crate::{
    cause::{Cause, Diagnosis},
    health::HealthState,
    policy::Policy,
    signal::{Mono, Signal, words::number},
    snapshot::{PolicySnapshot, Target},
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    Image(String),
    Template(String),
    Machine(String),
    Height(u64),
}

/// The most telling first.
fn list_properties(policy: &Policy, target: &Target) -> [Option<Difference>; 4] {
    let stands = target.facts.health.critical().any(|finding| finding.signal == Some(Signal::Head));
    [
        policy.node_container(&target.pod).map(|container| Difference::Image(container.image.clone())),
        target.pod.revision().map(|revision| Difference::Template(revision.to_owned())),
        target.pod.node.clone().map(Difference::Machine),
        target.last_block().map(|(height, _)| height).filter(|_| stands).map(Difference::Height),
    ]
}

fn fails(target: &Target, now: Mono) -> bool {
    target.facts.health.critical().any(|finding| now.since(finding.breach_since) >= crate::health::PAUSE)
        || target.pod.waiting_reason == "CrashLoopBackOff"
}

impl Difference {
    /// One failing pod differs from the others in too many ways.
    pub fn find(snapshot: &PolicySnapshot, now: Mono) -> Option<Self> {
        let list = |target| list_properties(&snapshot.policy, target);
        let failing: Vec<_> = snapshot.targets.iter().filter(|target| fails(target, now)).map(list).collect();
        let mut shared = failing
            .get(1)?
            .iter()
            .flatten()
            .filter(|property| failing.iter().all(|other| other.iter().flatten().any(|own| own == *property)));
        let working = snapshot.targets.iter().filter(|target| target.facts.health.kind == HealthState::Healthy);
        let of_working: Vec<_> = working.flat_map(list).flatten().collect();
        // References show that a height is passed, and nothing about the rest.
        shared
            .find(|property| {
                !of_working.contains(property) && (!of_working.is_empty() || matches!(property, Self::Height(_)))
            })
            .cloned()
    }
}

pub(super) fn refine(case: &Case<'_>, found: Diagnosis) -> Diagnosis {
    let is_open = found.is_vague()
        && found.cause != Cause::Starting
        && case.target.facts.bad_release.is_none()
        && fails(case.target, case.now.mono);
    let Some(difference) = case.difference.filter(|_| is_open) else { return found };
    let add = |shared: String| format!("{}; all failing pods {shared}, and no working one does", found.evidence);
    match difference {
        Difference::Image(image) => Diagnosis::guess(Cause::BadRelease, add(format!("run {image}")))
            .with_advice("compare their release with that of the working pods"),
        Difference::Template(revision) => {
            Diagnosis::guess(Cause::Configuration, add(format!("have revision {revision}")))
                .with_advice("compare their template with that of the working pods")
        }
        Difference::Machine(machine) => Diagnosis { evidence: add(format!("run on {machine}")), ..found }
            .with_advice("check the disk, the load and the network of that Kubernetes node"),
        Difference::Height(height) => {
            Diagnosis { evidence: add(format!("stand at height {}", number(*height))), ..found }
        }
    }
}
