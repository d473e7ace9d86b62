//! Converts the floats of metrics, JSON documents and recordings into values. No float goes further: states must compare
//! exactly.

use super::{
    Unit, Unknown, Value,
    metrics::{How, decimals},
};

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

/// Moves the decimal point to the left.
pub fn shifted(number: f64, places: u32) -> f64 {
    number / 10_f64.powf(f64::from(places))
}

/// A number from metrics or from a JSON document as a value of the given unit. Invalid: not a number, not finite, or
/// negative where that is impossible.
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

#[cfg(test)]
mod tests {
    use super::*;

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
