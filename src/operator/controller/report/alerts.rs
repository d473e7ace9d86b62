//! Derives the active alerts from conditions and the journal: every leader finds the same alerts under the same keys, and
//! can resolve those that a former leader sent.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_analysis::incidents::Account;
use mainstay_core::{
    health::HealthState,
    signal::{Now, Wall},
    snapshot::{PolicySnapshot, TargetFacts, time_to_have_helped},
};
use mainstay_resources::reported::{AlertLabel, Cause, ConditionType, RemediationReason};
use mainstay_resources::{ALERT_ENDED, NodeRemediation, Phase};

use super::{step_texts, timestamp};
use crate::{
    cluster::{clients::Skew, journal},
    controller::context::Context,
    notify::{Alert, Notice, Severity},
};

/// Alerts of earlier versions expired after a day and were never marked as ended.
const EXPIRED: i64 = 24 * 3_600_000;
/// A target that is missing for so long was removed, or its workload was scaled down.
const MISSING_FOR: Duration = Duration::from_secs(600);

/// A condition that has an alert while it is true.
pub(super) struct ConditionAlert<'a> {
    pub(super) kind: ConditionType,
    /// The last part of the alert's key, which stays the same when a condition is renamed.
    pub(super) key: ConditionType,
    /// How long the condition must last before the alert (milliseconds).
    pub(super) after: i64,
    pub(super) title: &'a str,
    pub(super) severity: Severity,
    pub(super) cause: Option<Cause>,
}

/// The object that conditions belong to, and the sinks of its alerts.
pub(super) struct Subject {
    pub(super) uid: String,
    pub(super) name: String,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) sinks: Vec<String>,
}

impl Subject {
    /// The alerts that are active by the conditions `next`, and those that were active by `known` and no longer are.
    pub(super) fn alerts(
        &self,
        matters: &[ConditionAlert<'_>],
        next: &[Condition],
        known: &[Condition],
        now: Now,
    ) -> (Vec<Alert>, Vec<Alert>) {
        let (mut firing, mut over) = (Vec::new(), Vec::new());
        for matter in matters {
            let stands = |conditions: &[Condition]| {
                let found = matter.kind.find_true(conditions)?;
                let since = found.last_transition_time.0;
                (now.wall.0 - since.as_millisecond() >= matter.after).then(|| {
                    let heading = (matter.severity, matter.title);
                    let mut alert =
                        self.notice(matter.key.name(), heading, found.message.clone(), since, matter.cause);
                    alert.notice.can_wait = matter.kind == ConditionType::Recurring;
                    alert
                })
            };
            match (stands(next), stands(known)) {
                (Some(alert), _) => firing.push(alert),
                (None, Some(alert)) => over.push(alert),
                (None, None) => {}
            }
        }
        (firing, over)
    }

    /// `key`: the last part of the alert's key.
    pub(super) fn notice(
        &self,
        key: &str,
        (severity, title): (Severity, &str),
        text: String,
        starts_at: Timestamp,
        cause: Option<Cause>,
    ) -> Alert {
        let notice = Notice {
            dedupe_key: format!("{}/{key}", self.uid),
            severity,
            title: format!("{} {title}", self.name),
            text,
            cause,
            incident: None,
            can_wait: false,
            is_guess: false,
            other_policies: Vec::new(),
            quote: None,
            labels: self.labels.clone(),
            starts_at,
        };
        Alert { sinks: self.sinks.clone(), notice }
    }
}

/// The effect of one remediation on the alerts of its policy.
#[derive(Debug, PartialEq)]
enum Entry {
    Firing(Alert),
    /// Its target has recovered. `for_good`: for so long that the next failure is a new incident with its own page.
    Resolved {
        alert: Alert,
        for_good: bool,
    },
    /// Leave the alert as it is: it is being sent, or the health of the target is briefly unknown.
    Undecided(String),
    /// There is no such target now; a pod that is being replaced returns soon.
    Missing(String),
    Nothing,
}

/// The health of the targets in one slot, which the pods of a Deployment share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Health {
    Healthy {
        for_good: bool,
    },
    Unhealthy,
    /// Unknown for longer than `evidenceMaxAge`.
    UnknownTooLong,
    Unclear,
    Missing,
}

