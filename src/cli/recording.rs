//! Reads recordings from files and from Prometheus.

pub mod fetch;

use mainstay_analysis::{
    recording::{Repeats, merged, parse, with_signal},
    simulation::Recording,
};

use super::terminal::{self, CliError};

/// Reads and merges recordings, each given as `[SIGNAL=]FILE`.
pub fn recording(files: &[String], label: Option<&str>, repeats: Repeats) -> Result<Recording, CliError> {
    let mut points = Vec::new();
    for argument in files {
        let (signal, file) = with_signal(argument);
        points.push(parse(file, &terminal::read(file)?, signal, label, repeats, terminal::warn)?);
    }
    Ok(merged(points.into_iter().flatten())?)
}
