//! The guards of a change of rotation: which pods serve. Mainstay never takes the last ready pod from a Service.
//!
//! No remediation and no lock lasts while a pod is out of rotation: the next decision is based on the pod's own label or
//! condition, so that a crash, another leader or a new pod needs no special rule. The return is a remediation of its own,
//! because it needs the same live reads and locks.

use super::{checks, overload, trial};
use crate::{
    cause::Cause,
    facts::Blocked,
    health::HealthState,
    health::RECOVERY,
    plan::{Facts, Step, escalation::current_record, ledger},
    pod::{Place, Rotation, ServiceFacts, Services, Switch},
    signal::Mono,
};

/// How long the endpoints may take to follow a change (milliseconds): usually a second or two, longer under load.
pub const ENDPOINTS: u64 = 30_000;

/// The pod takes part, a Service selects it, and every such Service has another ready pod.
pub(crate) fn may_leave(facts: &Facts<'_>) -> Option<Blocked> {
    let (step, rotation) = (facts.policy.escalation.reroute?, rotation_of(facts)?);
    match rotation.place {
        Place::In => {}
        Place::Out => return Blocked::because("the pod is already out of rotation"),
        Place::Nowhere => {
            return Blocked::because(
                "re-routing is not enabled for the pod: its label mainstay.dev/in-rotation is not set to true; write \
                 reroute: {addLabel: true}",
            );
        }
    }
    if rotation.is_owned_by_label {
        return Blocked::because(
            "its workload would disown it if it selects by mainstay.dev/in-rotation, and does so or cannot be read: take that \
             label out of the selector, or let Mainstay read the workload",
        );
    }
    if let Some(held) = stays(facts, rotation, step.stay, "in") {
        return Some(held);
    }
    if let Some(held) = overload::shared(facts).or_else(|| overload::suspected(facts)) {
        return Some(held);
    }
    let Services::Read(services) = &rotation.services else { return None };
    if services.is_empty() {
        return Blocked::because(match rotation.switch {
            Switch::Label => {
                "no Service in the namespace selects the pod by mainstay.dev/in-rotation: the label has no effect \
                 until you apply `mainstay discover --services`"
            }
            Switch::Gate => {
                "no Service in the namespace selects the pod while it is ready: the readiness gate has no effect"
            }
        });
    }
    // Wrong answers are worse than none, if the policy says so.
    if step.quarantine_the_last && facts.target.health.quarantined() {
        return None;
    }
    let last = services.iter().find(|service| service.others == 0)?;
    Blocked::because(format!("the pod is the last ready one of Service {}", last.name))
}

/// Before a rule fires, a pod leaves only for another that is known to be healthy. Later it also leaves instead of
/// a restart, if an overload may explain its silence.
pub(crate) fn no_other_is_healthy(facts: &Facts<'_>) -> Option<Blocked> {
    if overload::may_explain_silence(facts) && trial::telemetry_lost(facts).is_none() {
        return None;
    }
    if facts.target.health.kind != HealthState::Unhealthy && facts.fleet.healthy_others == 0 {
        return Blocked::because("no other target is known to be healthy");
    }
    checks::telemetry_lost(facts)
}

/// A node that does not answer is of no use to clients during a halt either.
pub(crate) fn network_stalled(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.target.health.is_a_silence() && facts.fleet.healthy_others > 0 {
        return None;
    }
    checks::network_stalled(facts)
}

pub(crate) fn evidence(facts: &Facts<'_>) -> Option<Blocked> {
    let mut early = facts.target.health.findings.iter().filter(|finding| finding.reroutes);
    if early.any(|of| facts.now.mono.since(of.observed_at) <= facts.policy.evidence_max_age(of.signal)) {
        return None;
    }
    checks::evidence(facts)
}

