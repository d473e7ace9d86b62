//! Durations in manifests: `500ms`, `30s`, `5m`, `4h`.

use std::{fmt, str::FromStr};

use serde_with::{DeserializeFromStr, SerializeDisplay};

use super::schema::{inline_schema, text_schema};

/// A positive duration, written as a whole number and one unit (`ms`, `s`, `m` or `h`).
///
/// One unit only: CEL's `duration()` would also accept mistakes such as `1h1h`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, SerializeDisplay, DeserializeFromStr)]
pub struct Duration {
    millis: u64,
}

/// A text is not a duration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is not a duration: {advice}")]
pub struct DurationError {
    text: String,
    advice: &'static str,
}

const HELP: &str = "write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one";
const PATTERN: &str = "^[1-9][0-9]{0,5}(ms|s|m|h)$";

impl Duration {
    /// A duration of `millis` milliseconds; at least 1.
    #[must_use]
    pub const fn from_millis(millis: u64) -> Self {
        Self { millis: if millis == 0 { 1 } else { millis } }
    }

    /// A measured time, rounded to two digits.
    #[must_use]
    pub const fn about_millis(millis: u64) -> Self {
        let unit = if millis < 100 { 1 } else { 10_u64.pow(millis.ilog10() - 1) };
        Self::from_millis(millis.saturating_add(unit / 2) / unit * unit)
    }

    /// A duration of `secs` seconds.
    #[must_use]
    pub const fn from_secs(secs: u64) -> Self {
        Self::from_millis(secs * 1000)
    }

    /// Its length in milliseconds; never 0.
    #[must_use]
    pub const fn as_millis(self) -> u64 {
        self.millis
    }

    /// The duration as a type of the standard library.
    #[must_use]
    pub const fn as_std(self) -> std::time::Duration {
        std::time::Duration::from_millis(self.millis)
    }
}

impl FromStr for Duration {
    type Err = DurationError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let refuse = |advice| DurationError { text: text.chars().take(40).collect(), advice };
        let digits = text.bytes().take_while(u8::is_ascii_digit).count();
        let number: u64 = text[..digits].parse().ok().filter(|number| *number > 0).ok_or_else(|| refuse(HELP))?;
        if digits > 6 || text.starts_with('0') {
            return Err(refuse("write at most six digits, and no leading zero"));
        }
        let unit = match &text[digits..] {
            "ms" => 1,
            "s" => 1000,
            "m" => 60_000,
            "h" => 3_600_000,
            _ => return Err(refuse(HELP)),
        };
        Ok(Self { millis: number * unit })
    }
}

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (value, unit) = match self.millis {
            ms if ms % 3_600_000 == 0 => (ms / 3_600_000, "h"),
            ms if ms % 60_000 == 0 => (ms / 60_000, "m"),
            ms if ms % 1000 == 0 => (ms / 1000, "s"),
            ms => (ms, "ms"),
        };
        write!(f, "{value}{unit}")
    }
}

inline_schema!(Duration, text_schema(10, PATTERN, HELP));

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_of_a_number_names_its_limits() {
        for text in ["05m", "604800000ms"] {
            let error = text.parse::<Duration>().unwrap_err().to_string();
            assert!(error.ends_with("at most six digits, and no leading zero"), "{error}");
        }
    }

    #[test]
    fn duration_text_is_kept_when_parsed_and_written() {
        for text in ["500ms", "30s", "5m", "4h", "90s"] {
            let duration: Duration = text.parse().expect(text);
            assert_eq!(duration.to_string(), text);
        }
        assert_eq!("60s".parse::<Duration>().unwrap().to_string(), "1m");
    }

    #[test]
    fn invalid_durations_are_refused() {
        for text in ["", "0s", "05s", "-1s", "1h1h", "1d", "s", "1.5s", "NaN", "9999999h", "1 s", "１s"] {
            assert!(text.parse::<Duration>().is_err(), "{text}");
        }
    }
}
