//! The real client against a real server on loopback, without assertions on durations.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    io::Write,
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use axum::{
    Router,
    body::{Body, Bytes},
    extract::State as With,
    http::{HeaderMap, Uri},
    response::{IntoResponse, Response},
};
use serde_json::Value;
use tokio::net::TcpListener;

use super::{counted, page};
use crate::{
    config::{Access, Config, Endpoint, NamedSink, Severity, Sink},
    notify::{
        Alert, Delivery, Notifier, State,
        http::HttpSinkClient,
        outbox::{Outcome, PendingNotice},
        sink::SinkClient,
    },
    server::Metrics,
};

type Respond = dyn Fn(usize) -> Response + Send + Sync;

/// Answers its n-th request by a function of n, and records all requests.
#[derive(Clone)]
pub struct Server {
    pub base: String,
    asked: Arc<Mutex<Vec<(String, HeaderMap, Value)>>>,
    respond: Arc<Respond>,
}

impl Server {
    pub async fn start(respond: impl Fn(usize) -> Response + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base = format!("http://{}", listener.local_addr().unwrap());
        let server = Self { base, asked: Arc::default(), respond: Arc::new(respond) };
        let router = Router::new().fallback(answer).with_state(server.clone());
        tokio::spawn(async { axum::serve(listener, router).await });
        server
    }
    fn base(&self) -> Endpoint {
        Endpoint { url: self.base.parse().unwrap(), access: Access::default() }
    }
    fn endpoint(&self, authorization_file: Option<PathBuf>) -> Endpoint {
        Endpoint {
            url: format!("{}/hook/secret", self.base).parse().unwrap(),
            access: Access { authorization_file, ..Access::default() },
        }
    }
    async fn post(&self) -> Outcome {
        self.post_with(None).await
    }
    async fn post_with(&self, authorization_file: Option<PathBuf>) -> Outcome {
        post_to(&Sink::Webhook(self.endpoint(authorization_file)), Duration::from_secs(60)).await
    }
    pub fn asked(&self) -> Vec<(String, HeaderMap, Value)> {
        self.asked.lock().unwrap().clone()
    }
}

async fn answer(With(server): With<Server>, uri: Uri, headers: HeaderMap, body: Bytes) -> Response {
    let count = {
        let mut asked = server.asked.lock().unwrap();
        asked.push((uri.path().to_owned(), headers, serde_json::from_slice(&body).unwrap()));
        asked.len()
    };
    (server.respond)(count)
}

pub async fn post_to(sink: &Sink, timeout: Duration) -> Outcome {
    let post = PendingNotice::of(page("k"), State::Firing { expires_after: Duration::from_secs(60) });
    let mut client =
        HttpSinkClient::new(&for_all(sink.clone()), None, &mainstay_net::Environment::system()).unwrap();
    client.timeout = timeout;
    client.post(&[post]).await
}

fn why(outcome: Outcome) -> String {
    match outcome {
        Outcome::Later { why, .. } | Outcome::Refused { why } => why,
        Outcome::Delivered => panic!("delivered"),
    }
}

#[tokio::test]
async fn failed_request_is_retried() {
    let server = Server::start(|n| if n == 1 { 500 } else { 200 }.into_status()).await;
    let metrics = Metrics::default();
    let sinks = [
        ("hook".to_owned(), for_all(Sink::Webhook(server.endpoint(None)))),
        ("alerts".to_owned(), for_all(alertmanager(vec![server.base()]))),
    ];
    let config = Config { sinks: sinks.into(), ..Config::default() };
    let notifier = Notifier::new(&config, metrics.clone(), &mainstay_net::Environment::system()).unwrap();
    assert_eq!(notifier.send(&["hook".into()], page("k")).await, Ok(Delivery::Delivered));
    assert_eq!(notifier.send(&["alerts".into()], page("k")).await, Ok(Delivery::Delivered));
    let asked = server.asked();
    let paths: Vec<_> = asked.iter().map(|(path, ..)| path.as_str()).collect();
    assert_eq!(paths, ["/hook/secret", "/hook/secret", "/api/v2/alerts"]);
    assert_eq!(asked[0].2["dedupeKey"], "k");
    assert_eq!(asked[2].2[0]["labels"]["dedupe_key"], "k");
    assert_eq!(asked[0].1["content-type"], "application/json");
    assert!(asked.iter().all(|(_, headers, _)| !headers.contains_key("authorization")));
    assert_eq!(
        (counted(&metrics, "webhook", "delivered"), counted(&metrics, "alertmanager", "delivered")),
        (1, 1)
    );
}

#[tokio::test]
async fn every_alertmanager_replica_gets_every_alert() {
    let (well, broken) = (Server::start(|_| 200.into_status()).await, Server::start(|_| 503.into_status()).await);
    let sink = alertmanager(vec![broken.base(), well.base()]);
    assert_eq!(post_to(&sink, Duration::from_secs(60)).await, Outcome::Delivered);
    assert_eq!((well.asked().len(), broken.asked().len()), (1, 1));
    assert!(matches!(
        post_to(&alertmanager(vec![broken.base()]), Duration::from_secs(60)).await,
        Outcome::Later { .. }
    ));
}

