//! Mainstay's own configuration: one YAML file, written at installation.
//!
//! ```yaml
//! concurrency: 8                # reconciles at once, per controller: 1 to 64
//! sinks:                        # where pages and notices go; policies name them
//!   oncall:
//!     alertmanager: {url: "http://alertmanager-operated.monitoring:9093"}   # or urls: [...], one for each replica
//!   chat:
//!     namespaces: [cosmos]      # whose policies may use it; all without this field
//!     slack: {urlFile: /etc/mainstay-credentials/chat}     # the address is a secret
//!     minSeverity: page         # no messages about actions and their ends
//!     reminders: 4h             # of alerts that are still active; `never` for none
//! defaultSinks: [oncall]        # for policies and failover groups without `notify`
//! credentials:                  # for nodes and references; see `credentials.rs`
//!   provider: {url: "https://eth.example.org/v2", urlFile: /etc/mainstay-credentials/provider}
//! prometheus:                   # named queries, which policies may use
//!   url: http://prometheus.monitoring:9090
//!   # These also apply to sinks. Instead of bearerTokenFile, authorizationFile has the whole header.
//!   bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
//!   caFile: /etc/mainstay-credentials/ca.crt
//!   headers: {X-Scope-OrgID: validators}
//!   queries:
//!     missed-blocks: 'sum by (pod) (missed_blocks{namespace="$namespace"})'
//! metrics: {targets: unhealthy} # which targets /metrics has series of: all (default), unhealthy or none
//! dashboardUrl: https://mainstay.example.org   # for links in notices
//! referenceProxyUrl: http://proxy:3128          # for the https:// references of networks
//! heartbeat:                    # for a dead man's switch: stops when Mainstay does not work
//!   every: 60s
//!   sinks: [oncall]
//! ```
//!
//! Every field and the file itself are optional. Invalid content fails the start, so that a typing error cannot silently
//! disable pages.

use std::{collections::BTreeMap, fmt, path::PathBuf, time::Duration};

use mainstay_core::signal::text::line as text_line;
use reqwest::Url;
use serde::Deserialize;

mod access;
mod credentials;
mod file;
mod sinks;

pub use access::{Access, text};
pub use credentials::{NamedCredential, PodBinding};
pub use file::{DEFAULT_PATH, address};

/// The validated configuration with all defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Maximum number of concurrent reconciles per controller.
    pub concurrency: u16,
    /// Where pages and notices go, by name.
    pub sinks: BTreeMap<String, NamedSink>,
    /// The sinks of every policy and failover group that names none. All of them exist.
    pub default_sinks: Vec<String>,
    pub credentials: Vec<NamedCredential>,
    /// The signal for a dead man's switch.
    pub heartbeat: Option<Heartbeat>,
    /// The server for named queries.
    pub prometheus: Option<PrometheusServer>,
    /// The targets that `/metrics` has series of.
    pub target_metrics: TargetMetrics,
    /// The address under which people open the dashboard, for links in notices.
    pub dashboard_url: Option<Url>,
    /// The HTTP proxy for the `https://` addresses of networks: references and witnesses.
    pub reference_proxy: Option<Url>,
}

/// A Prometheus server and the queries that policies may use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrometheusServer {
    pub server: Endpoint,
    /// Queries by name, in `PromQL`; `$namespace` stands for the namespace of the policy.
    pub queries: BTreeMap<String, String>,
}

/// Which targets `/metrics` has series of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TargetMetrics {
    #[default]
    All,
    Unhealthy,
    None,
}

/// A sink and who may use it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedSink {
    pub sink: Sink,
    /// The namespaces whose alerts it gets; `None`: all.
    pub namespaces: Option<Vec<String>>,
    /// The least urgent notices that it gets.
    pub min_severity: Severity,
    /// Whether it gets only the notices that can wait, or only the others; `None`: both.
    pub can_wait: Option<bool>,
    /// Whether its alerts quote the pod's log.
    pub logs: bool,
    pub messages: Messages,
    /// Interval between reminders of an active alert; `None`: that of its kind.
    pub reminders: Option<Duration>,
    /// The HTTP proxy through which it is reached.
    pub proxy: Option<Url>,
}

/// What a sink gets about the steps of an incident.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Messages {
    /// A message at the start and at the end of each step.
    #[default]
    PerStep,
    /// One message when an incident has ended without a page.
    PerIncident,
}

/// How urgent a notice is. The end of an alert has the severity of the alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Shows that Mainstay works; its absence should page.
    Heartbeat,
    /// For the next working day.
    Notify,
    /// An operator has to act now.
    Page,
}

/// One receiver of notices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sink {
    /// Any HTTP endpoint that accepts Mainstay's JSON format.
    Webhook(Endpoint),
    /// The same, with its address in a file, because the address itself is a secret.
    SecretWebhook(PathBuf, Access),
    /// The replicas of an Alertmanager, by base address. A name that resolves to several addresses stands for one replica at
    /// each.
    Alertmanager {
        replicas: Vec<Endpoint>,
        /// Values of the label `severity` that replace the names of the severities.
        severities: BTreeMap<Severity, String>,
    },
    /// An incoming webhook of Slack, whose address is in this file.
    Slack(PathBuf),
    /// A webhook of Discord, whose address is in this file.
    Discord(PathBuf),
    Telegram(Telegram),
    /// The Events API v2 of `PagerDuty`.
    PagerDuty {
        url: Url,
        routing_key_file: PathBuf,
    },
}

impl Sink {
    /// Whether each notice appears as a message to people.
    pub const fn is_read_by_people(&self) -> bool {
        match self {
            Self::Slack(_) | Self::Discord(_) | Self::Telegram(_) | Self::PagerDuty { .. } => true,
            Self::Webhook(_) | Self::SecretWebhook(..) | Self::Alertmanager { .. } => false,
        }
    }
}

/// A chat of Telegram and the bot that writes there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Telegram {
    /// The Bot API.
    pub url: Url,
    pub token_file: PathBuf,
    /// The number of a chat, or the `@name` of a channel.
    pub chat: serde_json::Value,
    /// The topic of a forum.
    pub topic: Option<i64>,
}

/// An external address.
#[derive(Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// `http` or `https`, without credentials.
    pub url: Url,
    pub access: Access,
}

/// A signal that is sent as long as Mainstay works.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// Interval between signals.
    pub every: Duration,
    /// The names of its sinks, all of which exist.
    pub sinks: Vec<String>,
}

/// Why the configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("failed to read the configuration {path}: {source}")]
    Read { path: PathBuf, source: std::io::Error },
    #[error("failed to parse the configuration {path} as YAML: {}", text_line(&.source.to_string()))]
    Yaml { path: PathBuf, source: serde_yaml::Error },
    #[error("invalid configuration {path}: {place}: {problem}")]
    Value {
        path: PathBuf,
        /// The path of the value, such as `sinks.oncall.webhook`.
        place: String,
        /// What is wrong with it and what to write instead.
        problem: String,
    },
}

impl Default for Config {
    fn default() -> Self {
        Self {
            concurrency: 8,
            sinks: BTreeMap::new(),
            default_sinks: Vec::new(),
            credentials: Vec::new(),
            heartbeat: None,
            prometheus: None,
            target_metrics: TargetMetrics::All,
            dashboard_url: None,
            reference_proxy: None,
        }
    }
}

/// Shows only the origin, because chat services put a secret into the path.
impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { url, access } = self;
        f.debug_struct("Endpoint")
            .field("origin", &url.origin().ascii_serialization())
            .field("access", access)
            .finish()
    }
}

#[cfg(test)]
mod tests;
