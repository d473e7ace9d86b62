//! How far the chain can be, as far as this signer knows. The window is never raised above that: otherwise a node could
//! reserve heights that the chain reaches much later, and the next term begins above all of them.

use super::Limits;
use crate::Height;

/// The most blocks that a chain makes in a second, for the time in which its head is not reported. `CometBFT` chains make
/// one to three.
const RATE: u64 = 10;
/// How far a node may be ahead of the head that it reported.
const SLACK: u64 = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ObservedHead {
    pub height: Height,
    /// Milliseconds of a monotonic clock.
    pub at: u64,
}

impl ObservedHead {
    fn after(&self, now: u64) -> Height {
        self.height.plus(now.saturating_sub(self.at).saturating_mul(RATE) / 1_000)
    }
}

/// The highest height that the chain can have reached: a little above its head. Where no head is known, it is as far above
/// `begun`, where this process began to sign, as the window may be moved at once. From there on it rises no faster than a
/// chain.
pub fn reach(head: Option<ObservedHead>, begun: ObservedHead, limits: &Limits, now: u64) -> Height {
    match head {
        Some(head) => head.after(now).plus(SLACK),
        None => begun.after(now).plus(limits.window).plus(limits.jump),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: Limits = Limits { window: 20, jump: 1_000, reach: Height(0) };

    fn head(height: u64, at: u64) -> ObservedHead {
        ObservedHead { height: Height(height), at }
    }

    #[test]
    fn reach_rises_from_the_head_no_faster_than_a_chain() {
        let far = |now| reach(Some(head(500, 7_000)), head(100, 0), &LIMITS, now);
        assert_eq!(far(7_000), Height(520));
        assert_eq!(far(6_000), Height(520), "a clock that never goes back");
        assert_eq!(far(8_000), Height(530));
        assert!(far(u64::MAX) > Height(1 << 50), "no sum is too large");
    }

    #[test]
    fn reach_without_a_head_is_one_jump_above_the_start() {
        let far = |now| reach(None, head(100, 5_000), &LIMITS, now);
        assert_eq!(far(5_000), Height(1_120));
        assert_eq!(far(65_000), Height(1_720));
    }
}