impl Health {
    fn of(snapshot: &PolicySnapshot, slot: &str, now: Now) -> Self {
        let targets: Vec<_> = snapshot.targets.iter().filter(|target| target.facts.slot == slot).collect();
        let is = |kind| targets.iter().any(|target| target.facts.health.kind == kind);
        let old = |since| now.mono.since(since) > snapshot.policy.limits.evidence_max_age;
        let unknown_too_long = |kind: HealthState, since| kind == HealthState::Unknown && old(since);
        if targets.is_empty() {
            Self::Missing
        } else if is(HealthState::Unhealthy) {
            Self::Unhealthy
        } else if targets
            .iter()
            .all(|target| target.facts.health.kind == HealthState::Healthy && !target.facts.outage.lasts)
        {
            let policy = &snapshot.policy;
            let is_repaired_again = |target: &TargetFacts| {
                !policy.written.attempts
                    && target.health_before >= time_to_have_helped(policy.role)
                    && target.past.work_since_restart.is_some()
            };
            Self::Healthy {
                for_good: targets.iter().all(|target| {
                    target.facts.long_health(policy, now).is_some() || is_repaired_again(&target.facts)
                }),
            }
        } else if targets.iter().any(|of| unknown_too_long(of.facts.health.kind, of.facts.health.since)) {
            Self::UnknownTooLong
        } else {
            Self::Unclear
        }
    }
}

fn evaluate(object: &NodeRemediation, sinks: &[String], health: Health, now: Wall) -> Entry {
    let status = object.status.clone().unwrap_or_default();
    let page = object.spec.action.page.is_some();
    let alert = match (status.phase, page) {
        (Phase::AwaitingApproval, _) => return Entry::Firing(step_texts::question(object, sinks)),
        // A manual request names its own sinks; otherwise the policy's current ones apply.
        (Phase::Succeeded, true) if object.spec.by_hand() => step_texts::page(object),
        (Phase::Succeeded, true) => Alert { sinks: sinks.to_vec(), ..step_texts::page(object) },
        (Phase::Failed, false) if status.reason == RemediationReason::Unverified.name() => {
            step_texts::unverified(object, sinks)
        }
        (phase, true) if !phase.is_final() => {
            return Entry::Undecided(step_texts::page(object).notice.dedupe_key);
        }
        _ => return Entry::Nothing,
    };
    if object.metadata.annotations.iter().flatten().any(|(key, _)| key == ALERT_ENDED) {
        return Entry::Nothing;
    }
    let ended = status.timeline.last().map_or(0, |last| last.at.0.as_millisecond());
    // Earlier versions did not mark ended alerts.
    let recent = now.0 - ended <= EXPIRED;
    let key = alert.notice.dedupe_key.clone();
    match health {
        Health::Healthy { for_good } => Entry::Resolved { alert, for_good },
        Health::Unhealthy if page || recent => Entry::Firing(alert),
        Health::UnknownTooLong if !page && recent => Entry::Firing(alert),
        Health::Unhealthy | Health::UnknownTooLong | Health::Unclear => Entry::Undecided(key),
        Health::Missing => Entry::Missing(key),
    }
}

/// Whether its alert would repeat a page about more than its replica.
fn shares_page(snapshot: &PolicySnapshot, object: &NodeRemediation) -> bool {
    let mut targets = snapshot.targets.iter().map(|target| &target.facts);
    object.phase().is_final()
        && object.incident().is_some()
        && targets.any(|facts| facts.slot == object.spec.target.slot && facts.outage.shares_page)
}

/// Whether a person has the alert of this remediation now.
pub(super) fn has_active_alert(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    object: &NodeRemediation,
    now: Now,
) -> bool {
    if shares_page(snapshot, object) {
        return false;
    }
    match evaluate(object, &[], Health::of(snapshot, &object.spec.target.slot, now), now.wall) {
        Entry::Firing(_) => true,
        Entry::Undecided(key) | Entry::Missing(key) => ctx.notifier.is_active(&key),
        Entry::Resolved { .. } | Entry::Nothing => false,
    }
}

