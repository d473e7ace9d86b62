//! The journal entry of an attempt, and its name, which is the same for every process that decides on the same attempt.

use mainstay_resources::{
    Action, MAINSTAY, NodeRemediation, NodeRemediationSpec, NodeRemediationStatus, OtherFields, PageAction,
    TargetIdentity, Time, Transition,
};
use sha2::{Digest, Sha256};

use crate::{
    encoding::to_lower_hex,
    facts::{GroupFacts, Plan, TargetFacts},
    plan::{Proposal, Step, steps::About},
    policy::Policy,
    signal::{Mono, Now, Server},
};

/// Kubernetes' limit for names that are used as labels.
const LONGEST_NAME: usize = 63;
const HASH: usize = 10;
/// Bounds the timeline. A remediation has fewer changes of phase.
const MOST_TRANSITIONS: usize = 32;

/// The journal entry of an attempt. A second process with the same decision writes the same name.
pub fn entry(
    policy: &Policy,
    facts: &TargetFacts,
    proposal: &Proposal,
    about: &About,
    attempt: i32,
    now: Now,
) -> NodeRemediation {
    let page = || Action {
        page: Some(PageAction {
            sinks: policy.sinks.clone(),
            text: format!("{}: {}", facts.pod, proposal.evidence),
        }),
        ..Action::default()
    };
    let health = &facts.health;
    let server_of = |at: Mono| now.server.0 - i64::try_from(now.mono.since(at)).unwrap_or(0);
    let breach = health.grounds().map(|finding| finding.breach_since).min().unwrap_or(now.mono);
    let is_triggered = facts.triggers.iter().any(|trigger| trigger.step == proposal.step);
    let planned = match facts.plan_of(proposal.step) {
        Some(Plan::Ready(action)) => Some(Action::clone(action)),
        _ => None,
    };
    let mut action = planned.or_else(|| action(policy, proposal.step, &facts.slot, about)).unwrap_or_else(page);
    if let Some((restart, data)) = action.restart.as_mut().zip(facts.ephemeral_data.as_ref()) {
        restart.container = data.container.clone().ok();
    }
    if let Some(failover) = &mut action.failover {
        failover.rollout = facts.rollout_switch.as_deref().cloned();
    }
    let spec = NodeRemediationSpec {
        network: policy.network.clone(),
        policy: policy.identity(),
        target: TargetIdentity { slot: facts.slot.clone(), pod: facts.pod.clone(), uid: facts.uid.clone() },
        action,
        attempt,
        breach_at: server_of(breach),
        detected_at: server_of(if is_triggered { now.mono } else { health.since }),
        rules: proposal.rules.clone(),
        decision: proposal.record.clone(),
        requested_by: MAINSTAY.into(),
    };
    let name = name(&policy.id.uid, &facts.slot, &facts.uid, attempt);
    let mut object = NodeRemediation::new(&name, spec);
    object.metadata.namespace = Some(policy.id.namespace.clone());
    let labels = [
        ("mainstay.dev/policy", label(&policy.id.name)),
        (mainstay_resources::INCIDENT, facts.outage.incident.clone()),
    ];
    object.metadata.labels = Some(
        labels
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(key, value)| (key.to_owned(), value))
            .collect(),
    );
    object
}

/// The status of a remediation after a change that the executor has asked for.
pub fn status_after(object: &NodeRemediation, entry: &super::Entry, now: Server) -> NodeRemediationStatus {
    let mut status = object.status.clone().unwrap_or_default();
    if status.timeline.len() < MOST_TRANSITIONS {
        let (at, reason) = (Time(now.timestamp()), entry.reason.clone());
        status.timeline.push(Transition { phase: entry.phase, at, reason, other: OtherFields::default() });
    }
    NodeRemediationStatus {
        phase: entry.phase,
        reason: entry.reason.clone(),
        message: entry.message.clone(),
        deadline: entry.deadline.or(status.deadline),
        acted_at: entry.acted_at.or(status.acted_at),
        stage: entry.stage.or(status.stage),
        replacement: if entry.replacement.is_empty() { status.replacement } else { entry.replacement.clone() },
        ..status
    }
}

/// The action of a step on a replica; `None` for an alert, and for a step that the policy does not have.
pub fn action(policy: &Policy, step: Step, slot: &str, about: &About) -> Option<Action> {
    (step.spec().action)(policy, slot, about)
}

