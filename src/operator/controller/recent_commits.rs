//! The commits that were read last. The validator policies of a network ask the same node for the same commit at about the
//! same time, and one request serves them all. A node that keeps failing is asked less often by all of them.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use mainstay_core::signal::Mono;
use mainstay_net::Client;
use mainstay_telemetry::cometbft::{Commit, commit_at};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::back_off::choose_pause;

const KEPT: usize = 64;
/// The pause after a first failure: below the interval of the callers, so that it delays none.
const FIRST_PAUSE: Duration = Duration::from_millis(750);
/// Failures are forgotten when a node was not asked for this long (milliseconds).
const FORGOTTEN_AFTER: u64 = 60_000;

type Reading = Arc<OnceCell<Option<Commit>>>;

/// A [`mainstay_core::fleet::CommitRequest`] with the base URL of its node.
pub struct CommitQuery {
    pub base: String,
    pub height: u64,
    pub has_block: bool,
}

#[derive(Debug, Default)]
pub struct RecentCommits(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// By the base URL of the node and the height.
    readings: VecDeque<(String, u64, Reading)>,
    /// By the base URL: how many requests in a row have failed, and when the last was sent.
    failures: BTreeMap<String, (u32, Mono)>,
}

impl RecentCommits {
    /// As [`commit_at`]; `None` also while the node is not asked.
    pub async fn read(&self, client: &Client, query: &CommitQuery, now: Mono) -> Option<Commit> {
        let reading = self.0.lock().find_or_add(query, now)?;
        let ask = || async {
            let commit = commit_at(client, &query.base, query.height).await;
            self.0.lock().note_answer(query, commit.is_some(), now);
            commit
        };
        let commit = reading.get_or_init(ask).await.clone();
        // Only a canonical commit stays as it is.
        if commit.as_ref().is_none_or(|commit| !commit.is_canonical) {
            self.0.lock().readings.retain(|(.., other)| !Arc::ptr_eq(other, &reading));
        }
        commit
    }
}

impl State {
    fn is_paused(&self, base: &str, now: Mono) -> bool {
        let lasts =
            |&(count, at): &(u32, Mono)| Duration::from_millis(now.since(at)) < choose_pause(FIRST_PAUSE, count);
        self.failures.get(base).is_some_and(lasts)
    }

    fn note_answer(&mut self, query: &CommitQuery, is_usable: bool, now: Mono) {
        self.failures.retain(|_, (_, at)| now.since(*at) < FORGOTTEN_AFTER);
        if is_usable {
            self.failures.remove(&query.base);
        } else if query.has_block {
            let count = self.failures.get(&query.base).map_or(0, |(count, _)| *count);
            self.failures.insert(query.base.clone(), (count.saturating_add(1), now));
        }
    }

    /// `None` if the commit would need a request during the node's pause.
    fn find_or_add(&mut self, query: &CommitQuery, now: Mono) -> Option<Reading> {
        let CommitQuery { base, height, .. } = query;
        let is_paused = self.is_paused(base, now);
        if let Some((.., reading)) = self.readings.iter().find(|(node, at, _)| (node, at) == (base, height)) {
            return (reading.initialized() || !is_paused).then(|| Arc::clone(reading));
        }
        if is_paused {
            return None;
        }
        let reading = Reading::default();
        self.readings.truncate(KEPT - 1);
        self.readings.push_front((base.clone(), *height, Arc::clone(&reading)));
        Some(reading)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

    use serde_json::json;

    use super::*;

    fn commit(is_canonical: bool) -> (u16, Vec<u8>) {
        let header = json!({"header": {"proposer_address": "AA"}, "commit": {"signatures": []}});
        (200, json!({"result": {"signed_header": header, "canonical": is_canonical}}).to_string().into_bytes())
    }

    fn refusal() -> (u16, Vec<u8>) {
        (429, b"Too Many Requests".to_vec())
    }

    /// Reads one commit each second for a minute. Returns the seconds of the requests, and how many reads had a result.
    async fn read_for_a_minute(
        has_block: bool,
        answer: impl Fn(u64) -> (u16, Vec<u8>) + Send + Sync + 'static,
    ) -> (Vec<u64>, usize) {
        let (clock, requests) = (Arc::new(AtomicU64::new(0)), Arc::new(Mutex::new(Vec::new())));
        let (now, noted) = (Arc::clone(&clock), Arc::clone(&requests));
        let canned = move |_: &str, _: &[u8]| {
            noted.lock().push(now.load(SeqCst));
            answer(now.load(SeqCst))
        };
        let (client, recent) = (Client::canned(Arc::new(canned)).unwrap(), RecentCommits::default());
        let query = CommitQuery { base: "http://10.0.0.1:26657".into(), height: 9, has_block };
        let mut results = 0;
        for second in 0..60 {
            clock.store(second, SeqCst);
            results += usize::from(recent.read(&client, &query, Mono(second * 1000)).await.is_some());
        }
        (requests.lock().clone(), results)
    }

    #[tokio::test]
    async fn only_a_canonical_commit_is_asked_for_once() {
        assert_eq!(read_for_a_minute(true, |_| commit(true)).await, (vec![0], 60));
        assert_eq!(read_for_a_minute(true, |_| commit(false)).await, ((0..60).collect(), 60));
    }

    #[tokio::test]
    async fn node_that_refuses_commits_is_asked_less_often_until_it_answers() {
        let (requests, _) = read_for_a_minute(true, |_| refusal()).await;
        assert_eq!(requests, [0, 1, 2, 4, 7, 13, 25, 37, 49]);
        let recovers = |second| if second < 10 { refusal() } else { commit(false) };
        let (requests, _) = read_for_a_minute(true, recovers).await;
        assert_eq!(requests[..8], [0, 1, 2, 4, 7, 13, 14, 15]);
    }

    #[tokio::test]
    async fn commit_that_was_read_is_returned_during_a_pause() {
        let requests = AtomicU64::new(0);
        let canned =
            move |_: &str, _: &[u8]| if requests.fetch_add(1, SeqCst) == 1 { refusal() } else { commit(true) };
        let (client, recent) = (Client::canned(Arc::new(canned)).unwrap(), RecentCommits::default());
        let mut results = Vec::new();
        for height in [9, 10, 9, 11] {
            let query = CommitQuery { base: "http://10.0.0.1:26657".into(), height, has_block: true };
            results.push(recent.read(&client, &query, Mono(0)).await.is_some());
        }
        assert_eq!(results, [true, false, true, false]);
    }

    #[tokio::test]
    async fn wait_for_the_next_block_causes_no_pause() {
        assert_eq!(read_for_a_minute(false, |_| refusal()).await, ((0..60).collect(), 0));
    }
}
