//! Values from any JSON document, selected by JSON pointers (RFC 6901).

use mainstay_core::{
    policy::{Conversion, Pick},
    signal::{Unit, Unknown, Value, Wall, float, text::excerpt},
};
use serde_json::Value as Json;

use super::{number, report::flag};

/// A string, a number or a flag as text.
pub(super) fn text(json: &Json) -> Option<String> {
    match json {
        Json::String(text) => Some(text.clone()),
        Json::Number(_) | Json::Bool(_) => Some(json.to_string()),
        Json::Null | Json::Array(_) | Json::Object(_) => None,
    }
}

#[expect(clippy::cast_precision_loss, reason = "only millionths of the result are kept")]
pub(super) fn converted(document: &Json, of: &Pick, wall: Wall) -> Result<Value, Unknown> {
    let invalid = |what: &str| Unknown::Invalid(excerpt(format!("{}: {what}", of.at).as_bytes()));
    let found = document.pointer(&of.at).ok_or_else(|| invalid("not in the document"))?;
    let unit = of.signal.unit();
    match &of.conversion {
        Conversion::AsIs => pick(document, &of.at, unit),
        Conversion::Decimals(places) => {
            let read =
                |text: String| number::wide_hex(&text).map(|wide| wide as f64).or_else(|| text.parse().ok());
            let amount = text(found).and_then(read).ok_or_else(|| invalid("not a number"))?;
            float::value(float::shifted(amount, *places), unit)
        }
        Conversion::Timestamp => {
            let text = text(found).unwrap_or_default();
            let count = number::whole(found).or_else(|| number::decimal(text.split_once('.')?.0));
            let time = count.map(number::unix_micros).or_else(|| number::time(&text).ok());
            number::since(time.filter(|time| *time > 0).ok_or_else(|| invalid("not a time"))?, wall)
        }
        Conversion::Length => {
            let length = found.as_array().map(Vec::len).or_else(|| found.as_object().map(serde_json::Map::len));
            float::value(length.ok_or_else(|| invalid("not a list"))? as f64, unit)
        }
        Conversion::Equals(wanted) | Conversion::NotEquals(wanted) => {
            let same = match text(found) {
                Some(text) => text == *wanted || wanted.parse().is_ok_and(|number| found.as_f64() == Some(number)),
                // As `eth_syncing` answers: `false`, or an object.
                None if found.is_object() && wanted == "false" => false,
                None => return Err(invalid("not a text, number or flag")),
            };
            Ok(flag(same == matches!(of.conversion, Conversion::Equals(_))))
        }
    }
}

/// A number, a flag, or a number in a string, as a value of the given unit.
pub(super) fn pick(document: &Json, pointer: &str, unit: Unit) -> Result<Value, Unknown> {
    let invalid = |what: &str| Unknown::Invalid(excerpt(format!("{pointer}: {what}").as_bytes()));
    let found = document.pointer(pointer).ok_or_else(|| invalid("not in the document"))?;
    match (number::whole(found), found) {
        (Some(whole), _) if unit.is_whole() && (unit != Unit::Flag || whole <= 1) => Ok(Value::Whole(whole)),
        #[expect(clippy::cast_precision_loss)]
        (Some(whole), _) => float::value(whole as f64, unit),
        (None, Json::Bool(holds)) if matches!(unit, Unit::Flag | Unit::Number | Unit::Count) => Ok(flag(*holds)),
        (None, Json::Number(number)) => {
            float::value(number.as_f64().ok_or_else(|| invalid("the number is out of range"))?, unit)
        }
        (None, Json::String(text)) => {
            float::value(text.parse().map_err(|_| invalid("the text is not a number"))?, unit)
        }
        (None, _) => Err(invalid("not a number")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn number_formats_are_all_accepted() {
        let document = json!({"a": 7, "b": "7", "c": "0x7", "d": 7.5, "e": true, "f": [1, {"g": "1e3"}]});
        for (pointer, unit, expected) in [
            ("/a", Unit::Height, Value::Whole(7)),
            ("/b", Unit::Height, Value::Whole(7)),
            ("/c", Unit::Count, Value::Whole(7)),
            ("/d", Unit::Seconds, Value::Micros(7_500_000)),
            ("/b", Unit::Number, Value::Micros(7_000_000)),
            ("/e", Unit::Flag, Value::Whole(1)),
            ("/f/1/g", Unit::Count, Value::Whole(1000)),
        ] {
            assert_eq!(pick(&document, pointer, unit), Ok(expected), "{pointer}");
        }
        let greatest = json!({"h": u64::MAX});
        assert_eq!(pick(&greatest, "/h", Unit::Height), Ok(Value::Whole(u64::MAX)), "not through a float");
        for (pointer, unit) in [("/x", Unit::Count), ("/f", Unit::Count), ("/d", Unit::Count), ("/a", Unit::Flag)]
        {
            assert!(pick(&document, pointer, unit).is_err(), "{pointer}");
        }
        let odd = json!({"nan": "NaN", "inf": "inf", "words": "many", "none": null});
        for pointer in ["/nan", "/inf", "/words", "/none"] {
            assert!(pick(&odd, pointer, Unit::Number).is_err(), "{pointer}");
        }
    }
}
