//! Numbers in the formats of the node APIs. 64-bit integers are never converted through a float.

use jiff::Timestamp;
use mainstay_core::signal::{
    Unit, Unknown, Value, Wall,
    metrics::{How, decimals},
};
use serde::{Deserialize, Deserializer, de};

use super::ask::AskError;

/// A non-negative int64 as Go's JSON writes it: decimal digits in a string.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
    let significant = digits.trim_start_matches('0');
    if !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) || significant.len() > 32 {
        return None;
    }
    if significant.is_empty() { Some(0) } else { u128::from_str_radix(significant, 16).ok() }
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

/// Converts the value of one series, as far as that needs neither a clock nor other series. `None`: it is left out.
pub fn of_series(how: How, number: f64, denomination: Option<&str>) -> Option<f64> {
    let is = |wanted: u32| (number - f64::from(wanted)).abs() < f64::EPSILON;
    Some(match how {
        _ if number.is_nan() => number,
        How::Decimals(places) => shifted(number, places),
        How::Denominated => shifted(number, decimals(denomination?)?),
        How::Is(wanted) | How::Was(wanted) => f64::from(is(wanted)),
        How::IsNot(wanted) => f64::from(!is(wanted)),
        _ => number,
    })
}

pub(super) fn shifted(number: f64, places: u32) -> f64 {
    number / 10_f64.powf(f64::from(places))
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

/// A number from metrics or from a JSON document as a value of the given unit. Invalid: not a number, not finite, or
/// negative where that is impossible (T05 to T07).
pub fn value(number: f64, unit: Unit) -> Result<Value, Unknown> {
    // `{:?}` writes an exponent; `{}` would write all 300 digits of 1e300.
    let refuse = |why: &str| Err(Unknown::Invalid(format!("{number:?} is {why}")));
    if number.is_nan() {
        return refuse("not a number");
    }
    if number.is_infinite() {
        return refuse("not finite");
    }
    if unit.is_whole() {
        // 2^53: integers up to here are exact in a float.
        const MOST: f64 = 9_007_199_254_740_992.0;
        if number < 0.0 {
            return refuse("negative");
        }
        if number.fract() != 0.0 || number > MOST {
            return refuse("not an exact whole number");
        }
        if unit == Unit::Flag && number > 1.0 {
            return refuse("neither 0 nor 1");
        }
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        return Ok(Value::Whole(number as u64));
    }
    if matches!(unit, Unit::Ratio | Unit::PerSecond | Unit::Coins) && number < 0.0 {
        return refuse("negative");
    }
    let micros = (number * 1e6).round();
    if micros.abs() > 9e18 {
        return refuse("out of range");
    }
    #[expect(clippy::cast_possible_truncation)]
    Ok(Value::Micros(micros as i64))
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

    /// T05, T06, T07
    #[test]
    fn invalid_numbers_are_refused() {
        for (number, unit) in [
            (f64::NAN, Unit::Number),
            (f64::INFINITY, Unit::Seconds),
            (f64::NEG_INFINITY, Unit::Count),
            (-1.0, Unit::Count),
            (1.5, Unit::Height),
            (2.0, Unit::Flag),
            (-0.1, Unit::Ratio),
            (1e300, Unit::Number),
            (1e17, Unit::Height),
        ] {
            let Err(Unknown::Invalid(why)) = value(number, unit) else { panic!("{number} {unit:?}") };
            assert!(why.len() < 60, "{why}");
        }
        assert_eq!(value(-0.0, Unit::Count), Ok(Value::Whole(0)));
        assert_eq!(value(-2.5, Unit::Seconds), Ok(Value::Micros(-2_500_000)));
    }
}
