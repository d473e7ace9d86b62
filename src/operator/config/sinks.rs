//! Reads the sinks of a configuration.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use serde::Deserialize;
use serde_json::Value;

use super::{
    Messages, NamedSink, Severity, Sink, Telegram,
    file::{Problem, absolute, access, address, address_at, at_most, checked, duration, named, problem, typed},
};

const MAX_SINKS: usize = 32;
const MAX_REPLICAS: usize = 16;
const KINDS: &str = "webhook, alertmanager, slack, discord, telegram and pagerduty";
const REMINDERS: std::ops::RangeInclusive<Duration> = Duration::from_secs(300)..=Duration::from_hours(7 * 24);
/// Longer than any alert lasts.
const NEVER: Duration = Duration::from_hours(10 * 365 * 24);
const TELEGRAM: &str = "https://api.telegram.org";
const PAGERDUTY: &str = "https://events.pagerduty.com";

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawSink {
    namespaces: Option<Vec<String>>,
    min_severity: Option<Severity>,
    reminders: Option<Value>,
    proxy_url: Option<String>,
    webhook: Option<Value>,
    alertmanager: Option<Value>,
    slack: Option<Value>,
    discord: Option<Value>,
    telegram: Option<Value>,
    pagerduty: Option<Value>,
    can_wait: Option<bool>,
    logs: Option<bool>,
    messages: Option<Messages>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawWebhook {
    url: Option<String>,
    url_file: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawAlertmanager {
    url: Option<String>,
    urls: Option<Vec<String>>,
    #[serde(default)]
    severities: BTreeMap<Severity, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawChannel {
    url_file: PathBuf,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawTelegram {
    token_file: PathBuf,
    chat: Value,
    topic: Option<i64>,
    url: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct RawPagerDuty {
    routing_key_file: PathBuf,
    url: Option<String>,
}

/// Reads the description of a sink of one kind.
type Read = fn(&str, Value) -> Result<Sink, Problem>;

pub(super) fn sinks(value: Value) -> Result<BTreeMap<String, NamedSink>, Problem> {
    let raw: BTreeMap<String, Value> = typed("sinks", value)?;
    at_most(MAX_SINKS, "sinks", "sinks", raw.len())?;
    raw.into_iter().map(|(name, value)| Ok((named("sinks", &name)?, sink(&name, value)?))).collect()
}

fn sink(name: &str, value: Value) -> Result<NamedSink, Problem> {
    let place = format!("sinks.{name}");
    let raw: RawSink = typed(&place, value)?;
    let kinds: [(&str, Option<Value>, Read); 6] = [
        ("webhook", raw.webhook, webhook),
        ("alertmanager", raw.alertmanager, alertmanager),
        ("slack", raw.slack, |place, value| Ok(Sink::Slack(channel(place, value)?))),
        ("discord", raw.discord, |place, value| Ok(Sink::Discord(channel(place, value)?))),
        ("telegram", raw.telegram, telegram),
        ("pagerduty", raw.pagerduty, pagerduty),
    ];
    let mut written = kinds.into_iter().filter_map(|(kind, value, read)| Some((kind, value?, read)));
    let (Some((kind, value, read)), None) = (written.next(), written.next()) else {
        return Err(problem(place, format!("write exactly one of {KINDS}")));
    };
    let sink = read(&format!("{place}.{kind}"), value)?;
    if raw.namespaces.as_ref().is_some_and(Vec::is_empty) {
        return Err(problem(
            format!("{place}.namespaces"),
            "write at least one namespace, or leave `namespaces` out to allow all",
        ));
    }
    let reminders = raw.reminders.map(|value| reminders(&format!("{place}.reminders"), value)).transpose()?;
    if matches!(sink, Sink::Alertmanager { .. }) && reminders.is_some() {
        let text = "Alertmanager sends its own reminders: set `repeat_interval` in its route";
        return Err(problem(format!("{place}.reminders"), text));
    }
    let min_severity = match (&sink, raw.min_severity) {
        // An incident there stays open until it is resolved, and only alerts are.
        (Sink::PagerDuty { .. }, Some(Severity::Notify | Severity::Heartbeat)) => {
            let text = "PagerDuty gets only alerts: write `page`, or leave `minSeverity` out";
            return Err(problem(format!("{place}.minSeverity"), text));
        }
        (Sink::PagerDuty { .. }, _) => Severity::Page,
        (_, least) => least.unwrap_or(Severity::Heartbeat),
    };
    let refuse = |_| {
        problem(format!("{place}.proxyUrl"), "write an address such as http://proxy:3128, without credentials")
    };
    let proxy = raw.proxy_url.map(|url| address(&url).map_err(refuse)).transpose()?;
    Ok(NamedSink {
        sink,
        namespaces: raw.namespaces,
        can_wait: raw.can_wait,
        logs: raw.logs.unwrap_or_default(),
        messages: raw.messages.unwrap_or_default(),
        min_severity,
        reminders,
        proxy,
    })
}

fn reminders(place: &str, value: Value) -> Result<Duration, Problem> {
    if value == "never" {
        return Ok(NEVER);
    }
    let every = duration(place, value)?;
    if REMINDERS.contains(&every) {
        return Ok(every);
    }
    Err(problem(place, "write a duration from 5m to 168h, or `never`"))
}

fn webhook(place: &str, value: Value) -> Result<Sink, Problem> {
    let (value, access) = access(place, value)?;
    match typed(place, value)? {
        RawWebhook { url: Some(url), url_file: None } => Ok(Sink::Webhook(checked(place, &url, access)?)),
        RawWebhook { url: None, url_file: Some(file) } => {
            absolute(place, "urlFile", &file)?;
            Ok(Sink::SecretWebhook(file, access))
        }
        RawWebhook { .. } => Err(problem(place, "write either `url` or `urlFile`")),
    }
}

fn alertmanager(place: &str, value: Value) -> Result<Sink, Problem> {
    let (value, access) = access(place, value)?;
    let RawAlertmanager { url, urls, severities } = typed(place, value)?;
    let urls = match (url, urls) {
        (Some(url), None) => vec![url],
        (None, Some(urls)) if (1..=MAX_REPLICAS).contains(&urls.len()) => urls,
        _ => {
            return Err(problem(
                place,
                format!("write either `url` or `urls` with 1 to {MAX_REPLICAS} addresses"),
            ));
        }
    };
    let replica = |url: &String| {
        let endpoint = checked(place, url, access.clone())?;
        if endpoint.url.path().trim_end_matches('/').ends_with("/api/v2/alerts") || endpoint.url.query().is_some()
        {
            return Err(problem(
                format!("{place}.url"),
                "write Alertmanager's base address; Mainstay adds /api/v2/alerts",
            ));
        }
        Ok(endpoint)
    };
    if severities.values().any(|name| name.trim().is_empty() || name.len() > 63) {
        return Err(problem(format!("{place}.severities"), "write 1 to 63 characters for each"));
    }
    Ok(Sink::Alertmanager { replicas: urls.iter().map(replica).collect::<Result<_, _>>()?, severities })
}

/// The file with the address of an incoming webhook, which is a secret.
fn channel(place: &str, value: Value) -> Result<PathBuf, Problem> {
    let RawChannel { url_file } = typed(place, value)?;
    absolute(place, "urlFile", &url_file)?;
    Ok(url_file)
}

fn telegram(place: &str, mut value: Value) -> Result<Sink, Problem> {
    for field in ["chat", "topic"] {
        if let Some(number) = value.get_mut(field) {
            *number = super::file::unquote(number.take());
        }
    }
    let RawTelegram { token_file, chat, topic, url } = typed(place, value)?;
    absolute(place, "tokenFile", &token_file)?;
    let is_chat = match &chat {
        Value::Number(id) => id.as_i64().is_some_and(|id| id != 0),
        Value::String(name) => name.len() > 1 && name.starts_with('@'),
        _ => false,
    };
    if !is_chat {
        let text = "write the number of the chat, which is negative for groups, or the @name of a channel";
        return Err(problem(format!("{place}.chat"), text));
    }
    let url = address_at(&format!("{place}.url"), url.as_deref().unwrap_or(TELEGRAM))?;
    Ok(Sink::Telegram(Telegram { url, token_file, chat, topic }))
}

fn pagerduty(place: &str, value: Value) -> Result<Sink, Problem> {
    let RawPagerDuty { routing_key_file, url } = typed(place, value)?;
    absolute(place, "routingKeyFile", &routing_key_file)?;
    let url = address_at(&format!("{place}.url"), url.as_deref().unwrap_or(PAGERDUTY))?;
    Ok(Sink::PagerDuty { url, routing_key_file })
}
