//! The HTTP client for sinks: one POST per receiver, bounded in time and size.

use std::{
    error::Error,
    path::{Path, PathBuf},
    sync::atomic::{AtomicI64, Ordering},
    time::Duration,
};

use futures::future::join_all;
use jiff::{SignedDuration, Timestamp, fmt::rfc2822};
use mainstay_net::Environment;
use reqwest::{
    Client, ClientBuilder, Proxy, Response, StatusCode, Url,
    header::{CONTENT_TYPE, DATE, HeaderMap, RETRY_AFTER},
    redirect, retry,
};
use serde::Deserialize;

use super::{
    outbox::{Outcome, PendingNotice},
    replicas::Replicas,
    services::{self, Moment},
    sink::SinkClient,
    wire,
};
use crate::config::{self, Access, Endpoint, NamedSink, Sink, Telegram};

/// From the first byte sent to the last one read.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of bytes read from a response, for error messages.
const MAX_ANSWER: usize = 512;
/// Maximum length of an address in a file (bytes).
const MAX_ADDRESS: u64 = 4 * 1024;
/// Smaller clock differences do not matter to an alert that expires after four minutes (milliseconds).
const CLOCKS_DIFFER: u64 = 10_000;

/// Why a sink could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum SinkClientError {
    #[error("failed to create the HTTP client for sinks (an https sink needs the system's CA certificates): {0}")]
    Client(#[source] reqwest::Error),
    #[error("{0}")]
    Authorities(String),
}

/// The HTTP client for one address, without cluster credentials, redirects, retries or the proxies of the environment.
/// `plain`: the address begins with `http://`.
pub(super) fn client(
    plain: bool,
    access: &Access,
    more: impl FnOnce(ClientBuilder) -> ClientBuilder,
) -> Result<Client, SinkClientError> {
    mainstay_net::tls::install();
    let builder = Client::builder()
        .user_agent(concat!("mainstay/", env!("CARGO_PKG_VERSION")))
        .redirect(redirect::Policy::none())
        .retry(retry::never())
        .no_proxy()
        .referer(false);
    let proxy = access.proxy.clone().map(Proxy::all).transpose().map_err(SinkClientError::Client)?;
    let builder = proxy.into_iter().fold(builder, ClientBuilder::proxy);
    // Plain HTTP must also work in an image without CA certificates.
    let is_plain = plain && access.proxy.as_ref().is_none_or(|proxy| proxy.scheme() == "http");
    let builder = if is_plain { builder.tls_certs_only([]) } else { builder };
    let builder = builder.tls_certs_merge(access.authorities().map_err(SinkClientError::Authorities)?);
    more(builder).build().map_err(SinkClientError::Client)
}

