//! The complete parser of one line.

use std::borrow::Cow;

use super::{Format, Labels, fast::Shape, scan};

/// One sample line.
#[derive(Clone, Copy, Debug)]
pub struct Series<'a> {
    /// The metric's name; empty where it is quoted among the labels.
    pub(super) name: &'a str,
    pub labels: Labels<'a>,
    pub(super) value: &'a str,
    pub(super) time: Option<&'a str>,
    format: Format,
}

impl<'a> Series<'a> {
    /// The metric name before the braces; empty if it is quoted inside them.
    pub const fn plain_name(&self) -> &'a str {
        self.name
    }

    pub fn name(&self) -> Cow<'a, str> {
        if self.name.is_empty() { self.labels.quoted_name().unwrap_or_default() } else { Cow::Borrowed(self.name) }
    }

    pub fn value(&self) -> f64 {
        // It was checked when the line was parsed.
        scan::number(self.value).unwrap_or(f64::NAN)
    }

    /// Its timestamp in milliseconds since the Unix epoch, if it has one.
    pub fn time(&self) -> Option<i64> {
        let time = self.time?;
        match self.format {
            Format::Text => time.parse().ok(),
            Format::OpenMetrics => {
                let millis = scan::number(time)? * 1000.0;
                // Truncated, as Prometheus does.
                #[expect(clippy::cast_possible_truncation)]
                (millis.abs() < 9e18).then_some(millis as i64)
            }
        }
    }
}

/// The series of a line that the fast parser accepted.
#[inline]
pub(super) fn shaped(text: &str, at: usize, shape: Shape, format: Format) -> Series<'_> {
    let Shape { name, labels, value, number, end } = shape;
    let inside = if labels > name { &text[name + 1..labels] } else { "" };
    Series {
        name: &text[at..name],
        labels: Labels(inside),
        value: &text[value..number],
        time: (number < end).then(|| &text[number + 1..end]),
        format,
    }
}

/// Parses one line; `None` if it is blank.
#[inline]
pub(super) fn series(line: &str, format: Format) -> Result<Option<Series<'_>>, &'static str> {
    let bytes = line.as_bytes();
    let start = match format {
        Format::Text => scan::blanks(bytes, 0),
        Format::OpenMetrics => 0,
    };
    if start == bytes.len() && format == Format::Text {
        return Ok(None);
    }
    let (name, mut at) = match scan::name(bytes, start) {
        Some(end) => (&line[start..end], end),
        None if bytes.get(start) == Some(&b'{') => ("", start),
        None => return Err("missing metric name"),
    };
    let lenient = format == Format::Text;
    if lenient {
        at = scan::blanks(bytes, at);
    }
    let mut labels = Labels("");
    if bytes.get(at) == Some(&b'{') {
        let end = braces(bytes, at, name.is_empty(), lenient)?;
        labels = Labels(&line[at + 1..end - 1]);
        at = end;
    } else if name.is_empty() {
        return Err("missing metric name");
    }
    let (value, at) = value(line, at, lenient)?;
    let mut series = Series { name, labels, value, time: None, format };
    let mut rest = at;
    if lenient {
        rest = scan::blanks(bytes, rest);
        if rest < bytes.len() {
            let end = scan::word(bytes, rest);
            let time = &line[rest..end];
            if !time.bytes().all(|byte| byte.is_ascii_digit()) || time.parse::<i64>().is_err() {
                return Err("the timestamp is not a whole number of milliseconds");
            }
            series.time = Some(time);
            rest = scan::blanks(bytes, end);
        }
    } else {
        if bytes.get(rest) == Some(&b' ') && bytes.get(rest + 1) != Some(&b'#') {
            let end = scan::word(bytes, rest + 1);
            let time = &line[rest + 1..end];
            if scan::number(time).is_none_or(|time| !time.is_finite()) {
                return Err("the timestamp is not a number of seconds");
            }
            series.time = Some(time);
            rest = end;
        }
        if line[rest..].starts_with(" # {") {
            rest = exemplar(line, rest + 3)?;
        }
    }
    if rest < bytes.len() {
        return Err("unexpected text at the end of the line");
    }
    Ok(Some(series))
}

