//! `mainstay anomalies`: the operator's anomaly detection on recordings.

use std::{fmt::Write as _, process::ExitCode};

use mainstay_analysis::{
    anomalies::{Row, find},
    foresight::rounded,
    recording::Repeats,
};

use super::{
    output::{self, Output},
    progress::Progress,
    recording::recording,
    terminal::{CliError, print, warn},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// CSV (`time,target,signal,value`) or responses of Prometheus' `query_range`; `-` for stdin. The targets of one file
    /// are compared as replicas; files are independent
    #[arg(value_name = "[SIGNAL=]RECORDING", required = true)]
    recordings: Vec<String>,
    /// The label of a recorded series that names its target; defaults to `pod`, or else `instance`
    #[arg(long)]
    label: Option<String>,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true)]
    #[arg(value_parser = output::accept(&[Output::Text, Output::Csv, Output::Json, Output::Yaml]))]
    output: Output,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let mut rows = Vec::new();
    for file in args.recordings.chunks(1) {
        let recording = recording(file, args.label.as_deref(), Repeats::AllowFew)?;
        let _progress = Progress::show(format!("searching {}", file[0]));
        match find(&recording) {
            Some(found) => rows.extend(found),
            None => warn(&format!(
                "{} was not searched: it needs 49 samples, a minute or more apart, of a signal that is no height or flag and does not run out",
                file[0]
            )),
        }
    }
    rows.sort_by_key(|row| row.time);
    if args.output == Output::Csv {
        print(&csv(rows)?)?;
    } else {
        args.output.print(&rows, || text(&rows))?;
    }
    Ok(ExitCode::SUCCESS)
}

fn text(rows: &[Row]) -> String {
    let mut page = String::new();
    for Row { time, target, signal, value, expected, score, notice } in rows {
        let _ = writeln!(
            page,
            "{time}  {target}: {} was {value} instead of about {} (score {score}){}",
            signal.name(),
            rounded(*expected),
            if *notice { "; it lasted, and has a notice" } else { "" }
        );
    }
    format!("{page}anomalies: {}\nnotices: {}\n", rows.len(), rows.iter().filter(|row| row.notice).count())
}

fn csv(rows: Vec<Row>) -> Result<String, CliError> {
    let header = b"time,target,signal,value,expected,score,notice\n".to_vec();
    let mut writer = csv::WriterBuilder::new().has_headers(false).from_writer(header);
    for mut row in rows {
        // A spreadsheet would run it as a formula.
        if row.target.starts_with(['=', '+', '-', '@']) {
            row.target.insert(0, '\'');
        }
        writer.serialize(row)?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}

#[cfg(test)]
mod tests {
    use mainstay_analysis::simulation::Recording;
    use mainstay_core::signal::{Signal, Value};

    use super::*;

    fn spike(reachable: u64) -> String {
        let point = |signal, minute: i64, value| ("=a,b".to_owned(), signal, minute * 60_000, Value::Whole(value));
        let points = (0..2000).map(|minute| point(Signal::Mempool, minute, if minute == 1500 { 90 } else { 3 }));
        let recording = Recording::of(points.chain([point(Signal::Reachable, 1500, reachable)])).unwrap();
        csv(find(&recording).unwrap()).unwrap()
    }

    #[test]
    fn spike_is_one_row_and_no_formula() {
        let rows: Vec<_> = spike(1).lines().skip(1).map(str::to_owned).collect();
        assert_eq!(rows, ["1970-01-02T01:00:00Z,\"'=a,b\",mempool,90.0,3.0,1000.0,false"]);
    }

    #[test]
    fn only_a_lasting_change_for_the_worse_has_a_notice() {
        for (signal, notice) in [(Signal::Mempool, true), (Signal::Peers, false)] {
            let value = |minute| Value::Whole(if minute > 4_000 { 90 } else { 3 });
            let points = (0..4_100).map(|minute| ("a".to_owned(), signal, minute * 60_000, value(minute)));
            let rows = find(&Recording::of(points).unwrap()).unwrap();
            assert_eq!(rows.iter().map(|row| row.notice).collect::<Vec<_>>(), [notice]);
        }
    }

    #[test]
    fn unhealthy_target_is_not_searched() {
        assert_eq!(spike(0), "time,target,signal,value,expected,score,notice\n");
    }
}