type Body = Box<dyn Fn(&[PendingNotice], &Moment<'_>) -> serde_json::Value + Send + Sync>;

/// A sink behind HTTP.
pub(super) struct HttpSinkClient {
    targets: Vec<Target>,
    body: Body,
    dashboard: Option<Url>,
    pub(super) timeout: Duration,
    environment: Environment,
}

struct Target {
    address: Address,
    access: Access,
    replicas: Replicas,
    /// How far its clock is ahead of this machine's (milliseconds), by the `Date` header of its responses.
    ahead: AtomicI64,
    /// A file with a credential that belongs into the body.
    key_file: Option<PathBuf>,
    /// The number that a group of Telegram got when it was converted; 0: none.
    chat: AtomicI64,
    is_webhook: bool,
}

#[derive(Clone)]
enum Address {
    Url(Url),
    /// Read at each request, because it may rotate.
    File(PathBuf),
    /// The same. Discord reports a message that it has not saved only to a client that waits.
    Discord(PathBuf),
    /// The method `sendMessage` of the bot whose token is in the file.
    Bot {
        url: Url,
        token_file: PathBuf,
    },
}

impl HttpSinkClient {
    pub(super) fn new(
        NamedSink { sink, proxy, .. }: &NamedSink,
        dashboard: Option<&Url>,
        environment: &Environment,
    ) -> Result<Self, SinkClientError> {
        let target = |address, access: &Access, replicas| Target {
            address,
            access: access.clone(),
            replicas,
            ahead: AtomicI64::new(0),
            key_file: None,
            chat: AtomicI64::new(0),
            is_webhook: matches!(sink, Sink::Webhook(_) | Sink::SecretWebhook(..)),
        };
        let one = |address, access: &Access, plain| {
            let access = Access { proxy: proxy.clone(), ..access.clone() };
            Ok(target(address, &access, Replicas::one(plain, &access)?))
        };
        let none = Access::default();
        let is_plain = |url: &Url| url.scheme() == "http";
        let (targets, body): (_, Body) = match sink {
            Sink::Webhook(Endpoint { url, access }) => {
                (vec![one(Address::Url(url.clone()), access, is_plain(url))?], Box::new(wire::webhook))
            }
            Sink::SecretWebhook(file, access) => {
                (vec![one(Address::File(file.clone()), access, false)?], Box::new(wire::webhook))
            }
            Sink::Alertmanager { replicas, severities } => {
                let each = |of: &Endpoint| {
                    let address = Address::Url(wire::alerts_url(&of.url));
                    // Only the proxy may be able to resolve the name.
                    if proxy.is_some() {
                        return one(address, &of.access, is_plain(&of.url));
                    }
                    Ok(target(address, &of.access, Replicas::all(of)?))
                };
                let severities = severities.clone();
                let body = move |posts: &[PendingNotice], moment: &Moment<'_>| {
                    wire::alertmanager(posts, moment, &severities)
                };
                (replicas.iter().map(each).collect::<Result<_, SinkClientError>>()?, Box::new(body))
            }
            Sink::Slack(file) => {
                (vec![one(Address::File(file.clone()), &none, false)?], Box::new(services::slack))
            }
            Sink::Discord(file) => {
                (vec![one(Address::Discord(file.clone()), &none, false)?], Box::new(services::discord))
            }
            Sink::Telegram(Telegram { url, token_file, chat, topic }) => {
                let address = Address::Bot { url: url.clone(), token_file: token_file.clone() };
                let (chat, topic) = (chat.clone(), *topic);
                let body = move |posts: &[PendingNotice], moment: &Moment<'_>| {
                    services::telegram(posts, moment, &chat, topic)
                };
                (vec![one(address, &none, is_plain(url))?], Box::new(body))
            }
            Sink::PagerDuty { url, routing_key_file } => {
                let address = Address::Url(below(url, &["v2", "enqueue"]));
                let key_file = Some(routing_key_file.clone());
                let target = Target { key_file, ..one(address, &none, is_plain(url))? };
                (vec![target], Box::new(services::pagerduty))
            }
        };
        let dashboard = dashboard.cloned();
        Ok(Self { targets, body, dashboard, timeout: TIMEOUT, environment: environment.clone() })
    }
}

impl SinkClient for HttpSinkClient {
    async fn post(&self, posts: &[PendingNotice]) -> Outcome {
        merge(join_all(self.targets.iter().map(|target| target.post(posts, self))).await)
    }
}

/// Acceptance by one receiver suffices: the others get it with the next repetition.
fn merge(outcomes: Vec<Outcome>) -> Outcome {
    let (mut later, mut refused, mut quiet, mut may_have) = (Vec::new(), Vec::new(), None, false);
    for outcome in outcomes {
        match outcome {
            Outcome::Delivered => return Outcome::Delivered,
            Outcome::Later { why, not_before, arrived } => {
                may_have |= arrived;
                quiet = quiet.max(not_before);
                later.push(why);
            }
            Outcome::Refused { why } => refused.push(why),
        }
    }
    if later.is_empty() && !refused.is_empty() {
        return Outcome::Refused { why: refused.join("; ") };
    }
    later.extend(refused);
    Outcome::Later { why: later.join("; "), not_before: quiet, arrived: may_have }
}

