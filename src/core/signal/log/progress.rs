//! Whether a log shows that a program gets on with work that has an end, such as a replay or a migration.
//!
//! A program that hangs still logs its peers and the blocks that it hears of, with new numbers each time. So a line has to name
//! such work, and to differ from the last one in more than its times.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    sync::LazyLock,
};

use regex::Regex;

use super::{
    compile,
    entries::{Entry, Level, Log, UsualLines},
};
use crate::signal::Mono;

/// Clients report such work every few seconds, and some once a minute (milliseconds).
const LONGEST_SILENCE: u64 = 5 * 60_000;
/// A line that is seen for the first time may be old. The next readings show whether others follow.
const FIRST_SIGHT: u64 = 80_000;

static WORK: LazyLock<Regex> = LazyLock::new(|| {
    compile(concat!(
        r"walking back|rewinding|unwinding|rolling (back|forward)|replay|migrat|upgrading|converting|rebuild|regenerat|generating",
        r"|reconstruct|recovering|repairing|restoring|indexing|compacting|pruning|loading|unpack|extracting|decompress|verifying",
        r"|scanning|initiali[sz]ing|healing|bootstrapping|(applying|executing|executed) |applied snapshot|processing ledger",
        r"|\b(progress|eta|remaining)\b"
    ))
});
/// What a program says while it gets nowhere, at whatever level.
static WAITING: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"retry|retries|attempt|waiting|timed? ?out|no progress|stalled|looking for|searching|\b(err|error)[=:]",
    )
});
/// Dates, times of day, durations, and what goes up and down by itself.
static INCIDENTAL: LazyLock<Regex> = LazyLock::new(|| {
    compile(concat!(
        r#"\b(ts?|time(stamp)?|elapsed|eta|age|[a-z_]*(peer|mem|alloc|sys|speed|rate)[a-z_]*)"?[=:] ?"?[0-9][^ ,"]*"#,
        r"|[0-9]+[-/][0-9]+[-/][0-9]+|[0-9]+-[0-9]+\||[0-9]{1,2}:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?|[ap]m)",
        r"|\b([0-9.]+ ?(ns|[uµm]s|[smhd]|secs?|seconds?|mins?|minutes?|hrs?|hours?|peers))+\b"
    ))
});

/// It keeps no word of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LoggedProgress {
    /// A hash of the last line about the work.
    position: u64,
    /// A hash of all lines that were read.
    whole: u64,
    /// Without another line, the work counts as stuck from then on.
    pub until: Mono,
}

impl Entry {
    pub(super) fn names_work(&self) -> bool {
        self.level <= Level::Unmarked && WORK.is_match(&self.text) && !WAITING.is_match(&self.text)
    }
}

impl Log {
    /// `before`: the result of the last reading of the same run.
    pub fn find_progress(
        &self,
        usual: &UsualLines,
        before: Option<LoggedProgress>,
        now: Mono,
    ) -> Option<LoggedProgress> {
        let mut lines = self.entries.iter().rev().filter(|entry| entry.names_work() && !usual.contains(entry));
        let Some(last) = lines.next() else { return before };
        let position = locate(last);
        // A program that takes the same few steps again and again comes back to a line that it has printed.
        let mut earlier = lines.map(locate).skip_while(|earlier| *earlier == position);
        let is_circling = earlier.any(|earlier| earlier == position);
        // Another line of a log that stands may become the last one, when a healthy sibling no longer prints the like.
        let whole = hash(self.entries.iter().map(|entry| &entry.text).collect::<Vec<_>>());
        let until = match before {
            Some(before) if before.position == position || before.whole == whole || is_circling => before.until,
            Some(_) => now.plus(LONGEST_SILENCE),
            None => now.plus(FIRST_SIGHT),
        };
        Some(LoggedProgress { position, whole, until })
    }
}

fn locate(entry: &Entry) -> u64 {
    hash(INCIDENTAL.replace_all(&entry.text, ""))
}

fn hash(text: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a second reading renews the first. `#` is a digit that has changed between them.
    fn gets_on(lines: &str, of_healthy_node: &str) -> bool {
        let usual = UsualLines::read(of_healthy_node);
        let read =
            |text: &str, before, now| Log::read(text, false, &usual).find_progress(&usual, before, Mono(now));
        let (first, second) = (lines.replace('#', "1"), lines.replace('#', "2"));
        let found = read(&format!("{first}\n{second}"), read(&first, None, 0), 20_000);
        found.is_some_and(|progress| progress.until > Mono(FIRST_SIGHT))
    }

    #[test]
    fn work_whose_numbers_move_is_progress() {
        for line in [
            r#"t=2025-03-07T07:18:5#+0000 lvl=info msg="Walking back L1Block by hash" curr=0xab:345075# l2block=0xcd:4037"#,
            "3:04PM INF Applying block height=88# module=consensus\n3:04PM INF Ensure peers module=pex",
            "INFO [03-07|07:18:5#.120] Generating state snapshot accounts=12,00# elapsed=1m8.1s eta=2h",
            r#"{"level":"info","ts":171000000#.5,"msg":"migrating store","keys":500#}"#,
            "2025-03-07T07:18:58Z Verification progress: 4#%",
        ] {
            assert!(gets_on(line, ""), "{line}");
        }
    }

    #[test]
    fn log_that_stands_is_none_whatever_a_healthy_node_prints_meanwhile() {
        let read = |of_healthy_node: &str, before, now| {
            let usual = UsualLines::read(of_healthy_node);
            let log = Log::read("INFO Loading the state\nINFO Indexing blocks count=7", false, &usual);
            log.find_progress(&usual, before, Mono(now))
        };
        let first = read("INFO Indexing blocks count=9", None, 0);
        assert_eq!(read("INFO Imported a block", first, 120_000).unwrap().until, Mono(FIRST_SIGHT));
    }

    #[test]
    fn errors_routine_lines_and_passing_time_are_none() {
        for lines in [
            "ERROR replay of block 88# failed",
            "INFO Loading the genesis state, attempt #",
            "INFO [03-07|07:18:5#.120] Looking for peers peercount=0 tried=4#",
            r#"lvl=info msg="Received signed execution payload from p2p" id=0xab:4037#"#,
            "INFO [03-07|07:18:5#.120] Generating state snapshot accounts=12,000 elapsed=1m#.1s eta=#h peers=#",
            "3:0#PM INF Replaying block height=880 for # mins",
            "Mar 07 07:18:5#.120 INFO Loading database\nMar 07 07:18:5#.220 INFO Replaying the journal",
        ] {
            assert!(!gets_on(lines, ""), "{lines}");
        }
        assert!(!gets_on("INFO Pruning blobs slot=10#", "INFO Pruning blobs slot=7"));
    }
}
