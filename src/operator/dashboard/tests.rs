//! The pages of a fleet that exists only as objects.

use std::{collections::BTreeMap, future::ready, sync::Arc};

use axum::{body::Body, extract::Request};
use futures::{FutureExt as _, future::BoxFuture};
use http_body_util::BodyExt as _;
use jiff::Timestamp;
use serde_json::{Value, json};
use tower::ServiceExt as _;

use super::{
    Details, Filter, FoundTargets, Lookup, Mark, Overview, Period, PolicyDetails, SignalValue, Source, State,
    Threshold, router, text_lines,
};

const HOSTILE: &str = "<img src=x onerror=alert(1)> `\"><b id=x>` =cmd()\u{1b}[2J\u{202e}\nFORGED";
const PAGES: [&str; 7] = [
    "/",
    "/?q=pod",
    "/networks/network-0",
    "/targets/n/policy-0/pod-0-0",
    "/incidents",
    "/incidents/n/r",
    "/policies",
];

struct Fleet(Arc<State>);

impl Source for Fleet {
    fn state(&self) -> BoxFuture<'_, Arc<State>> {
        ready(Arc::clone(&self.0)).boxed()
    }

    fn find<'a>(&'a self, _: &'a Filter, _: usize) -> BoxFuture<'a, FoundTargets> {
        ready(FoundTargets { targets: hostile_policy().targets, count: 1, note: Some(HOSTILE.into()) }).boxed()
    }

    fn policy<'a>(&'a self, _: &'a str, _: &'a str) -> BoxFuture<'a, PolicyDetails> {
        ready(hostile_policy()).boxed()
    }

    fn target<'a>(&'a self, _: &'a str, _: &'a str, pod: &'a str) -> BoxFuture<'a, Lookup> {
        let signal = |name: &str, value: Result<&str, &str>| SignalValue {
            name: name.into(),
            value: value.map(Into::into).map_err(Into::into),
            rules: vec![HOSTILE.into()],
            is_breached: true,
            thresholds: vec![Threshold { value: 2.0, is_minimum: false, only_warns: false }],
            history: vec![Some(1.0), None, Some(3.0), Some(4.0)],
            siblings: vec![vec![Some(1.0); 4]],
        };
        let details = Details {
            health: HOSTILE.into(),
            signals: vec![signal(HOSTILE, Err(HOSTILE)), signal("head_lag", Ok(HOSTILE))],
            period: Some(Period::ending_at(now(), 3_600_000)),
            changes: vec![(now(), HOSTILE.into())],
            blocks: vec![Mark::Signed],
            anomalies: vec![(now(), HOSTILE.into())],
            ..Details::default()
        };
        ready(if pod.starts_with("pod-") { Lookup::Found(details.into()) } else { Lookup::Absent }).boxed()
    }
}

fn hostile_policy() -> PolicyDetails {
    let text = HOSTILE;
    let partners = json!({"policy": text, "pods": [{"pod": text, "health": text, "isInUse": true}], "count": 1});
    let target = json!({"namespace": text, "policy": text, "pod": text, "health": text, "behind": text, "peers": text,
        "disk": text, "unsignedFor": text, "allowedMissesUsed": text, "blocks": ["signed"], "isUpstream": true,
        "needs": [partners], "upgrade": {"image": text, "isAtRisk": true, "problem": text}});
    let policy = json!({"targets": [target], "count": 1, "note": text, "upgrade": {"name": text, "pods": 1}});
    serde_json::from_value(policy).unwrap()
}

fn object<K: serde::de::DeserializeOwned>(value: Value) -> Arc<K> {
    Arc::new(serde_json::from_value(value).unwrap())
}

fn now() -> Timestamp {
    "2026-01-02T03:04:05Z".parse().unwrap()
}

fn condition(kind: &str, text: &str) -> Value {
    json!({"type": kind, "status": "True", "reason": "X", "message": text, "lastTransitionTime": "2026-01-02T03:00:00Z"})
}

