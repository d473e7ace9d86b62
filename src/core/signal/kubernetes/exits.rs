//! PURE. Container exits whose cause is known, and whether a restart can help after them.
//!
//! The kubelet keeps the exit code and, with `terminationMessagePolicy: FallbackToLogsOnError`, the last lines of the log.
//! Exit codes count only together with the software that they belong to.
//!
//! A line that wraps any error, such as `CONSENSUS FAILURE!!!`, names no cause and has no row. A cause with `?` is a guess.

use std::sync::LazyLock;

use mainstay_resources::reported::Cause::{
    self, DataCorrupt, Key, OutOfMemory, Partner, Unknown, Upstream, WrongState,
};

use crate::signal::log::{Log, UsualLines, drop_routine};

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
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct KnownExit {
    /// The part of the message that was recognised, in lower case; empty if the exit is known by its code or reason.
    pub line: &'static str,
    pub cause: Cause,
    pub meaning: &'static str,
    /// Whether nodes with sound data print it too, so that it justifies no resync.
    pub is_guess: bool,
    /// Whether only words that all programs share show it. That explains a crash loop, and no single exit.
    pub is_inferred: bool,
    is_fatal: bool,
    /// Whether healthy nodes print these words too, so that they count only as the last ones of a container.
    only_at_exit: bool,
}

impl KnownExit {
    pub(crate) const fn inferred(cause: Cause, meaning: &'static str, is_guess: bool) -> Self {
        Self { is_guess, is_inferred: true, is_fatal: false, ..known("", cause, meaning) }
    }

    /// Whether a restart repeats the exit, or does harm.
    pub const fn is_fatal(&self) -> bool {
        self.is_fatal
    }

    /// Whether the node has no data, and cannot make them from the genesis file.
    pub fn lacks_data(&self) -> bool {
        self.line == "initgenesis"
    }

    fn is_in(&self, log: &str, last_words: &str) -> bool {
        let text = if self.only_at_exit { last_words } else { log };
        if !text.contains(self.line) {
            return false;
        }
        if !matches!(self.cause, DataCorrupt | WrongState) && !self.lacks_data() {
            return true;
        }
        // What it logged before a panic is not why it ended.
        let panic = text.lines().position(|line| line.starts_with("panic: ")).filter(|_| self.only_at_exit);
        let is_about_the_data = |line: &str| !NOT_OF_THE_DATA.iter().any(|words| line.contains(words));
        text.lines().skip(panic.unwrap_or(0)).any(|line| line.contains(self.line) && is_about_the_data(line))
    }
}

const fn known(line: &'static str, cause: Cause, meaning: &'static str) -> KnownExit {
    let is_fatal = !matches!(cause, OutOfMemory | Partner | Upstream | Unknown);
    KnownExit { line, cause, meaning, is_guess: false, is_fatal, is_inferred: false, only_at_exit: true }
}

/// A line about damaged data with one of these only wraps an error of the system, or answers a query for a pruned height.
const NOT_OF_THE_DATA: [&str; 9] = [
    "permission denied",
    "operation not permitted",
    "read-only file system",
    "too many open files",
    "resource temporarily unavailable",
    "cannot allocate memory",
    "disk quota exceeded",
    "input/output error",
    "failed to load state at height",
];

const DOPPELGANGER: &str = "doppelganger protection: another process signs with its key";

/// The first that matches counts, so a line that says why comes before one that only says that something failed.
static LINES: LazyLock<Vec<KnownExit>> = LazyLock::new(|| TABLE.lines().skip(1).filter_map(read_row).collect());
/// The same rows, for a line that may be about something else.
static GUESSES: LazyLock<Vec<KnownExit>> =
    LazyLock::new(|| LINES.iter().map(|known| KnownExit { is_guess: true, is_fatal: false, ..*known }).collect());
const TABLE: &str = include_str!("known_lines.tsv");

/// The columns after these say which software prints the line.
fn read_row(row: &'static str) -> Option<KnownExit> {
    let [line, cause, counts_in, meaning, ..] = row.split('\t').collect::<Vec<_>>()[..] else { return None };
    let exit = known(line, Cause::parse(cause.trim_end_matches('?'))?, meaning);
    Some(KnownExit { only_at_exit: counts_in != "log", is_guess: cause.ends_with('?'), ..exit })
}

/// Both texts are in lower case.
fn find_known_line(log: &str, last_words: &str) -> Option<&'static KnownExit> {
    LINES.iter().find(|known| known.is_in(log, last_words))
}

/// By a known line, or else by the innermost error. `last_words`: the end of `text` if its program has failed, or else nothing.
pub fn explain_log(text: &str, last_words: &str, log: &Log) -> Option<&'static KnownExit> {
    let (known, inferred) =
        (find_known_line(&text.to_lowercase(), &drop_routine(last_words).to_lowercase()), log.infer_cause());
    // Anyone can put words into a memo, and a peer may be the one with the wrong state.
    let is_doubtful = |known: &KnownExit| {
        matches!(known.cause, DataCorrupt | WrongState | Cause::DiskFull | OutOfMemory)
            && log.casts_doubt_on(known)
    };
    // "cannot open the slashing protection: permission denied" is about a permission.
    let is_wrapper = |known: &KnownExit| {
        (known.only_at_exit || is_doubtful(known))
            && inferred.is_some_and(|inner| !inner.is_guess && ![Unknown, known.cause].contains(&inner.cause))
    };
    match known.filter(|known| !is_wrapper(known)) {
        Some(known) if is_doubtful(known) => GUESSES.iter().find(|guess| guess.line == known.line),
        known => known.or(inferred),
    }
}

