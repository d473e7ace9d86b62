//! Reads recordings from files and from Prometheus.

pub mod fetch;

use mainstay_analysis::{
    recording::{Repeats, Samples, finish, parse, with_signal},
    simulation::Recording,
};

use super::{
    progress::Progress,
    terminal::{self, CliError},
};

/// Reads and merges recordings, each given as `[SIGNAL=]FILE`.
pub fn recording(files: &[String], label: Option<&str>, repeats: Repeats) -> Result<Recording, CliError> {
    let mut samples = Samples::default();
    for argument in files {
        let (signal, file) = with_signal(argument);
        let text = terminal::read(file)?;
        let _progress = Progress::show(format!("reading {file}, {} MB", text.len() / 1_000_000));
        samples.append(parse(file, &text, signal, label, repeats, terminal::warn)?)?;
    }
    let recording = finish(samples)?;
    if let Some(warning) = explain_disagreement(&recording).filter(|_| files.len() > 1) {
        terminal::warn(&warning);
    }
    Ok(recording)
}

fn explain_disagreement(recording: &Recording) -> Option<String> {
    let (target, signal, _) = recording.samples().contradictions().next()?;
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
            let mut samples = read("1,a,peers,10");
            samples.append(read(second)).unwrap();
            let recording = finish(samples).unwrap();
            assert_eq!(explain_disagreement(&recording).is_some(), disagrees, "{second}");
        }
    }
}
