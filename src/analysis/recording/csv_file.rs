//! Reads recordings from CSV files as people, Grafana and spreadsheets save them: with another separator, order of columns,
//! spelling of dates or decimal sign, and with a title above the header.

use std::{collections::BTreeMap, rc::Rc};

use mainstay_core::signal::{
    Signal,
    text::{excerpt, line as line_of},
};

use super::{
    MOST_TARGETS, Point, RecordingError,
    spelling::{decimal_sign, instant, number, slashes},
};

/// Rows in which the header is searched.
const TITLE_ROWS: usize = 10;
const SEPARATORS: [u8; 4] = [b',', b';', b'\t', b'|'];

struct Row {
    line: u64,
    fields: csv::StringRecord,
}

/// What the columns mean.
enum Columns {
    /// One row for each value: the positions of time, target, signal and value.
    Long([usize; 4]),
    /// One column for each target: the positions of the time and of the targets.
    Wide(usize, BTreeMap<usize, Rc<str>>),
}

/// What to do about different values of one series at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repeats {
    Refuse,
    /// Statistics are not harmed by a few, as from a change of the clocks.
    AllowFew,
}

/// The points of a file. `signal`: what the values of a file with one column for each target are.
pub fn read(
    file: &str,
    text: &str,
    signal: Option<Signal>,
    repeats: Repeats,
) -> Result<Vec<Point>, RecordingError> {
    let refuse = |line, why: String| RecordingError::Line { file: file.to_owned(), line, why };
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let separator = separator(&text);
    let rows = rows(&text, separator).map_err(|(line, why)| refuse(line, why))?;
    let header = rows.iter().take(TITLE_ROWS).rposition(|row| column(row, TIME).is_some() && row.fields.len() > 1);
    let columns = match header.map(|index| &rows[index]) {
        None => Columns::Long([0, 1, 2, 3]),
        Some(row) => columns(row),
    };
    if let Columns::Wide(_, targets) = &columns {
        let count = targets.values().filter(|name| !name.starts_with('@')).count();
        if count > MOST_TARGETS {
            return Err(RecordingError::Targets(count));
        }
    }
    let data = &rows[header.map_or(0, |index| index + 1)..];
    let at = match &columns {
        Columns::Long([time, ..]) | Columns::Wide(time, _) => *time,
    };
    let slashes = slashes(data.iter().filter_map(|row| row.fields.get(at)));
    let is_value = |index: usize| match &columns {
        Columns::Long([.., value]) => index == *value,
        Columns::Wide(time, _) => index != *time,
    };
    let values = data.iter().flat_map(|row| {
        let signal = match &columns {
            Columns::Long([_, _, name, _]) => row.fields.get(*name).and_then(named),
            Columns::Wide(..) => signal,
        };
        let fields = row.fields.iter().enumerate().filter(move |(index, _)| is_value(*index));
        fields.filter_map(move |(_, value)| Some((signal?, value)))
    });
    let sign = decimal_sign(values, separator);
    let mut points = Vec::new();
    // A row below the header may have units instead of values.
    let is_blank = |row: &&Row| !row.fields.iter().any(|field| field.contains(char::is_alphanumeric));
    for row in data.iter().filter(|row| !is_blank(row)) {
        let line = |why: String| refuse(row.line, why);
        let field = |index: usize| row.fields.get(index).unwrap_or_default();
        let number = |signal: Signal, text: &str| number(signal, text, sign).map_err(line);
        let at = instant(field(at), slashes).map_err(line)?;
        match &columns {
            Columns::Long(places) => {
                if row.fields.len() < 4 {
                    return Err(line(format!("it has {} fields", row.fields.len())));
                }
                let [_, target, name, value] = places.map(field);
                let signal =
                    named(name).ok_or_else(|| line(format!("{} is not a signal", excerpt(name.as_bytes()))))?;
                if signal.is_derived() {
                    return Err(line(format!("{name} is derived from other signals: record those")));
                }
                if target.is_empty() || target == "@" {
                    return Err(line("it names no target".into()));
                }
                if !is_missing(value) {
                    points.push((line_of(target).into(), signal, at, number(signal, value)?));
                }
            }
            Columns::Wide(_, targets) => {
                let signal = signal.ok_or_else(|| {
                    line(format!(
                        "it has a column for each target, and nothing names the signal: write SIGNAL=FILE, such as head={file}"
                    ))
                })?;
                for (index, target) in targets {
                    if !is_missing(field(*index)) {
                        points.push((target.clone(), signal, at, number(signal, field(*index))?));
                    }
                }
            }
        }
    }
    drop(rows);
    contradiction(&points, if repeats == Repeats::AllowFew { points.len() / 10 } else { 0 })
        .map_or(Ok(points), |why| Err(RecordingError::Times { file: file.to_owned(), why }))
}

