//! PURE. The pause before a node is asked again that keeps giving unusable answers, as at a rate limit.

use std::time::Duration;

/// A stall is timed from the first answer of a reference. After a longer pause its restart would come later than 200 s.
const LONGEST_PAUSE: Duration = Duration::from_secs(12);

/// The pause instead of `every`, after so many unusable answers in a row. Two may be chance.
pub(super) fn choose_pause(every: Duration, refusals: u32) -> Duration {
    every.saturating_mul(2_u32.saturating_pow(refusals.saturating_sub(2))).min(LONGEST_PAUSE).max(every)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_that_keeps_refusing_is_asked_less_often_and_never_more() {
        let pause = |every, refusals| choose_pause(Duration::from_secs(every), refusals).as_secs();
        assert_eq!([0, 2, 3, 4, 5, u32::MAX].map(|refusals| pause(3, refusals)), [3, 3, 6, 12, 12, 12]);
        assert_eq!([0, 5].map(|refusals| pause(30, refusals)), [30, 30]);
    }
}
