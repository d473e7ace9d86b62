//! What a source has reported for a signal before: its peak, and its last numbers.

use std::num::NonZeroU64;

use super::{Mono, Unknown, Value};

/// A head may fall by this many blocks, because chains reorganise. Ethereum's deepest reorganisation under proof of stake
/// was 7 blocks; Polygon's, the deepest of a large chain, 157. A deeper fall counts once it is seen twice.
const REORGANISATION: u64 = 160;

/// The last number that a source reported for a signal. Kept while the signal is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LastKnown {
    /// In millionths of the signal's unit.
    pub micros: i128,
    /// When the source first reported this number, after another one or none.
    pub since: Mono,
    /// When it last reported it.
    pub until: Mono,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct PastNumbers {
    /// The highest whole number seen, and when it was first seen.
    peak: Option<(u64, PackedMono)>,
    /// The whole number of the previous sample, and when that was observed.
    before: Option<(u64, PackedMono)>,
    /// Whether the peak is above an earlier one. The first sample is no rise, nor is the first after a fall.
    rose: bool,
    /// One more than a height far below the peak that has been seen once.
    fallen: Option<NonZeroU64>,
    /// The fields of [`LastKnown`]. A large fleet has over 100,000 of these, and millionths of 64 bits fit into 12 bytes.
    last_micros: [u8; 12],
    last_times: Option<(PackedMono, Mono)>,
}

/// An instant whose `Option` takes no more memory than itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct PackedMono(NonZeroU64);

impl PackedMono {
    const fn pack(at: Mono) -> Self {
        Self(NonZeroU64::MIN.saturating_add(at.0))
    }

    const fn unpack(self) -> Mono {
        Mono(self.0.get() - 1)
    }
}

impl PastNumbers {
    /// `previous`: the whole number of the sample before this one, and when that was observed.
    pub fn note(&mut self, number: &Value, at: Mono, previous: Option<(u64, Mono)>) {
        if let Value::Whole(now) = *number {
            self.before = previous.map(|(whole, at)| (whole, PackedMono::pack(at))).or(self.before);
            if self.peak.is_none_or(|(most, _)| now > most) {
                self.rose = self.peak.replace((now, PackedMono::pack(at))).is_some();
            }
        }
        if let Some(micros) = number.micros() {
            let since = self.last().filter(|last| last.micros == micros).map_or(at, |last| last.since);
            self.last_micros.copy_from_slice(&micros.to_le_bytes()[..12]);
            self.last_times = Some((PackedMono::pack(since), at));
        }
    }

    /// A height that fell deeper than a reorganisation is an error, or the node has started over. The second such sample
    /// decides, and resets the peak.
    pub fn check_height(&mut self, now: u64) -> Result<(), Unknown> {
        let fell_from = self.peak.map(|(most, _)| most).filter(|most| now.saturating_add(REORGANISATION) < *most);
        let Some(most) = fell_from else {
            self.fallen = None;
            return Ok(());
        };
        if self.fallen.take().is_some_and(|fallen| now >= fallen.get() - 1) {
            (self.peak, self.before) = (None, None);
            return Ok(());
        }
        self.fallen = Some(NonZeroU64::MIN.saturating_add(now));
        Err(Unknown::Invalid(format!("it fell from {most} to {now}; a second sample has to confirm it")))
    }

    pub fn peak(&self) -> Option<(u64, Mono)> {
        self.peak.map(|(most, at)| (most, at.unpack()))
    }

    pub fn before(&self) -> Option<(u64, Mono)> {
        self.before.map(|(whole, at)| (whole, at.unpack()))
    }

    pub fn last_rise(&self) -> Option<Mono> {
        self.peak().filter(|_| self.rose).map(|(_, at)| at)
    }

    pub fn last(&self) -> Option<LastKnown> {
        let ((since, until), mut bytes) = (self.last_times?, [0; 16]);
        bytes[4..].copy_from_slice(&self.last_micros);
        // The shift restores the sign.
        Some(LastKnown { micros: i128::from_le_bytes(bytes) >> 32, since: since.unpack(), until })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extreme_numbers_are_kept_in_little_memory() {
        for number in [Value::Whole(u64::MAX), Value::Micros(i64::MIN), Value::Micros(-1), Value::Whole(0)] {
            let mut past = PastNumbers::default();
            past.note(&number, Mono(1), None);
            assert_eq!(past.last().map(|last| last.micros), number.micros());
        }
        assert!(size_of::<PastNumbers>() <= 72);
    }
}