#[cfg(test)]
pub fn points(file: &str, text: &str, signal: Option<Signal>) -> Result<Vec<Point>, RecordingError> {
    read(file, text, signal, Repeats::Refuse)
}

/// Two values of one signal at one time: a spreadsheet has cut the times.
fn contradiction(points: &[Point], allowed: usize) -> Option<String> {
    let mut sorted: Vec<&Point> = points.iter().collect();
    sorted.sort_by_key(|(target, signal, at, _)| (target, signal, at));
    let pairs = sorted.windows(2).map(|pair| (pair[0], pair[1]));
    let mut of_one_time = pairs.filter(|(first, second)| {
        (&first.0, first.1, first.2) == (&second.0, second.1, second.2) && first.3 != second.3
    });
    of_one_time.nth(allowed).map(|((target, signal, at, _), _)| {
        let at = jiff::Timestamp::from_millisecond(*at).unwrap_or_default();
        format!("{target} has two values of {} at {at}", signal.name())
    })
}

/// How Grafana, Prometheus and spreadsheets write that there is no value.
fn is_missing(value: &str) -> bool {
    ["", "null", "undefined", "nan", "n/a", "#n/a"].iter().any(|word| word.eq_ignore_ascii_case(value))
}

/// The rows that are neither empty nor comments.
fn rows(text: &str, separator: u8) -> Result<Vec<Row>, (u64, String)> {
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .delimiter(separator)
        .comment(Some(b'#'))
        .trim(csv::Trim::All)
        .flexible(true)
        .from_reader(text.as_bytes());
    let mut rows = Vec::new();
    let (mut line, mut counted) = (1, 0);
    for record in reader.records() {
        let fields = record.map_err(|error| (line, format!("it is not CSV: {error}")))?;
        // The position of a record is before the empty lines and comments that precede it.
        let position = fields.position().map_or(0, csv::Position::byte);
        let begin = begin(text, usize::try_from(position).unwrap_or(usize::MAX));
        line += text[counted..begin].matches('\n').count() as u64;
        counted = begin;
        // Excel writes its separator into the first line.
        let names_separator = line == 1 && fields.get(0).is_some_and(|first| first.starts_with("sep="));
        if fields.iter().any(|field| !field.is_empty()) && !names_separator {
            rows.push(Row { line, fields });
        }
    }
    let goes_on = |row: &&Row| row.fields.iter().any(|field| field.contains('\n'));
    match rows.last().filter(goes_on) {
        Some(row) if text.matches('"').count() % 2 == 1 => {
            Err((row.line, "a quotation mark is not closed".into()))
        }
        _ => Ok(rows),
    }
}

/// Where the record begins that is read from `at`.
fn begin(text: &str, mut at: usize) -> usize {
    loop {
        let rest = text.get(at..).unwrap_or_default();
        match rest.bytes().next() {
            Some(b'\n') => at += 1,
            Some(b'#') => at += rest.find('\n').unwrap_or(rest.len()),
            _ => return at.min(text.len()),
        }
    }
}

/// The separator that divides most of the first lines into most fields.
fn separator(text: &str) -> u8 {
    let lines = || text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#')).take(20);
    if let Some([separator, ..]) = lines().next().and_then(|line| line.strip_prefix("sep=")).map(str::as_bytes) {
        return *separator;
    }
    let fields = |separator: u8| {
        let counts = lines().map(|line| line.bytes().filter(|byte| *byte == separator).count());
        let mut counts: Vec<_> = counts.collect();
        counts.sort_unstable();
        counts.get(counts.len() / 2).copied().unwrap_or(0)
    };
    // Of equal ones the last wins; a comma is the usual one.
    SEPARATORS.into_iter().rev().max_by_key(|separator| fields(*separator)).unwrap_or(b',')
}

const TIME: &[&str] = &["time", "timestamp", "date", "datetime"];
const TARGET: &[&str] = &["target", "pod", "instance", "node"];
const SIGNAL: &[&str] = &["signal", "metric"];
const VALUE: &[&str] = &["value"];

fn column(row: &Row, names: &[&str]) -> Option<usize> {
    row.fields.iter().position(|field| names.contains(&field.to_ascii_lowercase().as_str()))
}

