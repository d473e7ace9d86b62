//! Serves HTTP/1.1, and injects faults.

use std::{
    hash::{BuildHasher, RandomState},
    io,
    sync::Arc,
    time::Duration,
};

use axum::body::{Body, Bytes, to_bytes};
use http::{
    HeaderName, HeaderValue, Response,
    header::{ACCEPT, CONTENT_TYPE, DATE, RETRY_AFTER, WARNING},
};
use hyper::{server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use jiff::{SignedDuration, Timestamp, fmt::rfc2822};
use parking_lot::Mutex;
use reqwest::Url;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::Notify,
    time::{Instant, sleep, sleep_until},
};

use super::{
    answer::{Reply, answer},
    cluster::Cluster,
    fault::{Effect, Faults},
    moment::Moment,
    port_forward,
    refusal::Refusal,
    request::Request,
    store::Object,
    watch::{Watch, failure},
};

/// The largest body, as in a real API server.
const MOST: usize = 3 * 1024 * 1024;
/// Interval of the bookmarks of a watch without events.
const BOOKMARK: Duration = Duration::from_secs(60);

/// An API server in memory. All clones share one cluster.
#[derive(Clone)]
pub struct ApiServer(Arc<Shared>);

struct Shared {
    cluster: Mutex<Cluster>,
    /// Not a `watch` channel, which wakes its receivers in a random order.
    changed: Notify,
    clock: Box<dyn Fn() -> Timestamp + Send + Sync>,
    /// The last moment, from which the next random number follows.
    moment: Mutex<Moment>,
    faults: Faults,
}

/// Next state of a watch.
enum Turn {
    Next(Box<Watch>),
    /// The connection is closed without the end of the body.
    Break,
    End,
}

/// The connection is closed without a response.
fn connection_lost() -> io::Error {
    io::Error::new(io::ErrorKind::ConnectionReset, "injected fault")
}

impl Default for ApiServer {
    fn default() -> Self {
        Self::new(Timestamp::now, RandomState::new().hash_one(()))
    }
}

impl ApiServer {
    /// With this wall clock. Uids and generated names follow from `seed`.
    pub fn new(clock: impl Fn() -> Timestamp + Send + Sync + 'static, seed: u64) -> Self {
        let moment = Moment { now: clock(), random: seed.into() }.again();
        Self(Arc::new(Shared {
            cluster: Mutex::new(Cluster::new(moment)),
            changed: Notify::new(),
            clock: Box::new(clock),
            moment: Mutex::new(moment),
            faults: Faults::default(),
        }))
    }

    fn moment(&self) -> Moment {
        let mut last = self.0.moment.lock();
        // A request goes on from its moment with `again`: the complement keeps the next one out of that sequence.
        *last = Moment { now: (self.0.clock)(), random: !last.random }.again();
        *last
    }

    pub fn faults(&self) -> &Faults {
        &self.0.faults
    }

    /// Changes the cluster from within this process, without a request.
    pub fn change<T>(&self, act: impl FnOnce(&mut Cluster, Moment) -> T) -> T {
        let mut cluster = self.0.cluster.lock();
        let before = cluster.store.version();
        let result = act(&mut cluster, self.moment());
        if cluster.store.version() != before {
            self.0.changed.notify_waiters();
        }
        result
    }

    /// All objects of a kind, by namespace and name.
    pub fn list(&self, group: &str, version: &str, plural: &str) -> Vec<Object> {
        let cluster = self.0.cluster.lock();
        let Some(kind) = cluster.kinds.find(group, version, plural) else { return Vec::new() };
        cluster.store.list(&kind.resource, "").map(|(_, object)| Arc::clone(object)).collect()
    }

    /// Sets the log of the running container of a pod.
    pub fn set_log(&self, uid: &str, log: String) {
        self.0.cluster.lock().logs.insert(uid.to_owned(), log);
    }

    /// The version of the last change.
    pub fn version(&self) -> u64 {
        self.0.cluster.lock().store.version()
    }

    /// Waits for a change after this version.
    pub async fn changed_since(&self, version: u64) {
        let changed = self.0.changed.notified();
        if self.version() == version {
            changed.await;
        }
    }

