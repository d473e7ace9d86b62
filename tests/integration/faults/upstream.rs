//! The API server behind the proxy.

use std::io;

use http::{HeaderMap, Response, header, request};
use hyper::body::Bytes;
use reqwest::{Certificate, Client, redirect};

/// The API server's address, and how its certificate is verified.
pub struct Upstream {
    url: String,
    trust: Trust,
    redirect: Option<(String, String)>,
}

enum Trust {
    Anybody,
    SignedBy(Vec<u8>),
}

impl Upstream {
    /// The server at `url`, with a certificate signed by `ca`, a PEM bundle.
    pub fn trusting(url: &str, ca: impl Into<Vec<u8>>) -> Self {
        Self { url: url.to_owned(), trust: Trust::SignedBy(ca.into()), redirect: None }
    }

    /// The server at `url`, with plain HTTP or any certificate.
    pub fn unverified(url: &str) -> Self {
        Self { url: url.to_owned(), trust: Trust::Anybody, redirect: None }
    }

    /// Replaces `from` by `to` in request paths, for example so that two clients of one lease get two.
    pub fn redirecting(self, from: &str, to: &str) -> Self {
        Self { redirect: Some((from.to_owned(), to.to_owned())), ..self }
    }

    pub(super) fn connect(self) -> io::Result<Connection> {
        // Fails only if a provider is already installed.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let builder = Client::builder().no_proxy().redirect(redirect::Policy::none());
        let builder = match self.trust {
            Trust::Anybody => builder.tls_danger_accept_invalid_certs(true),
            Trust::SignedBy(pem) => {
                builder.tls_certs_only(Certificate::from_pem_bundle(&pem).map_err(io::Error::other)?)
            }
        };
        let client = builder.build().map_err(io::Error::other)?;
        Ok(Connection { client, base: self.url.trim_end_matches('/').to_owned(), redirect: self.redirect })
    }
}

/// A client of the API server that forwards requests unchanged.
pub(super) struct Connection {
    client: Client,
    base: String,
    redirect: Option<(String, String)>,
}

impl Connection {
    /// Sends the request and returns the head of the answer.
    pub async fn send(&self, head: &request::Parts, body: Bytes) -> reqwest::Result<Response<reqwest::Body>> {
        let path = head.uri.to_string();
        let path = self.redirect.as_ref().map_or(path.clone(), |(from, to)| path.replacen(from, to, 1));
        let url = format!("{}{path}", self.base);
        let mut headers = end_to_end(&head.headers);
        headers.remove(header::HOST);
        let answer = self.client.request(head.method.clone(), url).headers(headers).body(body).send().await?;
        let mut answer: Response<reqwest::Body> = answer.into();
        *answer.headers_mut() = end_to_end(answer.headers());
        Ok(answer)
    }
}

/// The headers of the message, without those of the connection.
fn end_to_end(headers: &HeaderMap) -> HeaderMap {
    let mut headers = headers.clone();
    for name in
        [header::CONNECTION, header::TRANSFER_ENCODING, header::UPGRADE, header::TE, header::CONTENT_LENGTH]
    {
        headers.remove(name);
    }
    headers
}
