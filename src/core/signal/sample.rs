//! Samples and readings.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Mono, Reported, Signal};

/// A value in its signal's unit, exact.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Value {
    /// A whole number: heights, counts, flags.
    Whole(u64),
    /// Millionths of the unit: seconds, differences that may be negative.
    Micros(i64),
    Text(String),
}

/// A value with the time it was observed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sample {
    pub value: Value,
    /// When the request was sent; a breach counts from then.
    pub asked_at: Mono,
    /// When the answer was complete, or the attempt ended without one.
    pub observed_at: Mono,
}

/// Why a reading is unknown.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "camelCase")]
pub enum Unknown {
    #[error("not observed yet")]
    NotYet,
    /// The age of the last observation (milliseconds).
    #[error("last observed {}.{} s ago", .0 / 1000, .0 % 1000 / 100)]
    Stale(u64),
    /// The endpoint did not answer, so values from its answer are unknown.
    #[error("no answer")]
    NoAnswer,
    #[error("unusable answer: {0}")]
    Invalid(String),
    /// The node is on this other chain.
    #[error("belongs to chain {0}")]
    WrongChain(String),
    #[error("not offered by this node")]
    Unsupported,
    /// The request failed on Mainstay's side.
    #[error("could not ask: {0}")]
    OurSide(String),
    /// No other probe on the network succeeded either, so the fault may be Mainstay's.
    #[error("no answer, but no other probe on the network succeeded either")]
    NoWitness,
    /// There is no quorum for the network's head.
    #[error("the network's head is not known")]
    NoReference,
    #[error("two sources contradict each other")]
    Disagree,
    #[error("the nodes follow different chains, and no majority shows which is right")]
    Split,
}

/// The current value of a signal, if it is known.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reading {
    Known(Sample),
    /// There is no fresh sample, and why.
    Unknown(Unknown),
}

/// The result of polling one source of one target.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Poll {
    /// When the request was sent.
    pub asked_at: Mono,
    /// When the answer was complete, or the attempt ended without one.
    pub observed_at: Mono,
    /// A value or an error for each signal that the source provides.
    pub values: Vec<(Signal, Result<Value, Unknown>)>,
    /// Facts about the chain.
    pub reported: Reported,
    /// What the poll was waiting for, if its time ran out.
    pub timeout: Option<Timeout>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timeout {
    /// The port neither accepted nor refused a connection, as behind a `NetworkPolicy`.
    Connection,
    /// The port accepted the connection, so the path to it works.
    Answer,
}

impl Poll {
    /// The head that a reference reports. While a reference is catching up, its head is not the network's, and it has no
    /// vote.
    pub fn reference_head(&self) -> Result<u64, Unknown> {
        let head = match self.value(Signal::Head) {
            Some(Ok(value)) => value.whole().ok_or(Unknown::Unsupported)?,
            Some(Err(why)) => return Err(why.clone()),
            None => return Err(Unknown::Unsupported),
        };
        if self.whole(Signal::Syncing) == Some(1) {
            return Err(Unknown::Invalid("the reference itself is catching up".into()));
        }
        Ok(head)
    }

    /// The result for a signal.
    pub fn value(&self, signal: Signal) -> Option<&Result<Value, Unknown>> {
        self.values.iter().find(|(known, _)| *known == signal).map(|(_, value)| value)
    }

    /// The value of a signal, if it is a known whole number.
    pub fn whole(&self, signal: Signal) -> Option<u64> {
        self.value(signal)?.as_ref().ok()?.whole()
    }
}

impl Value {
    /// Converts milliseconds to a value in seconds.
    pub fn of_millis(millis: u64) -> Self {
        Self::Micros(i64::try_from(millis).unwrap_or(i64::MAX).saturating_mul(1000))
    }

    /// Converts a count to a value that can be negative, such as a difference in blocks.
    pub fn of_whole(count: u64) -> Self {
        Self::Micros(i64::try_from(count).unwrap_or(i64::MAX).saturating_mul(1_000_000))
    }

    /// The value in millionths of its unit; `None` for text.
    pub fn micros(&self) -> Option<i128> {
        match self {
            Self::Whole(value) => Some(i128::from(*value) * 1_000_000),
            Self::Micros(value) => Some(i128::from(*value)),
            Self::Text(_) => None,
        }
    }

    pub fn whole(&self) -> Option<u64> {
        match self {
            Self::Whole(value) => Some(*value),
            Self::Micros(_) | Self::Text(_) => None,
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(value) => write!(f, "{value}"),
            Self::Micros(value) => {
                let sign = if *value < 0 { "-" } else { "" };
                let (whole, millis) = (value.unsigned_abs() / 1_000_000, value.unsigned_abs() % 1_000_000 / 1000);
                if millis == 0 {
                    write!(f, "{sign}{whole}")
                } else {
                    write!(f, "{sign}{whole}.{}", format!("{millis:03}").trim_end_matches('0'))
                }
            }
            Self::Text(text) => f.write_str(text),
        }
    }
}

impl Reading {
    pub fn known(&self) -> Option<&Sample> {
        match self {
            Self::Known(sample) => Some(sample),
            Self::Unknown(_) => None,
        }
    }

    /// The value, if it is a known whole number.
    pub fn whole(&self) -> Option<u64> {
        self.known().and_then(|sample| sample.value.whole())
    }
}
