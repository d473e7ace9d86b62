//! PURE. Reads the log of any program: which entries are errors, what their innermost error is, and what may be quoted.

mod entries;
mod innermost;
mod progress;
mod quote;

pub use entries::{Log, UsualLines, drop_routine};
pub use progress::LoggedProgress;
pub use quote::Quote;
use regex::{Regex, RegexBuilder};

/// It ignores letter case, unless it says otherwise.
#[expect(clippy::expect_used, reason = "the patterns are constants, and the tests use each")]
pub(super) fn compile(pattern: &str) -> Regex {
    RegexBuilder::new(pattern).case_insensitive(true).build().expect("a valid pattern")
}
