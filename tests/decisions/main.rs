//! `core::plan` and `core::remediation` in simulated clusters: two operators with one ledger, and remediations whose process
//! is killed at every step. Everything is deterministic; a failure prints the run that shows it.

mod common;
#[expect(dead_code, reason = "other tests use the rest")]
#[path = "../dice.rs"]
mod dice;
// Each flag of a simulated cluster belongs to one scenario.
mod last_check;
#[expect(clippy::struct_excessive_bools)]
mod ledger;
mod mutants;
mod performer;
#[path = "../preset_policy.rs"]
mod preset_policy;
mod room;
#[expect(clippy::struct_excessive_bools)]
mod story;
mod sweep;
#[expect(clippy::struct_excessive_bools)]
mod world;
