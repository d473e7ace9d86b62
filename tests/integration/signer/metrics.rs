//! The metrics of the real process.

use std::{collections::BTreeMap, io::Write};

use mainstay_signer::privval::message::{PRECOMMIT, PROPOSAL};
use mainstay_test_support::wait::eventually_blocking;

use crate::signer::support::{
    api_server::Server,
    node::{SignRequest, Signatures, prevote},
    signer_process::SignerPod,
};

/// Request 9, without content.
const SIGN_BYTES: [u8; 3] = [2, 0x4a, 0];

/// The values in the text of the metrics, by name and labels.
fn numbers(page: &str) -> BTreeMap<String, i64> {
    let lines = page.lines().filter_map(|line| line.strip_prefix("mainstay_gate_")?.rsplit_once(' '));
    lines.map(|(name, number)| (name.to_owned(), number.parse().unwrap())).collect()
}

#[test]
fn metrics_count_signatures_refusals_and_reserved_heights() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::with_metrics(), Signatures::default());
    let _signer = pod.start(&server);
    let mut node = pod.accept();
    assert_eq!(node.first_signed(&mut signatures, 101, 1), 101);
    let mut signed = |ask: SignRequest| signatures.read(&node.ask(&ask.frame()).unwrap());
    let before = numbers(&pod.metrics());
    for (ask, is_signed) in [
        (SignRequest { kind: PRECOMMIT, ..prevote(101, 1) }, true),
        (SignRequest { kind: PROPOSAL, ..prevote(102, 1) }, true),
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
    let page = numbers(&pod.metrics());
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
    let left = eventually_blocking("the metric follows the ceiling", || {
        let (left, ceiling) =
            (numbers(&pod.metrics())["window_left"], i64::try_from(server.record().ceiling.0).unwrap());
        if left == ceiling - 103 { Ok(left) } else { Err(format!("{left} heights left below {ceiling}")) }
    });
    assert!((1..=10).contains(&left), "{left}");

    assert!(node.ask(&SIGN_BYTES).is_some());
    node.0.write_all(&[0xff; 8]).unwrap();
    assert_eq!(node.answer(), None, "an invalid message ends the connection");
    let mut again = pod.accept();
    assert!(again.ask(&prevote(103, 1).frame()).is_some());
    let page = pod.metrics();
    assert_documented(&page);
    let page = numbers(&page);
    assert_eq!((page["broken_connections_total{reason=\"too_long\"}"], page["connections_total"]), (1, 2));
}

#[test]
fn unknown_requests_are_all_counted_and_seldom_logged() {
    let (server, pod) = (Server::start(100), SignerPod::with_metrics());
    let _signer = pod.start(&server);
    let mut node = pod.accept();
    // An invalid vote is of a known type.
    assert!(node.ask(&prevote(0, 1).frame()).is_some());
    assert!(!pod.metrics().contains("unknown_requests"));
    for _ in 0..100 {
        assert!(node.ask(&SIGN_BYTES).is_some());
    }
    assert!(node.ask(&SignRequest { kind: 3, ..prevote(101, 1) }.frame()).is_some());
    // Request 11 has no known answer, so it ends the connection.
    for _ in 0..5 {
        assert_eq!(node.ask(&[2, 0x5a, 0]), None);
        node = pod.accept();
    }
    let page = numbers(&pod.metrics());
    let counts = ["bytes", "signed_type", "other"]
        .map(|kind| page[&format!("unknown_requests_total{{request=\"{kind}\"}}")]);
    assert_eq!(counts, [100, 1, 5]);
    let log = pod.log();
    let lines = ["request 9", "vote or proposal of an unknown type", "request 11", "connected to the node"];
    assert_eq!(lines.map(|words| log.matches(words).count()), [7, 1, 3, 1], "{log}");
}

/// Checks that the documentation has every metric.
fn assert_documented(page: &str) {
    let documentation = include_str!("../../../docs/failover/signer.md");
    let names: Vec<_> = page.lines().filter_map(|line| line.strip_prefix("# TYPE mainstay_gate_")).collect();
    // All 17 have a value by now; metrics without one are omitted.
    assert_eq!(names.len(), 17, "{page}");
    for name in names {
        let (name, kind) = name.split_once(' ').unwrap();
        let name = if kind == "counter" { format!("{name}_total") } else { name.to_owned() };
        assert!(
            documentation.contains(&format!("_{name}`")) || documentation.contains(&format!("_{name}{{")),
            "{name}"
        );
    }
}