/// The position after the closing brace. `nameless`: the metric name is still missing and must be quoted inside the braces.
#[inline]
fn braces(bytes: &[u8], at: usize, mut nameless: bool, lenient: bool) -> Result<usize, &'static str> {
    const UNCLOSED: &str = "the labels have no closing brace";
    let blank = |at| if lenient { scan::blanks(bytes, at) } else { at };
    let mut at = blank(at + 1);
    loop {
        if bytes.get(at) == Some(&b'}') {
            return if nameless { Err("missing metric name") } else { Ok(at + 1) };
        }
        let quoted = scan::quoted(bytes, at);
        let end = quoted.or_else(|| scan::label(bytes, at)).ok_or("missing label name")?;
        at = blank(end);
        match bytes.get(at) {
            Some(b'=') => {
                let from = blank(at + 1);
                at = blank(scan::quoted(bytes, from).ok_or("a label value is not quoted, or not closed")?);
            }
            Some(b',' | b'}') if quoted.is_some() && nameless => nameless = false,
            Some(_) => return Err("a label has no value"),
            None => return Err(UNCLOSED),
        }
        match bytes.get(at) {
            Some(b',') => at = blank(at + 1),
            Some(b'}') => {}
            Some(_) if lenient => {}
            Some(_) => return Err("missing comma between labels"),
            None => return Err(UNCLOSED),
        }
    }
}

/// The value after the name or the labels, and the position after it.
#[inline]
fn value(line: &str, at: usize, lenient: bool) -> Result<(&str, usize), &'static str> {
    const NONE: &str = "missing value";
    let bytes = line.as_bytes();
    let from = match bytes.get(at) {
        _ if lenient => scan::blanks(bytes, at),
        Some(b' ') => at + 1,
        _ => return Err(NONE),
    };
    let end = scan::word(bytes, from);
    let value = &line[from..end];
    if value.is_empty() {
        return Err(NONE);
    }
    if scan::is_number(value) { Ok((value, end)) } else { Err("the value is not a number") }
}

/// Checks the exemplar whose braces open at `at`, and returns the position after it.
fn exemplar(line: &str, at: usize) -> Result<usize, &'static str> {
    let bytes = line.as_bytes();
    let end = braces(bytes, at, false, false)?;
    let (_, mut rest) = value(line, end, false)?;
    if bytes.get(rest) == Some(&b' ') {
        let end = scan::word(bytes, rest + 1);
        if scan::number(&line[rest + 1..end]).is_none_or(|time| !time.is_finite()) {
            return Err("the exemplar's timestamp is not a number of seconds");
        }
        rest = end;
    }
    Ok(rest)
}

/// Checks `NAME text` of a HELP, TYPE or UNIT comment.
pub(super) fn metadata(rest: &str) -> Result<(), &'static str> {
    name_of(rest).map(|_| ())
}

/// Checks `NAME type` of a TYPE comment in Prometheus text.
pub(super) fn type_of(rest: &str) -> Result<(), &'static str> {
    match name_of(rest)?.trim_matches([' ', '\t']) {
        "counter" | "gauge" | "histogram" | "summary" | "untyped" => Ok(()),
        _ => Err("unknown metric type"),
    }
}

/// The text after the metric name.
fn name_of(rest: &str) -> Result<&str, &'static str> {
    let bytes = rest.as_bytes();
    let end = scan::quoted(bytes, 0).or_else(|| scan::name(bytes, 0)).ok_or("missing metric name")?;
    match bytes.get(end) {
        None | Some(b' ' | b'\t') => Ok(&rest[end..]),
        Some(_) => Err("missing metric name"),
    }
}
