//! Seeded simulations, model checks and properties of the decision logic. Only pure crates take part.
//!
//! `RUNS` sets the number of seeds, and `MODEL=wide` adds larger models of the ledger, with two operators for every
//! step. Ignored tests take minutes (`wide_…`, `rare_…`), or print the run of one seed (`show::…`).

// The model checks print how long they took.
#![allow(clippy::disallowed_methods)]

mod executor;
mod failover;
mod foresight;
mod health_properties;
mod ledger;
mod policies;
mod remediation;
mod seeds;
