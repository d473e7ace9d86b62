//! The rules of client-go's leader election as a pure function.

use super::Mono;

/// Longest time to wait for another holder's lease to expire, whatever duration it has (milliseconds).
const LONGEST_LEASE: u64 = 60_000;
/// Attempts to release the lease on a graceful exit; after that it expires.
const RELEASE_ATTEMPTS: u8 = 3;

/// Durations in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    /// A lease that this process has seen unchanged for so long may be taken.
    pub lease: u64,
    /// How long a leader leads after it *sent* its last confirmed renewal.
    pub renew_deadline: u64,
    /// Interval between reads of the lease.
    pub retry: u64,
    /// Timeout of a request to the API server; after it the outcome is unknown.
    pub call: u64,
}

/// client-go's defaults. Two clocks may differ in rate by half before two leaders are possible.
impl Default for Timing {
    fn default() -> Self {
        Self { lease: 15_000, renew_deadline: 10_000, retry: 2_000, call: 5_000 }
    }
}

/// The relevant fields of a Lease object. Timestamps are not, because another machine's clock wrote them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    /// `metadata.uid`: distinguishes a recreated lease.
    pub uid: String,
    /// `metadata.resourceVersion`: any change shows that the holder is alive.
    pub version: String,
    /// `spec.holderIdentity`; `None` after a release.
    pub holder: Option<String>,
    /// `spec.leaseDurationSeconds` in milliseconds; 0 if absent.
    pub duration: u64,
}

/// The state of one candidate for the lease.
///
/// A *new* lease object in its own name counts only after a probation of one lease duration: the leader under a deleted
/// object may not know yet that it is gone.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Candidate {
    identity: String,
    timing: Timing,
    /// The lease as last read or written, and since when it has been unchanged.
    seen: Option<(Lease, Mono)>,
    /// The last read or write failed: read before the next write.
    stale: bool,
    /// When the pending write was sent.
    writing: Option<Mono>,
    /// When the last confirmed write in its own name was sent.
    renewed: Option<Mono>,
    /// The end of a new lease's probation; no leadership before.
    probation: Mono,
    /// When its requests began to fail, until one is answered.
    cut_off_at: Option<Mono>,
    /// Until when the holder may renew a lease that expired while the API server was away.
    holder_returns_by: Mono,
    /// While leaving: the remaining attempts to release.
    leaving: Option<u8>,
}

/// The time in which a candidate leads: `from <= now < until`. Empty if it does not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Term {
    pub from: Mono,
    pub until: Mono,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Event {
    pub now: Mono,
    /// A random number that spreads the retries of candidates.
    pub dice: u64,
    pub input: Input,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// The start, or the end of a wait.
    Woke,
    /// The result of the pending request.
    Answered(Answer),
    /// Every guarded action has ended and none will start: release the lease.
    Leave,
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The lease as read or written.
    Lease(Lease),
    /// A read found no lease.
    Absent,
    /// A write was definitely not applied: 409, or 404 on an update.
    Refused,
    /// Anything else, mostly a timeout: a write may have been applied, or may still be.
    Unknown,
}

/// What to do next. Its result is the next event.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    Read,
    /// Create the lease in the candidate's name.
    Create,
    /// Replace the lease if it is still at `version`.
    Replace {
        version: String,
        /// The holder to write; `None` releases.
        holder: Option<String>,
    },
    /// Wait for so many milliseconds.
    Wait(u64),
    Done,
}

/// Handles one event and returns the next effect.
#[must_use]
pub fn step(candidate: Candidate, event: Event) -> (Candidate, Effect) {
    let Event { now, dice, input } = event;
    let mut next = candidate;
    let effect = match input {
        Input::Woke => next.wake(now),
        Input::Leave => next.leave(now),
        Input::Answered(answer) => next.hear(answer, now, dice),
    };
    (next, effect)
}

impl Term {
    pub const fn contains(self, now: Mono) -> bool {
        self.from.0 <= now.0 && now.0 < self.until.0
    }
}

impl Candidate {
    /// `identity` must be unique per process: with a reused name, a restarted container would mistake the lease of its
    /// predecessor for its own.
    pub fn new(identity: impl Into<String>, timing: Timing) -> Self {
        Self {
            identity: identity.into(),
            timing,
            seen: None,
            stale: true,
            writing: None,
            renewed: None,
            probation: Mono(0),
            cut_off_at: None,
            holder_returns_by: Mono(0),
            leaving: None,
        }
    }

    /// The time in which it leads, as currently known.
    pub fn term(&self) -> Term {
        match self.renewed {
            Some(sent) if self.leaving.is_none() => {
                Term { from: sent.max(self.probation), until: sent.plus(self.timing.renew_deadline) }
            }
            _ => Term::default(),
        }
    }

