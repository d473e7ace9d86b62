//! Tests with other programs: Helm, kubectl, blockchain nodes and the local cluster.

// Tests may read the clock.
#![allow(clippy::disallowed_methods)]

mod acceptance;
mod chains;
mod chart;
mod cluster;
mod kubectl;
mod tutorial;
