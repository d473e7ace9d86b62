//! The result of a forecast.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Milliseconds until a signal reaches a limit, with the 95 % range. All 0: it has reached it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Arrival {
    pub earliest: u64,
    pub expected: u64,
    pub latest: u64,
}

/// `in 14 h (11 to 19 h)`.
impl fmt::Display for Arrival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (length, unit) = match self.expected {
            0 => return f.write_str("already"),
            1..180_000 => (1_000, "s"),
            180_000..10_800_000 => (60_000, "min"),
            10_800_000..345_600_000 => (3_600_000, "h"),
            _ => (86_400_000, "days"),
        };
        let (earliest, latest) = (self.earliest / length, self.latest.div_ceil(length));
        write!(f, "in {} {unit} ({earliest} to {latest} {unit})", (self.expected + length / 2) / length)
    }
}
