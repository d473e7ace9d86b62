//! PURE. Detects clock skew, and describes it in a condition. No decision depends on it.

use mainstay_core::signal::{Mono, Now};
use mainstay_resources::reported::ConditionReason;

use super::estimate::APART;

/// A reported difference ends when it is smaller than this (milliseconds).
const TOGETHER: u64 = 3_000;
/// A difference must last this long to be reported (milliseconds).
const LASTS: u64 = 60_000;

/// Differences between clocks (milliseconds), if larger than a few seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Skew {
    /// How far one API server's clock is ahead of the others'; negative if behind.
    pub servers: Option<i64>,
    /// How far this machine's clock is ahead of the API servers'; negative if behind.
    pub machine: Option<i64>,
}

/// Compares this machine's clock with the API servers'.
#[derive(Debug, Default)]
pub struct Machine {
    apart: Option<i64>,
    /// Since when the opposite of `apart` is measured.
    turned: Option<Mono>,
}

impl Skew {
    /// Whether any clocks differ.
    pub const fn is_any(&self) -> bool {
        self.servers.is_some() || self.machine.is_some()
    }

    /// The condition's reason.
    pub const fn reason(&self) -> ConditionReason {
        match (self.servers, self.machine) {
            (None, None) => ConditionReason::InStep,
            (Some(_), None) => ConditionReason::ServersDiffer,
            (None, Some(_)) => ConditionReason::MachineDiffers,
            (Some(_), Some(_)) => ConditionReason::AllDiffer,
        }
    }

    /// The condition's message: which clocks differ by how much, and what to do. Empty if none differ.
    pub fn message(&self) -> String {
        let side =
            |by: i64| format!("{} s {}", by.unsigned_abs() / 1000, if by < 0 { "behind" } else { "ahead of" });
        let servers = self.servers.map(|by| {
            format!(
                "the clock of at least one API server is {} the others: synchronise the control plane's machines by NTP",
                side(by)
            )
        });
        let machine = self.machine.map(|by| {
            format!(
                "the clock of the node that the leading operator runs on is {} the API server's: synchronise both \
                 machines by NTP",
                side(by)
            )
        });
        servers.into_iter().chain(machine).collect::<Vec<_>>().join("; ")
    }
}

impl Machine {
    pub(super) fn compare(&mut self, now: Now) {
        let by = now.wall.0.saturating_sub(now.server.0);
        let is_apart = by.unsigned_abs() > if self.apart.is_some() { TOGETHER } else { APART };
        if is_apart == self.apart.is_some() {
            self.turned = None;
        } else if now.mono.since(*self.turned.get_or_insert(now.mono)) >= LASTS {
            (self.apart, self.turned) = (is_apart.then_some(by), None);
        }
    }

    /// The difference when it was detected.
    pub(super) const fn apart(&self) -> Option<i64> {
        self.apart
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_core::signal::{Server, Wall};

    /// The reported difference in each second, while this machine's clock is ahead by `ahead`.
    fn reported(ahead: impl Fn(u64) -> i64) -> Vec<Option<i64>> {
        let mut machine = Machine::default();
        let at = |second: u64| {
            let server = 1_800_000_000_000 + 1_000 * second.cast_signed();
            machine.compare(Now {
                mono: Mono(1_000 * second),
                wall: Wall(server + ahead(second)),
                server: Server(server),
            });
            machine.apart()
        };
        (0..600).map(at).collect()
    }

    #[test]
    fn only_a_lasting_difference_is_reported() {
        assert_eq!(reported(|second| if second % 50 < 45 { 90_000 } else { 0 }), [None; 600]);
        // Around the limit.
        let close = reported(|second| if second % 2 == 0 { 5_500 } else { 4_500 });
        assert!(close.iter().all(Option::is_none));
        let wrong = reported(|second| if second < 300 { -90_000 - second.cast_signed() } else { 0 });
        let turns: Vec<_> = (1..600).filter(|second| wrong[*second] != wrong[second - 1]).collect();
        assert_eq!((turns, wrong[100], wrong[599]), (vec![60, 360], Some(-90_060), None), "one value, one end");
    }

    #[test]
    fn message_names_the_clock_and_the_remedy() {
        assert_eq!(
            (Skew::default().reason(), Skew::default().message()),
            (ConditionReason::InStep, String::new())
        );
        let both = Skew { servers: Some(180_400), machine: Some(-90_000) };
        let message = both.message();
        assert!(message.contains("at least one API server is 180 s ahead of the others"), "{message}");
        assert!(message.contains("the leading operator runs on is 90 s behind the API server's"), "{message}");
        assert!(message.contains("synchronise") && both.reason() == ConditionReason::AllDiffer);
    }
}
