//! Time limits of launchers. Their signer has no window, so the time for which it may run must end by itself.

/// How long a launcher may run its signer after a read of the record, and how exact clocks are. Milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    /// Counted from when the launcher *sent* the request whose answer named it as the signer.
    pub hold: u64,
    /// How much two clocks may differ, in thousandths.
    pub drift: u16,
    /// Time for what follows the end of the hold: the kill, and steps of the clocks.
    pub margin: u64,
}

/// The longest pause of a launcher between two reads of the record (milliseconds).
pub const PAUSE: u64 = 1_000;
/// For how long it waits for an answer (milliseconds).
pub const ANSWER: u64 = 5_000;
/// How long its command has to stop gracefully before the hold ends (milliseconds).
pub const STOP: u64 = 8_000;
/// The shortest hold: two reads in a row may fail, and the command still has time to stop (milliseconds).
pub const SHORTEST: u64 = 2 * (PAUSE + ANSWER) + STOP;
/// The longest hold: for so long a signer that vanished blocks the failover (milliseconds).
pub const LONGEST: u64 = 600_000;

impl Timing {
    /// The timing of this hold; `None` outside of the limits.
    pub const fn of(hold: u64) -> Option<Self> {
        // Working clocks differ by much less than a hundredth, and a kill takes milliseconds.
        if SHORTEST <= hold && hold <= LONGEST { Some(Self { hold, drift: 10, margin: 5_000 }) } else { None }
    }

    /// When a hold ends. Both times are of the launcher's own monotonic clock, and `sent` is from before the request:
    /// counted from the answer, the hold would be longer by the duration of the request.
    pub const fn ends(&self, sent: u64) -> u64 {
        sent.saturating_add(self.hold)
    }

    /// How long the operator process waits after it has itself seen `Revoking`, by its own monotonic clock. The wait starts
    /// again after every restart.
    pub fn wait(&self) -> u64 {
        let (hold, drift) = (u128::from(self.hold), u128::from(self.drift));
        // With a drift of 100 % a clock may stand still: the wait never ends.
        let wait = 1000_u128.checked_sub(drift).filter(|rest| *rest > 0).map(|rest| {
            let slowest = (hold * (1000 + drift)).div_ceil(rest);
            slowest + u128::from(self.margin)
        });
        wait.and_then(|wait| u64::try_from(wait).ok()).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_covers_a_slow_launcher_and_a_fast_operator() {
        assert_eq!(Timing { hold: 10_000, drift: 0, margin: 0 }.wait(), 10_000);
        assert_eq!(Timing { hold: 10_000, drift: 10, margin: 500 }.wait(), 10_703);
        assert_eq!(Timing { hold: u64::MAX, drift: 10, margin: 500 }.wait(), u64::MAX);
        assert_eq!(Timing { hold: 10_000, drift: 1000, margin: 0 }.wait(), u64::MAX);
    }

    #[test]
    fn hold_outside_of_its_limits_is_rejected() {
        // The CRD of `FailoverGroup` states the same limits.
        assert_eq!((SHORTEST, LONGEST), (20_000, 600_000));
        assert_eq!(Timing::of(SHORTEST - 1), None);
        assert_eq!(Timing::of(LONGEST + 1), None);
        assert_eq!(Timing::of(30_000).expect("the default").wait(), 35_607);
    }

    #[test]
    fn hold_is_counted_from_the_request() {
        assert_eq!(Timing { hold: 10_000, drift: 0, margin: 0 }.ends(5), 10_005);
    }
}
