//! Updates of an open page as server-sent events: only the parts that have changed.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};

use axum::response::sse::Event;
use futures::{Stream, stream};
use serde_json::json;
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Interval, MissedTickBehavior, interval},
};

use super::{
    facts::{Filter, Source},
    pages::{self, Page, fingerprint, version},
    views,
};

const EVERY: Duration = Duration::from_secs(1);
/// Without a change, an event only says that the connection works.
const QUIET: u32 = 5;

/// An open page.
struct Visit {
    source: Arc<dyn Source>,
    path: String,
    filter: Filter,
    /// The last version of each part that the browser has.
    known: BTreeMap<&'static str, u64>,
    title: String,
    quiet: u32,
    tick: Interval,
    /// Counts the visit.
    _permit: OwnedSemaphorePermit,
}

/// `known`: the version that the browser has loaded.
pub(super) fn updates(
    source: Arc<dyn Source>,
    path: String,
    filter: Filter,
    known: u64,
    permit: OwnedSemaphorePermit,
) -> impl Stream<Item = Result<Event, Infallible>> {
    let mut tick = interval(EVERY);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let visit = Visit {
        source,
        path,
        filter,
        known: BTreeMap::new(),
        title: String::new(),
        quiet: QUIET,
        tick,
        _permit: permit,
    };
    stream::unfold((visit, Some(known)), async |(mut visit, mut loaded)| {
        loop {
            visit.tick.tick().await;
            // The subject of the page is gone: the last version stays.
            let state = visit.source.state().await;
            let view = views::find(visit.source.as_ref(), &state, &visit.path, &visit.filter).await;
            let (page, now) =
                (view.ok().map(|view| pages::draw(Ok(&view), &state, &visit.path, &visit.filter)), state.now);
            let current = loaded.take().zip(page.as_ref()).is_some_and(|(loaded, page)| loaded == version(page));
            if let Some(event) = visit.event(page, current, now) {
                return Some((Ok(event), (visit, loaded)));
            }
        }
    })
}

impl Visit {
    /// `current`: the browser has this version.
    fn event(&mut self, page: Option<Page>, current: bool, now: jiff::Timestamp) -> Option<Event> {
        let mut parts = BTreeMap::new();
        let mut title = None;
        if let Some(page) = page {
            for (id, part) in page.parts {
                let print = fingerprint(&part.0);
                if self.known.insert(id, print) != Some(print) && !current {
                    parts.insert(id, part.0);
                }
            }
            if page.title != self.title {
                title = Some(format!("{} · Mainstay", page.title));
                self.title = page.title;
            }
        }
        self.quiet += 1;
        if parts.is_empty() && title.is_none() && self.quiet < QUIET {
            return None;
        }
        self.quiet = 0;
        Some(Event::default().data(json!({"now": now, "title": title, "parts": parts}).to_string()))
    }
}
