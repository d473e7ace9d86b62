//! The times of a simulation, as its reader knows them.

use jiff::{SignedDuration, Timestamp};
use mainstay_analysis::{format, simulation::SimulationResult};
use mainstay_resources::Duration;

/// A recording that begins before 2001 counts from its own start (Unix milliseconds).
const EARLIEST_DATE: i64 = 1_000_000_000_000;

/// Dates in UTC for a recording that has them, else the time since the start.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Option<Timestamp>);

impl Clock {
    pub fn of(result: &SimulationResult, scenario: Option<&str>) -> Self {
        let has_dates = scenario.is_none() && result.begins_at >= EARLIEST_DATE;
        Self(Timestamp::from_millisecond(result.begins_at).ok().filter(|_| has_dates))
    }

    /// `at` is in milliseconds since the start.
    pub fn format_time(self, at: u64) -> String {
        self.find_date(at).map_or_else(|| format_offset(at), |date| format!("{date:.0}"))
    }

    /// The same for an axis, which has little room.
    pub fn format_tick(self, at: u64) -> String {
        self.find_date(at).map_or_else(|| format_offset(at), |date| date.strftime("%m-%d %H:%M").to_string())
    }

    /// A scenario has round durations; those of a recording would read as `20159m`.
    pub fn format_span(self, millis: u64) -> String {
        match self.0 {
            Some(_) => format::millis(millis.try_into().unwrap_or(i64::MAX)),
            None => Duration::from_millis(millis).to_string(),
        }
    }

    fn find_date(self, at: u64) -> Option<Timestamp> {
        self.0?.checked_add(SignedDuration::from_millis(at.try_into().ok()?)).ok()
    }
}

fn format_offset(at: u64) -> String {
    let seconds = at / 1000;
    format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}