/// Updates the alerts of a policy. `accounts`: those of the replicas with an outage and a remediation.
pub(super) async fn of_policy(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    (mut firing, mut over): (Vec<Alert>, Vec<Alert>),
    accounts: &BTreeMap<String, Account>,
    now: Now,
) {
    let (mut undecided, mut missing, mut ended) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for object in journal {
        let health = Health::of(snapshot, &object.spec.target.slot, now);
        match evaluate(object, &snapshot.policy.sinks, health, now.wall) {
            Entry::Firing(alert)
                if shares_page(snapshot, object)
                    || firing.iter().any(|other| other.notice.dedupe_key == alert.notice.dedupe_key) => {}
            Entry::Firing(mut alert) => {
                alert.notice.quote = super::outages::find_quote(ctx, object);
                if let Some(account) = accounts.get(&object.spec.target.slot) {
                    step_texts::write(&mut alert.notice, object, account, timestamp(now.wall));
                    alert.notice.cause = account.cause.or(alert.notice.cause);
                }
                firing.push(alert);
            }
            Entry::Resolved { alert, for_good } => {
                if for_good {
                    ended.push(Arc::clone(object));
                }
                over.push(alert);
            }
            Entry::Undecided(key) => drop(undecided.insert(key)),
            Entry::Missing(key) => drop(missing.insert(key)),
            Entry::Nothing => {}
        }
    }
    // This replica may have lost the lease meanwhile; the alerts then belong to the next leader.
    if !ctx.leads() {
        return;
    }
    let keep =
        |key: &str, fired: Duration| undecided.contains(key) || (missing.contains(key) && fired < MISSING_FOR);
    let id = &snapshot.policy.id;
    ctx.notifier.sync(&owner(&id.namespace, &id.name), firing, over, keep, timestamp(now.wall));
    for object in ended {
        if let Err(error) = journal::mark_alert_ended(&ctx.clients.actuator, &object, now.server).await {
            tracing::warn!(remediation = object.metadata.name, %error, "could not record the end of an alert");
        }
    }
}

/// Updates the alerts of `owner`. `others`: whether alerts that are not among these go on.
pub(super) fn update(
    ctx: &Context,
    owner: &str,
    (firing, over): (Vec<Alert>, Vec<Alert>),
    others: bool,
    now: Now,
) {
    if ctx.leads() {
        ctx.notifier.sync(owner, firing, over, |_, _| others, timestamp(now.wall));
    }
}

/// The alert about clock skew: one per installation, to the sinks of all policies.
pub fn clocks(ctx: &Context, skew: Skew, now: Now) {
    let policies = ctx.fleet().evaluated();
    let sinks: BTreeSet<_> = policies.iter().flat_map(|policy| ctx.sinks_of(policy)).collect();
    let notice = Notice {
        dedupe_key: format!(
            "{}/{}",
            ctx.installation.shards.qualified(&ctx.installation.name),
            ConditionType::ClockSkew.name()
        ),
        severity: Severity::Page,
        title: "clocks of the cluster differ".into(),
        text: skew.message(),
        cause: None,
        incident: None,
        can_wait: false,
        is_guess: false,
        other_policies: Vec::new(),
        quote: None,
        labels: alert_labels([(AlertLabel::Installation, ctx.installation.name.clone())]),
        starts_at: timestamp(now.wall),
    };
    let alert = Alert { sinks: sinks.into_iter().collect(), notice };
    let firing = skew.is_any().then_some(alert).into_iter().collect();
    ctx.notifier.sync("clocks", firing, Vec::new(), |_, _| false, timestamp(now.wall));
}

pub fn alert_labels<const N: usize>(labels: [(AlertLabel, String); N]) -> BTreeMap<String, String> {
    labels.into_iter().map(|(label, value)| (label.name().to_owned(), value)).collect()
}

