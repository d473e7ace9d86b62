//! Names series on a page of metrics: `a{label="value",peer=own_name} == 2 or b`.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MetricQuery(pub Vec<Term>);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Term {
    pub metric: String,
    pub labels: Vec<(String, LabelValue)>,
    /// With it, a series counts as 1 if it has this value, and else as 0.
    pub equals: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum LabelValue {
    Text(String),
    /// That of another label of the same series.
    SameAs(String),
}

impl MetricQuery {
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn parse(mut text: &str) -> Option<Self> {
        let (rest, mut terms) = (&mut text, Vec::new());
        loop {
            let (metric, mut labels) = (take_word(rest)?, Vec::new());
            if take(rest, "{") {
                while !take(rest, "}") {
                    let label = take_word(rest).filter(|_| take(rest, "="))?;
                    labels.push((label, take_value(rest)?));
                    take(rest, ",");
                }
            }
            let equals = if take(rest, "==") { Some(take_word(rest)?.parse().ok()?) } else { None };
            terms.push(Term { metric, labels, equals });
            if !take(rest, "or ") {
                return rest.trim().is_empty().then_some(Self(terms));
            }
        }
    }
}

fn take(rest: &mut &str, token: &str) -> bool {
    rest.trim_start().strip_prefix(token).map(|after| *rest = after).is_some()
}

fn take_word(rest: &mut &str) -> Option<String> {
    let text = rest.trim_start();
    *rest = text.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || "_:".contains(letter));
    Some(text[..text.len() - rest.len()].to_owned()).filter(|word| !word.is_empty())
}

fn take_value(rest: &mut &str) -> Option<LabelValue> {
    let Some(quote) = ["\"", "'"].into_iter().find(|quote| take(rest, quote)) else {
        return take_word(rest).map(LabelValue::SameAs);
    };
    let (value, after) = rest.split_once(quote)?;
    *rest = after;
    Some(LabelValue::Text(value.into()))
}
