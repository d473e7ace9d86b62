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
    /// would count as silent. The requests after the head are limited, because it is reported only at the end of the poll.
    EachRequest,
}

pub(super) struct TimeLimit {
    timeout: Duration,
    /// How long the values of a poll are valid.
    stale_after: Duration,
    of: TimeoutOf,
    begun_at: Instant,
    from_start: Deadline,
    no_request_after: OnceLock<Instant>,
    has_run_out: AtomicBool,
}

impl TimeLimit {
    pub fn new(timeout: Duration, stale_after: Duration, of: TimeoutOf) -> Self {
        let (from_start, has_run_out) = (Deadline::within(timeout), AtomicBool::new(false));
        Self {
            timeout,
            stale_after,
            of,
            begun_at: Instant::now(),
            from_start,
            no_request_after: OnceLock::new(),
            has_run_out,
        }
    }

    /// Notes the answer with the head. Further requests are expected to take as long as that one.
    pub fn note_answer(&self, latency: Duration) {
        // Before this head is stale, the rest of this poll, the next head and the rest of that poll have to pass.
        let rest_of_poll = self.stale_after.saturating_sub(self.begun_at.elapsed()) / 2;
        let time_to_begin = self.timeout.min(rest_of_poll.saturating_sub(latency));
        self.no_request_after.get_or_init(|| Instant::now() + time_to_begin);
    }

    /// Returns the deadline of a request, or fails if it is too late for one.
    pub fn begin_request(&self) -> Result<Deadline, Failure> {
        if self.of == TimeoutOf::AllRequests {
            return Ok(self.from_start);
        }
        if self.no_request_after.get().is_some_and(|at| Instant::now() >= *at) {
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
