//! Splits a log into entries, without colours, stack traces and help texts.

use std::{collections::BTreeSet, sync::LazyLock};

use regex::Regex;

use super::compile;
use crate::signal::text::first_bytes;

/// Of a longer line only the start is read (bytes).
const LONGEST_LINE: usize = 2_000;
/// A level stands within so many bytes, after the time and the names of the host and the process.
const LEVEL_WITHIN: usize = 80;
/// Lines without a level that belong to the error before them, such as `Caused by:`.
const MOST_CONTINUATIONS: usize = 6;
/// Errors of a program that shuts down may follow the one that has ended it.
const LAST_ERRORS: usize = 8;
/// So many entries may come between an error and the exit that it leads to.
const SHUTDOWN: usize = 30;

static COLOUR: LazyLock<Regex> = LazyLock::new(|| compile(r"\x1b\[[0-9;?]*[a-z]"));
static NAMED_LEVEL: LazyLock<Regex> = LazyLock::new(|| compile(r#"(?:level|lvl|severity)"?[:=] ?"?([a-z]+)"#));
/// Of Go, Rust, Java, .NET and Node.js.
static STACK_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    compile(concat!(
        r"^\s*at |^\s*goroutine [0-9]|^created by |^\s*\S+\.(go|s|rs|js):[0-9]+( \+0x.*)?$|^\s*[^ :]+\.[^ :]+\([^:]*\)$",
        r"|^panic\(|^\s*[0-9]+: +(0x|<|\S+::)|rust_backtrace|^node\.js v|^\s*(runtime )?stack( backtrace)?:$|^[a-z0-9]{2,6} +0x"
    ))
});
static HELP: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"^(usage:|name:$|([a-z]+ )?(flags|options|commands):$|\s+--?[a-z]|for more information)")
});
static FAILURE: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        "error|exception|fail|unable|cannot|can't|could not|invalid|unknown|denied|missing|not (found|defined)",
    )
});

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    Routine,
    /// Programs print their last words without their logger.
    Unmarked,
    Warning,
    Error,
    Fatal,
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub level: Level,
    pub text: String,
}

/// The end of a container's log, oldest entry first.
#[derive(Clone, Debug)]
pub struct Log {
    pub(super) entries: Vec<Entry>,
    /// Whether the program has ended by itself with an error, so that its last entries say why.
    pub(super) has_failed: bool,
}

/// The errors that a healthy node prints too, and the work that it does in the background.
#[derive(Clone, Debug, Default)]
pub struct UsualLines(BTreeSet<String>);

fn parse_level(word: &str) -> Option<Level> {
    Some(match word.to_ascii_lowercase().as_str() {
        "trace" | "trce" | "debug" | "dbug" | "dbg" | "verbose" | "info" | "inf" | "notice" | "ntc" => {
            Level::Routine
        }
        "warn" | "warning" | "wrn" => Level::Warning,
        "error" | "erro" | "eror" | "err" => Level::Error,
        "fatal" | "fata" | "fat" | "ftl" | "crit" | "critical" | "panic" | "panicked" => Level::Fatal,
        _ => return None,
    })
}

fn find_level(line: &str) -> Level {
    // As CometBFT and glog write it.
    match line.as_bytes() {
        [b'I' | b'D', b'[' | b'0'..=b'9', ..] => return Level::Routine,
        [b'E', b'[' | b'0'..=b'9', ..] => return Level::Error,
        _ => {}
    }
    let named = line.starts_with('{').then(|| NAMED_LEVEL.captures(line)).flatten();
    let mut words =
        first_bytes(line, LEVEL_WITHIN).split(|letter: char| !letter.is_alphanumeric() && !"_-/".contains(letter));
    named
        .and_then(|found| parse_level(&found[1]))
        .or_else(|| words.find_map(parse_level))
        .unwrap_or(Level::Unmarked)
}

/// Without the help that follows a wrong flag, which names every feature of the program.
fn list_lines(log: &str) -> impl Iterator<Item = String> {
    let mut is_help = false;
    log.lines().filter_map(move |line| {
        let start = first_bytes(line, LONGEST_LINE);
        // Half a secret would not be recognised as one.
        let start = if start.len() < line.len() {
            start.trim_end_matches(|letter| !" \",".contains(letter))
        } else {
            start
        };
        let line = COLOUR.replace_all(start, "").trim_end().to_owned();
        is_help = HELP.is_match(&line) || (is_help && line.chars().next().is_none_or(char::is_whitespace));
        (!is_help && line.contains(char::is_alphabetic)).then_some(line)
    })
}

/// What may say why a program has ended: errors, unmarked lines and stack traces.
pub fn drop_routine(log: &str) -> String {
    list_lines(log).filter(|line| find_level(line) != Level::Routine).collect::<Vec<_>>().join("\n")
}

impl Entry {
    /// Its words without those that have a digit, such as times, heights and hashes.
    fn to_pattern(&self) -> String {
        let words = self.text.split(|letter: char| !letter.is_alphanumeric());
        words.filter(|word| !word.contains(char::is_numeric)).collect()
    }
}

impl UsualLines {
    pub fn read(healthy_log: &str) -> Self {
        let entries = Log::read(healthy_log, false, &Self::default()).entries;
        let telling = entries.iter().filter(|entry| entry.level > Level::Routine || entry.names_work());
        Self(telling.map(Entry::to_pattern).collect())
    }

    pub(super) fn contains(&self, entry: &Entry) -> bool {
        self.0.contains(&entry.to_pattern())
    }
}

impl Log {
    pub fn read(log: &str, has_failed: bool, usual: &UsualLines) -> Self {
        let (mut entries, mut continuations) = (Vec::<Entry>::new(), 0);
        for line in list_lines(log).filter(|line| !STACK_FRAME.is_match(line)) {
            let (level, text) = (find_level(&line), line.split_whitespace().collect::<Vec<_>>().join(" "));
            let continues = |last: &&mut Entry| {
                let is_part = line.starts_with([' ', '\t'])
                    || line.starts_with("Caused by")
                    || last.text.ends_with(':')
                    || (last.level == Level::Fatal && level == Level::Unmarked && continuations == 0);
                is_part
                    && last.level >= Level::Error
                    && level != Level::Routine
                    && continuations < MOST_CONTINUATIONS
            };
            if let Some(last) = entries.last_mut().filter(continues) {
                last.text.extend([" ", &text]);
                continuations += 1;
            } else {
                let level = match level {
                    Level::Unmarked if FAILURE.is_match(&text) => Level::Error,
                    // What a program will try again is often no error to its logger.
                    Level::Routine if text.contains(" failed") => Level::Warning,
                    level => level,
                };
                entries.push(Entry { level, text });
                continuations = 0;
            }
        }
        for entry in entries.iter_mut().filter(|entry| entry.level > Level::Routine) {
            if usual.contains(entry) {
                entry.level = Level::Routine;
            }
        }
        Self { entries, has_failed }
    }

    /// The entries that may explain its state, the most likely first.
    pub(super) fn list_suspects(&self) -> Vec<&Entry> {
        let recent = self.entries.iter().rev().take(if self.has_failed { SHUTDOWN } else { usize::MAX });
        let least = if self.has_failed { Level::Unmarked } else { Level::Warning };
        let mut suspects: Vec<_> = recent.filter(|entry| entry.level >= least).collect();
        suspects.sort_by_key(|entry| (entry.level != Level::Fatal, entry.level == Level::Warning));
        suspects.truncate(LAST_ERRORS);
        suspects
    }
}