/// Networks with four policies each, whose status has no incidents, as that of an earlier version. `text` is in every field
/// that a user or a node writes.
fn fleet(networks: usize, targets: usize, text: &str) -> State {
    let mut state = State { now: now(), banners: vec![text.into()], notes: vec![text.into()], ..State::default() };
    for network in 0..networks {
        let name = format!("network-{network}");
        state.networks.push(object(json!({
            "metadata": {"name": name},
            "spec": {"family": "CometBFT", "chainId": text, "allowedNamespaces": ["n"]},
            "status": {"upgrade": {"name": text, "height": 9_000}, "conditions": [condition("Diverged", text)],
                "referenceHead": {"height": 8_000, "agree": 3, "of": 3}},
        })));
        for policy in 0..4 {
            let unwell: Vec<_> = (0..targets.min(32))
                .map(|pod| {
                    json!({"pod": format!("pod-{policy}-{pod}"), "verdict": "Unhealthy", "since": "2026-01-02T03:00:00Z",
                        "evidence": text, "next": "restart", "guard": "MinHealthy", "guardMessage": text,
                        "holding": [{"guard": "MinHealthy", "message": text}]})
                })
                .collect();
            state.policies.push(object(json!({
                "metadata": {"name": format!("policy-{policy}"), "namespace": "n", "uid": format!("u-{network}-{policy}")},
                "spec": {"network": name, "role": "FullNode", "selector": {"matchLabels": {"a": "b"}}},
                "status": {"counts": {"targets": targets, "unhealthy": targets}, "targets": unwell,
                    "conditions": [condition("Paused", text)]},
            })));
        }
    }
    state.remediations.push(object(json!({
        "metadata": {"name": "r", "namespace": "n", "creationTimestamp": "2026-01-02T03:01:00Z"},
        "spec": {"network": "network-0", "attempt": 1, "action": {"page": {}}, "rules": [text],
            "policy": {"name": "policy-0", "uid": "u-0-0", "generation": 1},
            "target": {"slot": "pod-0-0", "pod": "pod-0-0", "uid": "x"}},
        "status": {"phase": "Failed", "reason": text, "message": text,
            "timeline": [{"phase": "Failed", "reason": text, "at": "2026-01-02T03:02:00Z"}]},
    })));
    state
}

/// Gives a policy one incident for each group of `together` pods. `fields` replace those of each incident.
fn add_incidents(state: &mut State, policy: usize, together: usize, text: &str, fields: &Value) {
    let status = Arc::make_mut(&mut state.policies[policy]).status.as_mut().unwrap();
    let pods: Vec<_> = status.targets.iter().map(|target| target.pod.clone()).collect();
    for pods in pods.chunks(together).take(16) {
        let mut incident = json!({"effect": format!("{} {text}", pods[0]), "context": text, "since": "2026-01-02T03:00:00Z",
            "replicas": pods, "pods": pods, "count": pods.len(), "health": "Unhealthy", "cause": "Stalled", "causeMessage": text,
            "activity": "Blocked", "next": text, "steps": ["restart", text], "attention": "Now", "advice": text});
        incident.as_object_mut().unwrap().extend(fields.as_object().cloned().unwrap_or_default());
        status.incidents.push(serde_json::from_value(incident).unwrap());
    }
}

async fn get(state: &State, address: &str) -> (u16, String) {
    let routes = router(Arc::new(Fleet(Arc::new(state.clone()))), false);
    let answer = routes.oneshot(Request::get(address).body(Body::empty()).unwrap()).await.unwrap();
    let code = answer.status().as_u16();
    (code, String::from_utf8(answer.into_body().collect().await.unwrap().to_bytes().into()).unwrap())
}

fn text(state: &State) -> String {
    text_lines(state, &Filter::default(), true).into_iter().map(|(_, line)| line + "\n").collect()
}

fn hostile_fleet() -> State {
    let mut state = fleet(1, 2, HOSTILE);
    add_incidents(&mut state, 0, 1, HOSTILE, &Value::Null);
    add_incidents(&mut state, 1, 2, HOSTILE, &json!({"cause": HOSTILE, "health": HOSTILE, "attention": HOSTILE}));
    let page = json!({"effect": HOSTILE, "replicas": [HOSTILE], "cause": HOSTILE, "causeMessage": HOSTILE,
        "since": "2026-01-02T02:00:00Z", "pagedAt": "2026-01-02T02:10:00Z"});
    let status = Arc::make_mut(&mut state.policies[2]).status.as_mut().unwrap();
    status.paged_incidents.push(serde_json::from_value(page).unwrap());
    state.groups.push(object(json!({
        "metadata": {"name": "g", "namespace": "n"},
        "spec": {"network": "network-0", "identity": HOSTILE, "members": [{"name": HOSTILE}], "handover": {"gate": {}}},
        "status": {"holder": HOSTILE, "members": [{"name": HOSTILE, "fit": false, "message": HOSTILE}],
            "conditions": [condition("Blocked", HOSTILE)]},
    })));
    state
}

