//! PURE. Before the first signature of a signing term, the chain's commits are checked for signatures of the key by another
//! signer. The wait is short: an RPC that is unreachable or hangs must not stop signing.

use mainstay_signing::Term;

/// How long the first signature waits for the node's commits (milliseconds). Votes are refused until then.
const COMMITS_WITHIN: u64 = 2_000;

/// The result of reading the node's chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Look {
    /// All existing commits of this signing term were read.
    Read(Term),
    /// This process has no signing term, or some commits are missing: its reserved heights are still below the node's head.
    Unread,
    /// The node does not answer, or is of another chain.
    Away,
}

/// Whether the first signature of a signing term waits.
#[derive(Clone, Copy, Debug, Default)]
pub struct First {
    last: Option<Look>,
    /// The signing term whose commits were read.
    read: Option<Term>,
    /// The signing term of the first request for a signature, and its time (milliseconds).
    asked: Option<(Term, u64)>,
}

impl First {
    pub const fn looked(&mut self, look: Look) {
        self.last = Some(look);
        if let Look::Read(term) = look {
            self.read = Some(term);
        }
    }

    /// The next signature waits as a first one does.
    pub const fn begin_again(&mut self) {
        (self.read, self.asked) = (None, None);
    }

    /// Whether all existing commits of this signing term were read.
    pub fn is_read(&self, term: Term) -> bool {
        self.read == Some(term)
    }

    /// Whether a signature that is requested in this signing term has to wait.
    pub fn waits(&mut self, term: Term, now: u64) -> bool {
        if self.is_read(term) || self.last == Some(Look::Away) {
            return false;
        }
        let (_, since) = *self.asked.insert(self.asked.filter(|(of, _)| *of == term).unwrap_or((term, now)));
        now.saturating_sub(since) < COMMITS_WITHIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_signing::{Activation, Epoch};

    fn term(epoch: u64) -> Term {
        Term { epoch: Epoch(epoch), activation: Activation(epoch.into()) }
    }

    #[test]
    fn first_signature_waits_until_the_commits_of_its_term_are_read() {
        let mut first = First::default();
        assert!(first.waits(term(1), 10));
        first.looked(Look::Unread);
        assert!(first.waits(term(1), 11));
        first.looked(Look::Read(term(1)));
        assert!(!first.waits(term(1), 12));
        // A later failure does not cause another wait; the next signing term does.
        first.looked(Look::Unread);
        assert!(!first.waits(term(1), 13) && first.waits(term(2), 14));
    }

    #[test]
    fn first_signature_wait_is_limited_and_skipped_if_node_is_unreachable() {
        let mut first = First::default();
        first.looked(Look::Away);
        assert!(!first.waits(term(1), 10));
        first.looked(Look::Unread);
        // Counted from the first request, not from the beginning of the signing term.
        assert!(first.waits(term(1), 50_000));
        assert!(first.waits(term(1), 50_000 + COMMITS_WITHIN - 1));
        assert!(!first.waits(term(1), 50_000 + COMMITS_WITHIN));
        assert!(!first.waits(term(1), 90_000));
        assert!(first.waits(term(2), 90_000));
    }
}
