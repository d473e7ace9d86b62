//! The alerts of conditions, and the update of all alerts of a policy. Every leader finds the same alerts under the same keys.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::{signal::Now, snapshot::PolicySnapshot};
use mainstay_resources::{
    ALERT_ENDED, NodeRemediation,
    reported::{AlertLabel, Cause, ConditionReason, ConditionType},
};

use super::step_alerts;
use crate::{
    cluster::{clients::Skew, journal},
    controller::context::Context,
    notify::{Alert, Notice, Severity},
};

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
        definitions: &[ConditionAlert<'_>],
        next: &[Condition],
        known: &[Condition],
        now: Now,
    ) -> (Vec<Alert>, Vec<Alert>) {
        let (mut firing, mut over) = (Vec::new(), Vec::new());
        for definition in definitions {
            let stands = |conditions: &[Condition]| {
                let found = definition.kind.find_true(conditions)?;
                let since = found.last_transition_time.0;
                (now.wall.0 - since.as_millisecond() >= definition.after).then(|| {
                    // As a standby, a member that does not sign looks healthy, and has no page of its own.
                    let (severity, cause) = if found.reason == ConditionReason::NotSigning.name() {
                        (Severity::Page, Some(Cause::BadRelease))
                    } else {
                        (definition.severity, definition.cause)
                    };
                    let mut alert = self.notice(
                        definition.key.name(),
                        (severity, definition.title),
                        found.message.clone(),
                        since,
                        cause,
                    );
                    alert.notice.can_wait = definition.kind == ConditionType::Recurring;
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

    pub(super) fn key(&self, last_part: &str) -> String {
        format!("{}/{last_part}", self.uid)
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
            dedupe_key: self.key(key),
            title: format!("{} {title}", self.name),
            text,
            cause,
            labels: self.labels.clone(),
            ..Notice::blank(severity, starts_at)
        };
        Alert { sinks: self.sinks.clone(), notice }
    }
}

/// Updates the alerts of a policy.
pub(super) async fn of_policy(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    (firing, over): (Vec<Alert>, Vec<Alert>),
    now: Now,
) {
    // Another replica may have taken the lease meanwhile; the alerts then belong to that one.
    if !ctx.alerts() {
        return;
    }
    let in_delivery: BTreeSet<_> = journal.iter().filter_map(|of| step_alerts::find_key_in_delivery(of)).collect();
    let id = &snapshot.policy.id;
    let keep = |key: &str| in_delivery.contains(key);
    ctx.notifier.sync(&owner(&id.namespace, &id.name), firing, over, keep, now.wall.timestamp());
    for object in
        journal.iter().filter(|entry| ctx.leads() && step_alerts::has_ended_for_good(entry, snapshot, now))
    {
        // So that the next leader does not send it again.
        if let Err(error) = journal::note_time(&ctx.clients.actuator, object, ALERT_ENDED, now.server).await {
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
    if ctx.alerts() {
        ctx.notifier.sync(owner, firing, over, |_| others, now.wall.timestamp());
    }
}

/// The alert about clock skew: one per installation, to the sinks of all policies.
pub fn clocks(ctx: &Context, skew: Skew, now: Now) {
    let policies = ctx.fleet().evaluated();
    let sinks: BTreeSet<_> = policies.iter().flat_map(|policy| ctx.sinks_of(policy)).collect();
    let sender = ctx.installation.shards.qualified(&ctx.installation.name);
    let since = ctx.notifier.list_open("clocks").first().map_or(now.wall.timestamp(), |(_, since)| *since);
    let notice = Notice {
        dedupe_key: format!("{sender}/{}", ConditionType::ClockSkew.name()),
        title: "clocks of the cluster differ".into(),
        text: skew.message(),
        labels: alert_labels([(AlertLabel::Installation, ctx.installation.name.clone())]),
        ..Notice::blank(Severity::Page, since)
    };
    let alert = Alert { sinks: sinks.into_iter().collect(), notice };
    let firing = skew.is_any().then_some(alert).into_iter().collect();
    ctx.notifier.sync("clocks", firing, Vec::new(), |_| false, now.wall.timestamp());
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
    use mainstay_core::signal::{Mono, Server, Wall};

    const MINUTE: i64 = 60_000;

    #[test]
    fn condition_alert_starts_after_its_delay_and_ends_on_every_leader() {
        let condition = |status: &str| -> Condition {
            serde_json::from_value(json!({"type": "Conflict", "status": status, "reason": "Contested",
                "message": "policy cosmos/other acts on the same pods", "lastTransitionTime": "1970-01-01T00:01:00Z"}))
            .unwrap()
        };
        let subject =
            Subject { uid: "p".into(), name: "policy a/b".into(), labels: BTreeMap::new(), sinks: Vec::new() };
        let definitions = [ConditionAlert {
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
            let (firing, over) = subject.alerts(&definitions, next, known, at(minutes));
            (firing.len(), over.len())
        };
        assert_eq!(counts(&yes, &yes, 5), (0, 0));
        assert_eq!(counts(&yes, &yes, 6), (1, 0));
        assert_eq!(counts(&no, &yes, 7), (0, 1), "also if another process sent it");
        assert_eq!(counts(&no, &no, 7), (0, 0));
    }
}
