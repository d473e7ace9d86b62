//! The pages of a fleet that exists only as objects.

use std::{collections::BTreeMap, sync::Arc};

use futures::{FutureExt as _, future::BoxFuture};
use jiff::Timestamp;
use serde_json::json;

use super::{Details, Filter, Mark, Overview, SignalValue, Source, State, TargetRow, pages, text_lines};

const HOSTILE: &str = "<img src=x onerror=alert(1)> =cmd()\u{1b}[2J\nFORGED";

struct Fleet(Arc<State>);

impl Source for Fleet {
    fn state(&self) -> BoxFuture<'_, Arc<State>> {
        Box::pin(std::future::ready(Arc::clone(&self.0)))
    }

    fn targets(&self, _filter: &Filter, _most: usize) -> Option<(Vec<TargetRow>, usize)> {
        let row = TargetRow {
            namespace: "n".into(),
            policy: "p".into(),
            pod: HOSTILE.into(),
            health: HOSTILE.into(),
            behind: Some(HOSTILE.into()),
            peers: None,
            disk: None,
        };
        Some((vec![row], 1))
    }

    fn details<'a>(&'a self, _: &'a str, _: &'a str, _: &'a str) -> BoxFuture<'a, Option<Details>> {
        let signal = SignalValue { name: HOSTILE.into(), value: Err(HOSTILE.into()), rules: vec![HOSTILE.into()] };
        let changes = vec![(now(), HOSTILE.to_owned())];
        let details = Details { signals: vec![signal], changes, blocks: vec![Mark::Signed], ..Details::default() };
        Box::pin(std::future::ready(Some(details)))
    }
}

fn object<K: serde::de::DeserializeOwned>(value: serde_json::Value) -> Arc<K> {
    Arc::new(serde_json::from_value(value).unwrap())
}

fn now() -> Timestamp {
    "2026-01-02T03:04:05Z".parse().unwrap()
}

/// Networks with four policies each; `text` is in every field that a user or a node writes.
fn fleet(networks: usize, targets: usize, text: &str) -> State {
    let condition = |kind: &str| json!({"type": kind, "status": "True", "reason": "X", "message": text, "lastTransitionTime": "2026-01-02T03:00:00Z"});
    let mut state = State { now: now(), banners: vec![text.into()], notes: vec![text.into()], ..State::default() };
    for network in 0..networks {
        let name = format!("network-{network}");
        state.networks.push(object(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": name},
            "spec": {"family": "CometBFT", "chainId": text, "allowedNamespaces": ["n"]},
            "status": {"upgrade": {"name": text, "height": 9_000}, "conditions": [condition("Diverged")],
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
                "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
                "metadata": {"name": format!("policy-{policy}"), "namespace": "n", "uid": "u"},
                "spec": {"network": name, "role": "FullNode", "selector": {"matchLabels": {"a": "b"}}},
                "status": {"counts": {"targets": targets, "unhealthy": targets}, "targets": unwell, "conditions": [condition("Paused")]},
            })));
        }
    }
    state.remediations.push(object(json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
        "metadata": {"name": "r", "namespace": "n", "creationTimestamp": "2026-01-02T03:01:00Z"},
        "spec": {"network": "network-0", "attempt": 1, "action": {"page": {}}, "rules": [text],
            "policy": {"name": "policy-0", "uid": "u", "generation": 1}, "target": {"slot": "pod-0-0", "pod": "pod-0-0", "uid": "x"}},
        "status": {"phase": "Failed", "reason": text, "message": text,
            "timeline": [{"phase": "Failed", "reason": text, "at": "2026-01-02T03:02:00Z"}]},
    })));
    state
}

fn html(fleet: &Fleet, path: &str) -> String {
    let page = pages::page(fleet, path, &Filter { q: "pod".into(), ..Filter::default() }).now_or_never().flatten();
    pages::document(&page.unwrap_or_else(|| panic!("no page {path}")), path, now()).into_string()
}

fn text(state: &State) -> String {
    text_lines(state, &Filter::default()).into_iter().map(|(_, line)| line + "\n").collect()
}

#[test]
fn text_from_outside_stays_text_on_every_page() {
    let fleet = Fleet(Arc::new(fleet(1, 2, HOSTILE)));
    for path in ["/", "/networks/network-0", "/targets/n/policy-0/pod-0-0", "/incidents", "/incidents/n/r"] {
        let page = html(&fleet, path);
        assert!(!page.contains("<img"), "{path}");
        assert!(page.contains("&lt;img src=x") || path == "/incidents", "{path}");
    }
    let text = text(&fleet.0);
    assert!(!text.contains('\u{1b}') && !text.lines().any(|line| line.starts_with("FORGED")), "{text}");
}

#[test]
fn first_page_of_ten_thousand_broken_targets_is_small() {
    let evidence = "head stuck at 81204 for 6 min while the network advanced to 81310";
    let fleet = Fleet(Arc::new(fleet(50, 50, evidence)));
    let overview = Overview::of(&fleet.0, &Filter::default());
    assert_eq!(overview.targets, 10_000);
    assert_eq!(overview.matters.len() + overview.more, 10_000 + 50);
    let page = html(&fleet, "/");
    assert!(page.len() < 300_000, "{} bytes", page.len());
}

#[test]
fn filter_selects_by_every_part_of_the_address() {
    let state = fleet(2, 1, "x");
    let count = |filter: Filter| Overview::of(&state, &filter).matters.len();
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
    let pods = overview.matters.iter().map(|matter| matter.name().to_owned());
    assert_eq!(pods.filter(|name| name.starts_with("pod")).collect::<Vec<_>>(), ["pod-0-1", "pod-1-0", "pod-1-1"]);
}
