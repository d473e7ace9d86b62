//! Leader election: single transitions and random histories.

mod random;
mod transitions;
