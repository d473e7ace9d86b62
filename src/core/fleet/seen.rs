//! Extracts the chain's state and the sync progress from polls.

use crate::{
    chain::Seen,
    policy::SYNC_PROGRESS,
    signal::{LastKnown, LatestValues, Mono, Poll, Signal, Unknown, Value},
    snapshot::SyncFacts,
};

pub(super) fn seen(poll: &Poll, stale_after: u64) -> Seen<'_> {
    let head = poll.value(Signal::Head).cloned().unwrap_or(Err(Unknown::Unsupported));
    Seen {
        head: head.and_then(|head| head.whole().ok_or(Unknown::NotYet)),
        answered: poll.whole(Signal::Reachable) == Some(1),
        finalized: poll.whole(Signal::Finalized),
        skew: match poll.value(Signal::BlockTimeSkew) {
            Some(Ok(Value::Micros(skew))) => Some(*skew),
            _ => None,
        },
        reported: &poll.reported,
        observed_at: poll.observed_at,
        stale_after,
    }
}

/// Whether a target reports that it is syncing, and its progress, from answers of any source within the last `within`
/// milliseconds.
///
/// An earlier answer still counts after a missing one, as long as the target answers at all: a node in its first sync is
/// often too busy to. A progress of 0 does not count: Erigon's stages all stand at 0 while it downloads its snapshots.
pub(super) fn sync(seen: &LatestValues, within: u64, now: Mono) -> (bool, SyncFacts) {
    let (heads, flags) = (seen.last_known(Signal::Head), || seen.last_known(Signal::Syncing));
    let heard = |known: LastKnown| now.since(known.until) <= within;
    let (answers, at_zero) = heads
        .fold((false, true), |(answers, at_zero), head| (answers || heard(head), at_zero && head.micros == 0));
    let syncing = flags().any(|flag| flag.micros != 0 && (answers || heard(flag)));
    let moved = seen.last_known(SYNC_PROGRESS).filter(|number| number.micros != 0);
    let moved_at = moved.map(|number| number.since).max();
    let progress = match moved_at {
        Some(moved_at) => SyncFacts::MovedAt(moved_at),
        None if answers && at_zero && (syncing || flags().next().is_none()) => SyncFacts::Nothing,
        None => SyncFacts::Head,
    };
    (syncing, progress)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The time of a poll, the rank of its source, and the values.
    type Reported<'a> = (u64, u8, &'a [(Signal, Result<u64, Unknown>)]);

    fn reported(polls: &[Reported<'_>]) -> LatestValues {
        let mut latest_values = LatestValues::default();
        for (at, rank, values) in polls {
            let values = values.iter().map(|(signal, value)| (*signal, value.clone().map(Value::Whole))).collect();
            let poll = Poll { asked_at: Mono(*at), observed_at: Mono(*at), values, ..Poll::default() };
            latest_values.file(&poll, *rank, 15);
        }
        latest_values
    }

    fn sync_of(polls: &[Reported<'_>], now: u64) -> (bool, SyncFacts) {
        sync(&reported(polls), 30, Mono(now))
    }

    #[test]
    fn syncing_node_too_busy_to_answer_still_syncs() {
        let lost = |signal| (signal, Err(Unknown::NoAnswer));
        let first: &[_] = &[(Signal::Head, Ok(5)), (Signal::Syncing, Ok(1))];
        let busy = [(0, 1, first), (100, 1, &[(Signal::Head, Ok(5)), lost(Signal::Syncing)])];
        assert!(sync_of(&busy, 110).0);
        let silent = [(0, 1, first), (100, 1, &[lost(Signal::Head), lost(Signal::Syncing)])];
        assert!(sync_of(&silent, 30).0 && !sync_of(&silent, 110).0);
        let done = [(0, 1, first), (100, 1, &[(Signal::Head, Ok(9)), (Signal::Syncing, Ok(0))])];
        assert!(!sync_of(&done, 110).0);
    }

    #[test]
    fn progress_reported_by_any_source_counts() {
        let rpc: &[_] = &[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1)), (SYNC_PROGRESS, Ok(70))];
        let polls =
            [(0, 1, rpc), (0, 2, &[(SYNC_PROGRESS, Ok(3))]), (9, 1, rpc), (9, 2, &[(SYNC_PROGRESS, Ok(4))])];
        assert_eq!(sync_of(&polls, 10), (true, SyncFacts::MovedAt(Mono(9))));
        // A sync that starts over makes progress too.
        let anew = [(0, 1, rpc), (20, 1, &[(Signal::Head, Ok(0)), (SYNC_PROGRESS, Ok(1))])];
        assert_eq!(sync_of(&anew, 21).1, SyncFacts::MovedAt(Mono(20)));
    }

    #[test]
    fn first_sync_without_progress_values_is_not_stuck() {
        let unseen =
            |values: &[(Signal, Result<u64, Unknown>)]| sync_of(&[(0, 1, values)], 10).1 == SyncFacts::Nothing;
        assert!(unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1))]), "state sync");
        assert!(unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1)), (SYNC_PROGRESS, Ok(0))]), "snapshots");
        assert!(unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Err(Unknown::Unsupported))]), "metrics alone");
        assert!(!unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(0))]), "it does not sync");
        assert!(!unseen(&[(Signal::Head, Ok(7)), (Signal::Syncing, Ok(1))]), "its head would show it");
        assert!(!unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1)), (SYNC_PROGRESS, Ok(7))]));
        assert!(!unseen(&[(Signal::Head, Err(Unknown::NoAnswer)), (Signal::Syncing, Err(Unknown::NoAnswer))]));
    }
}
