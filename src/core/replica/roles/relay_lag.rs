//! How far a relayer or an oracle is behind each of its networks. Events that arrive do not show that: its node may fall behind.
//!
//! The lag is a time that Mainstay has measured, so that a wrong `blockTime` cannot lead to a restart.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use mainstay_resources::Family;

use super::{LONGEST_WAIT, Networks, PAUSE, waits::SHORTEST_EVENT_PAUSE};
use crate::{
    policy::Policy,
    signal::{Mono, Poll, Position, Reported, Signal, Value},
};

/// Events and blocks are compared over this time (milliseconds).
const PERIOD: u64 = 20_000;
/// Two polls of the slowest reference (milliseconds).
const HEAD_STANDS_AFTER: u64 = 60_000;
/// An hour of the presets' polls. A longer lag is understated.
const MOST_HEADS: usize = 720;
/// No ordinary block of a `CometBFT` chain takes longer than this (milliseconds) and five block times.
const SLOW_BLOCK: u64 = 45_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct RelayLags {
    by_network: BTreeMap<String, ChainLag>,
    /// Where no head is known to compare with: the longest time (milliseconds) without events that is no reason for doubt.
    pub longest_pause: Option<u64>,
    /// While it gets none of the blocks of a chain: the time of ten of them, and at least an ordinary pause.
    pub event_wait: Option<Duration>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct ChainLag {
    /// The network's heads that the relayer has not reached, with the time at which each was first seen.
    unreached: VecDeque<(u64, Mono)>,
    counted: Option<CountedHeight>,
    /// Its last position, and the head of the network when it got there.
    position: Option<(Position, u64)>,
    /// Since when the network has had a later block.
    lacks_blocks_since: Option<Mono>,
    has_kept_up: bool,
}

/// The highest block that a relayer without a height can have, at the beginning of a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct CountedHeight {
    height: u64,
    events: u64,
    head: u64,
    at: Mono,
}

impl RelayLags {
    /// The sample of `relay_lag` for a poll. `None` if it shows no chain whose head is known.
    pub fn measure(&mut self, poll: &Poll, policy: &Policy, networks: Networks<'_>) -> Option<Poll> {
        poll.reported.positions.first()?;
        let names = || std::iter::once(&policy.network).chain(&policy.joins);
        let networks =
            |name: &str| networks(name).map(|(plan, chain)| (plan, chain.seen_from(&policy.id.namespace)));
        let all = || names().filter_map(|name| networks(name));
        let lacks_head = policy.family == Family::CometBFT && all().any(|(_, chain)| chain.head().is_none());
        self.longest_pause =
            all().map(|(plan, _)| (5 * plan.block_time).max(SLOW_BLOCK)).max().filter(|_| lacks_head);
        let mut before = std::mem::take(&mut self.by_network);
        // Hyperlane renews its heights only once a minute.
        let shortest = if policy.family == Family::CometBFT { SHORTEST_EVENT_PAUSE } else { LONGEST_WAIT };
        self.event_wait = None;
        let lags = names().filter_map(|name| {
            let (plan, chain) = networks(name)?;
            // Hyperlane has names for chains, where the others have ids.
            let (label, position) =
                poll.reported.positions.iter().find(|(label, _)| *label == plan.chain_id || label == name)?;
            let head = chain.head()?.height;
            let lag = self.by_network.entry(name.clone()).or_insert(before.remove(name).unwrap_or_default());
            if lag.gets_no_blocks(*position, head, poll.observed_at) {
                let wait = Duration::from_millis(10 * plan.block_time).max(shortest);
                self.event_wait = self.event_wait.max(Some(wait));
            }
            Some((lag.measure(*position, head, poll.observed_at), label))
        });
        let (lag, label) = lags.max()?;
        Some(Poll {
            values: vec![(Signal::RelayLag, Ok(Value::of_millis(lag)))],
            reported: Reported {
                subjects: vec![(Signal::RelayLag, format!("chain {label}"))],
                ..Reported::default()
            },
            ..*poll
        })
    }

    /// Whether it has ever kept up with each network. The lag of a new pod begins at zero, however slow its node is.
    pub fn has_kept_up(&self) -> bool {
        self.by_network.values().all(|lag| lag.has_kept_up)
    }
}

