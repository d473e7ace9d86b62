//! Causes that the log of a pod shows. They have nothing of it but the text that was looked for, and the name of an upgrade.

use super::Cause;
use crate::{
    policy::OwnLine,
    signal::{
        Mono,
        kubernetes::{KnownExit, explain_log, is_own_failure},
        log::Log,
    },
};

/// The kubelet takes this much of a log as the termination message (bytes).
const LAST_WORDS: usize = 2_048;

/// What has become of the container of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogEnd {
    Running,
    /// It was killed, or has ended without an error, as Geth does when its disk is nearly full.
    Stopped,
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedCause {
    pub cause: Cause,
    pub evidence: String,
    /// Those of a known line, in lower case; `None` if the cause is inferred from the innermost error.
    pub words: Option<String>,
    /// Whether its container has ended after the line.
    pub has_exited: bool,
    /// Whether the node cannot start without data from elsewhere.
    pub lacks_data: bool,
    /// See [`KnownExit::is_guess`].
    pub is_guess: bool,
    pub needed_upgrade: Option<NeededUpgrade>,
    pub read_at: Mono,
}

/// The upgrade that a Cosmos SDK node asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NeededUpgrade {
    pub name: String,
    /// `None` if its data have passed the upgrade, and only its release is old.
    pub height: Option<u64>,
}

impl NeededUpgrade {
    /// The last such line. Loggers differ in how they escape quotes.
    fn find(log: &str) -> Option<Self> {
        let is_name = |name: &&str| {
            (1..=64).contains(&name.len())
                && name.chars().all(|of| of.is_ascii_alphanumeric() || "._+- ".contains(of))
        };
        log.lines().rev().find_map(|line| {
            let (name, height) = if let Some((before, after)) = line.split_once(" NEEDED at height: ") {
                let height = after.split(|of: char| !of.is_ascii_digit()).next()?.parse().ok()?;
                (before.rsplit_once("UPGRADE ")?.1.trim_matches(['"', '\\']), Some(height))
            } else {
                (line.split_once("upgrade handler is missing for ")?.1.split_once(" upgrade plan")?.0, None)
            };
            Some(name).filter(is_name).map(|name| Self { name: name.to_owned(), height })
        })
    }
}

impl LogEnd {
    pub fn of_exit(code: Option<i32>) -> Self {
        if code.is_some_and(is_own_failure) { Self::Failed } else { Self::Stopped }
    }
}

impl LoggedCause {
    /// `text`: the last lines of a container, and `log` their entries. A policy's own lines come first.
    pub fn find(text: &str, log: &Log, end: LogEnd, own: &[OwnLine], read_at: Mono) -> Option<Self> {
        let (needed_upgrade, has_exited, lower) =
            (NeededUpgrade::find(text), end != LogEnd::Running, text.to_lowercase());
        if let Some(OwnLine { contains, cause }) = own.iter().find(|line| lower.contains(&line.contains)) {
            let evidence = format!("its log has \"{contains}\", a line that the policy names");
            return Some(Self {
                cause: *cause,
                evidence,
                words: Some(contains.clone()),
                has_exited,
                lacks_data: false,
                is_guess: false,
                needed_upgrade,
                read_at,
            });
        }
        let tail = (text.len().saturating_sub(LAST_WORDS)..text.len()).find(|at| text.is_char_boundary(*at));
        // The stack trace of a panic is longer than that. The level of a line is at its start.
        let start = tail.into_iter().chain(text.rfind("panic: ")).min().filter(|_| end == LogEnd::Failed);
        let known =
            explain_log(text, start.map_or("", |start| &text[text[..start].rfind('\n').unwrap_or(0)..]), log)?;
        let KnownExit { line, cause, meaning, is_guess, is_inferred, .. } = *known;
        let evidence = if is_inferred {
            format!("by its log, {meaning}")
        } else {
            format!("its log has \"{line}\": {meaning}")
        };
        let words = (!is_inferred).then(|| line.to_owned());
        Some(Self {
            cause,
            evidence,
            words,
            has_exited,
            lacks_data: known.lacks_data(),
            is_guess,
            needed_upgrade,
            read_at,
        })
    }

    pub const fn is_inferred(&self) -> bool {
        self.words.is_none()
    }

    /// Whether a restart of the running process is useless or does harm. After any other line, one is worth a try.
    pub const fn forbids_restart(&self) -> bool {
        !self.is_inferred()
            && !self.is_guess
            && matches!(self.cause, Cause::DiskFull | Cause::UpgradeNeeded | Cause::Key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(log: &str, has_exited: bool) -> Option<Cause> {
        let own = [OwnLine { contains: "ledger is beyond repair".into(), cause: Cause::DataCorrupt }];
        let entries = Log::read(log, has_exited, &crate::signal::log::UsualLines::default());
        let found = LoggedCause::find(
            log,
            &entries,
            if has_exited { LogEnd::Failed } else { LogEnd::Running },
            &own,
            Mono(0),
        );
        assert!(found.as_ref().is_none_or(|found| !found.evidence.contains("hunter2")));
        found.map(|found| found.cause)
    }

    #[test]
    fn words_that_healthy_nodes_print_count_only_at_the_end_of_a_container() {
        let line = "password hunter2\nCRIT Doppelganger detected\n";
        assert_eq!(cause("INFO Doppelganger detection service started\nError: oops", true), None);
        assert_eq!((cause(line, false), cause(line, true)), (None, Some(Cause::Key)));
        assert_eq!(cause(&format!("{line}{}", "goroutine ü\n".repeat(300)), true), None);
        let panic = format!("panic: version does not exist\n{}", "goroutine ü\n".repeat(300));
        assert_eq!((cause(&panic, false), cause(&panic, true)), (None, Some(Cause::DataCorrupt)));
    }

    #[test]
    fn upgrade_is_read_from_plain_and_json_logs() {
        let found = |log| NeededUpgrade::find(log).map(|of| (of.name, of.height));
        for line in [
            r#"ERR UPGRADE "v2.1" NEEDED at height: 28: {}"#,
            r#"{"err":"UPGRADE \"v2.1\" NEEDED at height: 28: "}"#,
        ] {
            assert_eq!(found(line), Some(("v2.1".into(), Some(28))));
        }
        let old_release = "err=\"wrong app version 0, upgrade handler is missing for v2 upgrade plan\"";
        assert_eq!(found(old_release), Some(("v2".into(), None)));
        assert_eq!(found("UPGRADE \"<a href=x>\" NEEDED at height: 28"), None);
    }

    #[test]
    fn telling_lines_count_anywhere_and_own_ones_first() {
        let full = format!("hunter2: No space left on device\n{}", "goroutine 1\n".repeat(300));
        assert_eq!(cause(&full, false), Some(Cause::DiskFull));
        assert_eq!(cause(&format!("{full}The LEDGER is beyond repair"), false), Some(Cause::DataCorrupt));
    }
}
