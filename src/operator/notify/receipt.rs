//! The combined delivery result of a notice over all its sinks.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The delivery result of a notice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// At least one of the named sinks accepted it.
    Delivered,
    /// No sink accepted it; `why` has the error of each.
    GaveUp { why: String },
    /// No configured sink was named.
    NoSink,
}

/// Collects the results of all sinks of a notice: the first success counts, or else all failures together once the last
/// reference is dropped.
#[derive(Debug)]
pub(super) struct Receipt {
    answer: Mutex<Option<oneshot::Sender<Delivery>>>,
    failures: Mutex<Vec<String>>,
}

impl Receipt {
    pub(super) fn new() -> (Arc<Self>, oneshot::Receiver<Delivery>) {
        let (answer, delivery) = oneshot::channel();
        (Arc::new(Self { answer: Mutex::new(Some(answer)), failures: Mutex::default() }), delivery)
    }

    pub(super) fn answer(&self, delivery: Delivery) {
        if let Some(answer) = self.answer.lock().take() {
            // The receiver may have been dropped.
            drop(answer.send(delivery));
        }
    }

    pub(super) fn fail(&self, sink: &str, why: &str) {
        self.failures.lock().push(format!("{sink}: {why}"));
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        let failures = std::mem::take(self.failures.get_mut());
        let why = if failures.is_empty() { "the process is stopping".to_owned() } else { failures.join("; ") };
        self.answer(Delivery::GaveUp { why });
    }
}
