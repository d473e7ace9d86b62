//! Remembers which methods a node does not support. They are tried again when the node's version changes, and from time
//! to time: a node that starts, or a proxy before it, may deny a method that exists.

use std::collections::BTreeMap;

use mainstay_core::signal::{Identity, Unknown, text::excerpt};
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};

use super::ask::{AskError, Session};

/// The version of one node and the methods that it lacks.
#[derive(Clone, Debug, Default)]
pub(super) struct Support {
    version: String,
    /// For how many more polls each method is left out.
    missing: BTreeMap<&'static str, u32>,
    polls: u32,
}

/// The version is read once in this many polls, where that takes a request of its own.
const VERSION_EVERY: u32 = 60;

impl Support {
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

    /// Reads the version by a JSON-RPC method if this poll must, and returns whether it had to.
    pub async fn renew_version(&mut self, session: &Session<'_>, method: &str) -> bool {
        let is_due = self.wants_version();
        if is_due && let Ok(version) = session.call::<String>(method, json!([])).await {
            self.version(&excerpt(version.as_bytes()));
        }
        is_due
    }

    pub fn identity(&self, chain: String) -> Identity {
        Identity { chain, version: self.version.clone() }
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

    /// The result of a JSON-RPC call, which is not sent if the node is known to lack the method.
    pub async fn call<T: DeserializeOwned>(
        &mut self,
        session: &Session<'_>,
        method: &'static str,
        params: Json,
    ) -> Result<T, AskError> {
        if !self.offers(method) {
            return Err(AskError::unsupported());
        }
        self.learn(method, session.call(method, params).await)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_method_is_retried_from_time_to_time() {
        let mut support = Support::default();
        assert!(support.learn("txpool_status", Err::<(), _>(AskError::unsupported())).is_err());
        let is_offered = |_| {
            support.count_poll();
            support.offers("txpool_status")
        };
        assert_eq!((0..100).position(is_offered), Some(60));
    }

    #[test]
    fn missing_method_is_retried_after_a_version_change() {
        let mut support = Support::default();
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
