//! One request of a probe and its answer: over a direct connection, a pooled one, or in memory.
//!
//! In memory they do not pass through reqwest's types: converting them would be a tenth of a simulation's time.

use axum::body::BodyDataStream;
use bytes::Bytes;
use futures::StreamExt;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header::CONTENT_LENGTH, response::Parts};

use super::{
    address,
    client::Client,
    connection::has_connected,
    direct,
    failure::{Failure, no_answer, no_end},
    transport::Transport,
};

pub(super) struct Request<'a> {
    pub url: &'a str,
    pub headers: HeaderMap,
    /// With a body it is a POST.
    pub body: Option<Bytes>,
    /// Whether the connection is kept for later polls also if it is to a pod.
    pub keeps_connection: bool,
}

/// An answer that has begun.
pub(super) enum Response {
    Direct(Parts, direct::Body),
    Pooled(reqwest::Response),
    InMemory(Parts, BodyDataStream),
}

impl<'a> Request<'a> {
    pub fn get(url: &'a str) -> Self {
        Self { url, headers: HeaderMap::new(), body: None, keeps_connection: false }
    }

    pub fn with(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers.insert(name, value);
        self
    }

    /// Sends it unless its address is forbidden.
    pub async fn send(self, client: &Client) -> Result<Response, Failure> {
        let uri = address::parse_uri(self.url, client.reach(), client.denied())?;
        // Boxed, or every future that awaits a request would have room for the kilobytes of all three.
        match (&client.transport, direct::address_of(&uri).filter(|_| !self.keeps_connection)) {
            (Transport::Sockets, Some(address)) => {
                let answer = Box::pin(direct::send(address, self.into_plain(uri), client.idle.as_ref())).await;
                answer.map(|(head, body)| Response::Direct(head, body)).map_err(|error| no_answer(&error))
            }
            (Transport::Sockets, None) => Box::pin(self.send_pooled(client)).await,
            (Transport::InMemory(servers), _) => {
                let answer = servers.answer(self.into_plain(uri));
                let (head, body) = answer.await.map_err(|error| no_answer(&error.into()))?.into_parts();
                Ok(Response::InMemory(head, body.into_data_stream()))
            }
        }
    }

    fn method(&self) -> Method {
        if self.body.is_some() { Method::POST } else { Method::GET }
    }

    fn into_plain<Body: From<Bytes>>(self, uri: Uri) -> http::Request<Body> {
        let method = self.method();
        let mut request = http::Request::new(self.body.unwrap_or_default().into());
        (*request.method_mut(), *request.uri_mut(), *request.headers_mut()) = (method, uri, self.headers);
        request
    }

    async fn send_pooled(self, client: &Client) -> Result<Response, Failure> {
        let url = address::parse(self.url, client.reach(), client.denied())?;
        let send = || {
            let request = client.pooled.request(self.method(), url.clone()).headers(self.headers.clone());
            self.body.iter().cloned().fold(request, reqwest::RequestBuilder::body).send()
        };
        let answer = match send().await {
            // The server has closed a kept connection. A new one shows whether it answers.
            Err(error) if !error.is_connect() && !has_connected() => send().await,
            answer => answer,
        };
        answer.map(Response::Pooled).map_err(|error| no_answer(&error.into()))
    }
}

impl Response {
    pub fn status(&self) -> StatusCode {
        match self {
            Self::Pooled(response) => response.status(),
            Self::Direct(head, _) | Self::InMemory(head, _) => head.status,
        }
    }

    pub fn headers(&self) -> &HeaderMap {
        match self {
            Self::Pooled(response) => response.headers(),
            Self::Direct(head, _) | Self::InMemory(head, _) => &head.headers,
        }
    }

    /// The announced length of the body.
    pub fn content_length(&self) -> Option<u64> {
        self.headers().get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
    }

    /// The next part of the body; `None` at its end.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, Failure> {
        match self {
            Self::Direct(_, body) => body.chunk().await.map_err(|error| no_end(&error)),
            Self::Pooled(response) => response.chunk().await.map_err(|error| no_end(&error)),
            Self::InMemory(_, body) => body.next().await.transpose().map_err(|error| no_end(&error)),
        }
    }
}
