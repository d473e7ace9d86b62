//! The cause of an error, by the words that all programs share: those of the system, of parsers, of storage engines and of
//! connections. What wraps them says only what the error is about.

use std::sync::LazyLock;

use mainstay_resources::reported::Cause::{
    self, BadRelease, Configuration, DataCorrupt, DiskFull, Key, OutOfMemory, Partner, Unknown, UpgradeNeeded,
    Upstream, Wallet, WrongState,
};
use regex::Regex;

use super::{
    compile,
    entries::{Entry, Level, Log},
};
use crate::signal::kubernetes::KnownExit;

/// What an error is about.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Keys,
    Settings,
    Store,
    Partner,
    Peer,
    Request,
}

static SUBJECTS: LazyLock<[(Subject, Regex); 6]> = LazyLock::new(|| {
    [
        (Subject::Keys, r"key.?(store|ring|base|file|pair)|(private|priv|node|signing|validator|secret).?key|priv.?validator|validator.?(def|dir)|slashing|signing|decrypt|mnemonic|/keys/|wallet"),
        (Subject::Settings, r"config|settings|\.(toml|ya?ml|conf)|toml:|yaml:|genesis.?(json|file|doc)|chain.?spec|jwt|--[a-z]|sysctl|certificate|environment variable"),
        (Subject::Store, r"database|db|stor(e|age)|pebble|sqlite|\.sst|manifest|trie|ledger|ancient|freezer|chaindata|snapshot|index|block|header|state"),
        (Subject::Partner, r"engine|execution.?(client|layer|node|endpoint)|:8551|signer|privval|forkchoice"),
        (Subject::Request, r"rpc|fetch|request|response|transport|endpoint"),
        (Subject::Peer, r"p2p|peer|pex|discv|gossip|telemetry"),
    ]
    .map(|(subject, words)| (subject, compile(words)))
});

/// With these, the words of an error are those of a server, or do not mean what they usually do.
static SECOND_HAND: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"rpc error|(returned|status|http)[^0-9/]{0,10}[45][0-9][0-9]([^0-9]|$)|inotify|flag 0x")
});

/// A program cannot start without a library that it needs. So one that goes on after these words has only looked for it.
static OPTIONAL_LIBRARY: LazyLock<Regex> =
    LazyLock::new(|| compile(r"cannot open shared object file|dlopen|in java\.library\.path"));

const DAMAGE: &str = concat!(
    r"corrupt|checksum|bad magic|malformed|truncated|inconsisten|mismatch|not match|missing|not.?found|no such|enoent|not exist|eof|empty",
    r"|unexpected (end|token|char)|invalid|unmarshal|decod|deserial|pars(e|ing)|syntax|decrypt|incorrect|out of (range|bounds)|regression|not open|no .{1,40} found",
    r"|(unable to|could not|couldn't|cannot|can't|failed to|error) (find|load|read|open|access|get|retrieve|init)|height.* [<>] "
);
const CONNECTION: &str = concat!(
    r"connection.?(refused|reset|closed|timed)|econn(refused|reset)|etimedout|enotfound|no such host|no route to|unreachable|dns error",
    r"|deadline exceeded|timed.?out|i/o timeout|(unable to|could not|cannot|failed to|error trying to) (connect|dial|reach)|not connected",
    r"|offline|broken pipe|transport error|error sending request|fetch failed|too many requests|rate limit|bad gateway|service unavailable",
    r"|no (beacon|consensus|execution) (client|node)|code = unavailable|(status|http)[^0-9]{0,10}(40[34]|429|50[0234])([^0-9]|$)"
);

/// The words, what they have to be about, the cause, and what it means.
type Row = (&'static str, Option<Subject>, Cause, &'static str);

