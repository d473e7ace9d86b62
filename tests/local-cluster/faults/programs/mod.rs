//! A table of faults and a script for each program.
mod cometbft;
mod geth;
mod hermes;
mod lodestar;
mod optimism;
mod wasmd;

use super::table::Program;
use crate::run::{Failure, Result};
use std::path::PathBuf;

pub const ALL: [Program; 7] = [
    cometbft::COMETBFT,
    wasmd::WASMD,
    geth::GETH,
    optimism::OP_GETH,
    optimism::OP_NODE,
    lodestar::LODESTAR,
    hermes::HERMES,
];

/// A program that `scripts/with` provides.
fn find_provided(variable: &str) -> Result<PathBuf> {
    let path = std::env::var_os(variable).map(PathBuf::from);
    path.ok_or_else(|| Failure::refused(format!("{variable} is not set: use `make record-faults`")))
}
