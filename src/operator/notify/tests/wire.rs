use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::json;

use crate::notify::{Notice, State, outbox::PendingNotice, services::Moment, tests::page, wire};

const FIRING: State = State::Firing { expires_after: std::time::Duration::from_secs(240) };

pub fn at(now: Timestamp) -> Moment<'static> {
    Moment { now, dashboard: None, key: "", chat: None }
}

fn post(notice: &Notice, state: State) -> [PendingNotice; 1] {
    [PendingNotice::of(notice.clone(), state)]
}

#[test]
fn webhook_body_has_the_documented_format() {
    let now = "2026-01-02T03:05:00Z".parse().unwrap();
    let mut expected = json!({
        "version": 1, "sender": "mainstay", "dedupeKey": "k", "severity": "page", "state": "firing",
        "title": "val-0 makes no blocks", "text": "head has been 81204 for 60 s", "labels": {"target": "val-0"},
        "startsAt": "2026-01-02T03:04:05Z", "endsAt": null, "link": null, "cause": null,
        "incident": null, "guess": false, "canWait": false, "otherPolicies": [],
    });
    assert_eq!(wire::webhook(&post(&page("k"), FIRING), &at(now)), expected);
    expected["state"] = json!("resolved");
    expected["endsAt"] = json!("2026-01-02T03:05:00Z");
    assert_eq!(wire::webhook(&post(&page("k"), State::Resolved { at: now }), &at(now)), expected);
}

#[test]
fn alertmanager_end_has_the_labels_of_the_alert() {
    let now = "2026-01-02T03:05:00Z".parse().unwrap();
    let mut notice = page("k");
    notice.labels.insert("app.kubernetes.io/name".into(), "gaiad".into());
    notice.labels.insert("0x".into(), "1".into());
    let firing = wire::alertmanager(&post(&notice, FIRING), &at(now), &BTreeMap::new());
    assert_eq!(
        firing[0]["labels"],
        json!({
            "alertname": "MainstayPage", "severity": "page", "dedupe_key": "k", "target": "val-0",
            "app_kubernetes_io_name": "gaiad", "_0x": "1",
        })
    );
    assert_eq!(firing[0]["annotations"]["summary"], "val-0 makes no blocks");
    assert_eq!(firing[0]["endsAt"], "2026-01-02T03:09:00Z", "it expires soon after Mainstay stops repeating it");
    let resolved = wire::alertmanager(&post(&notice, State::Resolved { at: now }), &at(now), &BTreeMap::new());
    assert_eq!(resolved[0]["labels"], firing[0]["labels"]);
    assert_eq!(resolved[0]["startsAt"], "2026-01-02T03:04:05Z");
    assert_eq!(resolved[0]["endsAt"], "2026-01-02T03:05:00Z");
}

#[test]
fn end_is_never_before_the_start() {
    let state = State::Resolved { at: "2026-01-01T00:00:00Z".parse().unwrap() };
    let now: Timestamp = "2026-01-02T03:05:00Z".parse().unwrap();
    let alert = wire::alertmanager(&post(&page("k"), state), &at(now), &BTreeMap::new());
    assert_eq!(alert[0]["startsAt"], alert[0]["endsAt"]);
}

#[test]
fn alerts_url_extends_the_base_address() {
    for (base, url) in [
        ("http://am:9093", "http://am:9093/api/v2/alerts"),
        ("http://am:9093/", "http://am:9093/api/v2/alerts"),
        ("https://example.org/am", "https://example.org/am/api/v2/alerts"),
        ("https://example.org/am/", "https://example.org/am/api/v2/alerts"),
    ] {
        assert_eq!(wire::alerts_url(&base.parse().unwrap()).as_str(), url);
    }
}
