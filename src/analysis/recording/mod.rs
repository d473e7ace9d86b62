//! Parses recordings: CSV, and responses of Prometheus to range queries.

mod csv_file;
mod csv_rows;
pub mod pace;
pub mod prometheus;
mod samples;
mod spelling;

use mainstay_core::signal::Signal;

use crate::simulation::Recording;

pub use csv_file::Repeats;
use samples::{MOST_POINTS, MOST_TARGETS};
pub use samples::{Point, Samples, decode};

#[derive(Debug, thiserror::Error)]
pub enum RecordingError {
    #[error(
        "{file}, line {line}: {why}; a line is time,target,signal,value, as in 2026-01-05T00:00:00Z,full-0,head,81204"
    )]
    Line { file: String, line: u64, why: String },
    #[error("{file}: {why}: save the times with their seconds, and one series for each target")]
    Times { file: String, why: String },
    #[error("the recording has at least {0} targets, and the limit is {MOST_TARGETS}: select fewer in the query")]
    Targets(usize),
    #[error("the recording has more than {} million values, the limit: select fewer days or targets", MOST_POINTS / 1_000_000)]
    Points,
    #[error(
        "{file}: several columns are named {target}, and have different values: give each target its own name"
    )]
    SameColumn { file: String, target: String },
    #[error("{file}: {why}; use a response of /api/v1/query_range")]
    Answer { file: String, why: String },
    #[error("{file}: no series is a known signal{named}; name the signal with SIGNAL={file}")]
    NoSignal {
        file: String,
        /// The metrics that it has instead.
        named: String,
    },
    #[error("{file}: a series has none of the labels {labels}: name the label of the target with --label")]
    NoTarget { file: String, labels: String },
    #[error("{file}: {target} has two heights at once, {one} and {other}: select one chain or stage in the query")]
    Heights { file: String, target: String, one: f64, other: f64 },
    #[error("{file}: several pods are named {target}: select one value of {label} in the query")]
    SameName { file: String, target: String, label: &'static str },
    #[error("{file}: {metric} counts events, and {} is a time: record seconds, such as those since it last rose", signal.name())]
    Counter { file: String, metric: String, signal: Signal },
    #[error("the recording has no data of any target")]
    Empty,
    #[error("{0}: the query found no series")]
    NoSeries(String),
}

/// The samples of a file in either format. `signal`: what its values are; `label`: the label that names the target.
pub fn parse(
    file: &str,
    text: &str,
    signal: Option<Signal>,
    label: Option<&str>,
    repeats: Repeats,
    warn: impl FnMut(&str),
) -> Result<Samples, RecordingError> {
    // The title of a CSV file may begin with a bracket too.
    let start = text.trim_start();
    let is_list = start.strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with(['{', ']']));
    if is_list || start.starts_with(['{', '<']) {
        prometheus::read(file, text, signal, label, warn)
    } else {
        csv_file::read(file, text, signal, repeats, warn)
    }
}

/// 1: the validator signed the block of that time; 0: it missed it.
pub const SIGNED: &str = "custom/signed";

/// Splits `[SIGNAL=]REST`.
pub fn with_signal(argument: &str) -> (Option<Signal>, &str) {
    let named = argument.split_once('=').and_then(|(name, rest)| Some((csv_file::named(name)?, rest)));
    named.map_or((None, argument), |(signal, rest)| (Some(signal), rest))
}

pub fn finish(samples: Samples) -> Result<Recording, RecordingError> {
    Recording::new(samples).ok_or(RecordingError::Empty)
}

/// Milliseconds since 1970.
fn milliseconds(seconds: f64) -> Option<i64> {
    // Up to the year 9999.
    #[expect(clippy::cast_possible_truncation)]
    (0.0..253_402_300_800.0).contains(&seconds).then_some((seconds * 1000.0).round() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_recordings_are_refused_with_a_reason() {
        let say = |text: &str| csv_file::points("x.csv", text, None).unwrap_err().to_string();
        assert!(say("1,full-0,heat,7").contains("x.csv, line 1: heat is not a signal"));
        assert!(say("1,full-0,head").contains("it has 3 fields"));
        assert!(say("1,full-0,head,-7").contains("negative"));
        assert!(say("noon,full-0,head,7").contains("noon is neither"));
        assert!(say("1,full-0,head_lag,7").contains("is derived from other signals"));
        assert!(
            finish(csv_file::points("x.csv", "1,@hub,head,7", None).unwrap()).is_err(),
            "it has only references and no target"
        );
        let vector = r#"{"data": {"resultType": "vector", "result": []}}"#;
        assert!(
            prometheus::read("x.json", vector, None, None, |_| ())
                .unwrap_err()
                .to_string()
                .contains("query_range")
        );
    }
}
