//! Recurring time windows with time zones. A library computes when they start; whether one is open at a given instant is
//! determined here.

use cronexpr::{Crontab, parse_crontab};
use jiff::Timestamp;
use mainstay_resources::policy::Schedule;
use serde::{Deserialize, Serialize};

use super::Problem;
use crate::signal::text::line;

/// A recurring time window.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Window {
    /// Whether actions are denied within it; otherwise they are denied outside of it.
    pub denies: bool,
    /// Its start: five fields of cron and the time zone.
    pub begins: String,
    /// Its duration (milliseconds).
    pub lasts: u64,
    pub reason: String,
}

/// Maximum number of starts to check for the end of overlapping windows.
const MOST_BEGINNINGS: usize = 64;

impl Window {
    pub fn of(written: &mainstay_resources::policy::Window, place: &str) -> Result<Self, Problem> {
        let (denies, Schedule { cron, duration, time_zone }) = match (&written.deny, &written.allow) {
            (Some(deny), None) => (true, deny),
            (None, Some(allow)) => (false, allow),
            _ => return Err(Problem::new(place, "exactly one of deny and allow")),
        };
        let begins = format!("{cron} {time_zone}");
        if let Err(error) = parse_crontab(&begins) {
            let why = error.to_string();
            // The last line explains the error; the others repeat the input.
            let why = why.lines().last().unwrap_or_default().trim_start_matches([' ', '^']);
            let help =
                format!("{why}; write minute, hour, day of month, month and day of week, such as 0 9 * * MON");
            return Err(Problem::new(place, help));
        }
        Ok(Self { denies, begins, lasts: duration.as_millis(), reason: line(&written.reason) })
    }

    /// Whether it is open at `wall` (milliseconds since the Unix epoch), and when that changes, if known.
    fn stands(&self, wall: i64) -> Stands {
        let Ok(crontab) = parse_crontab(&self.begins) else { return Stands::Unknown };
        let lasts = i64::try_from(self.lasts).unwrap_or(i64::MAX);
        let Some(first) = next(&crontab, wall.saturating_sub(lasts)) else { return Stands::Closed(None) };
        if first > wall {
            return Stands::Closed(Some(first));
        }
        let mut last = first;
        for _ in 0..MOST_BEGINNINGS {
            match next(&crontab, last).filter(|begins| *begins <= last.saturating_add(lasts)) {
                Some(begins) => last = begins,
                None => return Stands::Open(Some(last.saturating_add(lasts))),
            }
        }
        Stands::Open(None)
    }
}

enum Stands {
    Open(Option<i64>),
    Closed(Option<i64>),
    /// It was valid when it was stored, but cannot be parsed now.
    Unknown,
}

/// The next start after an instant.
fn next(crontab: &Crontab, after: i64) -> Option<i64> {
    let after = Timestamp::from_millisecond(after).ok()?;
    let found: Timestamp = crontab.find_next(after).ok()?.timestamp();
    Some(found.as_millisecond())
}

