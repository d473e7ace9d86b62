//! Numbers in the formats of the node APIs. 64-bit integers are never converted through a float.

use jiff::Timestamp;
use mainstay_core::signal::{Unknown, Value, Wall};
use serde::{Deserialize, Deserializer, de};

use super::ask::AskError;

/// A non-negative int64 as Go's JSON writes it: decimal digits in a string.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Decimal(pub u64);

/// An unsigned integer as Ethereum writes it: `0x` and hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hex(pub u64);

/// A count that should be [`Hex`], but is a JSON number in some clients (Frontier, pull request 377).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Quantity(pub u64);

impl<'de> Deserialize<'de> for Quantity {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        whole(&json).map(Self).ok_or_else(|| de::Error::custom("not a non-negative integer"))
    }
}

impl<'de> Deserialize<'de> for Decimal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        decimal(&text)
            .map(Self)
            .ok_or_else(|| de::Error::invalid_value(de::Unexpected::Str(&text), &"a non-negative 64-bit integer"))
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        hex(&text)
            .map(Self)
            .ok_or_else(|| de::Error::invalid_value(de::Unexpected::Str(&text), &"0x and up to 16 digits"))
    }
}

/// A non-negative int64 in decimal digits.
pub(super) fn decimal(text: &str) -> Option<u64> {
    let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    digits.then(|| text.parse::<i64>().ok()).flatten().and_then(|value| u64::try_from(value).ok())
}

/// An unsigned integer of up to 64 bits in hexadecimal digits after `0x`.
pub(super) fn hex(text: &str) -> Option<u64> {
    let digits = text.strip_prefix("0x").filter(|digits| (1..=16).contains(&digits.len()))?;
    digits.bytes().all(|byte| byte.is_ascii_hexdigit()).then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

/// An unsigned integer of up to 256 bits in hexadecimal digits after `0x`, as long as it fits into 128.
pub(super) fn wide_hex(text: &str) -> Option<u128> {
    let digits = text.strip_prefix("0x").filter(|digits| (1..=64).contains(&digits.len()))?;
    digits.bytes().all(|byte| byte.is_ascii_hexdigit()).then(|| u128::from_str_radix(digits, 16).ok()).flatten()
}

/// Converts an amount in the smallest unit into coins, in millionths.
pub(super) fn coins(smallest: u128, decimals: u32) -> Option<Value> {
    let micros = if decimals >= 6 {
        smallest / 10_u128.checked_pow(decimals - 6)?
    } else {
        smallest.checked_mul(10_u128.checked_pow(6 - decimals)?)?
    };
    i64::try_from(micros).ok().map(Value::Micros)
}

/// A Unix time in seconds, milliseconds, microseconds or nanoseconds, as microseconds. The size shows the unit for all
/// times between 1973 and 5138.
pub(super) const fn unix_micros(time: u64) -> i64 {
    match time {
        ..100_000_000_000 => time * 1_000_000,
        100_000_000_000..100_000_000_000_000 => time * 1000,
        100_000_000_000_000..100_000_000_000_000_000 => time,
        _ => time / 1000,
    }
    .cast_signed()
}

/// An unsigned integer as a JSON number, or in a string of decimal or hexadecimal digits.
pub(super) fn whole(json: &serde_json::Value) -> Option<u64> {
    json.as_u64().or_else(|| json.as_str().and_then(|text| decimal(text).or_else(|| hex(text))))
}

/// An RFC 3339 time in microseconds since the Unix epoch. A node without a block reports year 1, Go's zero time; that
/// is an error.
pub(super) fn time(text: &str) -> Result<i64, AskError> {
    let time: Timestamp = text.parse().map_err(|_| AskError::invalid(&format!("not a time: {text}")))?;
    if time.as_second() <= 0 {
        return Err(AskError::invalid(&format!("not the time of a block: {text}")));
    }
    Ok(time.as_microsecond())
}

/// Now minus a time in microseconds since the Unix epoch; negative if that time is in the future.
pub(super) fn since(micros: i64, wall: Wall) -> Result<Value, Unknown> {
    let now = wall.0.checked_mul(1000);
    let since = now.and_then(|now| now.checked_sub(micros));
    since.map(Value::Micros).ok_or_else(|| Unknown::Invalid("time out of range".into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_exact_or_refused() {
        assert_eq!(decimal("9223372036854775807"), Some(9_223_372_036_854_775_807));
        assert_eq!(hex("0xffffffffffffffff"), Some(u64::MAX));
        assert_eq!(wide_hex(&format!("0x{:064x}", 7)), Some(7));
        for refused in ["", "-1", "+1", "1.0", " 1", "9223372036854775808", "1e3"] {
            assert_eq!(decimal(refused), None, "{refused}");
        }
        for refused in ["", "0x", "17", "0xg", "0x+1", "0x00000000000000001"] {
            assert_eq!(hex(refused), None, "{refused}");
        }
        assert_eq!(wide_hex(&format!("0x{}", "f".repeat(64))), None);
    }

    #[test]
    fn coins_are_converted_with_their_decimals() {
        assert_eq!(coins(1_500_000, 6), Some(Value::Micros(1_500_000)));
        assert_eq!(coins(1_500_000_000_000_000_000, 18), Some(Value::Micros(1_500_000)));
        assert_eq!(coins(15, 1), Some(Value::Micros(1_500_000)));
        assert_eq!(coins(u128::MAX, 6), None);
    }
}
