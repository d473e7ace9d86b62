//! A faulty reference: it forwards requests to a correct node, and changes the answers.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    Router,
    body::Bytes,
    extract::State,
    http::{Method, Uri},
    response::IntoResponse,
};

type Rewrite = dyn Fn(&str, String) -> String + Send + Sync;

#[derive(Clone)]
struct Proxy {
    upstream: String,
    client: reqwest::Client,
    rewrite: Arc<Rewrite>,
}

/// Starts a proxy of the node `upstream`, and returns its address. `rewrite` gets the method or path of a request and the node's
/// answer, and returns the answer of the proxy.
pub async fn start_faulty_proxy(
    upstream: String,
    rewrite: impl Fn(&str, String) -> String + Send + Sync + 'static,
) -> SocketAddr {
    let proxy = Proxy { upstream, client: crate::chains::process::http(), rewrite: Arc::new(rewrite) };
    let router = Router::new().fallback(answer).with_state(proxy);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    address
}

async fn answer(State(proxy): State<Proxy>, method: Method, uri: Uri, body: Bytes) -> impl IntoResponse {
    let question = serde_json::from_slice::<serde_json::Value>(&body)
        .ok()
        .and_then(|call| call["method"].as_str().map(str::to_owned))
        .unwrap_or_else(|| uri.path().to_owned());
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let request = proxy
        .client
        .request(method, format!("{}{path}", proxy.upstream))
        .header("content-type", "application/json")
        .body(body);
    let answer = match request.send().await {
        Ok(answer) => answer.text().await.unwrap_or_default(),
        Err(_) => String::new(),
    };
    (proxy.rewrite)(&question, answer)
}
