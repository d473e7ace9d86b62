//! Drills, and the whole operator in virtual time: a part of `make test-simulated`.

// Tests may read the clock.
#![allow(clippy::disallowed_methods)]

mod discovery;
mod drills;
mod operator;
mod simulate;
