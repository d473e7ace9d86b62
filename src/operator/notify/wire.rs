//! The request bodies for sinks.
//!
//! A `webhook` gets one JSON object:
//! ```json
//! {"version": 1, "sender": "mainstay", "dedupeKey": "…", "severity": "page", "state": "firing",
//!  "title": "…", "text": "…", "cause": "Hung", "guess": false, "incident": "5f0c19ab", "canWait": false, "labels": {"target": "val-0"},
//!  "otherPolicies": [], "startsAt": "2026-01-02T03:04:05Z", "endsAt": null, "link": null}
//! ```
//! `severity` is `page`, `notify` or `heartbeat`; `link` is the page of the dashboard, if the configuration has its address; `state` is `firing` or `resolved`, and `endsAt` is set once it is
//! resolved. Fields may be added within a version; receivers ignore what they do not know.
//!
//! An `alertmanager` gets an alert `MainstayPage`, `MainstayNotify` or `MainstayHeartbeat` with the labels
//! `severity`, `dedupe_key` and those of the notice, and the annotations `summary`, `description`, `cause`, `incident`
//! and `can_wait`.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use mainstay_core::cause::Cause;
use reqwest::Url;
use serde_json::{Map, Value, json};

use super::{
    Notice, Severity, State,
    outbox::PendingNotice,
    services::{Moment, link},
};

/// The body for a webhook, which gets one notice per request.
pub(super) fn webhook(posts: &[PendingNotice], moment: &Moment<'_>) -> Value {
    let Some(PendingNotice { notice, state, .. }) = posts.first() else { return Value::Null };
    let Notice { dedupe_key, severity, title, text, cause, incident, labels, starts_at, .. } = &**notice;
    let (state, ends_at) = match state {
        State::Firing { .. } => ("firing", None),
        State::Resolved { at } => ("resolved", Some(at)),
    };
    json!({
        "version": 1,
        "sender": "mainstay",
        "dedupeKey": dedupe_key,
        "severity": severity,
        "state": state,
        "title": title,
        "text": text,
        "cause": cause.map(Cause::name),
        "guess": notice.is_guess,
        "incident": incident,
        "canWait": !notice.is_urgent(),
        "labels": labels,
        "otherPolicies": notice.other_policies,
        "startsAt": starts_at,
        "endsAt": ends_at,
        "link": link(moment.dashboard, notice),
    })
}

/// The body for Alertmanager's `POST /api/v2/alerts`. `severities`: values of the label `severity`, instead of our names.
pub(super) fn alertmanager(
    posts: &[PendingNotice],
    moment: &Moment<'_>,
    severities: &BTreeMap<Severity, String>,
) -> Value {
    let alert = |post: &PendingNotice| {
        let mut alert = alert(&post.notice, post.state, moment.now);
        if let Some(name) = severities.get(&post.notice.severity) {
            alert["labels"]["severity"] = json!(name);
        }
        if let Some(link) = link(moment.dashboard, &post.notice) {
            alert["generatorURL"] = json!(link);
        }
        alert
    };
    posts.iter().map(alert).collect()
}

/// `endsAt` is always set: without it an alert ends after Alertmanager's `resolve_timeout` (default: 5 minutes), which is
/// unknown here.
fn alert(notice: &Notice, state: State, now: Timestamp) -> Value {
    let Notice { dedupe_key, severity, title, text, cause, incident, labels, starts_at, .. } = notice;
    let ends_at = match state {
        State::Firing { expires_after } => SignedDuration::try_from(expires_after)
            .ok()
            .and_then(|expiry| now.checked_add(expiry).ok())
            .unwrap_or(Timestamp::MAX),
        // An end in the future, by the receiver's clock, would not resolve the alert yet.
        State::Resolved { at } => at.min(now),
    };
    let alertname = match severity {
        Severity::Page => "MainstayPage",
        Severity::Notify => "MainstayNotify",
        Severity::Heartbeat => "MainstayHeartbeat",
    };
    // Alertmanager identifies an alert by its labels: the same labels resolve it.
    let mut all: Map<_, _> = labels.iter().map(|(name, value)| (label_name(name), json!(value))).collect();
    all.insert("alertname".into(), json!(alertname));
    all.insert("severity".into(), json!(severity));
    all.insert("dedupe_key".into(), json!(dedupe_key));
    // Alertmanager rejects an end before the start, which clock skew can cause.
    let starts_at = *starts_at.min(&ends_at);
    let mut annotations = json!({"summary": title, "description": text});
    if let Some(incident) = incident {
        (annotations["incident"], annotations["can_wait"]) =
            (json!(incident), json!((!notice.is_urgent()).to_string()));
    }
    if let Some(cause) = cause {
        annotations["cause"] = json!(cause.name());
    }
    json!({
        "labels": all,
        "annotations": annotations,
        "startsAt": starts_at,
        "endsAt": ends_at,
    })
}

/// The alerts endpoint of an Alertmanager at `base`.
pub(super) fn alerts_url(base: &Url) -> Url {
    super::http::below(base, &["api", "v2", "alerts"])
}

/// Alertmanager's label names are `[a-zA-Z_][a-zA-Z0-9_]*`.
fn label_name(name: &str) -> String {
    let plain = name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' });
    let prefix = name.chars().next().is_none_or(|first| first.is_ascii_digit()).then_some('_');
    prefix.into_iter().chain(plain).collect()
}
