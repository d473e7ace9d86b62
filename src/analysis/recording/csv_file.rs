//! Reads recordings from CSV files as people, Grafana and spreadsheets save them: with another separator, order of columns,
//! spelling of dates or decimal sign, and with a title above the header.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use mainstay_core::signal::{
    Signal,
    text::{excerpt, line as line_of},
};

use super::{
    RecordingError, Samples,
    csv_rows::{Row, rows, separator},
    prometheus::PLACE_LABELS,
    samples::{MOST_POINTS, MOST_TARGETS, encode},
    spelling::{DayOrder, day_order, decimal_sign, instant, number},
};

/// Rows in which the header is searched.
const TITLE_ROWS: usize = 10;

/// What the columns mean.
enum Columns {
    /// One row for each value: the positions of target, signal and value. The user may name the signal instead.
    Long { target: usize, signal: Option<usize>, value: usize },
    /// One column for each target: their positions and names.
    Wide(Vec<(usize, String)>),
}

/// What to do about different values of one series at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repeats {
    Refuse,
    /// Statistics are not harmed by a few, as from a change of the clocks.
    AllowFew,
}

/// A file below its header. It is read row by row, and several times: its rows take far more memory than its samples.
struct Table<'a> {
    file: &'a str,
    text: &'a str,
    separator: u8,
    header_rows: usize,
    time: usize,
    /// The columns in which pods of one name differ if they are different pods.
    places: Vec<(usize, &'static str)>,
    day_order: DayOrder,
}

/// The samples of a file. `signal`: what its values are, unless a column says so. `warn` gets what is left out or joined.
pub fn read(
    file: &str,
    text: &str,
    signal: Option<Signal>,
    repeats: Repeats,
    mut warn: impl FnMut(&str),
) -> Result<Samples, RecordingError> {
    let has_bare_returns = text.split('\r').skip(1).any(|rest| !rest.starts_with('\n'));
    let text =
        if has_bare_returns { Cow::Owned(text.replace("\r\n", "\n").replace('\r', "\n")) } else { text.into() };
    let separator = separator(&text);
    let top: Vec<_> = rows(&text, separator).take(TITLE_ROWS).map_while(Result::ok).collect();
    let header = top.iter().rposition(|row| column(row, TIME).is_some() && row.len() > 1);
    let (time, columns) = match header.map(|index| &top[index]) {
        None => (0, Columns::Long { target: 1, signal: Some(2), value: 3 }),
        Some(row) => columns(row),
    };
    let header_rows = header.map_or(0, |index| index + 1);
    let place = |label| Some((column(&top[header?], &[label])?, label));
    let places = PLACE_LABELS.into_iter().filter_map(place).collect();
    let mut table =
        Table { file, text: &text, separator, header_rows, time, places, day_order: DayOrder::Ambiguous };
    if table.rows().flatten().next().is_some_and(|row| instant(row.field(time), DayOrder::Ambiguous).is_err())
        || text.contains('/')
    {
        let shown = table.rows().flatten().find_map(|row| day_order(row.field(time)));
        table.day_order = shown.unwrap_or(DayOrder::Ambiguous);
    }
    let mut samples = match columns {
        Columns::Long { target, signal: column, value } => {
            table.read_long((target, column, value), signal, &mut warn)
        }
        Columns::Wide(targets) => table.read_wide(targets, signal, &mut warn),
    }?;
    samples.sort();
    let allowed = if repeats == Repeats::AllowFew { samples.count_points() / 10 } else { 0 };
    // Two values of one signal at one time: a spreadsheet has cut the times.
    if let Some((target, signal, at)) = samples.contradictions().nth(allowed) {
        let at = jiff::Timestamp::from_millisecond(at).unwrap_or_default();
        let why = format!("{target} has two values of {} at {at}", signal.name());
        return Err(RecordingError::Times { file: file.to_owned(), why });
    }
    Ok(samples)
}

#[cfg(test)]
pub fn points(file: &str, text: &str, signal: Option<Signal>) -> Result<Samples, RecordingError> {
    read(file, text, signal, Repeats::Refuse, |_| ())
}

