//! PURE. What each role has to do.

pub mod optimism;
