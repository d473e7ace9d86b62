//! Tests of the fault proxy, which other tests use.

mod proxy;
mod rig;

mod answers;
mod kills;
mod passage;
mod watches;
