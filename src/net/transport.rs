//! Carries HTTP requests: over sockets, or to servers in the same process.

use std::{io, sync::Arc};

use axum::body::Body;
use bytes::Bytes;
use futures::future::BoxFuture;
use reqwest::ResponseBuilderExt;

/// Servers in this process, which stand for a network.
pub trait Servers: Send + Sync {
    /// The answer of the host in the request's URI. The errors are those of a socket, such as `ConnectionRefused`.
    fn answer(&self, request: http::Request<Bytes>) -> BoxFuture<'static, io::Result<http::Response<Body>>>;
}

#[derive(Clone)]
pub enum Transport {
    Sockets,
    InMemory(Arc<dyn Servers>),
}

/// Why a request got no answer. It never has the URL, whose path may be a secret.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error(transparent)]
    Sockets(reqwest::Error),
    #[error("error connecting")]
    Connect(#[source] io::Error),
    #[error("error sending request")]
    Direct(#[from] hyper::Error),
    #[error("error sending request")]
    InMemory(#[from] io::Error),
}

impl From<reqwest::Error> for SendError {
    fn from(error: reqwest::Error) -> Self {
        Self::Sockets(error.without_url())
    }
}

impl SendError {
    /// Whether no connection was made, so that the request cannot have arrived.
    pub fn is_connect(&self) -> bool {
        match self {
            Self::Sockets(error) => error.is_connect(),
            Self::Connect(_) => true,
            Self::Direct(_) => false,
            Self::InMemory(error) => error.kind() == io::ErrorKind::ConnectionRefused,
        }
    }

    pub(crate) fn is_dns(&self) -> bool {
        matches!(self, Self::Sockets(error) if error.is_dns())
    }
}

impl Transport {
    /// Sends a request, and returns once its answer has begun.
    pub async fn send(&self, request: reqwest::RequestBuilder) -> Result<reqwest::Response, SendError> {
        match self {
            Self::Sockets => Ok(request.send().await?),
            Self::InMemory(servers) => send_in_memory(&**servers, request.build()?).await,
        }
    }
}

async fn send_in_memory(
    servers: &dyn Servers,
    mut request: reqwest::Request,
) -> Result<reqwest::Response, SendError> {
    let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
    let mut plain = http::Request::new(Bytes::copy_from_slice(body));
    *plain.uri_mut() = request.url().as_str().parse().map_err(io::Error::other)?;
    *plain.method_mut() = request.method().clone();
    *plain.headers_mut() = std::mem::take(request.headers_mut());
    let answer = match request.timeout() {
        Some(limit) => tokio::time::timeout(*limit, servers.answer(plain)).await.map_err(io::Error::from)?,
        None => servers.answer(plain).await,
    };
    let (head, body) = answer?.into_parts();
    let mut answer = http::Response::builder().status(head.status).url(request.url().clone());
    if let Some(headers) = answer.headers_mut() {
        *headers = head.headers;
    }
    Ok(answer.body(reqwest::Body::wrap_stream(body.into_data_stream())).map_err(io::Error::other)?.into())
}

/// Takes the URL and body of a request, and returns the HTTP status and body of the answer.
pub type Canned = dyn Fn(&str, &[u8]) -> (u16, Vec<u8>) + Send + Sync;

impl Servers for Arc<Canned> {
    fn answer(&self, request: http::Request<Bytes>) -> BoxFuture<'static, io::Result<http::Response<Body>>> {
        let (status, body) = self(&request.uri().to_string(), request.body());
        let answer = http::Response::builder().status(status).body(body.into()).map_err(io::Error::other);
        Box::pin(std::future::ready(answer))
    }
}