#[tokio::test]
async fn text_from_outside_stays_text_on_every_page() {
    let state = State { banners: Vec::new(), notes: Vec::new(), ..hostile_fleet() };
    for address in PAGES {
        let (code, page) = get(&state, address).await;
        assert_eq!(code, 200, "{address}");
        assert!(
            !page.contains("<img") && !page.contains("<b id") && !page.contains(['\u{1b}', '\u{202e}']),
            "{address}"
        );
        assert!(page.contains("&lt;img src=x") || address == "/policies", "{address}");
    }
    let text = text(&state);
    assert!(text.contains("<img src=x") && !text.contains(['\u{1b}', '\u{202e}']), "{text}");
    assert!(!text.lines().any(|line| line.trim_start().starts_with("FORGED")), "{text}");
}

#[tokio::test]
async fn every_page_is_also_json_that_has_the_text_whole_and_escaped() {
    let state = hostile_fleet();
    for address in PAGES {
        let (code, body) = get(&state, &format!("/api{address}")).await;
        assert!(code == 200 && !body.contains(['<', '\u{1b}', '\u{202e}', '\n']), "{address}: {body}");
        assert_eq!(serde_json::from_str::<Value>(&body).unwrap()["warnings"], json!([HOSTILE]), "{address}");
    }
    let target: Value = serde_json::from_str(&get(&state, "/api/targets/n/policy-0/pod-0-0").await.1).unwrap();
    assert_eq!(target["attention"]["account"]["evidence"], HOSTILE);
    assert_eq!(target["details"]["signals"][1]["history"], json!([1.0, null, 3.0, 4.0]));
}

#[tokio::test]
async fn missing_page_names_what_does_not_exist() {
    let state = fleet(1, 1, "x");
    for (address, words) in [
        ("/targets/n/policy-0/other-7", "has no target other-7"),
        ("/targets/n/none/pod-0-0", "has no policy none"),
        ("/targets/n/policy-0/a;reboot", "No pod can have the name"),
        ("/networks/none", "no network none"),
        ("/incidents/n/none", "none"),
    ] {
        let (code, body) = get(&state, &format!("/api{address}")).await;
        assert!(code == 404 && body.contains(words), "{address}: {body}");
        assert_eq!(get(&state, address).await.0, 404, "{address}");
    }
}

#[tokio::test]
async fn misspelt_filter_is_refused_with_the_words_that_it_may_have() {
    let state = fleet(1, 1, "x");
    for (query, words) in [("role=x", "Validator"), ("health=ill", "Unhealthy"), ("days=0", "from 1 to 255")] {
        for place in ["/", "/api/"] {
            let (code, body) = get(&state, &format!("{place}?{query}")).await;
            assert!(code == 400 && body.contains(words), "{place}?{query}: {body}");
        }
    }
}

#[tokio::test]
async fn first_page_of_ten_thousand_broken_targets_is_small() {
    // As long as the status allows.
    let evidence = &"its head is stuck at 81,204 while the network is at 81,310; ".repeat(12)[..700];
    let mut state = fleet(50, 50, evidence);
    for together in [None, Some(2)] {
        for (policy, together) in (0..state.policies.len()).zip(together.into_iter().cycle()) {
            add_incidents(&mut state, policy, together, evidence, &Value::Null);
        }
        assert_eq!(Overview::of(&state, &Filter::default()).targets, 10_000);
        let page = get(&state, "/").await.1;
        assert!(page.len() < 300_000 && page.contains("more: open a network"), "{} bytes", page.len());
    }
}

