//! Numbers, durations and times for people.

use jiff::Timestamp;

/// `41 s`, `6 min`, `1 h 42 min`, `2 d 4 h`.
pub fn duration(seconds: i64) -> String {
    let (minutes, hours, days) = (seconds / 60, seconds / 3600, seconds / 86400);
    match seconds {
        ..0 => "0 s".to_owned(),
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{minutes} min"),
        7_200..172_800 => format!("{hours} h {} min", minutes % 60),
        _ => format!("{days} d {} h", hours % 24),
    }
}

pub fn between(from: Timestamp, to: Timestamp) -> String {
    duration(to.duration_since(from).as_secs())
}

/// A duration in milliseconds, exact below ten seconds.
pub fn millis(millis: i64) -> String {
    match millis {
        ..0 => "0 s".to_owned(),
        0..10_000 => format!("{}.{} s", millis / 1000, millis % 1000 / 100),
        _ => duration(millis / 1000),
    }
}

/// `21,440,118`.
pub fn number(number: i64) -> String {
    let sign = if number < 0 { "-" } else { "" };
    format!("{sign}{}", mainstay_core::signal::words::number(number.unsigned_abs()))
}

pub fn clock(at: Timestamp) -> String {
    at.strftime("%H:%M:%S").to_string()
}

/// The time in UTC, with the day if that could be mistaken.
pub fn moment(at: Timestamp, now: Timestamp) -> String {
    if at.duration_until(now).abs().as_hours() < 12 {
        clock(at)
    } else {
        at.strftime("%-d %b %H:%M:%S").to_string()
    }
}

/// `19 Dec 14:02 UTC`.
pub fn date(at: Timestamp) -> String {
    at.strftime("%-d %b %H:%M UTC").to_string()
}

/// `1 target`, `2 targets`.
pub fn count(number: usize, one: &str, more: &str) -> String {
    if number == 1 {
        format!("1 {one}")
    } else {
        format!("{} {more}", self::number(i64::try_from(number).unwrap_or(i64::MAX)))
    }
}