pub(crate) fn may_return(facts: &Facts<'_>) -> Option<Blocked> {
    let (step, rotation) = (facts.policy.escalation.reroute?, rotation_of(facts)?);
    if rotation.place != Place::Out {
        return Blocked::because("the pod is already in rotation");
    }
    // The others may fail because they have its load.
    if facts.fleet.healthy_others == 0 && facts.fleet.suspect > 0 {
        return None;
    }
    // While its partner fails now and then, a few blocks prove nothing.
    let proven_at = facts.target.health.since.plus(RECOVERY);
    if let Some(partner) = facts
        .target
        .dependency
        .as_ref()
        .filter(|partner| partner.cause == Cause::Partner && partner.until.is_none())
        && facts.fleet.healthy_others > 0
        && facts.now.mono < proven_at
    {
        return Blocked::until(proven_at, &partner.why);
    }
    stays(facts, rotation, step.stay, "out of")
}

/// Prevents a pod from switching back and forth.
fn stays(facts: &Facts<'_>, rotation: &Rotation, stay: u64, place: &str) -> Option<Blocked> {
    if rotation.by.is_empty() || rotation.since >= stay {
        return None;
    }
    let end = facts.now.mono.plus(stay - rotation.since);
    Blocked::until(end, format!("the pod has been {place} rotation for only {} s", rotation.since / 1000))
}

pub(crate) fn exhausted(facts: &Facts<'_>) -> Option<Blocked> {
    let step = facts.policy.escalation.reroute?;
    let record = current_record(facts);
    Blocked::because(format!("all {} re-routings of this incident are used up", record.reroutes))
        .filter(|_| ledger::rerouted_enough(&record, &step))
}

/// One change at a time per Service, so that each decision sees settled endpoints.
pub(crate) fn one_at_a_time(facts: &Facts<'_>) -> Option<Blocked> {
    let services = rotation_of(facts).map_or_default(Rotation::services);
    ledger::rotation_refused(&facts.locks_of_others(), facts.policy, &facts.target.slot, &services)
        .and_then(Blocked::because)
}

/// A target that left its Services may recover without load, before it is restarted or an operator is alerted. In quarantine
/// it does not recover by itself.
pub(crate) fn settling(facts: &Facts<'_>) -> Option<Blocked> {
    let (step, rotation) = (facts.policy.escalation.reroute?, rotation_of(facts)?);
    let ours = rotation.place == Place::Out && rotation.by == facts.policy.id.uid;
    let health = &facts.target.health;
    let had_no_load = rotation.fails_its_probe
        && health.is_a_silence()
        && !health.is_intermittent()
        && health.critical().all(|finding| facts.now.mono.since(finding.breach_since) >= step.within);
    if !ours || rotation.since >= step.within || had_no_load || health.quarantined() {
        return None;
    }
    let end: Mono = facts.now.mono.plus(step.within - rotation.since);
    Blocked::until(
        end,
        format!("the pod left its Services {} s ago, and may recover by itself", rotation.since / 1000),
    )
}

/// Only a target that is known to be healthy, or to have been overloaded, returns to rotation.
pub(crate) fn is_well(facts: &Facts<'_>) -> Option<Blocked> {
    let kind = facts.target.health.kind;
    (kind != HealthState::Healthy && !overload::is_relieved(facts))
        .then(|| Blocked { why: format!("the target is {} now", kind.name()), until: None })
}

fn rotation_of<'a>(facts: &'a Facts<'_>) -> Option<&'a Rotation> {
    facts.live.pod.present().map(|pod| &pod.rotation)
}

impl Rotation {
    pub fn services(&self) -> Vec<String> {
        match &self.services {
            Services::Unread => Vec::new(),
            Services::Read(services) => services.iter().map(|service| service.name.clone()).collect(),
        }
    }

    /// The first Service whose endpoints do not match the step yet.
    pub fn disagrees(&self, step: Step) -> Option<&ServiceFacts> {
        let Services::Read(services) = &self.services else { return None };
        services.iter().find(|service| service.serves != (step == Step::Rejoin))
    }
}