/// Whether the last lines of a container say why it ended with this code. SIGKILL and SIGTERM end it after any line.
pub const fn is_own_failure(code: i32) -> bool {
    !matches!(code, 0 | 137 | 143)
}

/// Exit codes of specific software, identified by a part of its image's name.
const CODES: &[(&str, i32, KnownExit)] = &[
    // nimbus-eth2: `QuitDoppelganger`.
    ("nimbus", 129, known("", Key, DOPPELGANGER)),
    // Teku: `FATAL_EXIT_CODE`, for all that it must not be restarted after. With other software, 2 is also any Go panic.
    (
        "teku",
        2,
        KnownExit { is_fatal: true, ..known("", Unknown, "Teku asks not to be restarted, and its log says why") },
    ),
];

const KILLED_FOR_MEMORY: KnownExit = known("", OutOfMemory, "it ran out of memory");

/// What this exit means, if that is known.
pub fn recognise(ending: &Ending<'_>) -> Option<&'static KnownExit> {
    let Ending { code, reason, message, image } = ending;
    if *code == 0 {
        return None;
    }
    let by_code = CODES.iter().find(|(of, fatal, _)| image.contains(of) && code == fatal);
    let log = Log::read(message, is_own_failure(*code), &UsualLines::default());
    let by_line = explain_log(message, if is_own_failure(*code) { message } else { "" }, &log);
    let by_line = by_line.filter(|line| !line.is_inferred || is_own_failure(*code));
    match by_code {
        Some((.., exit)) => by_line.filter(|line| exit.cause == Unknown && line.is_fatal).or(Some(exit)),
        None => by_line.or((*reason == "OOMKilled").then_some(&KILLED_FOR_MEMORY)),
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Cause::{BadRelease, Configuration, DiskFull, UpgradeNeeded},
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
        recognise(&Ending { code, reason: "Error", message, image })
            .filter(|exit| !exit.is_inferred)
            .map(|exit| (exit.cause, exit.is_fatal()))
    }

    #[test]
    fn exit_codes_count_only_with_their_software() {
        assert_eq!(meaning(129, "", "statusim/nimbus-validator-client:v24"), Some((Key, true)));
        for (message, cause) in [
            ("", Unknown),
            ("Unknown option: '--doppelganger-detection'", Configuration),
            ("Validator(s) with public key(s) 0xab got slashed. Shutting down...", Key),
        ] {
            assert_eq!(meaning(2, message, "consensys/teku:24.1"), Some((cause, true)), "{message}");
        }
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
            ("failed to load latest version: version of store wasm mismatch root store's version", BadRelease),
            ("failed to load latest version: failed to load store: version does not exist", DataCorrupt),
            ("panic: nil\nx/tokens.InitGenesis(...)\ntypes/module.Manager.RunMigrations(...)", BadRelease),
            ("CRIT Doppelganger detected", Key),
            ("panic: version does not exist", DataCorrupt),
        ] {
            assert_eq!(meaning(1, message, "gaia"), Some((cause, true)), "{message}");
        }
        assert_eq!(meaning(0, "UPGRADE \"v2\" NEEDED at height: 100", "gaia"), None);
        assert_eq!(meaning(1, "connection refused", "gaia"), None);
    }

    #[test]
    fn wrappers_and_lines_before_another_end_name_no_cause() {
        for (code, message) in [
            (1, "ERR CONSENSUS FAILURE!!! err=\"failed to apply block; error oracle is unreachable\""),
            (1, "failed to load latest version: unknown db_backend"),
            (1, "########## BAD BLOCK #########\nError: transaction type not supported"),
            (1, "DB error when reading head block: lock held. Database corruption may be present."),
            (1, "download of the binary: checksum mismatch"),
            (1, "Database error: Corruption: Can't access /000123.sst: IO error: Permission denied"),
            (1, "failed to load state at height 5; version does not exist\nError: address already in use"),
            (2, "ERR query: version does not exist\npanic: concurrent map writes"),
            (137, "ERR query: version does not exist"),
        ] {
            assert_eq!(meaning(code, message, "node"), None, "{message}");
        }
    }

    #[test]
    fn words_of_a_memo_a_peer_or_a_server_are_at_most_a_guess() {
        for message in [
            "INFO tx memo=\"wrong Block.Header.AppHash\"\nError: oops",
            "ERR Stopping peer err=\"wrong Block.Header.AppHash\"\npanic: assignment to entry in nil map",
            "Error: L1 returned 500: no space left on device",
            "Error: inotify_add_watch: no space left on device",
            "Error: rpc error: code = PermissionDenied desc = permission denied",
            "Error: decode record: unknown flag 0x7f",
        ] {
            let exit = recognise(&Ending { code: 1, message, ..Ending::default() }).unwrap();
            assert!(exit.is_guess && !exit.is_fatal(), "{message}");
        }
    }

    #[test]
    fn exits_that_may_pass_have_a_cause_and_are_not_fatal() {
        assert_eq!(meaning(1, "can't get pubkey: endpoint connection timed out", "gaia"), Some((Partner, false)));
        let killed = recognise(&Ending { code: 137, reason: "OOMKilled", ..Ending::default() }).unwrap();
        assert_eq!((killed.cause, killed.is_fatal()), (OutOfMemory, false));
    }
}