impl Table<'_> {
    fn rows(&self) -> impl Iterator<Item = Result<Row, RecordingError>> {
        // A row below the header may have units instead of values.
        let has_content = |row: &Row| row.fields().any(|field| field.contains(char::is_alphanumeric));
        let all = rows(self.text, self.separator).skip(self.header_rows);
        all.filter(move |row| row.as_ref().map_or(true, has_content))
            .map(|row| row.map_err(|(line, why)| self.refuse(line, why)))
    }

    fn refuse(&self, line: u64, why: String) -> RecordingError {
        RecordingError::Line { file: self.file.to_owned(), line, why }
    }

    fn require(&self, signal: Option<Signal>, row: &Row) -> Result<Signal, RecordingError> {
        let why = || format!("nothing names the signal: write SIGNAL=FILE, such as head={}", self.file);
        signal.ok_or_else(|| self.refuse(row.line, why()))
    }

    /// `shown`: the sign before the decimals, if this row shows it.
    fn find_sign(&self, shown: impl Fn(&Row) -> Option<char>) -> Option<char> {
        let is_comma = self.separator == b',';
        // Where commas separate the fields, a decimal comma needs quotation marks.
        let may_show = if is_comma { self.text.contains(['"', '.']) } else { self.text.contains([',', '.']) };
        // Such a file comes from a place or a program with a decimal point.
        may_show.then(|| self.rows().flatten().find_map(|row| shown(&row))).flatten().or(is_comma.then_some('.'))
    }

    fn read_long(
        &self,
        (target, column, value): (usize, Option<usize>, usize),
        given: Option<Signal>,
        warn: &mut impl FnMut(&str),
    ) -> Result<Samples, RecordingError> {
        let signal_of = |row: &Row| column.map_or(given, |column| named(row.field(column)));
        let sign = self.find_sign(|row| decimal_sign(signal_of(row)?, row.field(value)));
        let (mut samples, mut other, mut places) = (Samples::default(), None, BTreeMap::new());
        for row in self.rows() {
            let row = row?;
            let refuse = |why: String| self.refuse(row.line, why);
            let at = instant(row.field(self.time), self.day_order).map_err(refuse)?;
            if row.len() < 3 + usize::from(column.is_some()) {
                return Err(refuse(format!("it has {} fields", row.len())));
            }
            let signal = match (signal_of(&row), column) {
                (None, Some(column)) => {
                    return Err(refuse(format!("{} is not a signal", excerpt(row.field(column).as_bytes()))));
                }
                (signal, _) => self.require(signal, &row)?,
            };
            if signal.is_derived() {
                return Err(refuse(format!("{} is derived from other signals: record those", signal.name())));
            }
            let (target, value) = (row.field(target), row.field(value));
            if target.is_empty() || target == "@" {
                return Err(refuse("it names no target".into()));
            }
            for &(index, label) in
                self.places.iter().filter(|(index, _)| !is_missing(value) && !row.field(*index).is_empty())
            {
                let first =
                    places.entry((target.to_owned(), index)).or_insert_with(|| row.field(index).to_owned());
                if first != row.field(index) {
                    return Err(RecordingError::SameName {
                        file: self.file.to_owned(),
                        target: line_of(target),
                        label,
                    });
                }
            }
            if !is_missing(value) {
                samples.push(&line_of(target), signal, at, &number(signal, value, sign).map_err(refuse)?)?;
            }
            other = other.or(given.filter(|given| *given != signal).map(|given| (given, signal)));
        }
        if let Some((given, signal)) = other {
            let (file, given, signal) = (self.file, given.name(), signal.name());
            warn(&format!("{file}: {given}= is not used for rows that name another signal, such as {signal}"));
        }
        Ok(samples)
    }

    fn read_wide(
        &self,
        mut targets: Vec<(usize, String)>,
        signal: Option<Signal>,
        warn: &mut impl FnMut(&str),
    ) -> Result<Samples, RecordingError> {
        let count = targets.iter().filter(|(_, name)| !name.starts_with('@') && !name.is_empty()).count();
        if count > MOST_TARGETS {
            return Err(RecordingError::Targets(count));
        }
        let Some(first) = self.rows().next().transpose()? else { return Ok(Samples::default()) };
        let signal = self.require(signal, &first)?;
        self.leave_out_texts(&mut targets, warn);
        let sign = self.find_sign(|row| targets.iter().find_map(|(at, _)| decimal_sign(signal, row.field(*at))));
        // Growing by doubling could take twice the memory. Each value takes two bytes of the text, or more.
        let most = self.text.lines().count().min(self.text.len() / 2 / targets.len().max(1));
        let mut columns: Vec<_> = targets.iter().map(|_| Vec::with_capacity(most)).collect();
        let mut count = 0;
        for row in self.rows() {
            let row = row?;
            let refuse = |why: String| self.refuse(row.line, why);
            let at = instant(row.field(self.time), self.day_order).map_err(refuse)?;
            for ((index, name), points) in
                targets.iter().zip(&mut columns).take_while(|((at, _), _)| *at < row.len())
            {
                let text = row.field(*index);
                if is_missing(text) {
                    continue;
                }
                if name.is_empty() {
                    return Err(refuse(format!("column {} has a value, and no name in the header", index + 1)));
                }
                points.push((at, encode(signal, &number(signal, text, sign).map_err(refuse)?)));
                count += 1;
            }
            if count > MOST_POINTS {
                return Err(RecordingError::Points);
            }
        }
        let (mut samples, mut names) = (Samples::default(), BTreeSet::new());
        let mut repeated = None;
        for ((_, name), points) in targets.iter().zip(columns).filter(|(_, points)| !points.is_empty()) {
            repeated = repeated.or((!names.insert(name)).then_some(name));
            samples.extend(name, signal, points)?;
        }
        // Grafana begins a new column when a pod gets a new address.
        if let Some(name) = repeated {
            samples.sort();
            if let Some((target, ..)) = samples.contradictions().next() {
                return Err(RecordingError::SameColumn { file: self.file.to_owned(), target: target.to_owned() });
            }
            warn(&format!("{}: columns of one name, such as {name}, are read as one target", self.file));
        }
        Ok(samples)
    }

    /// A panel may have columns with labels or remarks: the first value of such a one is no number.
    fn leave_out_texts(&self, targets: &mut Vec<(usize, String)>, warn: &mut impl FnMut(&str)) {
        let top: Vec<_> = self.rows().flatten().take(100).collect();
        let is_text = |(index, _): &(usize, String)| {
            let mut values = top.iter().map(|row| row.field(*index)).filter(|value| !is_missing(value)).peekable();
            values.peek().is_some() && values.all(|value| value.starts_with(char::is_alphabetic))
        };
        if !targets.iter().all(is_text) {
            for (index, name) in targets.extract_if(.., |target| is_text(target)) {
                warn(&format!("{}: column {} ({name}) is left out, because it has text", self.file, index + 1));
            }
        }
    }
}

