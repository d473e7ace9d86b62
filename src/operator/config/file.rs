//! Reads and validates a [`Config`].

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, ErrorKind},
    path::Path,
    time::Duration,
};

use mainstay_core::decode::{self, TextError};
use reqwest::{
    Url,
    header::{HeaderName, HeaderValue},
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use super::{Access, Config, ConfigError, Endpoint, Heartbeat, NamedSink, PrometheusServer, TargetMetrics, sinks};

/// The configuration file without `--config`.
pub const DEFAULT_PATH: &str = "/etc/mainstay/config.yaml";

const MAX_BYTES: u64 = 1024 * 1024;
const MAX_QUERIES: usize = 128;
const MAX_QUERY: usize = 4096;
const CONCURRENCY: std::ops::RangeInclusive<u16> = 1..=64;
const EVERY: std::ops::RangeInclusive<Duration> = Duration::from_secs(5)..=Duration::from_hours(24);
const MAX_HEADERS: usize = 16;
/// As many as a policy may name.
const MAX_DEFAULT_SINKS: usize = 16;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawConfig {
    concurrency: Option<Value>,
    sinks: Option<Value>,
    heartbeat: Option<Value>,
    prometheus: Option<Value>,
    dashboard_url: Option<String>,
    metrics: Option<Value>,
    reference_proxy_url: Option<String>,
    default_sinks: Option<Value>,
    credentials: Option<Value>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawMetrics {
    targets: TargetMetrics,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawPrometheus {
    url: String,
    queries: Option<BTreeMap<String, String>>,
}

/// The fields that every external address may have.
pub(super) const ACCESS_FIELDS: [&str; 5] =
    ["authorizationFile", "bearerTokenFile", "caFile", "headers", "headerFiles"];

/// The headers that Mainstay sets itself.
pub(super) const OWN_HEADERS: [&str; 5] =
    ["host", "content-length", "content-type", "transfer-encoding", "connection"];

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawHeartbeat {
    every: Option<Value>,
    sinks: Vec<String>,
}

/// A problem and its place in the file.
pub(super) struct Problem {
    place: String,
    problem: String,
}

impl Config {
    /// Reads the file at `path`, which must exist. Without a path, [`DEFAULT_PATH`] is read if it exists.
    pub fn load(path: Option<&Path>) -> Result<Self, ConfigError> {
        let file = path.unwrap_or_else(|| Path::new(DEFAULT_PATH));
        match read(file) {
            Ok(text) => Self::parse(file, &text),
            Err(error) if path.is_none() && error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            Err(source) => Err(ConfigError::Read { path: file.to_owned(), source }),
        }
    }

    /// Parses `text`; `path` is only used in errors.
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let not_yaml = |source| ConfigError::Yaml { path: path.to_owned(), source };
        // Parsed to a YAML value first, because that detects duplicate keys.
        let yaml = mainstay_core::yaml::read_documents(text)
            .map_err(serde::de::Error::custom)
            .and_then(serde_yaml::Value::deserialize)
            .map_err(not_yaml)?;
        let (place, yaml) = match &yaml {
            serde_yaml::Value::Null => return Ok(Self::default()),
            // The manual shows it as values of the chart.
            serde_yaml::Value::Mapping(values) if values.len() == 1 && values.contains_key("config") => {
                ("config", &values["config"])
            }
            yaml => ("top level", yaml),
        };
        let invalid = |Problem { place, problem }| ConfigError::Value { path: path.to_owned(), place, problem };
        serde_json::to_value(yaml)
            .map_err(|error| problem(place, error.to_string()))
            .and_then(config)
            .map_err(invalid)
    }
}

fn read(path: &Path) -> io::Result<String> {
    decode::read(File::open(path)?, MAX_BYTES).map_err(|error| match error {
        TextError::Read(error) => error,
        refused => io::Error::other(refused),
    })
}

fn config(value: Value) -> Result<Config, Problem> {
    let raw: RawConfig = typed("top level", value)?;
    let defaults = Config::default();
    let sinks = raw.sinks.map_or(Ok(defaults.sinks), sinks::sinks)?;
    let default_sinks: Vec<String> =
        raw.default_sinks.map_or(Ok(Vec::new()), |names| typed("defaultSinks", names))?;
    require_sinks("defaultSinks", &default_sinks, &sinks)?;
    if default_sinks.len() > MAX_DEFAULT_SINKS {
        return Err(problem("defaultSinks", format!("write at most {MAX_DEFAULT_SINKS} names")));
    }
    Ok(Config {
        default_sinks,
        credentials: raw.credentials.map_or(Ok(Vec::new()), super::credentials::read_all)?,
        concurrency: raw.concurrency.map_or(Ok(defaults.concurrency), concurrency)?,
        heartbeat: raw.heartbeat.map(|value| heartbeat(value, &sinks)).transpose()?,
        prometheus: raw.prometheus.map(prometheus).transpose()?,
        target_metrics: raw.metrics.map_or(Ok(defaults.target_metrics), target_metrics)?,
        dashboard_url: raw.dashboard_url.map(|url| address_at("dashboardUrl", &url)).transpose()?,
        reference_proxy: raw.reference_proxy_url.map(|url| address_at("referenceProxyUrl", &url)).transpose()?,
        sinks,
    })
}

fn target_metrics(value: Value) -> Result<TargetMetrics, Problem> {
    typed("metrics", value).map(|RawMetrics { targets }| targets)
}

fn prometheus(value: Value) -> Result<PrometheusServer, Problem> {
    let (value, access) = access("prometheus", value)?;
    let RawPrometheus { url, queries } = typed("prometheus", value)?;
    let server = checked("prometheus", &url, access)?;
    let queries = queries.unwrap_or_default();
    at_most(MAX_QUERIES, "prometheus.queries", "queries", queries.len())?;
    for (name, text) in &queries {
        named("prometheus.queries", name)?;
        if text.trim().is_empty() || text.len() > MAX_QUERY {
            return Err(problem(
                format!("prometheus.queries.{name}"),
                format!("write a query of at most {MAX_QUERY} bytes"),
            ));
        }
    }
    Ok(PrometheusServer { server, queries })
}

fn concurrency(value: Value) -> Result<u16, Problem> {
    let number = typed("concurrency", unquote(value))?;
    if !CONCURRENCY.contains(&number) {
        return Err(problem("concurrency", "write a whole number from 1 to 64"));
    }
    Ok(number)
}

pub(super) fn named(place: &str, name: &str) -> Result<String, Problem> {
    let plain = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'-';
    if name.is_empty() || name.len() > 63 || !name.bytes().all(plain) {
        let problem_text = format!("`{}` is not a name: write 1 to 63 of a-z, 0-9 and -", name.escape_debug());
        return Err(problem(place, problem_text));
    }
    Ok(name.to_owned())
}

/// Takes the fields about access out of the description of an address.
pub(super) fn access(place: &str, mut value: Value) -> Result<(Value, Access), Problem> {
    let mut own = serde_json::Map::new();
    if let Some(fields) = value.as_object_mut() {
        for name in ACCESS_FIELDS {
            own.extend(fields.remove_entry(name));
        }
    }
    let access: Access = typed(place, Value::Object(own))?;
    let Access { authorization_file, bearer_token_file, ca_file, headers, header_files, .. } = &access;
    let files =
        [("authorizationFile", authorization_file), ("bearerTokenFile", bearer_token_file), ("caFile", ca_file)];
    for (name, file) in files {
        file.as_ref().map_or(Ok(()), |file| absolute(place, name, file))?;
    }
    header_files.values().try_for_each(|file| absolute(place, "headerFiles", file))?;
    if authorization_file.is_some() && bearer_token_file.is_some() {
        return Err(problem(place, "write either `authorizationFile` or `bearerTokenFile`"));
    }
    let at = format!("{place}.headers");
    at_most(MAX_HEADERS, &at, "headers", headers.len())?;
    let of_files = header_files.keys().map(|name| (name, ""));
    for (name, value) in headers.iter().map(|(name, value)| (name, value.as_str())).chain(of_files) {
        let shown = name.escape_debug();
        if name.eq_ignore_ascii_case("authorization") {
            return Err(problem(
                at,
                "write the value of Authorization into a file, and name it in `authorizationFile`",
            ));
        }
        if OWN_HEADERS.contains(&name.to_ascii_lowercase().as_str()) {
            return Err(problem(at, format!("`{shown}` is set by Mainstay: leave it out")));
        }
        if HeaderName::try_from(name).is_err() || HeaderValue::try_from(value).is_err() {
            return Err(problem(at, format!("`{shown}` or its value is not valid in an HTTP header")));
        }
    }
    Ok((value, access))
}

pub(super) fn at_most(most: usize, place: &str, plural: &str, count: usize) -> Result<(), Problem> {
    if count > most {
        return Err(problem(place, format!("too many {plural} ({count}): write at most {most}")));
    }
    Ok(())
}

pub(super) fn absolute(place: &str, name: &str, file: &Path) -> Result<(), Problem> {
    if file.is_absolute() {
        return Ok(());
    }
    Err(problem(format!("{place}.{name}"), "write an absolute path such as /etc/mainstay-credentials/oncall"))
}

/// An address of a configuration, without credentials in it.
pub fn address(url: &str) -> Result<Url, String> {
    let url: Url = url
        .parse()
        .map_err(|error| format!("{error}: write an address such as https://hooks.example.org/path"))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err("write an address that begins with https:// or http://".into());
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(
            "credentials are not allowed in the address: write them into a file and name it in `authorizationFile`"
                .into(),
        );
    }
    if url.fragment().is_some() {
        return Err("write the address without its #fragment, which is never sent".into());
    }
    Ok(url)
}

pub(super) fn address_at(place: &str, url: &str) -> Result<Url, Problem> {
    address(url).map_err(|why| problem(place, why))
}

pub(super) fn checked(place: &str, url: &str, access: Access) -> Result<Endpoint, Problem> {
    Ok(Endpoint { url: address_at(&format!("{place}.url"), url)?, access })
}

fn heartbeat(value: Value, known: &BTreeMap<String, NamedSink>) -> Result<Heartbeat, Problem> {
    let RawHeartbeat { every, sinks } = typed("heartbeat", value)?;
    let every = every.map_or(Ok(Duration::from_secs(60)), |value| duration("heartbeat.every", value))?;
    if !EVERY.contains(&every) {
        return Err(problem("heartbeat.every", "write a duration from 5s to 24h"));
    }
    if sinks.is_empty() {
        return Err(problem("heartbeat.sinks", "write the name of at least one sink, or leave `heartbeat` out"));
    }
    require_sinks("heartbeat.sinks", &sinks, known)?;
    let chats = |name: &&String| known.get(*name).is_some_and(|known| known.sink.is_read_by_people());
    if let Some(chat) = sinks.iter().find(chats) {
        let text =
            format!("`{chat}` would get a message every {} s: name a webhook or an Alertmanager", every.as_secs());
        return Err(problem("heartbeat.sinks", text));
    }
    Ok(Heartbeat { every, sinks })
}

fn require_sinks(place: &str, sinks: &[String], known: &BTreeMap<String, NamedSink>) -> Result<(), Problem> {
    let Some(unknown) = sinks.iter().find(|name| !known.contains_key(*name)) else { return Ok(()) };
    let names: Vec<_> = known.keys().map(String::as_str).collect();
    Err(problem(place, format!("`{}` is not a sink: write one of [{}]", unknown.escape_debug(), names.join(", "))))
}

pub(super) fn duration(place: &str, value: Value) -> Result<Duration, Problem> {
    let text: String = typed(place, value)?;
    text.parse()
        .map(mainstay_resources::Duration::as_std)
        .map_err(|error| problem(place, error.to_string().escape_debug().to_string()))
}

pub(super) fn typed<T: DeserializeOwned>(place: &str, value: Value) -> Result<T, Problem> {
    serde_json::from_value(value).map_err(|error| problem(place, error.to_string()))
}

/// Helm's `--set-string` and many templates put numbers in quotes.
pub(super) fn unquote(value: Value) -> Value {
    value.as_str().and_then(|text| text.trim().parse::<i64>().ok()).map_or(value, Value::from)
}

pub(super) fn problem(place: impl Into<String>, problem: impl Into<String>) -> Problem {
    Problem { place: place.into(), problem: problem.into() }
}