impl Target {
    /// The address, the headers and the credential in the body of the next request.
    async fn request(&self, environment: &Environment) -> Result<(Url, HeaderMap, String), String> {
        let (address, access, key_file) = (self.address.clone(), self.access.clone(), self.key_file.clone());
        let read = environment.spawn_blocking(move || {
            let url = match address {
                Address::Url(url) => url,
                Address::File(file) => read_address(&file)?,
                Address::Discord(file) => {
                    let mut url = read_address(&file)?;
                    if url.query_pairs().all(|(name, _)| name != "wait") {
                        url.query_pairs_mut().append_pair("wait", "true");
                    }
                    url
                }
                Address::Bot { url, token_file } => {
                    below(&url, &[&format!("bot{}", secret(&token_file)?), "sendMessage"])
                }
            };
            let key = key_file.as_deref().map(secret).transpose()?.unwrap_or_default();
            Ok((url, access.headers()?, key))
        });
        read.await.map_err(|error| error.to_string()).flatten()
    }

    /// Alertmanager compares `endsAt` with its own clock, so with clock skew an alert could be resolved from the start. If
    /// the first response shows such a difference, the request is repeated with corrected times.
    async fn post(&self, posts: &[PendingNotice], of: &HttpSinkClient) -> Outcome {
        let ahead = self.ahead.load(Ordering::Relaxed);
        let outcome = self.post_at(posts, of, ahead).await;
        let learned = self.ahead.load(Ordering::Relaxed);
        if learned.abs_diff(ahead) > CLOCKS_DIFFER && self.replicas.are_all() {
            return self.post_at(posts, of, learned).await;
        }
        outcome
    }

    async fn post_at(&self, posts: &[PendingNotice], of: &HttpSinkClient, ahead: i64) -> Outcome {
        let later = |why| Outcome::Later { why, not_before: None, arrived: false };
        let (url, headers, key) = match self.request(&of.environment).await {
            Ok(request) => request,
            Err(why) => return later(why),
        };
        let now = of.environment.timestamp();
        let moment = Moment {
            now: now.checked_add(SignedDuration::from_millis(ahead)).unwrap_or(now),
            dashboard: of.dashboard.as_ref(),
            key: &key,
            chat: Some(self.chat.load(Ordering::Relaxed)).filter(|chat| *chat != 0),
        };
        let body = (of.body)(posts, &moment).to_string();
        let clients = match self.replicas.clients(&of.environment.transport, of.timeout).await {
            Ok(clients) => clients,
            Err(why) => return later(why),
        };
        let hidden = secrets(&url, &headers, &key);
        let post = |client: Client| {
            let hidden = hidden.clone();
            let request = client.post(url.clone()).headers(headers.clone()).timeout(of.timeout);
            let request = request.header(CONTENT_TYPE, "application/json").body(body.clone());
            async move {
                match of.environment.transport.send(request).await {
                    Ok(answer) => {
                        if let Some(date) = date(answer.headers()) {
                            self.ahead.store(
                                date.as_millisecond() - of.environment.timestamp().as_millisecond(),
                                Ordering::Relaxed,
                            );
                        }
                        self.evaluate(answer, &hidden, of.environment.timestamp()).await
                    }
                    Err(error) => {
                        let arrived = !error.is_connect();
                        Outcome::Later { why: describe_with_causes(&error), not_before: None, arrived }
                    }
                }
            }
        };
        merge(join_all(clients.into_iter().map(post)).await)
    }

