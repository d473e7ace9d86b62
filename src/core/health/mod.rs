//! PURE. What one rule sees in the latest values of a target, and the health states with their evidence. For how long it has
//! seen that is for the meters of `replica`.
//!
//! The input of a rule is an [`AgingSample`]: a sample and how time alone changes it. At every instant it is one of four
//! [`RuleMatch`]es to the rule.

mod absent;
mod over_time;
mod rule;
mod stalled;
mod state;
mod threshold;

pub(crate) use over_time::{AgingSample, AgingValue};
pub use rule::read;
pub(crate) use rule::{RuleMatch, RuleState, WORK_SIGNALS, is_syncing};
pub use state::{Finding, HealthState, TargetHealth};

pub use crate::signal::words::span;

/// An unreliable pod has recovered after this long (milliseconds) without a loss.
pub const RECOVERY: u64 = 120_000;
/// A shorter failure (milliseconds) is a pause.
pub const PAUSE: u64 = 30_000;
