//! PURE. Evaluates the health of targets, with evidence; one file per kind of rule.
//!
//! The input of a rule is a [`over_time::AgingSample`]: a sample and how time alone changes it. At every instant it is one of four
//! [`hold::RuleMatch`]s to the rule; [`hold::Hold`] tracks for how long, and decides when the rule fires and clears. The result
//! does not depend on how often health is evaluated: each evaluation replays the time since the last one event by event, so
//! that every `for` ends and every sample goes stale exactly when due.
//!
//! Four rules of the presets only measure: `work` hands their readings to the judge.

mod absent;
mod hold;

mod over_time;
mod rule;
mod stalled;
mod state;
mod target;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod threshold;
mod work;

pub use rule::read;
pub use state::{Finding, HealthState, TargetHealth};
pub use target::TargetState;

pub use crate::signal::words::span;
