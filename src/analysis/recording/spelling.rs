//! Times and numbers as spreadsheets, Grafana and people write them.
//!
//! What can be read in two ways, such as `1/2/2026` or `1,500`, is refused unless another row shows how it is meant.

use mainstay_core::signal::{Signal, Unit, Value, float, text::unmasked_excerpt};

/// How `1/2/2026` is meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DayOrder {
    MonthFirst,
    DayFirst,
    Ambiguous,
}

/// The date numbers of a spreadsheet between 1970 and 2118: days since 1900.
const DATE_NUMBERS: std::ops::Range<f64> = 25_569.0..80_000.0;

/// The order of day and month, if this date shows it as `13/1/2026` and `01-13-2026` do.
pub fn day_order(time: &str) -> Option<DayOrder> {
    let mut parts = time.split(['/', '-']).map_while(|part| part.parse::<u32>().ok());
    match (parts.next(), parts.next()) {
        (Some(13..=31), Some(_)) => Some(DayOrder::DayFirst),
        (Some(1..=12), Some(13..=31)) => Some(DayOrder::MonthFirst),
        _ => None,
    }
}

/// Milliseconds since 1970. A time without an offset is in UTC.
pub fn instant(text: &str, order: DayOrder) -> Result<i64, String> {
    if let Ok(time) = text.parse::<jiff::Timestamp>() {
        return Ok(time.as_millisecond());
    }
    let cited = unmasked_excerpt(text.as_bytes());
    if let Ok(number) = text.parse::<f64>() {
        if text.contains(['e', 'E']) {
            return Err(format!("{cited} has lost its last digits: save times as 2026-01-31 10:00:00"));
        }
        if DATE_NUMBERS.contains(&number) && number.fract() != 0.0 {
            return Err(format!("{cited} is a spreadsheet's number of a date: save times as 2026-01-31 10:00:00"));
        }
        // Milliseconds, as Grafana writes them, if seconds would be after the year 5138.
        let seconds = if number >= 1e11 { number / 1000.0 } else { number };
        return super::milliseconds(seconds).ok_or_else(|| format!("{cited} is not a time"));
    }
    let refuse = || format!("{cited} is neither a time such as 2026-01-05T00:00:00Z nor seconds since 1970");
    let (date, clock) = text.split_once([' ', 'T']).unwrap_or((text, "00:00"));
    let parts: Vec<&str> = date.trim_end_matches(',').split(['-', '/', '.']).collect();
    let [first, second, third] = parts[..] else { return Err(refuse()) };
    let (year, month, day) = match (first.len() == 4, !date.contains('.'), order) {
        (true, ..) => (first, second, third),
        (false, false, _) | (false, true, DayOrder::DayFirst) => (third, second, first),
        (false, true, DayOrder::MonthFirst) => (third, first, second),
        (false, true, DayOrder::Ambiguous) => {
            return Err(format!("{cited} can be two dates: write 2026-01-31 or 31.01.2026"));
        }
    };
    let century = match year.len() {
        4 => "",
        2 if !date.contains('-') => "20",
        _ => return Err(refuse()),
    };
    let iso = format!("{century}{year}-{month:0>2}-{day:0>2}T{}", time_of_day(clock).ok_or_else(refuse)?);
    let zoned = iso.parse::<jiff::Timestamp>().ok();
    let civil = || iso.parse::<jiff::civil::DateTime>().ok()?.to_zoned(jiff::tz::TimeZone::UTC).ok();
    let time = zoned.or_else(|| civil().map(|time| time.timestamp()));
    time.map(jiff::Timestamp::as_millisecond).ok_or_else(refuse)
}

/// `9:00`, `9:00 PM` and `21:00 UTC` with 24 hours and two digits each.
fn time_of_day(text: &str) -> Option<String> {
    let text = text.trim().to_ascii_uppercase();
    let text = text.strip_suffix("UTC").or(text.strip_suffix("GMT")).unwrap_or(&text).trim_end();
    let (text, afternoon) = match (text.strip_suffix("AM"), text.strip_suffix("PM")) {
        (Some(text), _) => (text.trim_end(), Some(false)),
        (_, Some(text)) => (text.trim_end(), Some(true)),
        (None, None) => (text, None),
    };
    let (hour, rest) = text.split_once(':')?;
    let hour: u32 = hour.parse().ok()?;
    let hour = match afternoon {
        Some(_) if !(1..=12).contains(&hour) => return None,
        Some(afternoon) => hour % 12 + if afternoon { 12 } else { 0 },
        None => hour,
    };
    Some(format!("{hour:02}:{rest}"))
}

fn without_spaces(text: &str) -> String {
    text.replace(['\u{a0}', '\u{202f}', ' ', '\''], "")
}

/// The sign before the decimals, if this value shows it: `1,500` can be two numbers.
pub fn decimal_sign(signal: Signal, value: &str) -> Option<char> {
    let number = value.contains([',', '.']).then(|| without_spaces(value))?;
    shown_sign(number.trim_end_matches('%'), signal.unit().is_whole())
}

