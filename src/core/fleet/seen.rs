//! Extracts the chain's state and the sync progress from polls.

use crate::{
    chain::Seen,
    signal::{Poll, Signal, Unknown, Value},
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
