//! Before a key signs in a group for the first time, the chain has to show that nothing else signs with it. Up to then that
//! rests on a person's word alone. The check can only delay a term or disable the key; a new process begins it again.

use mainstay_resources::SigningOrderSpec;

use super::{Height, Record};

/// After so many block times without a block, the chain stands; but not before this time (milliseconds).
const STANDS_AFTER: (u64, u64) = (3, 10_000);
/// The same for the report that the check does not advance.
const STUCK_AFTER: (u64, u64) = (15, 60_000);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KeyCheck {
    /// Nothing was found, or nothing has to be checked.
    #[default]
    Passed,
    /// The chain is watched up to this height.
    Running(Height),
    /// The same, and the chain is far below it.
    Ahead(Height),
    /// The chain has a signature at this height.
    Signed(Height),
    /// The chain is not read, for this reason.
    Unread(&'static str),
    /// These watched validators have never reported their keys.
    Unanswered(Vec<String>),
}

/// What an `init` or `adopt` says about the check. The default is for an order that was deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Declared {
    pub head: Option<Height>,
    pub ignored_pods: Vec<String>,
    pub skips_chain: bool,
}

impl Declared {
    /// `None` for another kind of order.
    pub fn by(order: &SigningOrderSpec) -> Option<Self> {
        let (head, ignored_pods, skips_chain) = match (&order.init, &order.adopt) {
            (Some(init), _) => (None, &init.ignored_pods, init.skip_chain_check),
            (_, Some(adopt)) => (adopt.head, &adopt.ignored_pods, adopt.skip_chain_check),
            (None, None) => return None,
        };
        let head = head.and_then(|head| u64::try_from(head).ok()).map(Height);
        Some(Self { head, ignored_pods: ignored_pods.clone(), skips_chain })
    }
}

/// What the nodes have shown of the keys, in heights or slots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    pub head: Height,
    pub read_through: Height,
    /// Whether all was read that the chain has recorded.
    pub is_complete: bool,
    /// One above [`ChainWatch::since`].
    pub signature: Option<Height>,
    /// A running signer signs within so many heights.
    pub span: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pace {
    /// Milliseconds.
    pub block_time: u64,
    pub window: u64,
    /// Whether signers obey the floor, so that all heights up to it are watched.
    pub has_floor: bool,
}

/// The progress of one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainWatch {
    floor: Height,
    /// If none was declared, it is the block in progress at the first reading.
    since: Option<Height>,
    pub read_through: Height,
    /// The longest [`Reading::span`] so far.
    span: u64,
    /// The highest head, and when it was first seen (milliseconds).
    head: Option<(Height, u64)>,
}

impl ChainWatch {
    /// For the keys that are new in the term after this record.
    pub fn new(record: &Record, declared: Option<Height>) -> Self {
        let floor = if record.awaits_first_term() { record.floor } else { Height(0) };
        Self { floor, since: declared.map(|head| head.min(floor)), read_through: Height(0), span: 0, head: None }
    }

    /// A signature above this height is another signer's.
    pub fn since(&self) -> Height {
        self.since.unwrap_or(self.floor)
    }

    /// Whether the key is known to have signed. Otherwise the recent past is enough, and no further block is awaited.
    pub fn is_adoption(&self) -> bool {
        self.floor > Height(0)
    }

    pub fn note(&mut self, reading: &Reading, pace: Pace, now: u64) -> KeyCheck {
        if let Some(height) = reading.signature {
            return KeyCheck::Signed(height);
        }
        self.read_through = self.read_through.max(reading.read_through);
        self.span = self.span.max(reading.span);
        if !reading.is_complete {
            return KeyCheck::Unread("no node has returned all recent commits");
        }
        // A chain may begin at any height, and has no head before its first block.
        if !self.is_adoption() || (pace.has_floor && reading.head == Height(0)) {
            return KeyCheck::Passed;
        }
        let since = *self.since.get_or_insert(self.floor.min(reading.head.plus(1)));
        let newest = self.head.filter(|(head, _)| *head >= reading.head).unwrap_or((reading.head, now));
        let (head, rose_at) = *self.head.insert(newest);
        let rests = |(blocks, least): (u64, u64)| {
            now.saturating_sub(rose_at) >= pace.block_time.saturating_mul(blocks).max(least)
        };
        let until = since.plus(self.span).max(if pace.has_floor { self.floor } else { since });
        // A key that the chain needs is adopted right above its last signature. Another signer would let the chain move.
        let needs_key = pace.has_floor && since == self.floor && head.plus(1) >= since && rests(STANDS_AFTER);
        if reading.read_through >= until || needs_key {
            KeyCheck::Passed
        } else if until > head.plus(self.span).plus(pace.window.saturating_mul(2)) {
            KeyCheck::Ahead(until)
        } else if rests(STUCK_AFTER) {
            KeyCheck::Unread("the nodes show no new block")
        } else {
            KeyCheck::Running(until)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Activation, Epoch};

    /// The result after complete readings without a signature: each has a head, and a time in seconds.
    fn check(floor: u64, declared: Option<u64>, readings: &[(u64, u64)]) -> (KeyCheck, u64) {
        let mut watch =
            ChainWatch::new(&Record::adopted(Epoch(1), Activation(1), Height(floor)), declared.map(Height));
        let mut result = KeyCheck::Unread("");
        for &(head, seconds) in readings {
            let (head, read_through) = (Height(head), Height(head.saturating_sub(1)));
            let reading = Reading { head, read_through, is_complete: true, signature: None, span: 3 };
            result =
                watch.note(&reading, Pace { block_time: 6_000, window: 20, has_floor: true }, seconds * 1_000);
        }
        (result, watch.since().0)
    }

    #[test]
    fn adoption_waits_for_the_commit_of_its_floor() {
        assert_eq!(check(121, Some(100), &[(101, 0), (121, 120)]), (KeyCheck::Running(Height(121)), 100));
        assert_eq!(check(121, Some(100), &[(101, 0), (122, 126)]).0, KeyCheck::Passed);
        assert_eq!(check(121, None, &[(104, 0), (110, 36)]), (KeyCheck::Running(Height(121)), 105));
        assert_eq!(check(1_021, Some(1_000), &[(100, 0)]).0, KeyCheck::Ahead(Height(1_021)));
    }

    #[test]
    fn standing_chain_passes_only_an_adoption_right_above_the_last_signature() {
        assert_eq!(check(100, Some(100), &[(100, 0), (101, 6)]).0, KeyCheck::Running(Height(103)));
        assert_eq!(check(100, Some(100), &[(99, 0), (99, 18)]).0, KeyCheck::Passed);
        for (floor, stuck_at) in [(121, 100), (100, 90)] {
            assert!(matches!(check(floor, Some(100), &[(stuck_at, 0), (stuck_at, 90)]).0, KeyCheck::Unread(_)));
        }
    }

    #[test]
    fn new_key_and_new_chain_wait_for_no_block() {
        assert_eq!(check(0, None, &[(500, 0)]), (KeyCheck::Passed, 0));
        assert_eq!(check(999, Some(978), &[(0, 0)]).0, KeyCheck::Passed);
    }
}