    /// Serves connections for as long as this is polled.
    pub async fn serve(self, listener: TcpListener) {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => drop(tokio::spawn(self.clone().connection(stream))),
                // Too many open files: try again later.
                Err(_) => sleep(Duration::from_millis(100)).await,
            }
        }
    }

    async fn connection(self, stream: TcpStream) {
        // Events of watches are small and must not be delayed.
        let _ = stream.set_nodelay(true);
        let none = Faults::default();
        let service = service_fn(|request: http::Request<_>| self.answer(request.map(Body::new), &none));
        // A client may close its connection at any time.
        drop(http1::Builder::new().serve_connection(TokioIo::new(stream), service).with_upgrades().await);
    }

    /// Answers one request. `of_client`: faults of its sender, in addition to the server's.
    pub async fn answer(
        &self,
        mut request: http::Request<Body>,
        of_client: &Faults,
    ) -> io::Result<Response<Body>> {
        let refuse = |refusal: Refusal| respond(refusal.code, refusal.body().to_string().into(), &[]);
        if request.uri().path().ends_with("/portforward") {
            return Ok(port_forward::accept(self, &mut request).unwrap_or_else(refuse));
        }
        let (head, body) = request.into_parts();
        let read = read(&head, to_bytes(body, MOST).await.ok());
        let is_watch = read.as_ref().is_ok_and(|read| read.is("watch"));
        let method = if is_watch { "WATCH" } else { head.method.as_str() };
        let effects = [&self.0.faults, of_client].map(|faults| faults.take(method, head.uri.path())).concat();
        if effects.contains(&Effect::Lost) {
            return Err(connection_lost());
        }
        let reply = read.and_then(|read| self.reply(&read, &effects, is_watch));
        let mut answer = match reply {
            Ok(Reply::Text { code, body, warnings }) => respond(code, body.into(), &warnings),
            Ok(Reply::Watch(watch)) => respond(200, self.stream(watch, &effects), &[]),
            Err(refusal) => refuse(refusal),
        };
        let mut ahead = 0;
        for effect in effects {
            match effect {
                Effect::AnswerLost => return Err(connection_lost()),
                Effect::Late(by) => sleep(by).await,
                Effect::Clock(by) => ahead += by,
                Effect::Refused(_, Some(seconds)) => {
                    answer.headers_mut().insert(RETRY_AFTER, seconds.into());
                }
                _ => {}
            }
        }
        let date = (self.0.clock)().checked_add(SignedDuration::from_secs(ahead)).unwrap_or(Timestamp::MAX);
        let date = rfc2822::DateTimePrinter::new().timestamp_to_rfc9110_string(&date).ok();
        if let Some(date) = date.and_then(|date| HeaderValue::try_from(date).ok()) {
            answer.headers_mut().insert(DATE, date);
        }
        Ok(answer)
    }

    fn reply(&self, request: &Request, effects: &[Effect], is_watch: bool) -> Result<Reply, Refusal> {
        let mut stale = 0;
        let mut twice = false;
        for effect in effects {
            match effect {
                Effect::Refused(code, _) => {
                    let reason = http::StatusCode::from_u16(*code).ok().and_then(|code| code.canonical_reason());
                    let words = reason.unwrap_or("Error");
                    let reason = match code {
                        429 => "TooManyRequests",
                        503 => "ServiceUnavailable",
                        504 => "Timeout",
                        _ => "InternalError",
                    };
                    return Err(Refusal::new(*code, reason, words));
                }
                Effect::Expired if !is_watch => return Err(Refusal::expired(0)),
                Effect::Stale(changes) => stale = *changes,
                Effect::Repeated => twice = true,
                _ => {}
            }
        }
        if twice {
            // The client gets only the second response.
            drop(self.change(|cluster, moment| answer(cluster, request, moment, stale)));
        }
        self.change(|cluster, moment| answer(cluster, request, moment, stale))
    }

    fn stream(&self, watch: Watch, effects: &[Effect]) -> Body {
        let (cut, expired) = (effects.contains(&Effect::Cut), effects.contains(&Effect::Expired));
        let until = Instant::now() + watch.lasts;
        let begin = Turn::Next(Box::new(watch));
        let server = self.clone();
        Body::from_stream(futures::stream::unfold(begin, move |turn| {
            let server = server.clone();
            async move {
                let mut watch = match turn {
                    Turn::Next(watch) => watch,
                    Turn::Break => return Some((Err(connection_lost()), Turn::End)),
                    Turn::End => return None,
                };
                if expired {
                    return Some((Ok(Bytes::from(failure(&Refusal::expired(0)))), Turn::End));
                }
                let (events, then) = match server.next(&mut watch, until).await {
                    Ok(Some(events)) if cut => {
                        let mut events = Bytes::from(events);
                        return Some((Ok(events.split_to(events.len() / 2)), Turn::Break));
                    }
                    Ok(Some(events)) => (events, Turn::Next(watch)),
                    Ok(None) if watch.bookmarks => (watch.bookmark(false), Turn::End),
                    Ok(None) => return None,
                    Err(refusal) => (failure(&refusal), Turn::End),
                };
                Some((Ok(Bytes::from(events)), then))
            }
        }))
    }

    /// The next events of a watch, or `None` at its end.
    async fn next(&self, watch: &mut Watch, until: Instant) -> Result<Option<String>, Refusal> {
        loop {
            let version = self.version();
            let events = watch.events(&self.0.cluster.lock(), (self.0.clock)())?;
            if !events.is_empty() {
                return Ok(Some(events));
            }
            tokio::select! {
                biased;
                () = sleep_until(until) => return Ok(None),
                () = sleep(BOOKMARK), if watch.bookmarks => return Ok(Some(watch.bookmark(false))),
                () = self.changed_since(version) => {}
            }
        }
    }
}

fn read(head: &http::request::Parts, body: Option<Bytes>) -> Result<Request, Refusal> {
    let body = body.ok_or_else(|| {
        let message = format!("Request entity too large: limit is {MOST}");
        Refusal::new(413, "RequestEntityTooLarge", message)
    })?;
    let path = head.uri.path_and_query().map_or("/", http::uri::PathAndQuery::as_str);
    let url =
        Url::parse(&format!("http://localhost{path}")).map_err(|error| Refusal::bad_request(error.to_string()))?;
    let header =
        |name: HeaderName| head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    Ok(Request {
        method: head.method.to_string(),
        path: url.path().split('/').filter(|part| !part.is_empty()).map(str::to_owned).collect(),
        query: url.query_pairs().into_owned().collect(),
        content_type: header(CONTENT_TYPE).into(),
        accept: header(ACCEPT).into(),
        body: body.to_vec(),
    })
}

fn respond(code: u16, body: Body, warnings: &[String]) -> Response<Body> {
    let mut answer = Response::new(body);
    *answer.status_mut() = http::StatusCode::from_u16(code).unwrap_or(http::StatusCode::INTERNAL_SERVER_ERROR);
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    for warning in warnings {
        if let Ok(value) = HeaderValue::try_from(format!("299 - \"{}\"", warning.replace('"', "\\\""))) {
            answer.headers_mut().append(WARNING, value);
        }
    }
    answer
}
