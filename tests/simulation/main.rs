//! Seeded simulations, model checks and properties of the decision logic. Only pure crates take part.

// The model checks print how long they took.
#![allow(clippy::disallowed_methods)]

mod decisions;
mod dice;
mod failover;
mod ledger_model;
mod preset_policy;
mod properties;
mod remediation;
