//! What several test binaries and the benchmarks share.

// A helper of tests reads the clock, and fails by a panic.
#![allow(clippy::disallowed_methods, clippy::missing_panics_doc, clippy::unwrap_used)]

pub mod chart;
pub mod cluster;
pub mod discovery;
pub mod fleet;
pub mod operator;
pub mod own_process;
pub mod ports;
pub mod requests;
pub mod secrets;
pub mod signing_records;
pub mod wait;

use std::path::{Path, PathBuf};

/// The absolute path of a file or folder of the repository.
pub fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the crate is two folders deep").join(path)
}
