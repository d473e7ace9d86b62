//! Short runs of the whole operator in virtual time, and those with its commands. `tests/virtual-time/operator` has the rest.

mod lease;
mod removal;
mod rerouting;
mod stages;
mod witnesses;

use mainstay_test_support::operator::{network, scenario, service};
