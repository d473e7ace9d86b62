//! The HTTP client of all probes. It sends credentials only where they are bound, follows no redirects, and limits every answer.
//!
//! A poll of a pod makes a connection of its own, which also shows that the pod still accepts new clients, and takes no memory
//! between polls. Connections to names and over TLS are kept, and so are those for frequent pages of metrics.

use std::{
    collections::BTreeMap,
    fmt,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use http::{
    HeaderMap, HeaderValue,
    header::{ACCEPT, CONTENT_TYPE},
};
use reqwest::{
    Certificate,
    dns::{Addrs, Name, Resolve, Resolving},
    redirect, retry,
};
use tokio::time::{Instant, timeout_at};

use super::{
    address::{self, Forbidden, Reach},
    connection,
    direct::Idle,
    exchange::Request,
    tls,
    transport::{Canned, Transport},
};
use crate::credential::{Bindings, Credential};

pub use super::failure::Failure;

/// How much of an answer is read, in bytes.
pub const BODY_CAP: usize = 1024 * 1024;

/// How much of an answer [`Client::get_beginning`] keeps if that is enough, in bytes.
pub const BEGINNING: usize = 8 * 1024;

/// So many answers above this size (bytes) are read at once, which bounds the memory of all polls.
const MOST_LARGE: usize = 512;
const LARGE: usize = 64 * 1024;

pub(super) const AGENT: &str = concat!("mainstay/", env!("CARGO_PKG_VERSION"));

/// For how long an unused connection stays in the pool.
const KEPT: Duration = Duration::from_secs(90);

/// Cloning is cheap, and clones share connections.
#[derive(Clone)]
pub struct Client {
    pub(super) pooled: reqwest::Client,
    /// Without it, each request to a pod has a connection of its own.
    pub(super) idle: Option<Idle>,
    /// Whether the connection for a page of metrics is closed after it.
    closes: bool,
    reach: Reach,
    denied: Arc<[IpAddr]>,
    pub(super) transport: Transport,
    credentials: Option<Arc<Bindings>>,
    large_answers: Arc<tokio::sync::Semaphore>,
}

/// The time by which an answer must be complete.
#[derive(Clone, Copy, Debug)]
pub struct Deadline {
    at: Instant,
    within: Duration,
}

/// A complete answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Its HTTP status; never 3xx.
    pub status: u16,
    /// Its body, at most as long as the cap.
    pub body: Vec<u8>,
    /// From before connecting to the last byte received.
    pub latency: Duration,
}

