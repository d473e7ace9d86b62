//! PURE. Container exits whose cause is known, and whether a restart can help after them.
//!
//! The kubelet keeps the exit code and, with `terminationMessagePolicy: FallbackToLogsOnError`, the last lines of the log.
//! Exit codes count only together with the software that they belong to.

use std::sync::LazyLock;

use mainstay_resources::reported::Cause::{self, Key, OutOfMemory, Partner, Unknown, Upstream};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ending<'a> {
    pub code: i32,
    /// The kubelet's reason, such as `OOMKilled`.
    pub reason: &'a str,
    pub message: &'a str,
    /// The image that it ran.
    pub image: &'a str,
}

/// What an exit means. Nothing else of a container's message is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownExit {
    /// The part of the message that was recognised, in lower case; empty if the exit is known by its code or reason.
    pub line: &'static str,
    pub cause: Cause,
    pub meaning: &'static str,
    /// Whether healthy nodes print these words too, so that they count only as the last ones of a container.
    only_at_exit: bool,
}

impl KnownExit {
    /// Whether a restart repeats the exit, or does harm.
    pub const fn is_fatal(&self) -> bool {
        !matches!(self.cause, OutOfMemory | Partner | Upstream | Unknown)
    }

    /// Whether the node has no data, and cannot make them from the genesis file.
    pub fn lacks_data(&self) -> bool {
        self.line == "initgenesis"
    }
}

const fn known(line: &'static str, cause: Cause, meaning: &'static str) -> KnownExit {
    KnownExit { line, cause, meaning, only_at_exit: true }
}

const DOPPELGANGER: &str = "doppelganger protection: another process signs with its key";

/// The first that matches counts, so a line that says why comes before one that only says that something failed.
static LINES: LazyLock<Vec<KnownExit>> = LazyLock::new(|| TABLE.lines().skip(1).filter_map(read_row).collect());
const TABLE: &str = include_str!("known_lines.tsv");

/// The columns after these say which software prints the line.
fn read_row(row: &'static str) -> Option<KnownExit> {
    let [line, cause, counts_in, meaning, ..] = row.split('\t').collect::<Vec<_>>()[..] else { return None };
    Some(KnownExit { only_at_exit: counts_in != "log", ..known(line, Cause::parse(cause)?, meaning) })
}

/// Both texts are in lower case. `last_words`: the end of the log if its container has exited, or else nothing.
pub fn find_known_line(log: &str, last_words: &str) -> Option<&'static KnownExit> {
    LINES.iter().find(|known| if known.only_at_exit { last_words } else { log }.contains(known.line))
}

/// Exit codes of specific software, identified by a part of its image's name.
const CODES: &[(&str, i32, KnownExit)] = &[
    // nimbus-eth2: `QuitDoppelganger`.
    ("nimbus", 129, known("", Key, DOPPELGANGER)),
    // Teku: `FATAL_EXIT_CODE`. With other software, 2 is also any Go panic.
    ("teku", 2, known("", Key, "fatal exit code of Teku: slashed, or doppelganger protection")),
];

const KILLED_FOR_MEMORY: KnownExit = known("", OutOfMemory, "it ran out of memory");

/// What this exit means, if that is known.
pub fn recognise(ending: &Ending<'_>) -> Option<&'static KnownExit> {
    let Ending { code, reason, message, image } = ending;
    if *code == 0 {
        return None;
    }
    let by_code = CODES.iter().find(|(of, fatal, _)| image.contains(of) && code == fatal);
    let message = message.to_lowercase();
    let by_line = || find_known_line(&message, &message);
    let by_reason = || (*reason == "OOMKilled").then_some(&KILLED_FOR_MEMORY);
    by_code.map(|(.., exit)| exit).or_else(by_line).or_else(by_reason)
}

#[cfg(test)]
mod tests {
    use super::{
        Cause::{DataCorrupt, DiskFull, UpgradeNeeded, WrongState},
        *,
    };

    #[test]
    fn every_row_of_the_table_is_complete_and_can_match() {
        assert_eq!(LINES.len(), TABLE.lines().count() - 1);
        for (row, known) in TABLE.lines().skip(1).zip(&*LINES) {
            let columns: Vec<_> = row.split('\t').collect();
            assert!(
                columns.len() == 7 && !columns.contains(&"") && ["log", "exit"].contains(&columns[2]),
                "{row}"
            );
            assert_eq!(known.line, known.line.to_lowercase());
            let log = if known.only_at_exit { known.line } else { "" };
            assert_eq!(find_known_line(known.line, log), Some(known), "an earlier row hides it");
        }
    }

    fn meaning(code: i32, message: &str, image: &str) -> Option<(Cause, bool)> {
        recognise(&Ending { code, reason: "Error", message, image }).map(|exit| (exit.cause, exit.is_fatal()))
    }

    #[test]
    fn exit_codes_count_only_with_their_software() {
        assert_eq!(meaning(129, "", "statusim/nimbus-validator-client:v24"), Some((Key, true)));
        assert_eq!(meaning(2, "", "consensys/teku:24.1"), Some((Key, true)));
        assert_eq!(meaning(2, "panic: runtime error", "ghcr.io/cosmos/gaia:v19"), None);
        assert_eq!(meaning(129, "", "gaia"), None);
        assert_eq!(meaning(137, "", "gaia"), None);
    }

    #[test]
    fn known_messages_are_recognised() {
        for (message, cause) in [
            ("panic: UPGRADE \"v2\" NEEDED at height: 100: info", UpgradeNeeded),
            (
                "ERR CONSENSUS FAILURE!!! err=\"+2/3 committed an invalid block: wrong Block.Header.AppHash\"",
                WrongState,
            ),
            ("ERR CONSENSUS FAILURE!!! err=\"write 000123.log: no space left on device\"", DiskFull),
            ("CRIT Doppelganger detected", Key),
            ("panic: version does not exist", DataCorrupt),
        ] {
            assert_eq!(meaning(1, message, "gaia"), Some((cause, true)), "{message}");
        }
        assert_eq!(meaning(0, "UPGRADE \"v2\" NEEDED at height: 100", "gaia"), None);
        assert_eq!(meaning(1, "connection refused", "gaia"), None);
    }

    #[test]
    fn exits_that_may_pass_have_a_cause_and_are_not_fatal() {
        assert_eq!(meaning(1, "can't get pubkey: endpoint connection timed out", "gaia"), Some((Partner, false)));
        let killed = recognise(&Ending { code: 137, reason: "OOMKilled", ..Ending::default() }).unwrap();
        assert_eq!((killed.cause, killed.is_fatal()), (OutOfMemory, false));
    }
}
