//! The HTTP side of the dashboard. It answers only GET: no page or link can change anything.

use std::{io, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::{Query, Request, State as With},
    http::{HeaderMap, HeaderValue, StatusCode, Uri, header},
    middleware::{self, Next},
    response::{IntoResponse, Response, Sse, sse::KeepAlive},
    routing::get,
};
use mainstay_core::signal::text::escape_invisible;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::{net::TcpListener, sync::Semaphore};

use super::{
    facts::{Filter, Source},
    live, pages, views,
};

/// Pages that are open at once; further ones reload themselves instead.
const VISITS: usize = 64;
/// Longest address of a page.
const MAX_PATH: usize = 1024;
/// Scripts, styles and connections only from here, no frames, and no form that leads elsewhere.
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

#[derive(Clone)]
struct Served {
    source: Arc<dyn Source>,
    visits: Arc<Semaphore>,
    /// Answers only requests that name a loopback host: a page of another site could otherwise read this one through a name
    /// that it lets point here.
    loopback: bool,
}

/// The routes. `loopback`: only this machine's own browsers are served.
pub fn router(source: Arc<dyn Source>, loopback: bool) -> Router {
    let served = Served { source, visits: Arc::new(Semaphore::new(VISITS)), loopback };
    let file = |kind: &'static str, text: &'static str| {
        get(async move || ([(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "max-age=300")], text))
    };
    Router::new()
        .route("/style.css", file("text/css; charset=utf-8", include_str!("assets/style.css")))
        .route("/live.js", file("text/javascript; charset=utf-8", include_str!("assets/live.js")))
        .route("/icon.svg", file("image/svg+xml", include_str!("assets/icon.svg")))
        .route("/live", get(events))
        .route("/api/paths", get(paths))
        .fallback(get(page))
        .layer(middleware::from_fn_with_state(served.clone(), guarded))
        .with_state(served)
}

/// Serves until the process ends.
pub async fn serve(listener: TcpListener, router: Router) -> io::Result<()> {
    axum::serve(listener, router).await
}

async fn guarded(With(served): With<Served>, request: Request, next: Next) -> Response {
    if served.loopback && !names_loopback(request.headers()) {
        return (StatusCode::FORBIDDEN, "open this page as http://localhost or http://127.0.0.1\n")
            .into_response();
    }
    let mut answer = next.run(request).await;
    let headers = answer.headers_mut();
    for (name, value) in [
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    answer
}

fn names_loopback(headers: &HeaderMap) -> bool {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let name = host
        .rsplit_once(':')
        .filter(|(_, port)| port.bytes().all(|c| c.is_ascii_digit()))
        .map_or(host, |(name, _)| name);
    ["localhost", "127.0.0.1", "[::1]"].contains(&name)
}

/// A page, or below `/api` its JSON.
async fn page(With(served): With<Served>, uri: Uri) -> Response {
    let address = uri.path_and_query().map_or("/", |path| path.as_str());
    if address.len() > MAX_PATH {
        return StatusCode::URI_TOO_LONG.into_response();
    }
    let of_json = uri.path().strip_prefix("/api").filter(|rest| rest.is_empty() || rest.starts_with('/'));
    let (path, state) = (of_json.unwrap_or(uri.path()), served.source.state().await);
    let (filter, view, status) = match read_filter(&uri) {
        Ok(filter) => {
            let view = views::find(served.source.as_ref(), &state, path, &filter).await;
            let status = if view.is_ok() { StatusCode::OK } else { StatusCode::NOT_FOUND };
            (filter, view, status)
        }
        Err(why) => (Filter::default(), Err(why), StatusCode::BAD_REQUEST),
    };
    if of_json.is_some() {
        let mut body = view.map_or_else(|why| json!({"error": why}), |view| json!(view));
        (body["time"], body["warnings"], body["notes"]) =
            (json!(state.now), json!(state.banners), json!(state.list_notes()));
        return (status, to_json(&body)).into_response();
    }
    let page = pages::draw(view.as_ref().map_err(String::as_str), &state, path, &filter);
    let html = pages::document(&page, address, &state).into_string();
    (status, [(header::CONTENT_TYPE, "text/html; charset=utf-8")], html).into_response()
}

fn read_filter(uri: &Uri) -> Result<Filter, String> {
    let Query(filter) = Query::<Filter>::try_from_uri(uri)
        .map_err(|_| "In the address, each filter may appear once, and days has to be a number from 1 to 255.")?;
    filter.check().map(|()| filter)
}

async fn paths(With(served): With<Served>, Query(filter): Query<Filter>) -> Response {
    to_json(&super::facts::connected_chains::paths(&*served.source.state().await, &filter.network))
}

/// It may be printed in a terminal, or put into another page.
fn to_json(data: &impl Serialize) -> Response {
    let text = escape_invisible(&json!(data).to_string()).replace('<', "\\u003c");
    ([(header::CONTENT_TYPE, "application/json")], text).into_response()
}

#[derive(Deserialize)]
struct Asked {
    /// The address of the open page.
    page: String,
    #[serde(default)]
    version: u64,
}

async fn events(With(served): With<Served>, Query(asked): Query<Asked>) -> Response {
    let Ok(lock) = Arc::clone(&served.visits).try_acquire_owned() else {
        return (StatusCode::SERVICE_UNAVAILABLE, [(header::RETRY_AFTER, "30")], "too many open pages\n")
            .into_response();
    };
    let Ok(uri) = asked.page.parse::<Uri>() else { return StatusCode::BAD_REQUEST.into_response() };
    let Ok(filter) = read_filter(&uri) else { return StatusCode::BAD_REQUEST.into_response() };
    let updates = live::updates(served.source, uri.path().to_owned(), filter, asked.version, lock);
    Sse::new(updates).keep_alive(KeepAlive::new().interval(Duration::from_secs(15))).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_this_machine_are_loopback() {
        for (host, expected) in [
            ("localhost:8081", true),
            ("127.0.0.1", true),
            ("[::1]:8081", true),
            ("evil.example:8081", false),
            ("localhost.evil.example", false),
            ("", false),
        ] {
            let headers = [(header::HOST, HeaderValue::from_static(host))].into_iter().collect();
            assert_eq!(names_loopback(&headers), expected, "{host}");
        }
    }
}