#[tokio::test]
async fn alertmanager_with_clock_skew_gets_corrected_times() {
    let date = jiff::Timestamp::now() + Duration::from_secs(600);
    let text = jiff::fmt::rfc2822::DateTimePrinter::new().timestamp_to_rfc9110_string(&date).unwrap();
    let server = Server::start(move |_| (200.into_code(), [("date", text.clone())]).into_response()).await;
    let sink = alertmanager(vec![server.base()]);
    assert_eq!(post_to(&sink, Duration::from_secs(60)).await, Outcome::Delivered);
    let asked = server.asked();
    assert_eq!(asked.len(), 2, "repeated with the corrected end");
    let end = |post: &Value| post[0]["endsAt"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    assert!(end(&asked[0].2) < date && end(&asked[1].2) > date);
}

/// `localhost` has an address of each family on most machines; a server on one of them is enough.
#[tokio::test]
async fn resolved_name_stays_in_the_host_header() {
    let server = Server::start(|_| 200.into_status()).await;
    let url = server.base.replace("127.0.0.1", "localhost");
    let sink = alertmanager(vec![Endpoint { url: url.parse().unwrap(), access: Access::default() }]);
    assert_eq!(post_to(&sink, Duration::from_secs(60)).await, Outcome::Delivered);
    let host = server.asked()[0].1["host"].to_str().unwrap().to_owned();
    assert!(host.starts_with("localhost:"), "{host}");
}

#[tokio::test]
async fn status_code_decides_about_a_retry() {
    for code in [400, 413, 415, 422] {
        let server = Server::start(move |_| code.into_status()).await;
        assert!(matches!(server.post().await, Outcome::Refused { .. }), "{code}");
    }
    for code in [401, 403, 404, 408, 429, 500, 502, 503, 504] {
        let server = Server::start(move |_| code.into_status()).await;
        assert!(matches!(server.post().await, Outcome::Later { not_before: None, .. }), "{code}");
    }
}

#[tokio::test]
async fn retry_after_is_respected() {
    let cases = [("7", Some(7)), ("Thu, 01 Jan 1970 00:00:00 GMT", Some(0)), ("soon", None), ("-1", None)];
    for (text, seconds) in cases {
        let server =
            Server::start(move |_| (503.into_code(), [("retry-after", text)], "busy").into_response()).await;
        let Outcome::Later { why, not_before, .. } = server.post().await else { panic!("{text}") };
        assert_eq!(not_before, seconds.map(Duration::from_secs), "{text}");
        assert_eq!(why, "it answered 503 Service Unavailable: busy");
    }
    let ahead =
        Server::start(|_| (429.into_code(), [("retry-after", "Fri, 01 Jan 2100 00:00:00 GMT")]).into_response());
    let Outcome::Later { not_before: Some(wait), .. } = ahead.await.post().await else { panic!("no wait") };
    assert!(wait > Duration::from_secs(3600));
}

#[tokio::test]
async fn redirect_is_not_followed() {
    let server = Server::start(|_| (307.into_code(), [("location", "/elsewhere")]).into_response()).await;
    let outcome = server.post().await;
    assert!(
        matches!(&outcome, Outcome::Refused { why } if why.contains("redirects are not followed")),
        "{outcome:?}"
    );
    assert_eq!(server.asked().len(), 1);
}

#[tokio::test]
async fn request_to_a_hanging_server_times_out() {
    // The kernel accepts the connection, but no response is sent.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/secret", listener.local_addr().unwrap()).parse().unwrap();
    let sink = Sink::Webhook(Endpoint { url, access: Access::default() });
    let why = why(post_to(&sink, Duration::from_millis(50)).await);
    assert!(why.contains("timed out") && !why.contains("secret"), "{why}");
}

#[tokio::test]
async fn connection_error_omits_the_secret_path() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/secret", listener.local_addr().unwrap()).parse().unwrap();
    drop(listener);
    let why =
        why(post_to(&Sink::Webhook(Endpoint { url, access: Access::default() }), Duration::from_secs(60)).await);
    assert!(why.contains("refused") && !why.contains("secret"), "{why}");
}

#[tokio::test]
async fn long_response_is_not_read_to_the_end() {
    const CHUNK: usize = 16 * 1024;
    static WRITTEN: AtomicUsize = AtomicUsize::new(0);
    let endless = || {
        let chunks = (0..1024 * 1024 * 1024 / CHUNK).map(|_| {
            WRITTEN.fetch_add(CHUNK, Ordering::Relaxed);
            Ok::<_, Infallible>(Bytes::from_static(&[b'x'; CHUNK]))
        });
        Body::from_stream(futures::stream::iter(chunks))
    };
    let server =
        Server::start(move |n| (if n == 1 { 500 } else { 200 }.into_code(), endless()).into_response()).await;
    let why = why(server.post().await);
    assert!(why.len() < 1024 && why.contains("xxx"), "{why}");
    assert_eq!(server.post().await, Outcome::Delivered);
    assert!(WRITTEN.load(Ordering::Relaxed) < 256 * 1024 * 1024, "only what the socket buffers hold");
}