/// Why an entry must not be carried out, whatever the guards say: its target does not match, or a manual request differs
/// from the policy's own step. Limits are based on the ledger of the policy's network and on the slot, so that a request
/// cannot choose others.
pub fn unlawful(spec: &NodeRemediationSpec, policy: &Policy, target: &TargetFacts) -> Option<String> {
    let wrong = |what: &str, is: &str, not: &str| Some(format!("{what} is {is}, and not {not}"));
    if spec.network != policy.network {
        return wrong("the policy's network", &policy.network, &spec.network);
    }
    if (&spec.target.slot, &spec.target.pod) != (&target.slot, &target.pod) {
        return wrong("the pod's slot", &target.slot, &spec.target.slot);
    }
    if !spec.by_hand() {
        let differs =
            matches!(target.plan_of(Step::of(&spec.action)), Some(Plan::Ready(now)) if **now != spec.action);
        return differs.then(|| "the step would make other changes now".to_owned());
    }
    if spec.policy.generation != policy.generation {
        return wrong(
            "the policy's generation",
            &policy.generation.to_string(),
            &spec.policy.generation.to_string(),
        );
    }
    let step = Step::of(&spec.action);
    if !step.can_be_requested() {
        return Some(format!("the step {} cannot be requested manually", step.name()));
    }
    match action(policy, step, &target.slot, &About::written(&spec.action)) {
        Some(action) if action == spec.action => None,
        Some(_) => Some(format!(
            "the request differs from the step {} of the policy: create it with `mainstay request`",
            step.name()
        )),
        None => Some(format!("spec.remediation of the policy has no step {}", step.name())),
    }
}

/// Why a failover is too late, or for another key than that of its group.
pub fn late(action: &Action, found: &GroupFacts) -> Option<String> {
    let (Some(of), GroupFacts::Ready { identity, epoch, .. }) = (&action.failover, found) else { return None };
    if of.identity != *identity {
        return Some(format!("the identity of FailoverGroup {} is {identity}, and not {}", of.group, of.identity));
    }
    let other = of.epoch != *epoch;
    other.then(|| {
        format!("the failover was decided in signing term {}, and this is term {epoch}: it is too late", of.epoch)
    })
}

/// The name of an attempt: the shortened slot, and ten characters of a hash of everything that identifies the attempt.
fn name(policy: &str, slot: &str, uid: &str, attempt: i32) -> String {
    let mut hash = Sha256::new();
    for part in [policy, slot, uid, &attempt.to_string()] {
        // With their lengths, so that different parts never give the same input.
        hash.update(part.len().to_be_bytes());
        hash.update(part);
    }
    let hash = to_lower_hex(&hash.finalize());
    let mut slot: String = slot.chars().take(LONGEST_NAME - HASH - 1).collect();
    while slot.ends_with(['-', '.']) {
        slot.pop();
    }
    format!("{slot}-{}", &hash[..HASH])
}

fn label(text: &str) -> String {
    text.chars().take(LONGEST_NAME).collect::<String>().trim_end_matches(['-', '.', '_']).to_owned()
}

#[cfg(test)]
mod tests {
    use mainstay_resources::{Duration, FailoverAction};

    use super::*;

    #[test]
    fn every_attempt_has_its_own_name() {
        let first = name("p", "full-1", "u", 1);
        assert_eq!(first, name("p", "full-1", "u", 1));
        let others = [name("q", "full-1", "u", 1), name("p", "full-1", "v", 1), name("p", "full-1", "u", 2)];
        assert!(others.iter().all(|other| *other != first));
        assert_eq!(first, "full-1-2f36f1d1a5", "another release must give the same attempt the same name");
    }

    #[test]
    fn a_failover_is_for_one_signing_term_of_one_key() {
        let about = FailoverAction {
            rollout: None,
            group: "val".into(),
            identity: "hub-1.k".into(),
            epoch: 4,
            within: Duration::from_millis(120_000),
        };
        let action = Action { failover: Some(about), ..Action::default() };
        let found =
            |identity: &str, epoch| GroupFacts::Ready { identity: identity.into(), epoch, automatic: true };
        assert_eq!((Step::of(&action), late(&action, &found("hub-1.k", 4))), (Step::Failover, None));
        assert!(late(&action, &found("hub-1.k", 5)).unwrap().contains("term 4, and this is term 5"));
        assert!(late(&action, &found("hub-1.z", 4)).unwrap().contains("hub-1.z, and not hub-1.k"));
        assert_eq!(late(&action, &GroupFacts::NoStandby), None, "the guard decides that");
    }

    #[test]
    fn names_of_long_slots_fit_into_a_label() {
        let long = name("p", &format!("{}.b", "a".repeat(51)), "u", 1);
        assert!(long.len() <= LONGEST_NAME && !long.contains(".-"), "{long}");
    }
}