/// A piece of an answer.
pub enum Piece<'a> {
    Headers(&'a HeaderMap),
    /// A part of its body.
    Body(&'a [u8]),
}

#[derive(Debug, thiserror::Error)]
#[error("failed to set up the HTTP client of the probes")]
pub struct BuildError(#[source] reqwest::Error);

/// Resolves names to allowed addresses only. The client connects to the addresses that were checked, so DNS rebinding has no
/// effect.
struct Guard {
    reach: Reach,
    denied: Arc<[IpAddr]>,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("reach", &self.reach).finish_non_exhaustive()
    }
}

impl Client {
    /// A client for the addresses that `reach` allows, except `denied`.
    pub fn new(reach: Reach, denied: &[IpAddr]) -> Result<Self, BuildError> {
        Self::over(Transport::Sockets, reach, denied, &[])
    }

    /// The same over a given transport. It also trusts these certificate authorities.
    pub fn over(
        transport: Transport,
        reach: Reach,
        denied: &[IpAddr],
        authorities: &[Certificate],
    ) -> Result<Self, BuildError> {
        Self::through(None, transport, reach, denied, authorities)
    }

    /// The same with a proxy for `https://` addresses, which no pod has.
    pub fn through(
        proxy: Option<&reqwest::Url>,
        transport: Transport,
        reach: Reach,
        denied: &[IpAddr],
        authorities: &[Certificate],
    ) -> Result<Self, BuildError> {
        tls::install();
        let proxy = proxy.cloned().map(reqwest::Proxy::https).transpose().map_err(BuildError)?;
        let denied: Arc<[IpAddr]> = denied.into();
        let settings = || {
            let builder = reqwest::Client::builder().no_proxy();
            proxy
                .iter()
                .cloned()
                .fold(builder, reqwest::ClientBuilder::proxy)
                .user_agent(AGENT)
                .redirect(redirect::Policy::none())
                .referer(false)
                .retry(retry::never())
                .http1_only()
                .connector_layer(tower::util::MapResponseLayer::new(connection::noting))
                .pool_max_idle_per_host(1)
                .pool_idle_timeout(KEPT)
                .dns_resolver(Guard { reach, denied: Arc::clone(&denied) })
                .tls_certs_merge(authorities.iter().cloned())
        };
        // A minimal image may have no certificate authorities. Then https:// references are not trusted, but pods are polled
        // all the same.
        let pooled = match transport {
            Transport::InMemory(_) => settings().tls_certs_only([]).build(),
            Transport::Sockets => settings().build().or_else(|error| {
                tracing::warn!(%error, "no usable certificate authorities: https:// references are not trusted");
                settings().tls_certs_only([]).build()
            }),
        };
        Ok(Self {
            pooled: pooled.map_err(BuildError)?,
            idle: None,
            closes: false,
            reach,
            denied,
            transport,
            credentials: None,
            large_answers: Arc::new(tokio::sync::Semaphore::new(MOST_LARGE)),
        })
    }

    /// A client without a network: `canned` has every answer. Tests and fuzzing use it to run the production code.
    pub fn canned(canned: Arc<Canned>) -> Result<Self, BuildError> {
        Self::over(Transport::InMemory(Arc::new(canned)), Reach::Anywhere, &[], &[])
    }

    /// For a source that is polled at this interval. A kept connection takes more memory than all else about a target, which
    /// pays only for frequent polls.
    #[must_use]
    pub fn polling_every(&self, every: Duration) -> Self {
        Self { closes: every >= Duration::from_secs(15), ..self.clone() }
    }

    /// For the requests of one poll: they share a connection to a pod, which is closed when the result is dropped.
    #[must_use]
    pub fn for_one_poll(&self) -> Self {
        Self { idle: Some(Idle::default()), ..self.clone() }
    }

    #[must_use]
    pub fn with_credentials(self, credentials: impl IntoIterator<Item = Arc<Credential>>) -> Self {
        let all: Vec<_> = credentials.into_iter().collect();
        Self { credentials: (!all.is_empty()).then(|| Arc::new(Bindings::new(all))), ..self }
    }

    /// Replaces the ports of pods that get a credential, also for all clones.
    pub fn bind_credentials(&self, of_pods: BTreeMap<SocketAddr, Arc<Credential>>) {
        if let Some(credentials) = &self.credentials {
            credentials.bind(of_pods);
        }
    }

    pub const fn reach(&self) -> Reach {
        self.reach
    }

    pub fn denied(&self) -> &[IpAddr] {
        &self.denied
    }

    /// Sends a GET and reads at most `cap` bytes. All of it, from connecting to the last byte, must end before the deadline.
    pub async fn get(&self, url: &str, deadline: Deadline, cap: usize) -> Result<Answer, Failure> {
        self.send(Request::get(url), deadline, cap).await
    }

    /// The same with further headers: credentials are for servers in Mainstay's own configuration, never for a target.
    pub async fn get_as(
        &self,
        url: &str,
        headers: &HeaderMap,
        deadline: Deadline,
        cap: usize,
    ) -> Result<Answer, Failure> {
        self.send(Request { headers: headers.clone(), ..Request::get(url) }, deadline, cap).await
    }

    /// Sends a GET whose answer may be as large as `cap`. Keeps its first [`BEGINNING`] bytes if these are enough, and else
    /// up to [`BODY_CAP`].
    pub async fn get_beginning(
        &self,
        url: &str,
        deadline: Deadline,
        cap: usize,
        is_enough: &(dyn Fn(&[u8]) -> bool + Sync),
    ) -> Result<Answer, Failure> {
        let (mut body, mut most) = (Vec::new(), BEGINNING);
        let mut keep = |piece: Piece<'_>| {
            let Piece::Body(bytes) = piece else { return };
            let (kept, rest) = bytes.split_at(bytes.len().min(most - body.len()));
            body.extend_from_slice(kept);
            if !kept.is_empty() && body.len() == BEGINNING && !is_enough(&body) {
                most = BODY_CAP;
                body.extend_from_slice(&rest[..rest.len().min(most - BEGINNING)]);
            }
        };
        let (status, latency) = self.receive(Request::get(url), deadline, cap, &mut keep).await?;
        Ok(Answer { status, body, latency })
    }

    /// Sends a GET. The body of the result is a JSON object with the headers of the answer.
    pub async fn get_headers(&self, url: &str, deadline: Deadline) -> Result<Answer, Failure> {
        let mut fields = serde_json::Map::new();
        let mut keep =
            |piece: Piece<'_>| {
                if let Piece::Headers(headers) = piece {
                    fields.extend(headers.iter().map(|(name, value)| {
                        (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into())
                    }));
                }
            };
        let (status, latency) = self.receive(Request::get(url), deadline, BODY_CAP, &mut keep).await?;
        Ok(Answer { status, body: serde_json::Value::from(fields).to_string().into(), latency })
    }

    /// Sends a POST with a JSON document.
    pub async fn post(
        &self,
        url: &str,
        question: &serde_json::Value,
        deadline: Deadline,
        cap: usize,
    ) -> Result<Answer, Failure> {
        let request = Request { body: Some(question.to_string().into()), ..Request::get(url) };
        self.send(request.with(CONTENT_TYPE, HeaderValue::from_static("application/json")), deadline, cap).await
    }

    /// Sends a GET and passes the answer on in pieces, so that a large page is never held in memory. The first piece has the
    /// headers.
    pub async fn stream(
        &self,
        url: &str,
        accept: &str,
        deadline: Deadline,
        cap: usize,
        on: &mut (impl FnMut(Piece<'_>) + Send),
    ) -> Result<(u16, Duration), Failure> {
        let accept = HeaderValue::from_str(accept).map_err(|error| Failure::OurSide(error.to_string()))?;
        let request = Request { keeps_connection: !self.closes, ..Request::get(url).with(ACCEPT, accept) };
        self.receive(request, deadline, cap, on).await
    }

    async fn send(&self, request: Request<'_>, deadline: Deadline, cap: usize) -> Result<Answer, Failure> {
        let mut body = Vec::new();
        let mut keep = |piece: Piece<'_>| {
            if let Piece::Body(bytes) = piece {
                body.extend_from_slice(bytes);
            }
        };
        let (status, latency) = self.receive(request, deadline, cap, &mut keep).await?;
        Ok(Answer { status, body, latency })
    }

    async fn receive(
        &self,
        request: Request<'_>,
        deadline: Deadline,
        cap: usize,
        on: &mut (impl FnMut(Piece<'_>) + Send),
    ) -> Result<(u16, Duration), Failure> {
        let find =
            |bindings: &Arc<Bindings>| bindings.find_secrets(request.url, request.body.as_deref()).map(Box::new);
        let Some(secrets) = self.credentials.as_ref().and_then(find) else {
            return self.exchange(request, deadline, cap, on).await;
        };
        // Boxed, so that only a request with a credential has room for it.
        Box::pin(async {
            let (secrets, mut body) = ((*secrets).map_err(Failure::OurSide)?, Vec::new());
            let mut request = Request { url: secrets.url.as_str(), ..request };
            request.headers.extend(secrets.headers.clone());
            // A key may lie across two pieces.
            let mut keep = |piece: Piece<'_>| match piece {
                Piece::Headers(headers) => {
                    let masked = headers.iter().filter_map(|(name, value)| {
                        Some((name.clone(), secrets.mask(value.as_bytes()).parse().ok()?))
                    });
                    on(Piece::Headers(&masked.collect()));
                }
                Piece::Body(bytes) => body.extend_from_slice(bytes),
            };
            let answer = self.exchange(request, deadline, cap, &mut keep).await?;
            on(Piece::Body(secrets.mask(&body).as_bytes()));
            Ok(answer)
        })
        .await
    }

    async fn exchange(
        &self,
        request: Request<'_>,
        deadline: Deadline,
        cap: usize,
        on: &mut (impl FnMut(Piece<'_>) + Send),
    ) -> Result<(u16, Duration), Failure> {
        let sent = Instant::now();
        let sending = timeout_at(deadline.at, request.send(self));
        let (begun, connected) = connection::observe(sending).await;
        let mut response = begun.map_err(|_| Failure::Silent { connected })??;
        let status = response.status();
        if status.is_redirection() {
            return Err(Failure::Redirected);
        }
        let announced = response.content_length().unwrap_or(0);
        if usize::try_from(announced).map_or(true, |announced| announced > cap) {
            return Err(Failure::TooLarge(cap));
        }
        on(Piece::Headers(response.headers()));
        let (mut read, mut permit) = (0, None);
        loop {
            // The target has begun to answer, so a timeout is no longer silence.
            let next = timeout_at(deadline.at, response.chunk()).await;
            match next.map_err(|_| Failure::Unfinished(deadline))?? {
                None => break,
                Some(chunk) if read + chunk.len() > cap => return Err(Failure::TooLarge(cap)),
                Some(chunk) => {
                    read += chunk.len();
                    if read > LARGE && permit.is_none() {
                        let no_room =
                            |_| Failure::OurSide(format!("{MOST_LARGE} other large answers are being read"));
                        permit = Some(self.large_answers.try_acquire().map_err(no_room)?);
                    }
                    on(Piece::Body(&chunk));
                }
            }
        }
        Ok((status.as_u16(), sent.elapsed()))
    }
}

impl Deadline {
    /// A deadline that long from now.
    pub fn within(within: Duration) -> Self {
        Self { at: Instant::now() + within, within }
    }

    /// Whether at least half of the time is left.
    pub fn has_half(&self) -> bool {
        Instant::now() + self.within / 2 <= self.at
    }
}

impl fmt::Display for Deadline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} s", self.within.as_secs_f64())
    }
}