impl ChainLag {
    /// Whether the network has made several blocks, for longer than a pause, since its position last changed.
    fn gets_no_blocks(&mut self, position: Position, head: u64, now: Mono) -> bool {
        let (_, reached) =
            *self.position.insert(self.position.filter(|(last, _)| *last == position).unwrap_or((position, head)));
        self.lacks_blocks_since = (head > reached).then(|| self.lacks_blocks_since.unwrap_or(now));
        head.saturating_sub(reached) >= 3 && self.lacks_blocks_since.is_some_and(|since| now.since(since) >= PAUSE)
    }

    /// In milliseconds. It does not grow while the chain stands.
    fn measure(&mut self, position: Position, head: u64, now: Mono) -> u64 {
        // A higher head was that of a wrong reference.
        self.unreached.retain(|(height, _)| *height <= head);
        if self.unreached.back().is_none_or(|(height, _)| *height < head) {
            self.unreached.push_back((head, now));
        }
        let reached = match position {
            Position::Height(height) => {
                self.has_kept_up |= self.unreached.front().is_some_and(|(oldest, _)| *oldest <= height);
                height
            }
            Position::Events(events) => self.count_height(events, head, now),
        };
        self.unreached.retain(|(height, _)| *height > reached);
        if self.unreached.len() > MOST_HEADS {
            self.unreached.pop_front();
        }
        self.unreached
            .front()
            .zip(self.unreached.back())
            .map_or(0, |((_, oldest), (_, newest))| newest.since(*oldest))
    }

    /// A relayer that reconnects skips blocks. So it is at the head again when it keeps the chain's pace.
    fn count_height(&mut self, events: u64, head: u64, now: Mono) -> u64 {
        let at_the_head = CountedHeight { height: head, events, head, at: now };
        // A counter that falls is that of a new process.
        let begun = self.counted.filter(|begun| begun.events <= events).unwrap_or(at_the_head);
        let (new_events, new_blocks) = (events - begun.events, head.saturating_sub(begun.head));
        let height = begun.height.saturating_add(new_events);
        // One stalled node of two holds the network's head, and a relayer that still gets events is ahead of that.
        self.has_kept_up |= new_blocks == 0 && new_events >= 3 && now.since(begun.at) >= HEAD_STANDS_AFTER;
        if now.since(begun.at) < PERIOD || new_blocks < 3 {
            self.counted = Some(begun);
            return height;
        }
        // The two are not read at the same moment.
        let keeps_up = new_events >= new_blocks - new_blocks / 4;
        self.has_kept_up |= keeps_up;
        self.counted.insert(if keeps_up { at_the_head } else { CountedHeight { height, ..at_the_head } }).height
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lag in seconds at each poll of ten minutes, and whether it has kept up. The arguments are functions of the second.
    fn follow(position: impl Fn(u64) -> Position, head: impl Fn(u64) -> u64) -> (Vec<u64>, bool) {
        let mut lag = ChainLag::default();
        let polls = (0..=600).step_by(5).map(|at| lag.measure(position(at), head(at), Mono(at * 1000)) / 1000);
        (polls.collect(), lag.has_kept_up)
    }

    #[test]
    fn relayer_at_the_head_has_no_lag_at_any_block_time() {
        for block_time in [250, 1_000, 6_000, 7_300, 60_000] {
            for (late, polled_every) in [(0, 1), (3, 2), (0, 30)] {
                let height = |at: u64| 1_000 + at * 1_000 / block_time;
                for kind in [Position::Height, Position::Events] {
                    let (lags, has_kept_up) =
                        follow(|at| kind(height(at.saturating_sub(late))), |at| height(at - at % polled_every));
                    assert!(has_kept_up && lags.iter().all(|lag| *lag <= 30), "{block_time} {late}: {lags:?}");
                }
            }
        }
    }

    #[test]
    fn lag_grows_behind_a_node_with_a_third_of_the_pace() {
        for kind in [Position::Height, Position::Events] {
            let (lags, _) = follow(|at| kind(at / 3), |at| at);
            assert_eq!(lags.last(), Some(&395));
        }
        assert!(!follow(|at| Position::Events(at / 3), |at| at).1);
        assert!(!follow(Position::Height, |at| at + 900).1);
    }

    #[test]
    fn skipped_blocks_are_no_lag_once_events_arrive_again() {
        let (lags, _) = follow(|at| Position::Events(at.min(100) + at.saturating_sub(300)), |at| at);
        assert_eq!((lags[60], lags[64]), (195, 0));
    }

    #[test]
    fn lag_does_not_grow_during_a_halt() {
        let (lags, _) = follow(|at| Position::Height(at.min(99)), |at| at.min(100));
        assert_eq!(lags.iter().max(), Some(&0));
    }
}
