//! Which remediations ask for an alert. The outage of their replica says for how long it lasts.

use mainstay_core::{
    facts::{TargetFacts, time_to_have_helped},
    health::HealthState,
    incident::{Outage, Page},
    plan::steps::changed_at,
    signal::Now,
    snapshot::PolicySnapshot,
};
use mainstay_resources::{ALERT_ENDED, NodeRemediation, Phase, reported::RemediationReason};

use super::step_texts;
use crate::notify::Alert;

/// Alerts of earlier releases expired after a day, and were never marked as ended (milliseconds).
const EXPIRED: u64 = 24 * 3_600_000;

/// A page that was delivered, or a step whose outcome is unknown.
fn has_paged(entry: &NodeRemediation) -> bool {
    let is_unverified =
        || entry.status.as_ref().is_some_and(|of| of.reason == RemediationReason::Unverified.name());
    let has_paged = match entry.spec.action.page {
        Some(_) => entry.phase() == Phase::Succeeded,
        None => entry.phase() == Phase::Failed && is_unverified(),
    };
    has_paged && entry.metadata.annotations.as_ref().is_none_or(|all| !all.contains_key(ALERT_ENDED))
}

fn list_targets<'a>(
    entry: &'a NodeRemediation,
    snapshot: &'a PolicySnapshot,
) -> impl Iterator<Item = &'a TargetFacts> {
    snapshot.targets.iter().map(|target| &target.facts).filter(|facts| facts.slot == entry.spec.target.slot)
}

/// A page is that of the outage in which it was sent, and that of a relapse once the replica is unhealthy again.
pub(super) fn asks_for_page(
    entry: &NodeRemediation,
    snapshot: &PolicySnapshot,
    outage: &Outage,
    now: Now,
) -> bool {
    let age = changed_at(entry).map_or(u64::MAX, |at| now.server.since(at));
    let any = |test: &dyn Fn(&TargetFacts) -> bool| list_targets(entry, snapshot).any(test);
    let is_unhealthy = || any(&|facts| facts.health.kind == HealthState::Unhealthy);
    let stays_unknown = |facts: &TargetFacts| {
        facts.health.kind == HealthState::Unknown
            && now.mono.since(facts.health.since) > snapshot.policy.limits.evidence_max_age
    };
    let is_covered = || entry.incident().is_some() && any(&|facts| facts.outage.shares_page);
    has_paged(entry)
        && !is_covered()
        && match entry.spec.action.page {
            Some(_) => age <= now.mono.since(outage.since) || is_unhealthy(),
            None => age <= EXPIRED && (is_unhealthy() || any(&stays_unknown)),
        }
}

/// Whether a person has its alert now. A request by hand, and an entry of the first releases, has a key of its own.
pub(super) fn is_active(entry: &NodeRemediation, outage: Option<&Outage>) -> bool {
    let has_it = |outage: &Outage| match &outage.page {
        Page::NotDue | Page::Notice => false,
        Page::OfStep(_) | Page::Own => true,
        Page::Shared(_) => entry.incident().is_none(),
    };
    entry.phase() == Phase::AwaitingApproval || (has_paged(entry) && outage.is_some_and(has_it))
}

/// `sinks`: the current ones of the policy. A request by hand names its own.
pub(super) fn find_alert(entry: &NodeRemediation, sinks: &[String]) -> Option<Alert> {
    if entry.phase() == Phase::AwaitingApproval {
        return Some(step_texts::question(entry, sinks));
    }
    has_paged(entry).then(|| match entry.spec.action.page {
        Some(_) if entry.spec.by_hand() => step_texts::page(entry),
        Some(_) => Alert { sinks: sinks.to_vec(), ..step_texts::page(entry) },
        None => step_texts::unverified(entry, sinks),
    })
}

/// The key of the page that it is sending now.
pub(super) fn find_key_in_delivery(entry: &NodeRemediation) -> Option<String> {
    let is_sending = entry.spec.action.page.is_some() && !entry.phase().is_final();
    is_sending.then(|| step_texts::page(entry).notice.dedupe_key)
}

/// Whether its replica has worked for so long that the next failure is a new incident with its own page.
pub(super) fn has_ended_for_good(entry: &NodeRemediation, snapshot: &PolicySnapshot, now: Now) -> bool {
    let policy = &snapshot.policy;
    let has_recovered = |target: &TargetFacts| {
        let is_repaired_again = !policy.written.attempts
            && target.health_before >= time_to_have_helped(policy.role)
            && target.past.work_since_restart.is_some();
        target.health.kind == HealthState::Healthy
            && !target.outage.lasts
            && (target.long_health(policy, now).is_some() || is_repaired_again)
    };
    has_paged(entry)
        && list_targets(entry, snapshot).next().is_some()
        && list_targets(entry, snapshot).all(has_recovered)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn remediation(action: &serde_json::Value, phase: &str, reason: &str) -> NodeRemediation {
        serde_json::from_value(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
            "metadata": {"namespace": "cosmos", "name": "val-0-abc", "uid": "r1"},
            "spec": {
                "network": "hub", "attempt": 1, "action": action, "rules": ["preset/silent"],
                "policy": {"name": "hub", "uid": "p", "generation": 1},
                "target": {"slot": "val-0", "pod": "val-0", "uid": "u1"},
            },
            "status": {"phase": phase, "reason": reason},
        }))
        .unwrap()
    }

    fn find_key(entry: &NodeRemediation) -> Option<String> {
        find_alert(entry, &[]).map(|alert| alert.notice.dedupe_key)
    }

    #[test]
    fn delivered_page_goes_to_the_current_sinks_of_the_policy_until_it_is_marked_as_ended() {
        let mut paged = remediation(&json!({"page": {"sinks": ["oncall"]}}), "Succeeded", "Paged");
        assert_eq!(find_alert(&paged, &["night".to_owned()]).unwrap().sinks, ["night"]);
        assert_eq!(find_key(&paged).as_deref(), Some("p/val-0/r1"));
        assert!(!is_active(&paged, None));
        paged.metadata.annotations = Some([(ALERT_ENDED.to_owned(), String::new())].into());
        assert_eq!(find_key(&paged), None);
    }

    #[test]
    fn page_that_was_not_delivered_has_no_alert() {
        for phase in ["Acting", "Withdrawn", "DryRun"] {
            let entry = remediation(&json!({"page": {}}), phase, "");
            assert_eq!(find_key(&entry), None, "{phase}");
            assert_eq!(find_key_in_delivery(&entry).is_some(), phase == "Acting", "{phase}");
        }
    }

    #[test]
    fn restart_has_an_alert_only_if_its_outcome_is_unknown_or_it_awaits_approval() {
        let restart = json!({"restart": {"method": "Eviction", "within": "10m", "clear": "10s"}});
        let key = |phase, reason| find_key(&remediation(&restart, phase, reason));
        assert_eq!(key("Succeeded", "Healthy"), None);
        assert_eq!(key("Failed", "StillUnhealthy"), None);
        assert_eq!(key("Failed", "Unverified").as_deref(), Some("r1/Failed"));
        assert_eq!(key("AwaitingApproval", "Approval").as_deref(), Some("p/val-0/approval"));
    }
}