fn shown_sign(number: &str, is_whole: bool) -> Option<char> {
    let at = number.rfind([',', '.'])?;
    let (sign, other) = if number[at..].starts_with(',') { (',', '.') } else { ('.', ',') };
    let (whole, decimals) = (&number[..at], &number[at + 1..]);
    let whole = whole.trim_start_matches(['-', '+']);
    match whole.contains(sign) {
        true => Some(other),
        false if whole.contains(other) => Some(sign),
        false => {
            let can_be_thousands = decimals.len() == 3
                && decimals.bytes().all(|digit| digit.is_ascii_digit())
                && (1..=3).contains(&whole.len())
                && whole != "0";
            match can_be_thousands {
                false => Some(sign),
                true if is_whole && decimals != "000" => Some(other),
                true => None,
            }
        }
    }
}

/// A value of a signal. `sign`: the one before decimals, if the file shows it.
pub fn number(signal: Signal, text: &str, sign: Option<char>) -> Result<Value, String> {
    let convert = |number: f64| float::value(number, signal.unit()).map_err(|unknown| unknown.to_string());
    // Most values are such, and a large file has millions.
    if let Ok(whole) = text.parse::<u32>() {
        return convert(whole.into());
    }
    let (plain, cited) = (without_spaces(text), unmasked_excerpt(text.as_bytes()));
    let (plain, divisor) = match plain.strip_suffix('%') {
        Some(_) if !matches!(signal.unit(), Unit::Ratio | Unit::Number) => {
            return Err(format!("{cited} is a percentage, and {} is not a share", signal.name()));
        }
        Some(percent) => (percent, 100.0),
        None => (plain.as_str(), 1.0),
    };
    if sign.is_none() && plain.contains([',', '.']) {
        return Err(format!("{cited} can be two numbers: write it without a separator of thousands"));
    }
    let sign = sign.unwrap_or('.');
    let thousands = if sign == '.' { ',' } else { '.' };
    let whole = plain.split(sign).next().unwrap_or_default();
    let is_grouped = whole.split(thousands).skip(1).all(|group| group.len() == 3) && !whole.starts_with(thousands);
    let number = plain.replace(thousands, "").replace(sign, ".").parse().ok().filter(|_| is_grouped);
    let number: f64 = number.ok_or_else(|| format!("{cited} is not a number"))?;
    convert(number / divisor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_of_spreadsheets_are_read_or_refused() {
        let nine = 1_769_850_000_000;
        for text in [
            "2026-01-31 9:00",
            "31.01.2026 9:00",
            "31.01.26 09:00",
            "1/31/26 9:00",
            "1/31/2026 9:00:00 AM",
            "2026-01-31 09:00:00 UTC",
            "2026-01-31 10:00:00+01:00",
        ] {
            assert_eq!(instant(text, DayOrder::MonthFirst), Ok(nine), "{text}");
        }
        assert_eq!(instant("1/31/2026 12:00 AM", DayOrder::MonthFirst), Ok(nine - 9 * 3_600_000));
        assert_eq!(instant("1/31/2026 9:00 PM", DayOrder::MonthFirst), Ok(nine + 12 * 3_600_000));
        for text in ["1.76985E+12", "46053.41666667", "26-01-31", "31.1.026", "2026-01-31 13:00 PM"] {
            assert!(instant(text, DayOrder::MonthFirst).is_err(), "{text}");
        }
    }

    #[test]
    fn decimal_sign_is_that_of_the_file() {
        let read = |values: &[&str], separator: u8| {
            let rows =
                values.iter().zip(1..).map(|(value, at)| format!("{at}{}\"{value}\"\n", char::from(separator)));
            let text = format!("time{}a\n{}", char::from(separator), rows.collect::<Vec<_>>().concat());
            let samples = crate::recording::csv_file::points("r.csv", &text, Some(Signal::WalletBalance));
            samples.map(|samples| samples.flatten().remove(0).2).map_err(drop)
        };
        for (values, separator, expected) in [
            (&["1,5"][..], b',', 1_500_000),
            (&["1,500"], b',', 1_500_000_000),
            (&["1,500", "0.5"], b'\t', 1_500_000_000),
            (&["1,500", "0,5"], b'\t', 1_500_000),
            (&["1.500", "2,25"], b';', 1_500_000_000),
            (&["0.125"], b';', 125_000),
            (&["1'500.25"], b';', 1_500_250_000),
        ] {
            assert_eq!(read(values, separator), Ok(Value::Micros(expected)), "{values:?}");
        }
        assert_eq!(["81.000", "81.001"].map(|value| decimal_sign(Signal::Head, value)), [None, Some(',')]);
        for (values, separator) in [(&["1,500"][..], b'\t'), (&["81.000"], b';'), (&["1,50,000", "0.5"], b',')] {
            assert!(read(values, separator).is_err(), "{values:?}");
        }
    }
}