/// The owner key of a policy's alerts.
pub fn owner(namespace: &str, policy: &str) -> String {
    format!("policy/{namespace}/{policy}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use mainstay_core::signal::{Mono, Server};

    const MINUTE: i64 = 60_000;

    fn remediation(action: &serde_json::Value, phase: &str, reason: &str) -> NodeRemediation {
        serde_json::from_value(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
            "metadata": {"namespace": "cosmos", "name": "val-0-abc", "uid": "r1",
                "creationTimestamp": "1970-01-01T00:01:00Z"},
            "spec": {
                "network": "hub", "attempt": 1, "action": action, "rules": ["preset/silent"],
                "policy": {"name": "hub", "uid": "p", "generation": 1},
                "target": {"slot": "val-0", "pod": "val-0", "uid": "u1"},
            },
            "status": {"phase": phase, "reason": reason, "timeline": [
                {"phase": phase, "reason": reason, "at": "1970-01-01T00:02:00Z"}]},
        }))
        .unwrap()
    }

    fn key(entry: Entry) -> Option<(&'static str, String)> {
        match entry {
            Entry::Firing(alert) => Some(("stands", alert.notice.dedupe_key)),
            Entry::Resolved { alert, for_good } => {
                Some((if for_good { "over" } else { "rests" }, alert.notice.dedupe_key))
            }
            Entry::Missing(key) => Some(("missing", key)),
            Entry::Undecided(key) => Some(("undecided", key)),
            Entry::Nothing => None,
        }
    }

    const WELL: Health = Health::Healthy { for_good: false };
    const WELL_FOR_GOOD: Health = Health::Healthy { for_good: true };

    #[test]
    fn delivered_page_is_active_while_its_target_is_unhealthy() {
        let paged = remediation(&json!({"page": {"sinks": ["oncall"], "text": "silent"}}), "Succeeded", "Paged");
        let evaluated = |object: &NodeRemediation, health| key(evaluate(object, &[], health, Wall(5 * MINUTE)));
        let same = |what| Some((what, "p/val-0/r1".to_owned()));
        for (health, what) in [
            (Health::Unhealthy, "stands"),
            (WELL, "rests"),
            (Health::Unhealthy, "stands"),
            (WELL_FOR_GOOD, "over"),
            (Health::Unclear, "undecided"),
            (Health::UnknownTooLong, "undecided"),
            (Health::Missing, "missing"),
        ] {
            assert_eq!(evaluated(&paged, health), same(what), "{health:?}");
        }
        let mut ended = paged.clone();
        ended.metadata.annotations = Some([(ALERT_ENDED.to_owned(), "1970-01-01T00:05:00Z".to_owned())].into());
        assert_eq!(evaluated(&ended, Health::Unhealthy), None, "the next incident has its own page");
        let sending = remediation(&json!({"page": {}}), "Acting", "");
        assert_eq!(evaluated(&sending, Health::Unhealthy), same("undecided"));
        for (phase, reason) in [("Withdrawn", "Refused"), ("DryRun", "")] {
            let unsent = remediation(&json!({"page": {}}), phase, reason);
            assert_eq!(evaluated(&unsent, Health::Unhealthy), None, "{phase}");
        }
    }

    #[test]
    fn active_page_goes_to_the_current_sinks_of_the_policy() {
        let paged = remediation(&json!({"page": {"sinks": ["oncall"], "text": "silent"}}), "Succeeded", "Paged");
        let Entry::Firing(alert) = evaluate(&paged, &["night".to_owned()], Health::Unhealthy, Wall(5 * MINUTE))
        else {
            panic!("the alert is not active");
        };
        assert_eq!(alert.sinks, ["night"]);
    }

    #[test]
    fn restart_has_an_alert_only_if_its_outcome_is_unknown() {
        let restart = json!({"restart": {"method": "Eviction", "within": "10m", "clear": "10s"}});
        let evaluated = |phase, reason, health| {
            key(evaluate(&remediation(&restart, phase, reason), &[], health, Wall(5 * MINUTE)))
        };
        assert_eq!(evaluated("Succeeded", "Healthy", WELL), None);
        assert_eq!(evaluated("Failed", "StillUnhealthy", Health::Unhealthy), None);
        let alert = |what| Some((what, "r1/Failed".to_owned()));
        assert_eq!(evaluated("Failed", "Unverified", Health::Unhealthy), alert("stands"));
        assert_eq!(evaluated("Failed", "Unverified", Health::UnknownTooLong), alert("stands"));
        assert_eq!(evaluated("Failed", "Unverified", WELL_FOR_GOOD), alert("over"));
        let question = evaluated("AwaitingApproval", "Approval", Health::Unhealthy);
        assert_eq!(question, Some(("stands", "p/val-0/approval".to_owned())));
    }

    #[test]
    fn condition_alert_starts_after_its_delay_and_ends_on_every_leader() {
        let condition = |status: &str| -> Condition {
            serde_json::from_value(json!({"type": "Conflict", "status": status, "reason": "Contested",
                "message": "policy cosmos/other acts on the same pods", "lastTransitionTime": "1970-01-01T00:01:00Z"}))
            .unwrap()
        };
        let subject =
            Subject { uid: "p".into(), name: "policy a/b".into(), labels: BTreeMap::new(), sinks: Vec::new() };
        let matters = [ConditionAlert {
            kind: ConditionType::Conflict,
            key: ConditionType::Conflict,
            after: 5 * MINUTE,
            title: "does not act",
            cause: None,
            severity: Severity::Page,
        }];
        let at = |minutes: i64| Now { mono: Mono(0), wall: Wall(minutes * MINUTE), server: Server(0) };
        let (yes, no) = ([condition("True")], [condition("False")]);
        let counts = |next: &[Condition], known: &[Condition], minutes| {
            let (firing, over) = subject.alerts(&matters, next, known, at(minutes));
            (firing.len(), over.len())
        };
        assert_eq!(counts(&yes, &yes, 5), (0, 0));
        assert_eq!(counts(&yes, &yes, 6), (1, 0));
        assert_eq!(counts(&no, &yes, 7), (0, 1), "also if another process sent it");
        assert_eq!(counts(&no, &no, 7), (0, 0));
    }
}
