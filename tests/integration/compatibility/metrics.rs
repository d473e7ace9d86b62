//! The names, types and labels of all metrics.

use std::collections::BTreeSet;

use mainstay_operator::controller::FLEET_GAUGES;
use mainstay_operator::server::{
    ActionResult, CacheKind, Clock, Controller, Effect, Guard, HealthLabel, IncidentEnd, Metrics, NoticeResult,
    Poll, Stage, WatchKind,
};
use mainstay_signer::{Counts, Outcome};
use mainstay_signing::signing::{Refusal, Step};

/// The operator's `/metrics` with a sample of every metric, in which most labels have the value `x`.
pub fn of_operator() -> String {
    let all = Metrics::default();
    let x = "x";
    all.health_transitions.get_or_create(&HealthLabel { verdict: x }).inc();
    all.refusals.get_or_create(&Guard { guard: x }).inc();
    all.remediations.get_or_create(&ActionResult { action: x, result: x }).inc();
    all.incidents.get_or_create(&IncidentEnd { cause: x, outcome: x }).inc();
    all.effects.get_or_create(&Effect { effect: x, outcome: x }).inc();
    all.polls.get_or_create(&Poll { source: x, result: x }).inc();
    all.notices.get_or_create(&NoticeResult { sink_kind: x, result: x }).inc();
    all.reconcile_errors.get_or_create(&Controller { controller: x, kind: x }).inc();
    all.watch_restarts.get_or_create(&WatchKind { kind: x }).inc();
    all.targets.get_or_create(&HealthLabel { verdict: x }).set(1);
    all.cache_age.get_or_create(&CacheKind { kind: x }).set(1.0);
    all.clock_difference.get_or_create(&Clock { clock: x }).set(1.0);
    for stage in [Stage::Detected, Stage::Acted, Stage::Healthy] {
        all.healed(stage, 1.0);
    }
    all.fleet(move |families| {
        for (name, labels) in FLEET_GAUGES {
            let labels: Vec<_> = labels.iter().map(|label| (*label, x)).collect();
            families.gauge(name, "", |family| family.sample(&labels, 1));
        }
    });
    let page = all.encode().expect("metrics");
    for name in all.names() {
        assert!(names(&page).contains(name.as_str()), "give {name} a sample here");
    }
    page
}

/// The same of a remote signer.
pub fn of_signer() -> String {
    let (signer, mut text) = (Counts::default(), String::new());
    // Reading a series creates it.
    let _ = signer.of(Outcome::Signed) + signer.given_up("x");
    let _ = signer.signed_so_far(Step::Prevote) + signer.refused_so_far(Refusal::NotHolder);
    prometheus_client::encoding::text::encode(&mut text, &signer.registry()).expect("metrics");
    text
}

/// The names of the metrics in a page, without `_total` and the suffixes of histograms.
pub fn names(page: &str) -> BTreeSet<&str> {
    page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()).collect()
}