/// Why no action may start at this time (milliseconds since the Unix epoch), and until when, if that is known.
pub fn closed(windows: &[Window], wall: i64) -> Option<(String, Option<i64>)> {
    let because =
        |window: &Window| if window.reason.is_empty() { String::new() } else { format!(": {}", window.reason) };
    for window in windows.iter().filter(|window| window.denies) {
        match window.stands(wall) {
            Stands::Open(until) => return Some((format!("a window denies it{}", because(window)), until)),
            Stands::Unknown => return Some((format!("the window {} cannot be read", window.begins), None)),
            Stands::Closed(_) => {}
        }
    }
    let mut opens: Option<i64> = None;
    let mut allows = windows.iter().filter(|window| !window.denies).peekable();
    let last = allows.peek().copied()?;
    for window in allows {
        match window.stands(wall) {
            Stands::Open(_) => return None,
            Stands::Closed(at) => opens = [opens, at].into_iter().flatten().min(),
            Stands::Unknown => {}
        }
    }
    Some((format!("no window allows it now{}", because(last)), opens))
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_resources::Duration;

    fn window(denies: bool, cron: &str, hours: u64, zone: &str) -> Window {
        let schedule = Schedule {
            cron: cron.into(),
            duration: Duration::from_millis(hours * 3_600_000),
            time_zone: zone.into(),
        };
        let (deny, allow) = if denies { (Some(schedule), None) } else { (None, Some(schedule)) };
        Window::of(&mainstay_resources::policy::Window { deny, allow, reason: "release hour".into() }, "x")
            .unwrap()
    }

    fn at(text: &str) -> i64 {
        text.parse::<Timestamp>().unwrap().as_millisecond()
    }

    #[test]
    fn window_denies_in_its_time_zone_and_reports_its_end() {
        let monday = [window(true, "0 9 * * MON", 2, "Europe/Berlin")];
        // In November Berlin is an hour ahead of UTC, in July two.
        for (begin, end) in
            [("2026-11-23T08:00:00Z", "2026-11-23T10:00:00Z"), ("2026-07-20T07:00:00Z", "2026-07-20T09:00:00Z")]
        {
            assert_eq!(closed(&monday, at(begin) - 1), None, "{begin}");
            let (why, until) = closed(&monday, at(begin)).unwrap();
            assert_eq!((why.as_str(), until), ("a window denies it: release hour", Some(at(end))), "{begin}");
            assert!(closed(&monday, at(end) - 1).is_some());
            assert_eq!(closed(&monday, at(end)), None, "{end}");
        }
    }

    #[test]
    fn actions_are_denied_outside_of_all_allowing_windows() {
        let hours = [window(false, "0 9 * * MON-FRI", 8, "UTC"), window(false, "0 20 * * *", 1, "UTC")];
        assert_eq!(closed(&hours, at("2026-11-25T12:00:00Z")), None);
        assert_eq!(closed(&hours, at("2026-11-25T20:30:00Z")), None);
        let (why, until) = closed(&hours, at("2026-11-25T18:00:00Z")).unwrap();
        assert!(why.contains("no window allows it now"), "{why}");
        assert_eq!(until, Some(at("2026-11-25T20:00:00Z")));
        let both = [window(false, "0 0 * * *", 24, "UTC"), window(true, "0 12 * * *", 1, "UTC")];
        assert!(closed(&both, at("2026-11-25T12:30:00Z")).is_some(), "deny takes precedence");
        assert_eq!(closed(&both, at("2026-11-25T14:00:00Z")), None, "daily windows join without a gap");
    }

    #[test]
    fn endless_and_very_rare_windows_are_handled() {
        let always = [window(true, "* * * * *", 1, "UTC")];
        assert_eq!(closed(&always, at("2026-11-25T12:00:30Z")).unwrap().1, None);
        let leap = [window(true, "0 0 29 2 *", 1, "UTC")];
        assert_eq!(closed(&leap, at("2026-11-25T12:00:00Z")), None);
        assert_eq!(closed(&[], 0), None);
    }

    #[test]
    fn invalid_window_is_refused_with_a_valid_example() {
        let wrong = |cron: &str, zone: &str| {
            let schedule =
                Schedule { cron: cron.into(), duration: Duration::from_millis(1), time_zone: zone.into() };
            let written =
                mainstay_resources::policy::Window { deny: Some(schedule), allow: None, reason: String::new() };
            Window::of(&written, "spec.guard.windows[0]").unwrap_err().to_string()
        };
        for (cron, zone) in [("0 25 * * *", "UTC"), ("0 9 * * NEVER", "UTC"), ("0 9 * * MON", "Mars/Olympus")] {
            let why = wrong(cron, zone);
            assert!(why.contains("spec.guard.windows[0]") && why.contains("0 9 * * MON"), "{why}");
        }
    }
}
