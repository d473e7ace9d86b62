//! Remembers which methods a node does not support. They are tried again when the node's version changes, and from time
//! to time: a node that starts, or a proxy before it, may deny a method that exists.

use std::collections::BTreeMap;

use mainstay_core::signal::Unknown;

use super::ask::AskError;

/// The version of one node and the methods that it lacks.
#[derive(Clone, Debug)]
pub(super) struct Support {
    version: String,
    /// For how many more polls each method is left out.
    missing: BTreeMap<&'static str, u32>,
    polls: u32,
}

/// The version is read once in this many polls, where that takes a request of its own.
const VERSION_EVERY: u32 = 60;

impl Support {
    /// The state before the first poll.
    pub const fn new() -> Self {
        Self { version: String::new(), missing: BTreeMap::new(), polls: 0 }
    }

    /// Whether this poll must read the version. True after a failed poll, because the node may have been replaced.
    pub fn wants_version(&mut self) -> bool {
        let wants = self.polls.is_multiple_of(VERSION_EVERY);
        self.count_poll();
        wants
    }

    /// Call it once in each poll, unless that calls [`Self::wants_version`].
    pub fn count_poll(&mut self) {
        self.polls = self.polls.wrapping_add(1);
        self.missing.retain(|_, left| left.checked_sub(1).map(|less| *left = less).is_some());
    }

    /// Stores the node's version, and forgets the missing methods if it changed.
    pub fn version(&mut self, version: &str) {
        if self.version != version {
            version.clone_into(&mut self.version);
            self.missing.clear();
        }
    }

    /// The last known version; empty if there is none.
    pub fn known_version(&self) -> &str {
        &self.version
    }

    pub fn lost(&mut self) {
        self.polls = 0;
    }

    /// Whether the method may exist.
    pub fn offers(&self, method: &'static str) -> bool {
        !self.missing.contains_key(method)
    }

    /// Remembers the method as missing if the answer says so.
    pub fn learn<T>(&mut self, method: &'static str, answer: Result<T, AskError>) -> Result<T, AskError> {
        if matches!(answer, Err(AskError::Unusable(Unknown::Unsupported))) {
            self.missing.insert(method, VERSION_EVERY);
        }
        answer
    }
}

/// Sends a request unless the node is known to lack the method.
macro_rules! ask {
    ($support:expr, $method:literal, $question:expr) => {
        if $support.offers($method) {
            let answer = $question.await;
            $support.learn($method, answer)
        } else {
            Err($crate::ask::AskError::unsupported())
        }
    };
}
pub(super) use ask;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_method_is_retried_from_time_to_time() {
        let mut support = Support::new();
        assert!(support.learn("txpool_status", Err::<(), _>(AskError::unsupported())).is_err());
        let is_offered = |_| {
            support.count_poll();
            support.offers("txpool_status")
        };
        assert_eq!((0..100).position(is_offered), Some(60));
    }

    #[test]
    fn missing_method_is_retried_after_a_version_change() {
        let mut support = Support::new();
        support.version("geth/1");
        assert!(support.offers("txpool_status"));
        assert!(support.learn("txpool_status", Err::<(), _>(AskError::unsupported())).is_err());
        assert!(!support.offers("txpool_status") && support.offers("net_peerCount"));
        support.version("geth/1");
        assert!(!support.offers("txpool_status"));
        support.version("geth/2");
        assert!(support.offers("txpool_status"));
    }
}