/// How Grafana, Prometheus and spreadsheets write that there is no value.
fn is_missing(value: &str) -> bool {
    ["", "null", "undefined", "nan", "n/a", "#n/a"].iter().any(|word| word.eq_ignore_ascii_case(value))
}

const TIME: &[&str] = &["time", "timestamp", "date", "datetime"];
const TARGET: &[&str] = &["target", "pod", "instance", "node"];
const SIGNAL: &[&str] = &["signal", "metric"];
const VALUE: &[&str] = &["value"];

fn column(row: &Row, names: &[&str]) -> Option<usize> {
    row.fields().position(|field| names.iter().any(|name| name.eq_ignore_ascii_case(field)))
}

/// The position of the time, and the other columns.
fn columns(header: &Row) -> (usize, Columns) {
    let time = column(header, TIME).unwrap_or_default();
    if let (Some(target), Some(value)) = (column(header, TARGET), column(header, VALUE)) {
        return (time, Columns::Long { target, signal: column(header, SIGNAL), value });
    }
    let others = header.fields().enumerate().filter(|(index, _)| *index != time);
    // More than any file within the limits has, references and empty names included.
    let others = others.take(16 * MOST_TARGETS).map(|(index, name)| (index, line_of(name)));
    (time, Columns::Wide(others.collect()))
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
        points("r.csv", text, Some(Signal::Head)).unwrap().flatten()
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
            "time,pod,value\r1767607200,full-0,81204\r",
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
            (format!("{long}01-05-2026 10:00,a,head,1\n"), "line 2: 01-05-2026 10:00 can be two dates"),
            (format!("{long}1767607200,a,peers,5%\n"), "peers is not a share"),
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
    fn no_column_is_joined_or_left_out_without_a_word() {
        let say = |text: &str| {
            let mut warnings = String::new();
            let read = super::read("r.csv", text, Some(Signal::Peers), Repeats::AllowFew, |text| warnings += text);
            read.map_or_else(
                |error| error.to_string(),
                |samples| format!("{}: {warnings}", samples.count_points()),
            )
        };
        for (text, said) in [
            ("time,a,a\n1,5,\n2,,6", "2: r.csv: columns of one name, such as a, are read as one target"),
            (
                "time,namespace,pod,value\n1,x,a,5\n2,y,a,9",
                "several pods are named a: select one value of namespace",
            ),
            ("time,a,a\n1,5,9", "several columns are named a"),
            ("time,a,\n1,5,\n2,5,9", "line 3: column 3 has a value, and no name"),
            ("time,a,zone\n1,5,eu-1", "1: r.csv: column 3 (zone) is left out"),
            ("1,a,head,5", "1: r.csv: peers= is not used for rows that name another signal, such as head"),
        ] {
            assert!(say(text).contains(said), "{text}: {}", say(text));
        }
    }

    #[test]
    fn order_of_day_and_month_is_that_of_the_file() {
        let first = |later: &str| read(&format!("time,a\n01-05-2026 10:00,1\n{later},2"))[0].1;
        assert_eq!((first("01-31-2026 10:00"), first("31-05-2026 10:00")), (HOUR, HOUR + 116 * 86_400_000));
    }

    #[test]
    fn percentage_is_a_share() {
        let samples = points("r.csv", "time;a\n1;41,5 %", Some(Signal::DiskUsedRatio)).unwrap();
        assert_eq!(samples.flatten()[0].2, Value::Micros(415_000));
    }

    #[test]
    fn decimal_comma_is_read_where_it_separates_no_fields() {
        let text =
            "time;target;signal;value\n1767607200;a;wallet_balance;1,5\n1767607201;a;wallet_balance;1.234,5\n";
        let values: Vec<_> =
            points("r.csv", text, None).unwrap().flatten().into_iter().map(|point| point.2).collect();
        assert_eq!(values, [Value::Micros(1_500_000), Value::Micros(1_234_500_000)]);
    }
}
