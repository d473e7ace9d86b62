//! PURE. How long a balance lasts at the recent rate of spending.

use std::collections::VecDeque;

use mainstay_core::signal::{Mono, Unknown, Value};

/// The runway is computed from the spending in this period (milliseconds).
const SPENDING: u64 = 24 * 3_600_000;
/// The shortest period for that (milliseconds).
const LEAST_SPENDING: u64 = 600_000;
/// The interval for recording the balance (milliseconds).
const NOTED_EVERY: u64 = 300_000;

/// Recorded balances, in any unit.
#[derive(Clone, Debug, Default)]
pub(crate) struct Runway(VecDeque<(Mono, u128)>);

impl Runway {
    /// A top-up starts the measurement again.
    pub fn measure(&mut self, balance: u128, now: Mono) -> Result<Value, Unknown> {
        let balances = &mut self.0;
        if balances.back().is_some_and(|(_, before)| balance > *before) {
            balances.clear();
        }
        if balances.back().is_none_or(|(at, _)| now.since(*at) >= NOTED_EVERY) {
            balances.push_back((now, balance));
        }
        while balances.front().is_some_and(|(at, _)| now.since(*at) > SPENDING) {
            balances.pop_front();
        }
        let Some((at, then)) = balances.front() else { return Err(Unknown::NotYet) };
        let (elapsed, spent) = (now.since(*at), then.saturating_sub(balance));
        if elapsed < LEAST_SPENDING || spent == 0 {
            return Err(Unknown::NotYet);
        }
        let micros = balance.checked_mul(u128::from(elapsed) * 1000).map(|product| product / spent);
        Ok(Value::Micros(micros.and_then(|micros| micros.try_into().ok()).unwrap_or(i64::MAX)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;

    #[test]
    fn runway_follows_the_rate_of_spending() {
        let mut runway = Runway::default();
        assert_eq!(runway.measure(100_000_000, Mono(0)), Err(Unknown::NotYet));
        assert_eq!(runway.measure(99_000_000, Mono(5 * MINUTE)), Err(Unknown::NotYet), "too early");
        // A coin in five minutes: 98 coins last for 490 minutes.
        assert_eq!(runway.measure(98_000_000, Mono(10 * MINUTE)), Ok(Value::Micros(490 * 60_000_000)));
        assert_eq!(runway.measure(500_000_000, Mono(15 * MINUTE)), Err(Unknown::NotYet), "topped up");
        assert_eq!(runway.measure(0, Mono(30 * MINUTE)), Ok(Value::Micros(0)));
    }
}