/// These mean the same in every program.
#[rustfmt::skip]
const CERTAIN: [Row; 6] = [
    (r"no space left|enospc|disk quota exceeded|(not enough|insufficient) (free )?disk space|disk space is too low", None, DiskFull, "its disk is full"),
    (r"out of memory|cannot allocate memory|enomem|bad_alloc|allocation failed", None, OutOfMemory, "it ran out of memory"),
    (r"read-only file ?system|erofs", None, Configuration, "it has to write to a read-only file system"),
    (r"permission.?denied|eacces|accessdeniedexception|operation not permitted", None, Configuration, "it lacks the permission for a file or a port"),
    (r"address (already )?in use|addrinuse|cannot assign requested address", None, Configuration, "it cannot listen on its address"),
    (concat!(r"(unknown|unrecogni[sz]ed|unexpected|no such) (shorthand )?(flag|option|argument|(sub)?command)|flag (provided but not|needs an)",
        r"|(found|the) argument '-|invalid (value|argument) .* for .*(flag|--)|required (flag|argument|option)"), None, Configuration, "it does not accept its flags"),
];

/// The first that fits counts: a path to a key often leads through a folder `config` or `data`.
#[rustfmt::skip]
const LIKELY: [Row; 19] = [
    (r"nil pointer|nullpointer|index out of|concurrent map|stack overflow|segmentation", None, Unknown, "it hit a bug"),
    (r"insufficient (funds|fee|balance)|underpriced|out of gas|account \S+ not found", None, Wallet, "its transactions lack funds or fees"),
    (r"(genesis|chain.?id|network.?id).{0,60}(mismatch|not match|n't match|differ)|(incompatible|wrong|incorrect|different|mismatch[a-z]*) .{0,12}(genesis|chain.?id|network)",
        None, Configuration, "its genesis file or chain id does not fit its data or its chain"),
    (r"please (upgrade|update)|(client|node|software|binary)( version)? (is )?(too old|outdated|out of date)|(unsupported|unknown) (protocol version|fork)|protocol version.*(older|newer)",
        None, UpgradeNeeded, "its release is too old for the chain"),
    (r"(db|database|schema|storage).{0,20}version|version.?mismatch|column famil|downgrad|migration|illegal instruction|sigill|exec format|glibc_|shared librar|incompatible cpu",
        None, BadRelease, "its release does not fit its data or its machine"),
    (r"unauthori[sz]ed|unauthenticated|authentication failed|signature is invalid|x509|too many open files|emfile", None, Configuration, "its credentials or limits are wrong"),
    (r"resource temporarily unavailable|by another process|(obtain|acquire|hold) (a |the )?lock|lock.?file|is locked", None, Configuration, "another process holds its files"),
    (CONNECTION, Some(Subject::Partner), Partner, "it cannot reach its signer or its execution client"),
    (CONNECTION, None, Upstream, "it cannot reach an endpoint that it needs"),
    (r"(state|merkle|receipts?).?root.{0,40}(mismatch|not match)|(invalid|wrong|mismatch[a-z]*) .{0,12}(root|gas used|app.?hash)|(invalid|bad) block:", None, WrongState, "it computes another state than the chain"),
    (r"unknown (field|key|setting)|duplicate (field|key|-)", None, Configuration, "it does not accept a setting"),
    (DAMAGE, Some(Subject::Keys), Key, "a key file or its signing state is missing or unreadable"),
    (r"corrupt|input/output error", None, DataCorrupt, "its database is damaged"),
    (DAMAGE, Some(Subject::Settings), Configuration, "a setting or a file that it names is missing or invalid"),
    (DAMAGE, Some(Subject::Request), Upstream, "an endpoint that it needs gives unusable answers"),
    (DAMAGE, Some(Subject::Store), DataCorrupt, "its database lacks data, or cannot read them"),
    (r"no such file|enoent|(is|not) a directory|must (be|specify|provide)|is required|not set|incompatible", None, Configuration, "a setting or a file that it needs is missing or does not fit"),
    (r"in json|json at|at line [0-9]|syntax.?error", None, Configuration, "it cannot parse one of its files"),
    (r"differ|conflict", Some(Subject::Settings), Configuration, "its settings contradict each other, or those of its chain"),
];

