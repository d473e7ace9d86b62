//! The alerts of conditions, and the update of all alerts of a policy. Every leader finds the same alerts under the same keys.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::signal::Now;
use mainstay_resources::reported::{AlertLabel, Cause, ConditionReason, ConditionType};

use crate::{
    cluster::clients::Skew,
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
    /// The alerts that these conditions call for.
    pub(super) fn alerts(
        &self,
        definitions: &[ConditionAlert<'_>],
        conditions: &[Condition],
        now: Now,
    ) -> Vec<Alert> {
        let find_alert = |definition: &ConditionAlert<'_>| {
            let found = definition.kind.find_true(conditions)?;
            let since = Some(found.last_transition_time.0)
                .filter(|at| now.wall.0 - at.as_millisecond() >= definition.after)?;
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
            Some(alert)
        };
        definitions.iter().filter_map(find_alert).collect()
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

/// Sets the alerts of `owner`, unless another replica has taken that over. Those for which `keep` holds go on. `is_complete`:
/// whether this process knows all that a former leader may have sent.
pub(super) fn update(
    ctx: &Context,
    owner: &str,
    firing: Vec<Alert>,
    keep: impl Fn(&str) -> bool,
    is_complete: bool,
) {
    let now = ctx.now().wall.timestamp();
    if ctx.alerts() {
        ctx.notifier.sync(owner, firing, &keep, now);
        ctx.notifier.end_unconfirmed(owner, |key| !is_complete || keep(key), now);
    }
}

/// The alert about clock skew: one per installation, to the sinks of all policies.
pub fn clocks(ctx: &Context, skew: Skew, now: Now) {
    let policies = ctx.fleet().evaluated();
    let sinks: BTreeSet<_> = policies.iter().flat_map(|policy| ctx.sinks_of(policy)).collect();
    let sender = ctx.installation.shards.qualified(&ctx.installation.name);
    let since = ctx.notifier.list_open("clocks").first().map_or(now.wall.timestamp(), |open| open.starts_at);
    let notice = Notice {
        dedupe_key: format!("{sender}/{}", ConditionType::ClockSkew.name()),
        title: "clocks of the cluster differ".into(),
        text: skew.message(),
        labels: alert_labels([(AlertLabel::Installation, ctx.installation.name.clone())]),
        ..Notice::blank(Severity::Page, since)
    };
    let alert = Alert { sinks: sinks.into_iter().collect(), notice };
    let firing = skew.is_any().then_some(alert).into_iter().collect();
    ctx.notifier.sync("clocks", firing, |_| false, now.wall.timestamp());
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
    fn condition_alert_starts_after_its_delay() {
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
        let count =
            |conditions: &[Condition], minutes| subject.alerts(&definitions, conditions, at(minutes)).len();
        assert_eq!([count(&yes, 5), count(&yes, 6), count(&no, 7)], [0, 1, 0]);
    }
}