    /// Until when a replica is known to lead: this one, or another whose lease has not expired.
    pub fn led_until(&self) -> Mono {
        match &self.seen {
            Some((lease, since)) if lease.holder.is_some() && !self.owns(lease) => {
                since.plus(self.patience(lease))
            }
            _ => self.term().until,
        }
    }

    fn wake(&mut self, now: Mono) -> Effect {
        match &self.seen {
            // A leader writes without reading first: `resourceVersion` detects conflicts.
            Some((lease, _)) if !self.stale && self.owns(lease) => self.claim(now),
            _ => Effect::Read,
        }
    }

    fn leave(&mut self, now: Mono) -> Effect {
        self.leaving = Some(RELEASE_ATTEMPTS);
        self.release(now)
    }

    fn hear(&mut self, answer: Answer, now: Mono, dice: u64) -> Effect {
        let writing = self.writing.take();
        self.stale = !matches!(answer, Answer::Lease(_));
        // Only the former leader knows the alerts that it has sent meanwhile, so it gets the first chance.
        if answer == Answer::Unknown {
            self.cut_off_at.get_or_insert(now);
        } else if self.cut_off_at.take().is_some_and(|at| now.since(at) >= self.timing.lease) {
            self.holder_returns_by = now.plus(self.timing.lease);
        }
        match answer {
            Answer::Lease(lease) => {
                self.observe(lease, now);
                if let Some(sent) = writing
                    && self.holds()
                {
                    self.renewed = Some(sent);
                }
                match (self.leaving, writing) {
                    (Some(_), _) => self.release(now),
                    (None, Some(_)) => self.pause(dice),
                    (None, None) => self.contend(now, dice),
                }
            }
            Answer::Absent if self.leaving.is_some() => Effect::Done,
            Answer::Absent => {
                self.seen = None;
                self.writing = Some(now);
                Effect::Create
            }
            Answer::Refused | Answer::Unknown if self.leaving.is_some() => self.release(now),
            Answer::Refused | Answer::Unknown => self.pause(dice),
        }
    }

    /// Records a lease. One in this candidate's name with an unknown uid was created by it, and starts a probation.
    fn observe(&mut self, lease: Lease, now: Mono) {
        let known = self.seen.as_ref().is_some_and(|(seen, _)| seen.uid == lease.uid);
        if self.owns(&lease) && !known {
            self.probation = now.plus(self.timing.lease);
        }
        match &self.seen {
            Some((seen, _)) if *seen == lease => {}
            _ => self.seen = Some((lease, now)),
        }
    }

    /// The next effect after a read.
    fn contend(&mut self, now: Mono, dice: u64) -> Effect {
        let Some((lease, since)) = &self.seen else { return Effect::Read };
        if lease.holder.is_none() || self.owns(lease) {
            return self.claim(now);
        }
        match self.patience(lease).saturating_sub(now.since(*since)).max(self.holder_returns_by.since(now)) {
            0 => self.claim(now),
            left => Effect::Wait(left.min(self.breather(dice))),
        }
    }

    /// How long an unchanged lease still belongs to its holder.
    fn patience(&self, lease: &Lease) -> u64 {
        lease.duration.min(LONGEST_LEASE).max(self.timing.lease)
    }

    fn claim(&mut self, now: Mono) -> Effect {
        self.replace(now, Some(self.identity.clone()))
    }

    /// Releases the lease if this candidate holds it. One on probation must expire instead, because the next candidate leads
    /// at once with a free lease.
    fn release(&mut self, now: Mono) -> Effect {
        match self.leaving {
            Some(left) if left > 0 && self.renewed.is_some() && self.probation <= now => {
                self.leaving = Some(left - 1);
                match (self.stale, self.holds()) {
                    (true, _) => Effect::Read,
                    (false, true) => self.replace(now, None),
                    (false, false) => Effect::Done,
                }
            }
            _ => Effect::Done,
        }
    }

    fn replace(&mut self, now: Mono, holder: Option<String>) -> Effect {
        let Some((lease, _)) = &self.seen else { return Effect::Read };
        self.writing = Some(now);
        Effect::Replace { version: lease.version.clone(), holder }
    }

    fn holds(&self) -> bool {
        self.seen.as_ref().is_some_and(|(lease, _)| self.owns(lease))
    }

    fn owns(&self, lease: &Lease) -> bool {
        lease.holder.as_deref() == Some(self.identity.as_str())
    }

    fn pause(&self, dice: u64) -> Effect {
        Effect::Wait(self.breather(dice))
    }

    /// The retry period plus up to a quarter, so that candidates do not retry in lockstep.
    fn breather(&self, dice: u64) -> u64 {
        self.timing.retry + dice % (self.timing.retry / 4 + 1)
    }
}