struct ErrorKind {
    words: Regex,
    subject: Option<Subject>,
    /// What it means as the last words of a program, and anywhere else.
    at_exit: KnownExit,
    elsewhere: KnownExit,
}

static KINDS: LazyLock<Vec<ErrorKind>> = LazyLock::new(|| {
    let rows = CERTAIN.iter().map(|row| (row, false)).chain(LIKELY.iter().map(|row| (row, true)));
    let kinds = rows.map(|(&(words, subject, cause, meaning), is_guess)| ErrorKind {
        words: compile(words),
        subject,
        at_exit: KnownExit::inferred(cause, meaning, is_guess && cause != Unknown),
        elsewhere: KnownExit::inferred(cause, meaning, cause != Unknown),
    });
    kinds.collect()
});

fn is_about(text: &str, wanted: Subject) -> bool {
    SUBJECTS.iter().any(|(subject, words)| *subject == wanted && words.is_match(text))
}

fn classify(text: &str) -> Option<&'static ErrorKind> {
    KINDS
        .iter()
        .find(|kind| kind.words.is_match(text) && kind.subject.is_none_or(|subject| is_about(text, subject)))
}

/// Where the words of its innermost error begin.
pub(super) fn find_error_words(text: &str) -> Option<usize> {
    Some(classify(text)?.words.find(text)?.start())
}

impl Log {
    /// Whether a known line is only in entries that are routine or second-hand, or the program has ended by another error.
    pub(crate) fn casts_doubt_on(&self, known: &KnownExit) -> bool {
        let has_it = |entry: &Entry| entry.text.to_lowercase().contains(known.line);
        let is_own = |entry: &Entry| entry.level > Level::Routine && !SECOND_HAND.is_match(&entry.text);
        // A full disk or a lack of memory leads to all kinds of errors.
        let is_another = |last: &&Entry| {
            matches!(known.cause, DataCorrupt | WrongState)
                && !has_it(last)
                && classify(&last.text)
                    .map_or(last.level == Level::Fatal, |kind| kind.at_exit.cause != known.cause)
        };
        self.entries.iter().filter(|entry| has_it(entry)).map(is_own).max() == Some(false)
            || (self.has_failed && self.list_suspects().first().is_some_and(is_another))
    }

    /// What its errors mean, if they have words that are known.
    pub fn infer_cause(&self) -> Option<&'static KnownExit> {
        self.find_innermost_error().map(|(_, meaning)| meaning)
    }

    pub(super) fn find_innermost_error(&self) -> Option<(&Entry, &'static KnownExit)> {
        self.list_suspects().into_iter().enumerate().find_map(|(rank, entry)| {
            let has_ended_it = self.has_failed && rank == 0;
            // Every node loses peers all the time.
            let is_harmless = || is_about(&entry.text, Subject::Peer) || OPTIONAL_LIBRARY.is_match(&entry.text);
            let kind = classify(&entry.text).filter(|_| has_ended_it || !is_harmless())?;
            Some((
                entry,
                if has_ended_it && !SECOND_HAND.is_match(&entry.text) { &kind.at_exit } else { &kind.elsewhere },
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::signal::log::UsualLines;

    #[test]
    fn missing_library_is_a_cause_only_if_the_program_has_ended_by_it() {
        let infer =
            |log, has_failed| Some(Log::read(log, has_failed, &UsualLines::default()).infer_cause()?.cause);
        // Agave 3.1.12 prints this at every start without its optional libraries.
        let optional = "[2027-01-03T08:59:11Z ERROR solana_entry::entry] Unable to load \"libpoh-simd.so\": Could not open \
                        library: libpoh-simd.so: cannot open shared object file: No such file or directory";
        let needed = "gaiad: error while loading shared libraries: libwasmvm.so: cannot open shared object file";
        assert_eq!([infer(optional, false), infer(needed, true)], [None, Some(BadRelease)]);
    }
}
