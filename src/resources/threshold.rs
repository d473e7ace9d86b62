//! Numbers in manifests: thresholds (`10`, `"0.95"`, `95%`, `3s`) and shares (`1`, `51%`).

use std::{fmt, str::FromStr};

use derive_more::Display;
use schemars::json_schema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{Duration, schema::inline_schema};

/// The value with which a signal is compared: an integer, a decimal in quotes, a percentage, or a duration for signals in seconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Threshold {
    /// A whole number in the signal's own unit.
    Whole(i64),
    /// A decimal in the signal's own unit, in millionths.
    Micros(i64),
    /// A duration; only for signals in seconds.
    Time(Duration),
}

/// A text is not a threshold or not a share.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is not a {what}: {help}")]
pub struct ThresholdError {
    text: String,
    what: &'static str,
    help: &'static str,
}

const THRESHOLD_HELP: &str = "write a whole number (10), a decimal in quotes (\"0.95\"), a percentage (95%) or, for signals in seconds, a duration (3s)";
const SHARE_HELP: &str = "write a whole number of targets (1) or a percentage from 0% to 100% (\"51%\")";

impl Threshold {
    /// The threshold in millionths of the signal's unit (seconds for a duration); saturates.
    #[must_use]
    pub fn micros(&self) -> i64 {
        match self {
            Self::Whole(value) => value.saturating_mul(1_000_000),
            Self::Micros(value) => *value,
            Self::Time(duration) => i64::try_from(duration.as_millis()).unwrap_or(i64::MAX).saturating_mul(1000),
        }
    }

    /// Whether it was written as a duration.
    #[must_use]
    pub fn is_time(&self) -> bool {
        matches!(self, Self::Time(_))
    }
}

impl FromStr for Threshold {
    type Err = ThresholdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let refuse =
            || ThresholdError { text: text.chars().take(40).collect(), what: "threshold", help: THRESHOLD_HELP };
        if let Ok(duration) = text.parse() {
            return Ok(Self::Time(duration));
        }
        if let Some(percent) = text.strip_suffix('%') {
            let is_plain = percent.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
            let micros = percent.parse::<Self>().ok().filter(|_| is_plain).map(|percent| percent.micros());
            return micros
                .filter(|micros| micros % 100 == 0)
                .map(|micros| Self::Micros(micros / 100))
                .ok_or_else(refuse);
        }
        let (negative, digits) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let (whole, fraction) = match digits.split_once('.') {
            Some((_, "")) => return Err(refuse()),
            Some((whole, fraction)) => (whole, Some(fraction)),
            None => (digits, None),
        };
        let number = |part: &str, most: usize| {
            (part.len() <= most && !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit()))
                .then(|| part.parse::<i64>().ok())
                .flatten()
        };
        let whole = number(whole, 12).ok_or_else(refuse)?;
        let sign = if negative { -1 } else { 1 };
        let Some(fraction) = fraction else {
            return Ok(Self::Whole(sign * whole));
        };
        let millionths = number(&format!("{fraction:0<6}"), 6).ok_or_else(refuse)?;
        Ok(Self::Micros(sign * (whole * 1_000_000 + millionths)))
    }
}

impl fmt::Display for Threshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(value) => write!(f, "{value}"),
            Self::Micros(value) => {
                let sign = if *value < 0 { "-" } else { "" };
                let fraction = format!("{:06}", value.unsigned_abs() % 1_000_000);
                let fraction = match fraction.trim_end_matches('0') {
                    "" => "0",
                    rest => rest,
                };
                write!(f, "{sign}{}.{fraction}", value.unsigned_abs() / 1_000_000)
            }
            Self::Time(duration) => write!(f, "{duration}"),
        }
    }
}

impl Serialize for Threshold {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Whole(value) => serializer.serialize_i64(*value),
            other => serializer.collect_str(other),
        }
    }
}

impl<'de> Deserialize<'de> for Threshold {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match IntOrText::deserialize(deserializer)? {
            IntOrText::Int(value) => Ok(Self::Whole(value)),
            IntOrText::Text(text) => text.parse().map_err(de::Error::custom),
        }
    }
}

/// CEL: whether the last character of the threshold `field` is one of `ends`.
///
/// Kubernetes 1.33 estimates the cost of a rule as if an int-or-string could be 3 MB long, whatever its `maxLength`, and then
/// refuses a definition that has `string()` or `matches()` on one inside of a list. `format` and `endsWith` cost the same at
/// any length.
pub(crate) fn ends_with_one_of(field: &str, ends: &str) -> String {
    let tests: Vec<_> = ends.chars().map(|end| format!("'%s'.format([{field}]).endsWith('{end}')")).collect();
    format!("({})", tests.join(" || "))
}

