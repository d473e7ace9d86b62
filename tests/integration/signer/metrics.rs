//! The metrics of the real process.

use std::{
    collections::BTreeMap,
    io::Write,
    thread,
    time::{Duration, Instant},
};

use mainstay_signer::privval::message::{PRECOMMIT, PROPOSAL};

use crate::signer::{
    node::{Ask, Signatures, prevote},
    rig::{Server, Site},
};

/// The values in the text of the metrics, by name and labels.
fn numbers(page: &str) -> BTreeMap<String, i64> {
    let lines = page.lines().filter_map(|line| line.strip_prefix("mainstay_gate_")?.rsplit_once(' '));
    lines.map(|(name, number)| (name.to_owned(), number.parse().unwrap())).collect()
}

#[test]
fn metrics_count_signatures_refusals_and_reserved_heights() {
    let (server, site, mut signatures) = (Server::start(100), Site::with_page(), Signatures::default());
    let _gate = site.start(server.port);
    let mut node = site.accept();
    let mut signed = |ask: Ask| signatures.read(&node.ask(&ask.frame()).unwrap());
    let begun = Instant::now();
    while !signed(prevote(101, 1)) {
        assert!(begun.elapsed() < Duration::from_secs(30), "{}", site.log());
        thread::sleep(Duration::from_millis(20));
    }
    let before = numbers(&site.page());
    for (ask, is_signed) in [
        (Ask { kind: PRECOMMIT, ..prevote(101, 1) }, true),
        (Ask { kind: PROPOSAL, ..prevote(102, 1) }, true),
        (prevote(102, 1), true),
        (prevote(103, 1), true),
        // A repeated request gets the same signature, which is not counted again.
        (prevote(103, 1), true),
        (prevote(103, 2), false),
        (prevote(102, 1), false),
        (prevote(101, 1), false),
        (prevote(1 << 62, 1), false),
    ] {
        assert_eq!(signed(ask), is_signed, "{ask:?}");
    }
    let page = numbers(&site.page());
    let more = |name: &str| page[name] - before.get(name).copied().unwrap_or_default();
    for (name, expected) in [
        ("signatures_total{step=\"proposal\"}", 1),
        ("signatures_total{step=\"prevote\"}", 2),
        ("signatures_total{step=\"precommit\"}", 1),
        ("refusals_total{reason=\"Conflict\"}", 1),
        ("refusals_total{reason=\"Behind\"}", 2),
        ("refusals_total{reason=\"Jump\"}", 1),
        ("requests_total{outcome=\"signed\"}", 4),
        ("requests_total{outcome=\"signed_again\"}", 1),
        ("requests_total{outcome=\"refused\"}", 4),
    ] {
        assert_eq!(more(name), expected, "{name}: {page:#?}");
    }
    for (name, expected) in [("epoch", 1), ("holding", 1), ("latched", 0), ("connections_total", 1)] {
        assert_eq!(page[name], expected, "{name}");
    }
    // The ceiling is raised in the background. `window_left` counts from the highest signed height.
    let left = || (numbers(&site.page())["window_left"], i64::try_from(server.record().ceiling.0).unwrap() - 103);
    while left().0 != left().1 {
        assert!(begun.elapsed() < Duration::from_secs(30), "{:?}", left());
        thread::sleep(Duration::from_millis(20));
    }
    assert!((1..=10).contains(&left().0), "{:?}", left());

    node.0.write_all(&[0xff; 8]).unwrap();
    assert_eq!(node.answer(), None, "an invalid message ends the connection");
    let mut again = site.accept();
    assert!(again.ask(&prevote(103, 1).frame()).is_some());
    let page = site.page();
    is_explained(&page);
    let page = numbers(&page);
    assert_eq!((page["broken_connections_total{reason=\"too_long\"}"], page["connections_total"]), (1, 2));
}

/// Checks that the documentation has every metric.
fn is_explained(page: &str) {
    let reported = include_str!("../../../docs/failover/signer.md");
    let names: Vec<_> = page.lines().filter_map(|line| line.strip_prefix("# TYPE mainstay_gate_")).collect();
    // All 11 have a value by now; metrics without one are omitted.
    assert_eq!(names.len(), 11, "{page}");
    for name in names {
        let (name, kind) = name.split_once(' ').unwrap();
        let name = if kind == "counter" { format!("{name}_total") } else { name.to_owned() };
        assert!(reported.contains(&format!("_{name}`")) || reported.contains(&format!("_{name}{{")), "{name}");
    }
}
