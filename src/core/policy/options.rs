//! Validates what a policy says about the requests of a source, and about the values in the answers.

use mainstay_resources::policy::{HttpJsonSource, SignalSource, TelemetrySource, ValueUnit};

use super::{Call, Conversion, Options, Problem, sources::path};
use crate::signal::{Signal, Unit};

impl Options {
    pub(super) fn of(source: &TelemetrySource, place: &str) -> Result<Self, Problem> {
        let refuse = |field: &str, help: &str| Err(Problem::new(format!("{place}.{field}"), help));
        let TelemetrySource { execution, consensus, substrate, web3signer, hermes, chainlink, validators, .. } =
            source;
        let plain = [execution, consensus, substrate, web3signer, hermes, chainlink].into_iter().flatten();
        let paths = plain.map(|of| &of.path).chain(source.cometbft.iter().map(|of| &of.path));
        let written = paths.chain(source.solana.iter().map(|of| &of.path)).flatten().next();
        if !validators.is_empty() && consensus.is_none() {
            return refuse("validators", "validators goes with the source consensus");
        }
        if !validators.iter().all(|id| is_validator(id)) {
            return refuse("validators", "write indices, or public keys as 0x and 96 hexadecimal digits");
        }
        let json = source.http_json.as_ref();
        let call = json.map(|json| call(json, place)).transpose()?.flatten();
        let chain_id = json.and_then(|json| json.chain_id.clone());
        if chain_id.as_ref().is_some_and(|pointer| !pointer.starts_with('/')) {
            return refuse("httpJson.chainId", "write where the chain id is in the answer, such as /chain_id");
        }
        let mut pointers = source.signals.iter().filter_map(|of| of.pointer.as_ref()).chain(&chain_id);
        if call.is_some() && pointers.any(|pointer| pointer.split('/').nth(1) != Some("result")) {
            return refuse("httpJson.method", "pointers into the answer of a method begin with /result");
        }
        let path = path(written.map_or("/", String::as_str), place)?.trim_end_matches('/').to_owned();
        Ok(Self { path, validators: validators.clone(), call, chain_id })
    }
}

fn is_validator(id: &str) -> bool {
    match id.strip_prefix("0x") {
        Some(key) => key.len() == 96 && key.bytes().all(|digit| digit.is_ascii_hexdigit()),
        None => id.parse::<u64>().is_ok_and(|index| index.to_string() == id),
    }
}

fn call(json: &HttpJsonSource, place: &str) -> Result<Option<Call>, Problem> {
    let refuse = |help| Err(Problem::new(format!("{place}.httpJson.params"), help));
    let params = json.params.as_deref().unwrap_or("[]");
    let valid = serde_json::from_str::<serde_json::Value>(params).is_ok_and(|of| of.is_array() || of.is_object());
    match &json.method {
        None if json.params.is_some() => refuse("params needs a method"),
        None => Ok(None),
        Some(_) if !valid => refuse(r#"write a JSON list or object in a string, such as '["latest", false]'"#),
        Some(method) => Ok(Some(Call { method: method.clone(), params: params.to_owned() })),
    }
}

impl Conversion {
    pub(super) fn of(written: &SignalSource, signal: Signal, place: &str) -> Result<Self, Problem> {
        let refuse = |help: &str| Err(Problem::new(format!("{place}.signals[{}]", signal.name()), help));
        let unit = signal.unit();
        let (conversion, fits) = match (written.unit, written.decimals, &written.equals, &written.not_equals) {
            (None, None, None, None) => return Ok(Self::AsIs),
            (Some(ValueUnit::Milliseconds), None, None, None) => (Self::Decimals(3), unit == Unit::Seconds),
            (Some(ValueUnit::Percent), None, None, None) => (Self::Decimals(2), unit == Unit::Ratio),
            (Some(ValueUnit::Timestamp), None, None, None) => (Self::Timestamp, unit == Unit::Seconds),
            (Some(ValueUnit::Length), None, None, None) => (Self::Length, unit == Unit::Count),
            (None, Some(places @ 0..=30), None, None) => (Self::Decimals(places.unsigned_abs()), !unit.is_whole()),
            (None, None, Some(text), None) => (Self::Equals(text.clone()), unit == Unit::Flag),
            (None, None, None, Some(text)) => (Self::NotEquals(text.clone()), unit == Unit::Flag),
            _ => return refuse("write at most one of unit, decimals (0 to 30), equals and notEquals"),
        };
        if !fits && unit != Unit::Number {
            return refuse(&format!("the conversion does not give the unit of this signal ({unit:?}): remove it"));
        }
        let scales_a_metric = written.metric.is_some() && matches!(conversion, Self::Decimals(_));
        if written.pointer.is_none() && !scales_a_metric {
            return refuse("this conversion goes with the source httpJson");
        }
        Ok(conversion)
    }
}