impl Resolve for Guard {
    fn resolve(&self, name: Name) -> Resolving {
        let (reach, denied) = (self.reach, Arc::clone(&self.denied));
        Box::pin(async move {
            // Port 0: the caller sets the port of the URL.
            let found: Vec<_> = tokio::net::lookup_host((name.as_str(), 0)).await?.collect();
            let allowed = permitted(name.as_str(), &found, reach, &denied)?;
            Ok(Box::new(allowed.into_iter()) as Addrs)
        })
    }
}

/// The allowed addresses among those of `name`.
fn permitted(
    name: &str,
    found: &[SocketAddr],
    reach: Reach,
    denied: &[IpAddr],
) -> Result<Vec<SocketAddr>, Forbidden> {
    let mut why = String::new();
    let mut allowed = Vec::new();
    for address in found {
        match address::permit(address.ip(), reach, denied) {
            Ok(()) => allowed.push(*address),
            Err(forbidden) => why = format!(": {forbidden}"),
        }
    }
    if allowed.is_empty() { Err(Forbidden::Name(name.to_owned(), why)) } else { Ok(allowed) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_resolving_to_forbidden_addresses_is_refused() {
        let inside: Vec<SocketAddr> = vec!["127.0.0.1:0".parse().unwrap(), "169.254.169.254:0".parse().unwrap()];
        let outside: SocketAddr = "192.0.2.7:0".parse().unwrap();
        let refused = permitted("rebound.example", &inside, Reach::PodsOnly, &[]).unwrap_err();
        assert_eq!(
            refused.to_string(),
            "rebound.example resolves to no allowed address: 169.254.169.254 is link-local: Mainstay never connects to it"
        );
        let mixed = [inside.as_slice(), &[outside]].concat();
        assert_eq!(permitted("mixed.example", &mixed, Reach::PodsOnly, &[]), Ok(vec![outside]));
        assert!(permitted("api.example", &[outside], Reach::Anywhere, &[outside.ip()]).is_err());
        assert!(permitted("empty.example", &[], Reach::Anywhere, &[]).is_err());
    }
}
