//! PURE. Which part of Hermes' backlog may have been delivered already.
//!
//! Each clearing replaces the backlog by the commitments on the source chain (1.10 to 1.13, `update_backlog`). These include
//! packets that have arrived, and whose acknowledgement is on its way back. No event removes those before the next clearing.

use std::collections::{HashMap, VecDeque};

use mainstay_core::signal::Mono;

use super::{
    exposition::Series,
    extract::{MOST_SERIES, hash},
};

/// An acknowledgement is back within this time (milliseconds).
const RETURNS_WITHIN: u64 = 30_000;
/// Hermes clears every 100 blocks by default. This allows 12 s for each (milliseconds).
const CLEARS_WITHIN: u64 = 1_200_000;

/// Hashes of a source chain and a destination chain. The page does not say which two channels belong together.
type Direction = [u64; 2];

/// What one page says. Channels are known by the hash of their labels.
#[derive(Debug, Default)]
pub(super) struct BacklogPage {
    sizes: HashMap<u64, (Direction, f64)>,
    delivered: HashMap<Direction, f64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Backlogs(HashMap<u64, Backlog>);

#[derive(Clone, Debug, Default)]
struct Backlog {
    /// The last counts of delivered packets.
    counts: VecDeque<(Mono, f64)>,
    /// The packets that were delivered around the time at which the oldest packet became the oldest.
    delivered: f64,
    /// When these deliveries last explained the whole backlog.
    explained_at: Option<Mono>,
}

impl BacklogPage {
    pub fn note(&mut self, name: &str, series: &Series<'_>) {
        if self.sizes.len().max(self.delivered.len()) >= MOST_SERIES {
            return;
        }
        let direction =
            |labels: [&str; 2]| labels.map(|label| hash(&series.labels.get(label).unwrap_or_default()));
        match name {
            "backlog_size" => {
                self.sizes
                    .insert(hash(series.labels.as_str()), (direction(["chain", "counterparty"]), series.value()));
            }
            "acknowledgement_events_total" | "acknowledgement_events" => {
                *self.delivered.entry(direction(["counterparty", "chain"])).or_default() += series.value();
            }
            _ => {}
        }
    }
}

impl Backlogs {
    pub fn forget_closed_channels(&mut self, page: &BacklogPage) {
        self.0.retain(|channel, _| page.sizes.contains_key(channel));
    }

    /// Since when a packet of a channel has certainly waited. `oldest_since`: when its oldest packet last changed.
    pub fn waits_since(&mut self, page: &BacklogPage, channel: u64, oldest_since: Mono, now: Mono) -> Mono {
        let Some((direction, size)) = page.sizes.get(&channel) else { return oldest_since };
        let Backlog { counts, delivered, explained_at } = self.0.entry(channel).or_default();
        let count = page.delivered.get(direction).copied().unwrap_or(0.0);
        counts.push_back((now, count));
        let is_new = now.since(oldest_since) <= RETURNS_WITHIN;
        let from = if is_new { oldest_since } else { now };
        while counts.get(1).is_some_and(|(at, _)| from.since(*at) >= RETURNS_WITHIN) {
            counts.pop_front();
        }
        if let Some((_, before)) = counts.front().filter(|_| is_new) {
            *delivered = count - before;
        }
        if *size <= *delivered && now.since(oldest_since) <= CLEARS_WITHIN {
            *explained_at = Some(now);
        }
        explained_at.map_or(oldest_since, |at| at.max(oldest_since))
    }
}