#[test]
fn pods_that_fail_together_are_one_entry() {
    let mut state = fleet(1, 5, "x");
    state.policies.truncate(1);
    state.networks.clear();
    add_incidents(&mut state, 0, 5, "x", &Value::Null);
    let overview = Overview::of(&state, &Filter::default());
    assert_eq!(overview.problems.iter().map(|problem| problem.pod_count).collect::<Vec<_>>(), [5]);
    assert_eq!(overview.headline(), "1 problem needs you now");
}

#[test]
fn pod_that_fails_with_its_partner_is_part_of_that_entry_unless_it_is_more_urgent() {
    for (attention, entries) in [("Later", 1), ("Now", 2)] {
        let mut state = fleet(1, 1, "x");
        state.policies.truncate(2);
        state.networks.clear();
        add_incidents(&mut state, 0, 1, "does not answer", &json!({"attention": "Later"}));
        add_incidents(&mut state, 1, 1, "has stopped", &json!({"causedBy": "policy-0", "attention": attention}));
        let problems = Overview::of(&state, &Filter::default()).problems;
        assert_eq!(problems.len(), entries, "{attention}");
        assert_eq!(problems[0].account.context.ends_with("Because of it, pod-1-0 has stopped."), entries == 1);
    }
}

#[test]
fn filter_selects_by_every_part_of_the_address() {
    let state = fleet(2, 1, "x");
    let count = |filter: Filter| Overview::of(&state, &filter).problems.len();
    let by = |change: fn(&mut Filter)| {
        let mut filter = Filter::default();
        change(&mut filter);
        count(filter)
    };
    assert_eq!(by(|_| {}), 10);
    assert_eq!(by(|filter| filter.network = "network-1".into()), 5);
    assert_eq!(by(|filter| filter.namespace = "other".into()), 0);
    assert_eq!(by(|filter| filter.role = "Validator".into()), 0);
    assert_eq!(by(|filter| filter.health = "unhealthy".into()), 8);
    assert_eq!(by(|filter| filter.q = "POD-3".into()), 2);
}

#[test]
fn nothing_watched_is_not_called_healthy() {
    let empty = State { live: BTreeMap::new(), ..State::default() };
    assert_eq!(Overview::of(&empty, &Filter::default()).headline(), "Nothing is watched yet");
}

#[test]
fn old_status_is_not_shown_as_current() {
    let page = |stalled: &str, risen_at: Option<&str>| {
        let mut state = fleet(1, 0, "x");
        let condition = json!({"type": "ChainStalled", "status": stalled, "reason": "X", "message": "", "lastTransitionTime": now()});
        let head = json!({"height": 7, "agree": 3, "of": 3, "risenAt": risen_at});
        Arc::make_mut(&mut state.networks[0]).status =
            serde_json::from_value(json!({"conditions": [condition], "referenceHead": head})).unwrap();
        let page = text(&state);
        ["Outdated", "in the last minute"].map(|words| page.contains(words))
    };
    assert_eq!(page("False", Some("2026-01-02T03:02:30Z")), [false, true]);
    assert_eq!(page("False", Some("2026-01-02T02:54:00Z")), [true, false]);
    assert_eq!(page("True", Some("2026-01-02T02:54:00Z")), [false, false]);
    assert_eq!(page("True", None), [false, false]);
}

#[test]
fn canaries_add_no_targets() {
    let mut state = fleet(1, 5, "x");
    Arc::make_mut(&mut state.policies[0]).spec.mode = mainstay_resources::policy::Mode::Enforce;
    let overview = Overview::of(&state, &Filter::default());
    assert_eq!((overview.targets, overview.networks[0].targets[0].1), (5, 5));
}

#[test]
fn canary_lists_only_pods_that_its_original_does_not() {
    let mut state = fleet(1, 2, "x");
    state.policies.truncate(2);
    let original = Arc::make_mut(&mut state.policies[0]);
    original.spec.mode = mainstay_resources::policy::Mode::Enforce;
    original.status.as_mut().unwrap().targets[0].pod = "pod-1-0".into();
    let overview = Overview::of(&state, &Filter::default());
    let pods = overview.problems.iter().map(|problem| problem.name().to_owned());
    assert_eq!(pods.filter(|name| name.starts_with("pod")).collect::<Vec<_>>(), ["pod-0-1", "pod-1-0", "pod-1-1"]);
}
