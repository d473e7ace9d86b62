//! HTTP to the port of a pod: over a port forward of the API server, or directly.

use std::{
    cell::{Cell, RefCell},
    io,
    net::IpAddr,
    time::Duration,
};

use http::{Method, Request, header};
use http_body_util::{BodyExt as _, Limited};
use hyper_util::rt::TokioIo;
use k8s_openapi::api::core::v1;
use kube::{Api, Client};
use mainstay_discovery::{Pod, Ports, Question, Reply, Silence};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};

use crate::cli::api_server::reason;

const ANSWER_WITHIN: Duration = Duration::from_secs(4);
/// The kubelet says why a connection has ended a moment after it has.
const REASON_WITHIN: Duration = Duration::from_millis(500);
/// Solana lists all its vote accounts.
const MOST_BYTES: usize = 16 << 20;
/// After so many failed port forwards without one that works, no further one is tried: each may take ten seconds.
const MOST_FAILURES: u32 = 16;

#[derive(Default)]
pub struct Connections {
    /// `None`: directly.
    api_server: Option<Client>,
    has_worked: Cell<bool>,
    failures: Cell<u32>,
    first_failure: RefCell<Option<String>>,
}

impl Connections {
    pub fn new(api_server: Option<Client>) -> Self {
        Self { api_server, ..Self::default() }
    }

    pub fn into_failure(self) -> Option<String> {
        self.first_failure.into_inner()
    }

    fn note_failure(&self, pod: &Pod, why: &str) -> Silence {
        let help = if why.starts_with("403") {
            "it needs the right to get and create pods/portforward"
        } else if self.api_server.is_some() {
            "try --direct where this machine reaches pods"
        } else {
            "leave out --direct to connect through the API server"
        };
        self.failures.set(self.failures.get() + 1);
        self.first_failure.borrow_mut().get_or_insert_with(|| {
            format!(
                "some pods could not be asked, so their software is guessed; {help}. {}/{}: {why}",
                pod.namespace, pod.name
            )
        });
        Silence::NotAsked
    }

    async fn ask_through(
        &self,
        client: &Client,
        pod: &Pod,
        port: u16,
        question: Question,
    ) -> Result<Reply, Silence> {
        let forward =
            Api::<v1::Pod>::namespaced(client.clone(), &pod.namespace).portforward(&pod.name, &[port]).await;
        let mut forward = forward.map_err(|error| self.note_failure(pod, &reason(&error)))?;
        self.has_worked.set(true);
        let (stream, error) = forward.take_stream(port).zip(forward.take_error(port)).ok_or(Silence::NotAsked)?;
        let mut error = std::pin::pin!(futures::FutureExt::fuse(error));
        let classify = |error: Option<String>| {
            if error.is_some_and(|error| error.contains("connection refused")) {
                Silence::Refused
            } else {
                Silence::NoAnswer
            }
        };
        let reply = tokio::select! {
            biased;
            reply = exchange(stream, port, question) => match reply {
                Some(reply) => Ok(reply),
                None => Err(classify(timeout(REASON_WITHIN, &mut error).await.unwrap_or_default())),
            },
            Some(error) = &mut error => Err(classify(Some(error))),
        };
        forward.abort();
        reply
    }

    async fn ask_directly(&self, pod: &Pod, port: u16, question: Question) -> Result<Reply, Silence> {
        let ip = pod.ip.as_deref().and_then(|ip| ip.parse::<IpAddr>().ok()).ok_or(Silence::NotAsked)?;
        let connected = timeout(ANSWER_WITHIN, TcpStream::connect((ip, port))).await;
        let stream = connected.map_err(io::Error::from).flatten().map_err(|error| match error.kind() {
            io::ErrorKind::ConnectionRefused => Silence::Refused,
            _ => self.note_failure(pod, &error.to_string()),
        })?;
        self.has_worked.set(true);
        exchange(stream, port, question).await.ok_or(Silence::NoAnswer)
    }
}

impl Ports for Connections {
    async fn ask(&self, pod: &Pod, port: u16, question: Question) -> Result<Reply, Silence> {
        match &self.api_server {
            _ if self.failures.get() >= MOST_FAILURES && !self.has_worked.get() => Err(Silence::NotAsked),
            Some(client) => self.ask_through(client, pod, port, question).await,
            None => self.ask_directly(pod, port, question).await,
        }
    }
}

/// One GET over a port forward, which passes every `NetworkPolicy`. `None` if it gets no answer, for whatever reason.
pub async fn get_through(pods: &Api<v1::Pod>, pod: &str, port: u16, path: String) -> Option<Reply> {
    let mut forward = timeout(ANSWER_WITHIN, pods.portforward(pod, &[port])).await.ok()?.ok()?;
    let reply = exchange(forward.take_stream(port)?, port, Question { path, body: None }).await;
    forward.abort();
    reply
}

/// One request on a new connection.
async fn exchange(stream: impl AsyncRead + AsyncWrite + Unpin, port: u16, question: Question) -> Option<Reply> {
    let request = Request::builder()
        .method(if question.body.is_some() { Method::POST } else { Method::GET })
        .uri(question.path)
        .header(header::HOST, format!("localhost:{port}"))
        .header(header::CONTENT_TYPE, "application/json")
        .header(header::USER_AGENT, concat!("mainstay/", env!("CARGO_PKG_VERSION")))
        .body(question.body.map_or_default(|body| body.to_string()))
        .ok()?;
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.ok()?;
    let reply = async move {
        let (head, body) = sender.send_request(request).await.ok()?.into_parts();
        let body = Limited::new(body, MOST_BYTES).collect().await.ok()?.to_bytes();
        Some(Reply { status: head.status.as_u16(), body: String::from_utf8_lossy(&body).into_owned() })
    };
    // The connection ends before the reply is read if the node closes it after its answer.
    let driven = async {
        let _ = connection.await;
        std::future::pending().await
    };
    timeout(ANSWER_WITHIN, async {
        tokio::select! {
            reply = reply => reply,
            never = driven => never,
        }
    })
    .await
    .ok()?
}
