//! How long the requests of one poll may take.

use std::{
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use mainstay_net::{Deadline, Failure};
use tokio::time::Instant;

/// What a timeout applies to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeoutOf {
    AllRequests,
    /// For a node. Up to three requests precede that for its head, and under one deadline a node that answers each in time
    /// would count as silent. No request begins later than one timeout after the head, so that it is reported while fresh.
    EachRequest,
}

pub(super) struct TimeLimit {
    timeout: Duration,
    of: TimeoutOf,
    from_start: Deadline,
    answered_at: OnceLock<Instant>,
    has_run_out: AtomicBool,
}

impl TimeLimit {
    pub fn new(timeout: Duration, of: TimeoutOf) -> Self {
        let from_start = Deadline::within(timeout);
        Self { timeout, of, from_start, answered_at: OnceLock::new(), has_run_out: AtomicBool::new(false) }
    }

    /// Notes the answer with the head.
    pub fn note_answer(&self) {
        self.answered_at.get_or_init(Instant::now);
    }

    /// Returns the deadline of a request, or fails if it is too late for one.
    pub fn begin_request(&self) -> Result<Deadline, Failure> {
        if self.of == TimeoutOf::AllRequests {
            return Ok(self.from_start);
        }
        if self.answered_at.get().is_some_and(|at| at.elapsed() >= self.timeout) {
            self.has_run_out.store(true, Relaxed);
            return Err(Failure::Silent { connected: true });
        }
        Ok(Deadline::within(self.timeout))
    }

    /// Whether a request was left out for lack of time.
    pub fn has_run_out(&self) -> bool {
        self.has_run_out.load(Relaxed)
    }

    /// Whether the requests so far have taken at most half of the timeout.
    pub fn has_half(&self) -> bool {
        self.from_start.has_half()
    }
}
