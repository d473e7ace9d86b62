//! The few lines of a log that a person would read first.

use super::entries::{Entry, Level, Log};
use crate::signal::{
    mask::mask_secrets,
    text::{abbreviate, line},
};

/// Characters of a long line: its start, and what surrounds its innermost error or else its end.
const START: usize = 150;
const END: usize = 250;

/// At most three masked and printable lines. It cannot be serialized, so that it gets into no object. Mainstay's own log
/// gets no line either.
#[derive(Clone, derive_more::Debug, PartialEq, Eq)]
#[debug("{} lines", _0.len())]
pub struct Quote(Vec<String>);

impl Log {
    /// The first error that healthy nodes do not print, the one that explains most, and the last line. `known`: the words,
    /// in lower case, by which its cause is known.
    pub fn quote(&self, known: Option<&str>) -> Option<Quote> {
        let first = |level| self.entries.iter().find(|entry| entry.level >= level);
        let by_words =
            known.and_then(|words| self.entries.iter().rfind(|entry| entry.text.to_lowercase().contains(words)));
        let explaining = by_words
            .or_else(|| Some(self.find_innermost_error()?.0))
            .or_else(|| self.list_suspects().into_iter().find(|entry| entry.level > Level::Unmarked));
        let chosen = [first(Level::Error).or_else(|| first(Level::Warning)), explaining, self.entries.last()];
        let is_chosen = |entry: &&Entry| chosen.iter().flatten().any(|chosen| std::ptr::eq(*chosen, *entry));
        let mut lines: Vec<_> = self
            .entries
            .iter()
            .filter(is_chosen)
            .map(|entry| shorten(&line(&mask_secrets(&entry.text))))
            .collect();
        lines.dedup();
        (!lines.is_empty()).then_some(Quote(lines))
    }
}

fn shorten(text: &str) -> String {
    let back = |from: usize, count: usize| text[..from].char_indices().nth_back(count - 1).map_or(0, |(at, _)| at);
    let near_error = super::innermost::find_error_words(text).map_or(usize::MAX, |at| back(at, END / 2));
    let (start, end) = text.split_at(back(text.len(), END).min(near_error));
    abbreviate(&(abbreviate(start, START) + end), START + END)
}

impl Quote {
    pub fn lines(&self) -> &[String] {
        &self.0
    }

    pub fn to_text(&self, pod: &str) -> String {
        format!("Log of {pod}:\n| {}", self.0.join("\n| "))
    }
}
