//! PURE. A fresh, rising head outranks a node's claim that it syncs. On some chains nodes always say so, because the block that
//! they aim for is one ahead.

use mainstay_core::signal::{Poll, Signal, Value};

/// The age of a block (microseconds) up to which it is fresh: two slots of Ethereum, and a poll.
const FRESH: i128 = 30_000_000;
/// A sync that ends has fewer fresh heads before it says so.
const RISES: u8 = 3;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SyncingClaim {
    head: Option<u64>,
    /// The fresh heads in a row that have come with the claim.
    rises: u8,
}

impl SyncingClaim {
    /// A claim that has meant nothing stays void when the head stands: the node has then stalled.
    pub fn correct(&mut self, poll: &mut Poll) {
        let Some((head, syncing)) = poll.whole(Signal::Head).zip(poll.whole(Signal::Syncing)) else { return };
        let age = poll.value(Signal::BlockTimeSkew).and_then(|age| age.as_ref().ok()?.micros());
        let before = self.head.replace(head).unwrap_or(head);
        if syncing == 0 || head < before {
            self.rises = 0;
        } else if head > before && self.rises < RISES {
            self.rises = if age.is_some_and(|age| age.abs() <= FRESH) { self.rises + 1 } else { 0 };
        }
        for (_, value) in
            poll.values.iter_mut().filter(|(signal, _)| *signal == Signal::Syncing && self.rises >= RISES)
        {
            *value = Ok(Value::Whole(0));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each poll: the head of a node that says that it syncs, and the age of that block in seconds.
    fn follow(polls: &[(u64, u64)]) -> Vec<u64> {
        let mut claim = SyncingClaim::default();
        let correct = |(head, age): &(u64, u64)| {
            let values = [
                (Signal::Head, Value::Whole(*head)),
                (Signal::Syncing, Value::Whole(1)),
                (Signal::BlockTimeSkew, Value::of_millis(1_000 * age)),
            ];
            let mut poll =
                Poll { values: values.map(|(signal, value)| (signal, Ok(value))).into(), ..Poll::default() };
            claim.correct(&mut poll);
            poll.whole(Signal::Syncing).unwrap()
        };
        polls.iter().map(correct).collect()
    }

    #[test]
    fn node_with_fresh_rising_heads_does_not_sync_even_once_it_stalls() {
        assert_eq!(follow(&[(1, 1), (2, 1), (2, 6), (3, 1), (4, 1), (4, 900)]), [1, 1, 1, 1, 0, 0]);
    }

    #[test]
    fn node_with_old_blocks_or_new_data_syncs() {
        assert_eq!(follow(&[(1, 900), (2, 800), (3, 700), (4, 600), (5, 20)]), [1; 5]);
        assert_eq!(follow(&[(5, 1), (6, 1), (7, 1), (8, 1), (0, 900)]), [1, 1, 1, 0, 1]);
    }
}
