//! The state machine of a remediation (`mainstay_core::remediation::Executor`), with its process killed at every step, with
//! lost answers, and beside a second process. Everything is deterministic; a failure prints the run that shows it.

// Each flag of the simulated cluster belongs to one scenario.
#[expect(clippy::struct_excessive_bools)]
mod cluster;
mod crashes;
mod last_check;
mod mutations;
mod performer;
#[expect(clippy::struct_excessive_bools)]
mod scenario;
