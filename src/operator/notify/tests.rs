//! The request bodies, the outbox with a scripted sink under paused time, and the real client against a loopback server.

use super::*;
use crate::server::NoticeResult;

mod alerts;
mod client;
mod outbox;
mod script;
mod services;
mod wire;

fn page(key: &str) -> Notice {
    Notice {
        dedupe_key: key.to_owned(),
        title: "val-0 makes no blocks".to_owned(),
        text: "head has been 81204 for 60 s".to_owned(),
        labels: BTreeMap::from([("target".to_owned(), "val-0".to_owned())]),
        ..Notice::blank(Severity::Page, "2026-01-02T03:04:05Z".parse().unwrap())
    }
}

fn counted(metrics: &Metrics, sink_kind: &'static str, result: &'static str) -> u64 {
    metrics.notices.get_or_create(&NoticeResult { sink_kind, result }).get()
}
