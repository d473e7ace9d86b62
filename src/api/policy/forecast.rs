//! Forecasts as conditions of rules, and what is done about anomalies.

use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Deserializer, Serialize, de};

use crate::{Duration, Threshold, schema::inline_schema};

/// The signal is expected to reach a value soon.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Forecast {
    /// The value, such as `95%`, `"0.5"` or `0`.
    pub reaches: Level,
    /// How soon, such as `24h`; at most `720h`.
    pub within: Duration,
    /// Whether the signal falls to the value. Default: true for the value 0, and for balances, expiries, peers, workers and
    /// rates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub falling: Option<bool>,
}

/// A threshold that may also be written as a percentage.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub struct Level(pub Threshold);

impl<'de> Deserialize<'de> for Level {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let written = serde_json::Value::deserialize(deserializer)?;
        let percent = written.as_str().and_then(|text| text.strip_suffix('%')?.parse::<Threshold>().ok());
        match percent.filter(|percent| !percent.is_time()) {
            Some(percent) => Ok(Self(Threshold::Micros(percent.micros() / 100))),
            None => Threshold::deserialize(written).map(Self).map_err(de::Error::custom),
        }
    }
}

inline_schema!(
    Level,
    json_schema!({
        "x-kubernetes-int-or-string": true,
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "maxLength": 20,
        "pattern": "^(-?[0-9]{1,12}([.][0-9]{1,6})?%?|[1-9][0-9]{0,5}(ms|s|m|h))$",
    })
);

/// What follows from an unusual value of a signal without a threshold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Anomalies {
    /// It is reported, and the sinks get a notice.
    #[default]
    Notify,
    /// It is shown in the status, the metrics and the dashboard.
    Report,
    /// Anomalies are not searched for.
    Disabled,
}
