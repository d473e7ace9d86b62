//! The rows of a CSV file, each with its line.

const SEPARATORS: [u8; 4] = *b",;\t|";

pub(super) struct Row {
    pub line: u64,
    record: csv::StringRecord,
}

impl Row {
    pub fn len(&self) -> usize {
        self.record.len()
    }

    pub fn field(&self, index: usize) -> &str {
        self.record.get(index).unwrap_or_default().trim()
    }

    pub fn fields(&self) -> impl Iterator<Item = &str> {
        self.record.iter().map(str::trim)
    }
}

/// The rows that are neither empty nor comments. An error has its line.
pub(super) fn rows(text: &str, separator: u8) -> impl Iterator<Item = Result<Row, (u64, String)>> {
    let reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .delimiter(separator)
        .comment(Some(b'#'))
        .flexible(true)
        .from_reader(text.as_bytes());
    let (mut records, mut line, mut counted) = (reader.into_records().peekable(), 1, 0);
    let next = move || {
        let record = match records.next()? {
            Ok(record) => record,
            Err(error) => return Some(Err((line, format!("it is not CSV: {error}")))),
        };
        // The position of a record is before the empty lines and comments that precede it.
        let position = record.position().map_or(0, csv::Position::byte);
        let begin = begin(text, usize::try_from(position).unwrap_or(usize::MAX));
        line += text[counted..begin].matches('\n').count() as u64;
        counted = begin;
        if records.peek().is_none() && record.as_slice().contains('\n') && text.matches('"').count() % 2 == 1 {
            return Some(Err((line, "a quotation mark is not closed".into())));
        }
        Some(Ok(Row { line, record }))
    };
    // Excel writes its separator into the first line.
    let names_separator = |row: &Row| row.line == 1 && row.field(0).starts_with("sep=");
    let is_empty = move |row: &Row| row.fields().all(str::is_empty) || names_separator(row);
    std::iter::from_fn(next).filter(move |row| !row.as_ref().is_ok_and(is_empty))
}

/// Where the record begins that is read from `at`.
fn begin(text: &str, mut at: usize) -> usize {
    loop {
        let rest = text.get(at..).unwrap_or_default();
        match rest.bytes().next() {
            Some(b'\n' | b'\r') => at += 1,
            Some(b'#') => at += rest.find('\n').unwrap_or(rest.len()),
            _ => return at.min(text.len()),
        }
    }
}

/// The separator that divides most of the first lines into most fields.
pub(super) fn separator(text: &str) -> u8 {
    let lines = || text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#')).take(20);
    if let Some([separator, ..]) = lines().next().and_then(|line| line.strip_prefix("sep=")).map(str::as_bytes) {
        return *separator;
    }
    let fields = |separator: u8| {
        let counts = lines().map(|line| line.bytes().filter(|byte| *byte == separator).count());
        let mut counts: Vec<_> = counts.collect();
        counts.sort_unstable();
        // A header has no decimal commas.
        (counts.get(counts.len() / 2).copied().unwrap_or(0), counts.iter().filter(|count| **count > 0).count())
    };
    // Of equal ones the last wins; a comma is the usual one.
    SEPARATORS.into_iter().rev().max_by_key(|separator| fields(*separator)).unwrap_or(b',')
}