    /// Maps a response to an outcome. Most errors may end once a credential or route is fixed, so only rejected content is
    /// given up at once.
    ///
    /// `hidden`: what an error page may repeat, and must not be logged.
    async fn evaluate(&self, answer: Response, hidden: &[String], now: Timestamp) -> Outcome {
        let status = answer.status();
        if status.is_redirection() {
            let why = format!("it answered {status}: redirects are not followed, configure the final address");
            return Outcome::Refused { why };
        }
        let named = quiet(answer.headers(), now);
        let text = words(answer).await;
        let detail: Detail = serde_json::from_str(&text).unwrap_or_default();
        // Slack's Web API refuses with 200, and so does a login page before any receiver. A webhook may answer with a page.
        let is_page =
            ["<!doctype", "<html"].iter().any(|tag| text.trim_start().to_ascii_lowercase().starts_with(tag));
        if status.is_success() && detail.ok != Some(false) && (self.is_webhook || !is_page) {
            return Outcome::Delivered;
        }
        let not_before = named.or_else(|| detail.pause());
        let shown = hidden.iter().fold(text, |text, secret| text.replace(secret, "…"));
        let why = format!("it answered {status}: {shown}");
        if let (Address::Bot { .. }, Some(chat)) = (&self.address, detail.parameters.migrate_to_chat_id) {
            tracing::warn!(chat, "the Telegram group has a new number: write it into `chat`");
            self.chat.store(chat, Ordering::Relaxed);
            return Outcome::Later { why, not_before, arrived: false };
        }
        match status {
            StatusCode::BAD_REQUEST
            | StatusCode::PAYLOAD_TOO_LARGE
            | StatusCode::UNSUPPORTED_MEDIA_TYPE
            | StatusCode::UNPROCESSABLE_ENTITY => Outcome::Refused { why },
            _ => Outcome::Later { why, not_before, arrived: false },
        }
    }
}

/// What Discord (`retry_after`), Telegram (`parameters`) and Slack (`ok`) say in the body of an error.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Detail {
    ok: Option<bool>,
    retry_after: Option<f64>,
    parameters: Parameters,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Parameters {
    retry_after: Option<f64>,
    migrate_to_chat_id: Option<i64>,
}

impl Detail {
    /// How long to wait, in seconds.
    fn pause(&self) -> Option<Duration> {
        Duration::try_from_secs_f64(self.retry_after.or(self.parameters.retry_after)?).ok()
    }
}

/// The parts of a request that may be secret: chat services have a token in the path.
fn secrets(url: &Url, headers: &HeaderMap, key: &str) -> Vec<String> {
    let parts = url.path_segments().into_iter().flatten().filter(|part| part.len() >= 8);
    let credentials = headers.values().filter_map(|value| value.to_str().ok()).flat_map(str::split_whitespace);
    let all = parts.chain(credentials.filter(|word| word.len() >= 8)).chain([key]);
    all.filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

fn read_address(file: &Path) -> Result<Url, String> {
    let address = config::text(file, MAX_ADDRESS).and_then(|text| config::address(text.trim()));
    address.map_err(|why| format!("failed to read the address in {}: {why}", file.display()))
}

/// A credential that belongs into an address or a body.
fn secret(file: &Path) -> Result<String, String> {
    let refuse = |why: &str| format!("failed to read the credential in {}: {why}", file.display());
    let text = config::text(file, MAX_ADDRESS).map_err(|why| refuse(&why))?;
    match text.trim() {
        "" => Err(refuse("it is empty")),
        text if text.contains(char::is_whitespace) => Err(refuse("it has more than one word")),
        text => Ok(text.to_owned()),
    }
}

/// An address below another one.
pub(super) fn below(base: &Url, path: &[&str]) -> Url {
    let mut url = base.clone();
    // Cannot fail for http and https addresses.
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(path);
    }
    url
}

fn date(headers: &HeaderMap) -> Option<Timestamp> {
    rfc2822::DateTimeParser::new().parse_timestamp(headers.get(DATE)?.to_str().ok()?).ok()
}

/// `Retry-After`, in seconds or as a date.
fn quiet(headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?;
    Some(Duration::try_from(date.duration_since(now)).unwrap_or_default())
}

/// The start of a response body, without control characters, for logs.
async fn words(mut answer: Response) -> String {
    let mut bytes = Vec::new();
    while bytes.len() < MAX_ANSWER
        && let Ok(Some(chunk)) = answer.chunk().await
    {
        bytes.extend_from_slice(&chunk[..chunk.len().min(MAX_ANSWER - bytes.len())]);
    }
    String::from_utf8_lossy(&bytes).chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// An error and what caused it: "client error (Connect): tcp connect error: Connection refused".
pub fn describe_with_causes(error: &dyn Error) -> String {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