#[tokio::test]
async fn response_text_cannot_forge_a_log_line() {
    let server = Server::start(|_| (500.into_code(), "a\r\nINFO all is well\u{1b}[2J").into_response()).await;
    let why = why(server.post().await);
    assert!(!why.chars().any(char::is_control), "{why:?}");
}

#[tokio::test]
async fn authorization_file_is_read_at_each_request() {
    let server = Server::start(|_| 200.into_status()).await;
    let mut file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_owned();
    let outcome = server.post_with(Some(path.clone())).await;
    assert!(why(outcome).ends_with(": it is empty"));
    writeln!(file, "Bearer one").unwrap();
    assert_eq!(server.post_with(Some(path.clone())).await, Outcome::Delivered);
    std::fs::write(&path, "Bearer two").unwrap();
    assert_eq!(server.post_with(Some(path.clone())).await, Outcome::Delivered);
    std::fs::write(&path, "Bearer two\nX-Other: forged").unwrap();
    assert!(why(server.post_with(Some(path.clone())).await).ends_with(": it is not a valid header value"));
    file.close().unwrap();
    let outcome = server.post_with(Some(path)).await;
    assert!(
        matches!(&outcome, Outcome::Later { why, .. } if why.starts_with("failed to read the authorization file")),
        "{outcome:?}"
    );
    let sent: Vec<_> = server.asked().iter().map(|(_, headers, _)| headers["authorization"].clone()).collect();
    assert_eq!(sent, ["Bearer one", "Bearer two"]);
}

#[tokio::test]
async fn address_in_a_file_is_read_at_each_request_and_never_shown() {
    let server = Server::start(|_| 200.into_status()).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let sink = Sink::SecretWebhook(file.path().to_owned(), Access::default());
    std::fs::write(file.path(), "hooks.example.org/secret").unwrap();
    let refused = why(post_to(&sink, Duration::from_secs(60)).await);
    assert!(refused.contains("write an address such as") && !refused.contains("secret"), "{refused}");
    std::fs::write(file.path(), format!("{}/hook/secret\n", server.base)).unwrap();
    assert_eq!(post_to(&sink, Duration::from_secs(60)).await, Outcome::Delivered);
    assert_eq!(server.asked()[0].0, "/hook/secret");
}

#[tokio::test]
async fn sink_gets_nothing_from_a_namespace_that_it_does_not_serve() {
    let server = Server::start(|_| 200.into_status()).await;
    let sink = NamedSink { namespaces: Some(vec!["cosmos".into()]), ..for_all(Sink::Webhook(server.base())) };
    let config = Config { sinks: [("team".to_owned(), sink)].into(), ..Config::default() };
    let notifier = Notifier::new(&config, Metrics::default(), &mainstay_net::Environment::system()).unwrap();
    let sinks = ["team".to_owned()];
    for (namespace, served) in [("osmosis", false), ("cosmos", true)] {
        let notice = |kind| {
            let mut notice = page(&format!("{namespace}/{kind}"));
            notice.labels.insert("namespace".into(), namespace.into());
            notice
        };
        assert_eq!(notifier.unknown(namespace, &sinks).is_empty(), served);
        assert_eq!(notifier.send(&sinks, notice("message")).await == Ok(Delivery::Delivered), served);
        let alert = Alert { sinks: sinks.to_vec(), notice: notice("alert") };
        assert_eq!(notifier.fire(namespace, alert).await == Ok(Delivery::Delivered), served);
    }
    assert_eq!(notifier.send(&sinks, page("cluster")).await, Ok(Delivery::Delivered));
    let mut keys: Vec<_> = server.asked().iter().map(|(_, _, body)| body["dedupeKey"].clone()).collect();
    // A slow request is repeated.
    keys.dedup();
    assert_eq!(keys, ["cosmos/message", "cosmos/alert", "cluster"]);
}

pub fn for_all(sink: Sink) -> NamedSink {
    NamedSink {
        sink,
        namespaces: None,
        min_severity: Severity::Heartbeat,
        can_wait: None,
        logs: false,
        messages: crate::config::Messages::PerStep,
        reminders: None,
        proxy: None,
    }
}

fn alertmanager(replicas: Vec<Endpoint>) -> Sink {
    Sink::Alertmanager { replicas, severities: BTreeMap::new() }
}

/// Status codes as numbers.
pub trait Code {
    fn into_code(self) -> axum::http::StatusCode;
    fn into_status(self) -> Response;
}

impl Code for u16 {
    fn into_code(self) -> axum::http::StatusCode {
        axum::http::StatusCode::from_u16(self).unwrap()
    }
    fn into_status(self) -> Response {
        self.into_code().into_response()
    }
}
