//! The commits that were read last. The validator policies of a network ask the same node for the same commit at about the
//! same time, and one request serves them all.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use mainstay_net::Client;
use mainstay_telemetry::cometbft::{Commit, commit_at};
use tokio::sync::OnceCell;

const KEPT: usize = 64;

type Reading = Arc<OnceCell<Option<Commit>>>;

/// By the base URL of the node and the height.
#[derive(Debug, Default)]
pub struct RecentCommits(Mutex<VecDeque<(String, u64, Reading)>>);

impl RecentCommits {
    /// As [`commit_at`].
    pub async fn read(&self, client: &Client, base: &str, height: u64) -> Option<Commit> {
        let reading = self.find_or_add(base, height);
        let commit = reading.get_or_init(|| commit_at(client, base, height)).await.clone();
        // Only a canonical commit stays as it is.
        if commit.as_ref().is_none_or(|commit| !commit.is_canonical) {
            self.lock().retain(|(.., other)| !Arc::ptr_eq(other, &reading));
        }
        commit
    }

    fn find_or_add(&self, base: &str, height: u64) -> Reading {
        let mut recent = self.lock();
        if let Some((.., reading)) = recent.iter().find(|(node, at, _)| (node.as_str(), *at) == (base, height)) {
            return Arc::clone(reading);
        }
        let reading = Reading::default();
        recent.truncate(KEPT - 1);
        recent.push_front((base.to_owned(), height, Arc::clone(&reading)));
        reading
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<(String, u64, Reading)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn only_a_canonical_commit_is_asked_for_once() {
        for (is_canonical, expected) in [(true, 1), (false, 3)] {
            let requests = Arc::new(AtomicU32::new(0));
            let counted = Arc::clone(&requests);
            let header = json!({"header": {"proposer_address": "AA"}, "commit": {"signatures": []}});
            let answer = json!({"result": {"signed_header": header, "canonical": is_canonical}}).to_string();
            let canned = move |_: &str, _: &[u8]| {
                counted.fetch_add(1, SeqCst);
                (200, answer.clone().into_bytes())
            };
            let (client, recent) = (Client::canned(Arc::new(canned)).unwrap(), RecentCommits::default());
            for _ in 0..3 {
                assert_eq!(recent.read(&client, "http://10.0.0.1:26657", 9).await.unwrap().proposer, "AA");
            }
            assert_eq!(requests.load(SeqCst), expected);
        }
    }
}
