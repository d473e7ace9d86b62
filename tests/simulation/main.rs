//! Seeded simulations, model checks and properties of the decision logic. Only pure crates take part.
//!
//! `RUNS` sets the number of seeds, and `MODEL=wide` adds a larger model of the ledger. Ignored tests take minutes
//! (`wide_…`, `rare_…`), or print the run of one seed (`show::…`).

// The model checks print how long they took.
#![allow(clippy::disallowed_methods)]

mod executor;
mod failover;
mod health_properties;
mod ledger;
mod policies;
mod remediation;
mod seeds;
