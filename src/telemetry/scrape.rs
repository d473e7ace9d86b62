//! Prometheus metrics of a target: well-known names of known software, and names that a policy picks.
//!
//! A poll is one GET. The page is parsed as it arrives, up to 16 MiB, and never held in memory. A metric that is not on the
//! page is unsupported. If all known metrics of the software are missing, or the one named for `head`, they are invalid
//! instead: rules of presets ignore unsupported signals, and the target would count as healthy.

use std::{
    collections::HashMap,
    sync::{Arc, LazyLock, Weak},
    time::Duration,
};

use mainstay_core::{
    policy::{self, Pick},
    signal::{Mono, Poll, Signal, Unknown, Wall, text::excerpt},
};
use mainstay_net::{Client, Clock, Deadline, Piece};
use mainstay_resources::policy::Exporter;
use parking_lot::Mutex;

use super::{
    ask::AskError,
    exposition::{self, Format, LONGEST_LINE, Reader, Sink, Summary},
    extract::{Extract, Kept},
    report::Report,
    source::{Expected, Source},
};

/// The most that is read of a page (bytes).
pub const PAGE_CAP: usize = 16 * 1024 * 1024;

const ACCEPT: &str = "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.4,*/*;q=0.1";

/// The metrics of one target.
#[derive(Clone, Debug)]
pub struct Scrape {
    client: Client,
    url: Result<String, Unknown>,
    pub(super) timeout: Duration,
    signals: Arc<[Signal]>,
    reads: Option<Exporter>,
    extract: Arc<Extract>,
    /// The state between two pages.
    kept: Kept,
}

/// The part of a scrape without a network: converts successive pages into signals.
#[derive(Clone, Debug)]
pub struct PageParser {
    extract: Arc<Extract>,
    kept: Kept,
}

impl PageParser {
    pub fn new(reads: Exporter) -> Self {
        let extract = Extract::new(Some(reads), &[], Expected::any());
        let kept = Kept::default();
        Self { extract: Arc::new(extract), kept }
    }

    /// The signals of one page, and the result of parsing it.
    pub fn page(&mut self, page: &[u8], format: Format, now: Mono, wall: Wall) -> (Poll, Summary) {
        let mut found = self.extract.page(wall);
        let summary = exposition::read(page, format, &mut found);
        let mut poll = Poll { asked_at: now, observed_at: now, ..Poll::default() };
        poll.values = found.values(&mut self.kept, &mut poll.reported, now, wall);
        (poll, summary)
    }
}

/// Splits a page that arrives in pieces into whole lines.
pub(super) struct Lines<'a, S> {
    reader: Reader,
    sink: &'a mut S,
    /// An incomplete line.
    partial: Vec<u8>,
    /// Whether the rest of an overlong line is being skipped.
    skipping: bool,
}

/// One table of wanted metrics for all targets that read the same: it is larger than everything else about a target.
fn shared(reads: Option<Exporter>, picks: &[Pick], chain: Expected) -> Arc<Extract> {
    type Tables = HashMap<(Option<Exporter>, Vec<Pick>, Expected), Weak<Extract>>;
    static TABLES: LazyLock<Mutex<Tables>> = LazyLock::new(Mutex::default);
    let (mut tables, key) = (TABLES.lock(), (reads, picks.to_vec(), chain.clone()));
    tables.get(&key).and_then(Weak::upgrade).unwrap_or_else(|| {
        let extract = Arc::new(Extract::new(reads, picks, chain));
        tables.retain(|_, table| table.strong_count() > 0);
        tables.insert(key, Arc::downgrade(&extract));
        extract
    })
}

impl Scrape {
    pub fn new(
        client: &Client,
        url: Result<String, Unknown>,
        chain: Expected,
        source: &policy::Source,
        reads: Option<Exporter>,
        picks: &[Pick],
    ) -> Self {
        let client = client.polling_every(Duration::from_millis(source.every));
        let (timeout, signals) = (Duration::from_millis(source.timeout), source.kind.signals().into());
        Self { client, url, timeout, signals, reads, extract: shared(reads, picks, chain), kept: Kept::default() }
    }
}

/// Passes the series of a page to `sink`, and returns its latency.
pub(super) async fn read_page(
    client: &Client,
    url: &str,
    timeout: Duration,
    sink: &mut (impl Sink + Send),
) -> Result<(Duration, Summary), AskError> {
    let mut lines = Lines::new(Format::Text, sink);
    let mut on = |piece: Piece<'_>| match piece {
        Piece::Headers(headers) => lines.format(Format::of(
            headers.get(http::header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default(),
        )),
        Piece::Body(bytes) => lines.piece(bytes),
    };
    let (status, latency) = client.stream(url, ACCEPT, Deadline::within(timeout), PAGE_CAP, &mut on).await?;
    let summary = lines.finish();
    if status != 200 {
        return Err(AskError::invalid(&format!("HTTP {status}")));
    }
    if summary.series == 0 {
        let why = summary.first_bad.as_ref().map_or("the page is empty".into(), |(_, why)| why.clone());
        return Err(AskError::invalid(&format!("not a metrics page: {why}")));
    }
    Ok((latency, summary))
}

