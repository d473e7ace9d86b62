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
    let recording = merged(points.into_iter().flatten())?;
    if let Some(warning) = explain_disagreement(&recording).filter(|_| files.len() > 1) {
        terminal::warn(&warning);
    }
    Ok(recording)
}

fn explain_disagreement(recording: &Recording) -> Option<String> {
    let (target, signal, _) = recording
        .series()
        .find(|(.., points)| points.windows(2).any(|pair| pair[0].0 == pair[1].0 && pair[0].1 != pair[1].1))?;
    Some(format!(
        "the files have different values of {} for {target} at the same times, and are read as one series: if those are \
         different pods, read each file alone",
        signal.name()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_may_overlap_but_not_disagree() {
        let read = |text| parse("f", text, None, None, Repeats::Refuse, |_| ()).unwrap();
        for (second, disagrees) in [("1,a,peers,10\n2,a,peers,11", false), ("1,a,peers,40", true)] {
            let recording = merged(read("1,a,peers,10").into_iter().chain(read(second))).unwrap();
            assert_eq!(explain_disagreement(&recording).is_some(), disagrees, "{second}");
        }
    }
}
