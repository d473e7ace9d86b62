//! Keeps the running tasks equal to a wanted set.

use std::{
    collections::HashMap,
    hash::{BuildHasher, Hash, RandomState},
};

use tokio_util::sync::CancellationToken;

/// The token that cancels each running task, by a randomly keyed hash of its key: the keys of probes are large.
#[derive(Debug, Default)]
pub struct Running(HashMap<u64, CancellationToken>, RandomState);

impl Running {
    /// Cancels the tasks that are no longer wanted and starts the new ones. All of them end with `stop`.
    pub fn follow<K: Hash>(
        &mut self,
        wanted: impl IntoIterator<Item = K>,
        stop: &CancellationToken,
        mut start: impl FnMut(K, CancellationToken),
    ) {
        let mut before = std::mem::take(&mut self.0);
        for key in wanted {
            self.0.entry(self.1.hash_one(&key)).or_insert_with_key(|hash| {
                before.remove(hash).unwrap_or_else(|| {
                    let running = stop.child_token();
                    start(key, running.clone());
                    running
                })
            });
        }
        before.values().for_each(CancellationToken::cancel);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unwanted_tasks_are_cancelled_and_wanted_ones_run() {
        let (stop, mut running, mut started) = (CancellationToken::new(), Running::default(), Vec::new());
        running.follow([1, 2], &stop, |key, token| started.push((key, token)));
        running.follow([2, 3], &stop, |key, token| started.push((key, token)));
        let ended = |of: i32| started.iter().find(|(key, _)| *key == of).map(|(_, token)| token.is_cancelled());
        assert_eq!((started.len(), ended(1), ended(2), ended(3)), (3, Some(true), Some(false), Some(false)));
        stop.cancel();
        assert_eq!((ended(2), ended(3)), (Some(true), Some(true)));
    }
}