fn columns(header: &Row) -> Columns {
    let time = column(header, TIME).unwrap_or_default();
    if let (Some(target), Some(signal), Some(value)) =
        (column(header, TARGET), column(header, SIGNAL), column(header, VALUE))
    {
        return Columns::Long([time, target, signal, value]);
    }
    let others = header.fields.iter().enumerate().filter(|(index, name)| *index != time && !name.is_empty());
    Columns::Wide(time, others.map(|(index, name)| (index, line_of(name).into())).collect())
}

/// A signal as people write it: `Head`, `missed blocks`.
pub fn named(text: &str) -> Option<Signal> {
    Signal::named(text).or_else(|| Signal::named(&text.to_lowercase().replace([' ', '-'], "_")))
}

#[cfg(test)]
mod tests {
    use super::*;

    use mainstay_core::signal::Value;

    const HOUR: i64 = 1_767_607_200_000;

    fn read(text: &str) -> Vec<(String, i64, Value)> {
        let points = points("r.csv", text, Some(Signal::Head)).unwrap();
        points.into_iter().map(|(target, _, at, value)| (target.to_string(), at, value)).collect()
    }

    fn refusal(text: &str) -> String {
        points("r.csv", text, None).unwrap_err().to_string()
    }

    #[test]
    fn same_recording_is_read_from_every_ordinary_form() {
        let expected = vec![("full-0".to_owned(), HOUR, Value::Whole(81_204))];
        for text in [
            "2026-01-05T10:00:00Z,full-0,head,81204\n",
            "time,target,signal,value\n2026-01-05T10:00:00Z,full-0,head,81204\n",
            "Time;Target;Signal;Value\r\n05.01.2026 10:00;full-0;Head;81204\r\n",
            "sep=;\nvalue;signal;target;time\n81 204;head;full-0;2026-01-05 10:00:00\n",
            "Heights of last week\n\n\"time\"\t\"pod\"\t\"signal\"\t\"value\"\n1767607200\tfull-0\thead\t81204.0\n",
            "timestamp,target,signal,value\n1767607200000,full-0,head,\"81,204\"\n,,,\n",
            "\"Time\",\"full-0\"\n2026-01-05 10:00:00,81204\n2026-01-05 10:00:15,\n",
            "time,full-0\n2026/1/5 10:00,81204\n",
            "time;full-0\n05.01.2026 10:00;81.204\n",
        ] {
            assert_eq!(read(text), expected, "{text}");
        }
        let day_first = read("time,full-0\n5/1/2026 10:00,81204\n31/1/2026 10:00,81205\n");
        assert_eq!(day_first[0], expected[0]);
    }

    #[test]
    fn ambiguous_file_is_refused_with_the_line_and_the_cause() {
        let long = "time,target,signal,value\n";
        for (text, why) in [
            (format!("{long}1/2/2026 10:00,a,head,1\n"), "line 2: 1/2/2026 10:00 can be two dates"),
            (format!("# a comment\n\n{long}yesterday,a,head,1\n"), "line 4: yesterday is neither a time"),
            (
                format!("{long}\"1767607200\",\"a\nb\",head,1\n1767607200,a,speed,1\n"),
                "line 4: speed is not a signal",
            ),
            ("Time,full-0\n1767607200,1\n".to_owned(), "such as head=r.csv"),
            (format!("{long}1767607200,a,head,many\n"), "line 2: many is not a number"),
            (format!("\r\n\r\n{long}\r\n#\r\n1767607200,a,speed,1\r\n"), "line 6: speed is not a signal"),
            (
                format!("{long}1767607200,a,head,\"1\n1767607201,a,head,2\n"),
                "line 2: a quotation mark is not closed",
            ),
            (
                format!("{long}2026-01-05 10:00,a,head,1\n2026-01-05 10:00,a,head,2\n"),
                "a has two values of head at",
            ),
            ("Export,Date,2026-01-31\ntime,target,signal,value\n1767607200,a,speed,1".into(), "line 3: speed"),
        ] {
            let refusal = refusal(&text);
            assert!(refusal.contains(why), "{refusal}");
        }
    }

    #[test]
    fn decimal_comma_is_read_where_it_separates_no_fields() {
        let text =
            "time;target;signal;value\n1767607200;a;wallet_balance;1,5\n1767607201;a;wallet_balance;1.234,5\n";
        let values: Vec<_> = points("r.csv", text, None).unwrap().into_iter().map(|point| point.3).collect();
        assert_eq!(values, [Value::Micros(1_500_000), Value::Micros(1_234_500_000)]);
    }
}
