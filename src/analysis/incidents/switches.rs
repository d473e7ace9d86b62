//! A switch of the upstream, and the restarts of its clients, are steps of the incident of the node that failed.

use mainstay_core::plan::Step;
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase, policy::Matching};

use super::{Incident, TakenStep, account::SLACK};

/// The policy from whose upstream the pods of this one read.
pub fn find_upstream_policy(policy: &NodeHealthPolicy) -> Option<&str> {
    policy.spec.needs.iter().find(|need| need.matching == Matching::Serving).map(|need| need.policy.as_str())
}

/// `switches`: the remediations of that step.
pub(super) fn add_switches<'a>(
    incidents: &mut Vec<Incident>,
    switches: &[&NodeRemediation],
    policies: &(impl Iterator<Item = &'a NodeHealthPolicy> + Clone),
) {
    for entry in switches.iter().filter(|entry| entry.phase() == Phase::Succeeded) {
        let (step, namespace) = (TakenStep::of(entry), entry.metadata.namespace.as_deref().unwrap_or_default());
        let is_cause = |of: &&mut Incident| {
            (of.namespace.as_str(), &of.policy) == (namespace, &entry.spec.policy.name)
                && !of.pods.contains(&step.pod)
                && of.began.duration_since(step.at) <= SLACK
                && of.ended.is_none_or(|ended| ended >= step.at)
        };
        if let Some(incident) = incidents.iter_mut().rfind(is_cause) {
            add_steps(incident, &[step]);
        }
    }
    for index in (0..incidents.len()).rev() {
        let client = &incidents[index];
        if !client.planned || switches.is_empty() {
            continue;
        }
        let is_own = |of: &&NodeHealthPolicy| {
            (of.metadata.namespace.as_ref(), of.metadata.name.as_ref())
                == (Some(&client.namespace), Some(&client.policy))
        };
        let Some(upstream) = policies.clone().find(is_own).and_then(find_upstream_policy) else { continue };
        let has_led_to_it = |step: &TakenStep| {
            step.step == Step::SwitchUpstream
                && step.at.duration_until(client.began).as_secs().abs() <= super::TOGETHER
        };
        let is_cause = |of: &Incident| {
            (&of.namespace, of.policy.as_str()) == (&client.namespace, upstream)
                && of.steps.iter().any(has_led_to_it)
        };
        if let Some(cause) = incidents.iter().position(is_cause).filter(|cause| *cause != index) {
            let steps = incidents.remove(index).steps;
            add_steps(&mut incidents[cause - usize::from(cause > index)], &steps);
        }
    }
}

fn add_steps(incident: &mut Incident, new: &[TakenStep]) {
    for steps in [&mut incident.steps, &mut incident.account.done] {
        steps.retain(|known| new.iter().all(|step| step.remediation != known.remediation));
        steps.extend(new.iter().cloned());
        steps.sort_by_key(|step| step.at);
    }
}
