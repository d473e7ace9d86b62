//! Witnesses, governance, canaries and the learned state, with real processes around the cluster of `mainstay demo`.

// Tests may read the clock.
#![allow(clippy::disallowed_methods, clippy::unwrap_used)]

mod canary;
mod governance;
mod learned;
mod rig;
mod witnesses;