impl Source for Scrape {
    fn signals(&self) -> &[Signal] {
        &self.signals
    }

    async fn poll(&mut self, clock: &dyn Clock, _asks: &[u64]) -> Poll {
        let signals = Arc::clone(&self.signals);
        let mut report = Report::begin(&signals, clock);
        let url = match &self.url {
            Ok(url) => url,
            Err(why) => return report.unasked(why),
        };
        let mut page = self.extract.page(clock.wall());
        let (latency, summary) = match read_page(&self.client, url, self.timeout, &mut page).await {
            Ok(read) => read,
            Err(error) => return report.failed(&error),
        };
        report.answered(latency);
        if let Some((line, why)) = &summary.first_bad {
            tracing::debug!(url, bad = summary.bad, line, why, "the metrics page has invalid lines");
        }
        let mut any = false;
        for (signal, value) in page.values(&mut self.kept, &mut report.reported, clock.mono(), clock.wall()) {
            any = true;
            report.put(signal, value);
        }
        if let (Some(reads), false) = (self.reads, any) {
            let why = format!("none of the {} series on the page belongs to {reads:?}", summary.series);
            report.rest(&Unknown::Invalid(excerpt(why.as_bytes())));
        }
        if self.reads.is_none() {
            report.put(Signal::Head, Err(Unknown::Invalid("its metric is not on the page".into())));
        }
        report.end()
    }
}

impl<'a, S: Sink> Lines<'a, S> {
    pub fn new(format: Format, sink: &'a mut S) -> Self {
        Self { reader: Reader::new(format), sink, partial: Vec::new(), skipping: false }
    }

    /// Sets the format, which is known once the answer begins.
    pub fn format(&mut self, format: Format) {
        self.reader = Reader::new(format);
    }

    pub fn piece(&mut self, mut bytes: &[u8]) {
        if self.skipping || !self.partial.is_empty() {
            let Some(end) = memchr::memchr(b'\n', bytes) else { return self.keep(bytes) };
            if !self.skipping {
                self.keep(&bytes[..=end]);
            }
            if !std::mem::take(&mut self.skipping) {
                let line = std::mem::take(&mut self.partial);
                self.reader.read(&line, self.sink);
            }
            bytes = &bytes[end + 1..];
        }
        let whole = memchr::memrchr(b'\n', bytes).map_or(0, |end| end + 1);
        self.reader.read(&bytes[..whole], self.sink);
        self.keep(&bytes[whole..]);
    }

    pub fn finish(mut self) -> Summary {
        if !self.partial.is_empty() {
            let line = std::mem::take(&mut self.partial);
            self.reader.read(&line, self.sink);
        }
        self.reader.finish()
    }

    fn keep(&mut self, bytes: &[u8]) {
        if self.skipping {
            return;
        }
        if self.partial.len() + bytes.len() > LONGEST_LINE {
            self.partial.extend_from_slice(&bytes[..bytes.len().min(256)]);
            let beginning = std::mem::take(&mut self.partial);
            self.reader.overlong(&beginning, self.sink);
            self.skipping = true;
            return;
        }
        self.partial.extend_from_slice(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exposition::Series;

    fn in_pieces(page: &[u8], size: usize) -> (Vec<String>, Summary) {
        let mut reported = Vec::new();
        let mut sink = |series: &Series<'_>| reported.push(format!("{} {}", series.name(), series.value()));
        let mut lines = Lines::new(Format::Text, &mut sink);
        for piece in page.chunks(size) {
            lines.piece(piece);
        }
        let summary = lines.finish();
        (reported, summary)
    }

    #[test]
    fn page_is_parsed_the_same_in_any_pieces() {
        let page = b"# TYPE a gauge\na 1\nb{c=\"d\ne\"} 2\n\nf 3\ng{h=\"\xff\"} 4\ni 5";
        let whole = in_pieces(page, page.len());
        assert_eq!((whole.0.len(), whole.1.bad), (3, 3));
        for size in 1..page.len() {
            assert_eq!(in_pieces(page, size), whole, "{size}");
        }
    }

    #[test]
    fn overlong_label_affects_only_its_own_line() {
        let page = [b"a 1\nb{c=\"".as_slice(), &vec![b'x'; 10_000_000], b"\"} 2\nd 3\n"].concat();
        let (reported, summary) = in_pieces(&page, 10_000);
        assert_eq!((reported.len(), summary.bad, summary.lines), (2, 1, 3));
    }
}