inline_schema!(
    Threshold,
    json_schema!({
        "x-kubernetes-int-or-string": true,
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "maxLength": 20,
        "minimum": -999_999_999_999_i64,
        "maximum": 999_999_999_999_i64,
        "pattern": "^(-?[0-9]{1,12}([.][0-9]{1,6})?|[1-9][0-9]{0,5}(ms|s|m|h))$|^[0-9]{1,3}([.][0-9]{1,4})?%$",
        "x-kubernetes-validations": [{
            // `pattern` is exact; this rule adds the help for the usual mistakes.
            "rule": ends_with_one_of("self", "0123456789smh%"),
            "message": THRESHOLD_HELP,
        }],
    })
);

/// How many of the other targets must be healthy: a whole number, or a percentage of all targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Display)]
pub enum HealthyShare {
    /// A number of targets; it is never reduced.
    Count(u32),
    /// A percentage of all targets, 0 to 100.
    #[display("{_0}%")]
    Percent(u8),
}

impl FromStr for HealthyShare {
    type Err = ThresholdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.strip_suffix('%')
            .filter(|digits| digits.len() <= 3 && digits.bytes().all(|b| b.is_ascii_digit()))
            .and_then(|digits| digits.parse::<u8>().ok())
            .filter(|percent| *percent <= 100)
            .map(Self::Percent)
            .ok_or_else(|| ThresholdError {
                text: text.chars().take(40).collect(),
                what: "share of the targets",
                help: SHARE_HELP,
            })
    }
}

impl Serialize for HealthyShare {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Count(count) => serializer.serialize_u32(*count),
            Self::Percent(_) => serializer.collect_str(self),
        }
    }
}

impl<'de> Deserialize<'de> for HealthyShare {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match IntOrText::deserialize(deserializer)? {
            IntOrText::Int(value) => u32::try_from(value)
                .map(Self::Count)
                .map_err(|_| de::Error::custom(format!("{value} targets: {SHARE_HELP}"))),
            IntOrText::Text(text) => text.parse().map_err(de::Error::custom),
        }
    }
}

inline_schema!(
    HealthyShare,
    json_schema!({
        "x-kubernetes-int-or-string": true,
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "maxLength": 4,
        "pattern": "^(100|[1-9]?[0-9])%$",
        "x-kubernetes-validations": [{
            "rule": "string(self).matches('^([0-9]{1,5}|(100|[1-9]?[0-9])%)$')",
            "message": SHARE_HELP,
        }],
    })
);

/// Kubernetes' int-or-string.
#[derive(Deserialize)]
#[serde(untagged)]
enum IntOrText {
    Int(i64),
    Text(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threshold_value_is_exact() {
        for (text, micros) in
            [("10", 10_000_000), ("-3", -3_000_000), ("0.95", 950_000), ("3s", 3_000_000), ("500ms", 500_000)]
        {
            let threshold: Threshold = text.parse().expect(text);
            assert_eq!(threshold.micros(), micros, "{text}");
            assert_eq!(threshold.to_string(), text);
        }
    }

    #[test]
    fn percentage_is_a_share_of_one() {
        for (text, micros) in [("95%", 950_000), ("99.95%", 999_500), ("150%", 1_500_000)] {
            assert_eq!(text.parse(), Ok(Threshold::Micros(micros)));
        }
        assert!(["%", "5%%", "5s%", "-5%", "0.00001%"].iter().all(|text| text.parse::<Threshold>().is_err()));
    }

    #[test]
    fn invalid_thresholds_are_refused() {
        for text in ["", "NaN", "inf", "1e9", "1.", ".5", "1.1234567", "--1", "0s", "1h1h", "9999999999999"] {
            assert!(text.parse::<Threshold>().is_err(), "{text}");
        }
    }

    #[test]
    fn healthy_share_is_a_count_or_a_percentage() {
        assert_eq!("51%".parse(), Ok(HealthyShare::Percent(51)));
        assert_eq!("0%".parse(), Ok(HealthyShare::Percent(0)));
        for text in ["101%", "51", "-1%", "%", "5.5%"] {
            assert!(text.parse::<HealthyShare>().is_err(), "{text}");
        }
        assert_eq!(serde_json::from_str::<HealthyShare>("2").unwrap(), HealthyShare::Count(2));
        assert!(serde_json::from_str::<HealthyShare>("-1").is_err());
    }
}
