//! `core::plan` and `core::remediation` in simulated clusters: two operators with one ledger, and remediations whose process
//! is killed at every step. Everything is deterministic; a failure prints the run that shows it.

mod common;
// Each flag of a simulated cluster belongs to one scenario.
mod last_check;
#[expect(clippy::struct_excessive_bools)]
mod ledger;
mod mutants;
mod performer;
mod room;
#[expect(clippy::struct_excessive_bools)]
mod story;
mod sweep;
#[expect(clippy::struct_excessive_bools)]
mod world;
