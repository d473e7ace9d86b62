//! Order statistics, and conversions between the exact numbers of `core` and floats.

use mainstay_core::signal::Value;

/// In milliseconds.
pub(super) const HOUR: i64 = 3_600_000;

/// A predicted value, and half the width of its 95 % range.
pub(super) type Prediction = (f64, f64);

#[expect(clippy::cast_precision_loss, reason = "statistics need no more than 15 digits")]
pub fn float(whole: impl TryInto<i64>) -> f64 {
    whole.try_into().unwrap_or(i64::MAX) as f64
}

#[expect(clippy::cast_possible_truncation, reason = "it saturates")]
pub fn whole(number: f64) -> i64 {
    number.round() as i64
}

#[expect(clippy::cast_possible_truncation, reason = "seven digits halve the memory of a series")]
pub(super) fn narrow(number: f64) -> f32 {
    number as f32
}

pub(super) fn hours(millis: i64) -> f64 {
    float(millis) / float(HOUR)
}

/// In UTC.
pub(super) fn hour_of_day(at: i64) -> usize {
    usize::try_from(at.div_euclid(HOUR).rem_euclid(24)).unwrap_or(0)
}

/// `None` for text.
pub fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Whole(whole) => Some(float(*whole)),
        Value::Micros(micros) => Some(float(*micros) / 1e6),
        Value::Text(_) => None,
    }
}

/// To three significant digits.
pub fn rounded(number: f64) -> f64 {
    format!("{number:.2e}").parse().unwrap_or(number)
}

/// Sorts the values, and interpolates between two of them; 0 without any.
pub fn quantile(values: &mut [f64], share: f64) -> f64 {
    values.sort_unstable_by(f64::total_cmp);
    let place = share * float(values.len().saturating_sub(1));
    let at = |place: f64| usize::try_from(whole(place)).ok().and_then(|at| values.get(at).copied()).unwrap_or(0.0);
    at(place.floor()) + (at(place.ceil()) - at(place.floor())) * place.fract()
}

pub fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    quantile(&mut values.into_iter().collect::<Vec<_>>(), 0.5)
}
