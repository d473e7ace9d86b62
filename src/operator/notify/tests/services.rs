//! The chat services and `PagerDuty`: their limits, and their documented answers on loopback.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use axum::{
    Json,
    http::HeaderValue,
    response::{IntoResponse, Response},
};
use jiff::Timestamp;
use reqwest::Url;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::{
    client::{Code, Server, for_all, post_to},
    page,
    wire::at,
};
use crate::{
    config::{Access, Config, Endpoint, NamedSink, Severity, Sink, Telegram},
    notify::{
        Alert, Delivery, Notice, Notifier, State,
        outbox::{Outcome, PendingNotice},
        services::{self, Moment},
    },
    server::Metrics,
};

const FIRING: State = State::Firing { expires_after: Duration::from_secs(60) };
const HOSTILE: &str = "<img src=x onerror=alert(1)> =cmd() @everyone *bold* [a](http://b) <!channel> `x`";
const CHAT: i64 = -100_123;

fn now() -> Timestamp {
    "2026-01-02T03:05:00Z".parse().unwrap()
}

fn post(title: &str, text: &str) -> PendingNotice {
    let mut notice = Notice { title: title.into(), text: text.into(), ..page("k") };
    for (name, value) in [("namespace", "cosmos"), ("policy", "validators"), ("pod", "val-0"), ("network", "hub")]
    {
        notice.labels.insert(name.into(), value.into());
    }
    PendingNotice::of(notice, FIRING)
}

fn telegram(posts: &[PendingNotice], moment: &Moment<'_>) -> Value {
    services::telegram(posts, moment, &json!(CHAT), Some(7))
}

#[test]
fn text_from_outside_stays_text() {
    let posts = [post(HOSTILE, HOSTILE)];
    let slack = services::slack(&posts, &at(now()));
    assert_eq!(slack["blocks"][0]["text"]["type"], "plain_text");
    assert!(!slack["text"].as_str().unwrap().contains('<'), "{slack}");
    let discord = services::discord(&posts, &at(now()));
    assert_eq!(discord["allowed_mentions"], json!({"parse": []}));
    let shown = discord["embeds"][0]["description"].as_str().unwrap();
    assert!(
        shown.starts_with(r"\<img src=x onerror=alert\(1\)\> =cmd\(\) \@everyone \*bold\* \[a\]\(http\://b\)")
    );
    let telegram = telegram(&posts, &at(now()));
    assert!(telegram.get("parse_mode").is_none());
    assert!(!telegram["text"].as_str().unwrap().contains("@everyone"));
}

#[test]
fn message_has_place_time_and_link() {
    let dashboard: Url = "https://mainstay.example.org/base/".parse().unwrap();
    let moment = Moment { dashboard: Some(&dashboard), ..at(now()) };
    let posts = [post("val-0 needs an operator", "val-0: reachable is 0")];
    let link = "https://mainstay.example.org/base/targets/cosmos/validators/val-0";
    assert_eq!(
        telegram(&posts, &moment),
        json!({
            "chat_id": CHAT, "message_thread_id": 7, "link_preview_options": {"is_disabled": true},
            "text": format!("Alert: val-0 needs an operator\nval-0: reachable is 0\nnetwork hub, policy \
                             cosmos/validators, pod val-0; since 2026-01-02 03:04 UTC\n{link}"),
        })
    );
    assert_eq!(services::discord(&posts, &moment)["embeds"][0]["url"], link);
    assert_eq!(services::pagerduty(&posts, &moment)["client_url"], link);
    let slack = services::slack(&posts, &moment);
    assert_eq!(slack["blocks"][1]["elements"][0]["text"], format!("<{link}|Open in Mainstay>"));
}

#[test]
fn discord_gets_no_link_that_would_hide_or_refuse_a_notice() {
    let posts = [post("a", "b"), post("c", "d")];
    for (dashboard, expected) in
        [("https://mainstay.example.org", [true, false]), ("http://mainstay:8081", [false; 2])]
    {
        let dashboard: Url = dashboard.parse().unwrap();
        let message = services::discord(&posts, &Moment { dashboard: Some(&dashboard), ..at(now()) });
        assert_eq!([0, 1].map(|at| message["embeds"][at].get("url").is_some()), expected, "{dashboard}");
    }
}

#[test]
fn pagerduty_gets_no_null() {
    let event = services::pagerduty(&[PendingNotice::of(page("k"), FIRING)], &at(now()));
    assert!(!event.to_string().contains("null"), "{event}");
}

#[tokio::test]
async fn every_kind_of_sink_is_reached_through_its_proxy() {
    let (proxy, mut closed) =
        (Server::start(|_| 200.into_status()).await, Server::start(|_| 500.into_status()).await);
    closed.base = "http://127.0.0.1:1".into();
    let (secret, hook) = (file("secret"), file(&format!("{}/hook", closed.base)));
    let endpoint = Endpoint { url: closed.base.parse().unwrap(), access: Access::default() };
    let alertmanager = Sink::Alertmanager { replicas: vec![endpoint.clone()], severities: BTreeMap::new() };
    let others = [("webhook", Sink::Webhook(endpoint)), ("alertmanager", alertmanager)];
    for (name, sink) in services_at(&closed, &secret, &hook).into_iter().chain(others) {
        let sink = NamedSink { proxy: Some(proxy.base.parse().unwrap()), ..for_all(sink) };
        assert_eq!(deliver(&[(name, sink)], 1).await, [Delivery::Delivered], "{name}");
    }
}

/// A text that is too long is refused as a whole, and the alert is not delivered.
#[test]
fn long_notices_fit_into_the_limits_of_each_service() {
    let long = "𝔵<*&".repeat(2000);
    let units = |value: &Value| value.as_str().unwrap().encode_utf16().count();
    let dashboard: Url = format!("https://mainstay.example.org/{}", "x".repeat(300)).parse().unwrap();
    for count in [1, 5, 10] {
        let posts: Vec<_> = (0..count).map(|_| post(&long.chars().take(120).collect::<String>(), &long)).collect();
        let moment = Moment { dashboard: Some(&dashboard), ..at(now()) };
        let slack = services::slack(&posts, &moment);
        let blocks = slack["blocks"].as_array().unwrap();
        assert!(blocks.len() <= 50);
        assert!(blocks.iter().all(|block| block["type"] != "section" || units(&block["text"]["text"]) <= 3000));
        if count > 5 {
            continue;
        }
        assert!(units(&telegram(&posts, &moment)["text"]) <= 4096);
        let discord = services::discord(&posts, &moment);
        let embeds = discord["embeds"].as_array().unwrap();
        let lengths = embeds.iter().map(|embed| (units(&embed["title"]), units(&embed["description"])));
        assert!(lengths.clone().all(|(title, text)| title <= 256 && text <= 4096));
        assert!(lengths.map(|(title, text)| title + text).sum::<usize>() <= 6000);
    }
    let event = services::pagerduty(&[post(&long, &long)], &at(now()));
    assert!(units(&event["payload"]["summary"]) <= 1024);
    assert!(event.to_string().len() < 512_000);
}

#[test]
fn pagerduty_joins_the_events_of_one_alert() {
    let mut posts = [post("a", "b"), post("a", "b")];
    posts[1].state = State::Resolved { at: now() };
    let keys = |posts: &[PendingNotice]| -> Vec<Value> {
        posts
            .iter()
            .map(|post| services::pagerduty(std::slice::from_ref(post), &at(now()))["dedup_key"].clone())
            .collect()
    };
    assert_eq!(keys(&posts), ["k", "k"]);
    for (post, end) in posts.iter_mut().zip(["a", "b"]) {
        Arc::make_mut(&mut post.notice).dedupe_key = "x".repeat(300) + end;
    }
    let long = keys(&posts);
    assert!(long[0] != long[1] && long.iter().all(|key| key.as_str().unwrap().len() <= 255));
    // A later release must be able to resolve the alert.
    assert_eq!(long[0], "mainstay/f5e724b7ec29dcb7c6c3cccb99573f0a17040f46861b5cb32f049f8fd74ce47d");
}

fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    file
}

/// A sink of each service at one server.
fn services_at(server: &Server, secret: &NamedTempFile, hook: &NamedTempFile) -> [(&'static str, Sink); 4] {
    let (url, secret): (Url, PathBuf) = (server.base.parse().unwrap(), secret.path().into());
    let telegram = Telegram { url: url.clone(), token_file: secret.clone(), chat: json!(CHAT), topic: None };
    [
        ("slack", Sink::Slack(hook.path().into())),
        ("discord", Sink::Discord(hook.path().into())),
        ("telegram", Sink::Telegram(telegram)),
        ("pagerduty", Sink::PagerDuty { url, routing_key_file: secret }),
    ]
}

/// Status code, `Retry-After`, and body.
type Answer = (u16, &'static str, Value);

/// Of each service: success, refused content, too many requests with the time to wait (milliseconds), and a failure.
fn documented() -> [(&'static str, [Answer; 4], u64); 4] {
    let telegram = |code: u16, text: &str| json!({"ok": false, "error_code": code, "description": text});
    let mut limited = telegram(429, "Too Many Requests: retry after 35");
    limited["parameters"] = json!({"retry_after": 35});
    [
        (
            "slack",
            [
                (200, "", json!("ok")),
                (400, "", json!("invalid_payload")),
                (429, "30", json!("rate_limited")),
                (500, "", json!("rollup_error")),
            ],
            30_000,
        ),
        (
            "discord",
            [
                (204, "", Value::Null),
                (400, "", json!({"code": 50035, "message": "Invalid Form Body"})),
                (
                    429,
                    "",
                    json!({"message": "You are being rate limited.", "retry_after": 1.336, "global": false}),
                ),
                (502, "", json!({"message": "502: Bad Gateway", "code": 0})),
            ],
            1_336,
        ),
        (
            "telegram",
            [
                (200, "", json!({"ok": true, "result": {"message_id": 1}})),
                (400, "", telegram(400, "Bad Request: chat not found")),
                (429, "", limited),
                (500, "", telegram(500, "Internal Server Error")),
            ],
            35_000,
        ),
        (
            "pagerduty",
            [
                (202, "", json!({"status": "success", "message": "Event processed", "dedup_key": "k"})),
                (400, "", json!({"status": "invalid event", "message": "Event object is invalid"})),
                (429, "60", json!({"status": "throttle exceeded"})),
                (503, "", Value::Null),
            ],
            60_000,
        ),
    ]
}

fn respond((code, retry_after, body): &Answer) -> Response {
    let mut response = (code.into_code(), Json(body)).into_response();
    if !retry_after.is_empty() {
        response.headers_mut().insert("retry-after", HeaderValue::from_static(retry_after));
    }
    response
}

#[tokio::test]
async fn success_with_a_refusal_or_a_login_page_is_no_delivery() {
    for body in [r#"{"ok":false,"error":"not_authed"}"#, "<!DOCTYPE html><title>Sign in</title>"] {
        let server = Server::start(move |_| body.into_response()).await;
        let (secret, hook) = (file("123:secret\n"), file(&format!("{}/hook/secret", server.base)));
        for (name, sink) in
            services_at(&server, &secret, &hook).into_iter().filter(|(_, sink)| sink.is_read_by_people())
        {
            assert!(
                matches!(post_to(&sink, Duration::from_secs(60)).await, Outcome::Later { .. }),
                "{name}: {body}"
            );
        }
    }
}

#[test]
fn shortened_notice_keeps_its_end() {
    let posts =
        [(); 5].map(|()| post("a needs an operator", &format!("{}\nWhat to do: look", "why ".repeat(900))));
    for send in [services::slack, services::discord, telegram] {
        let body = send(&posts, &at(now())).to_string();
        assert_eq!(body.matches("look").count(), 5, "{body}");
    }
}

#[tokio::test]
async fn documented_answers_of_each_service_are_understood() {
    for (name, answers, pause) in documented() {
        let server = Server::start(move |n| respond(&answers[n - 1])).await;
        let (secret, hook) = (file("123:secret\n"), file(&format!("{}/hook/secret", server.base)));
        let sink = services_at(&server, &secret, &hook).into_iter().find(|(kind, _)| *kind == name).unwrap().1;
        let mut outcomes = Vec::new();
        for _ in 0..4 {
            outcomes.push(post_to(&sink, Duration::from_secs(60)).await);
        }
        assert_eq!(outcomes[0], Outcome::Delivered, "{name}");
        assert!(matches!(outcomes[1], Outcome::Refused { .. }), "{name}: {outcomes:?}");
        let named = Some(Duration::from_millis(pause));
        assert!(
            matches!(&outcomes[2], Outcome::Later { not_before, .. } if *not_before == named),
            "{name}: {outcomes:?}"
        );
        assert!(matches!(outcomes[3], Outcome::Later { not_before: None, .. }), "{name}: {outcomes:?}");
        assert!(!format!("{outcomes:?}").contains("secret"), "{name}");
        let path = match name {
            "telegram" => "/bot123:secret/sendMessage",
            "pagerduty" => "/v2/enqueue",
            _ => "/hook/secret",
        };
        assert!(server.asked().iter().all(|(asked, ..)| asked == path), "{name}");
    }
}

#[tokio::test]
async fn converted_telegram_group_still_gets_its_messages() {
    let moved = json!({"ok": false, "error_code": 400, "parameters": {"migrate_to_chat_id": -100_999},
        "description": "Bad Request: group chat was upgraded to a supergroup chat"});
    let server = Server::start(move |n| {
        if n == 1 { (400.into_code(), Json(moved.clone())).into_response() } else { 200.into_status() }
    })
    .await;
    let secret = file("123:secret");
    let [.., (_, sink), _] = services_at(&server, &secret, &secret);
    let delivered = deliver(&[("chat", for_all(sink))], 1).await;
    assert_eq!(delivered, [Delivery::Delivered]);
    let chats: Vec<_> = server.asked().into_iter().map(|(.., body)| body["chat_id"].clone()).collect();
    assert_eq!(chats, [json!(CHAT), json!(-100_999)]);
}

async fn deliver(sinks: &[(&str, NamedSink)], alerts: usize) -> Vec<Delivery> {
    let sinks: BTreeMap<_, _> = sinks.iter().map(|(name, sink)| ((*name).to_owned(), sink.clone())).collect();
    let names: Vec<_> = sinks.keys().cloned().collect();
    let notifier = Notifier::new(
        &Config { sinks, ..Config::default() },
        Metrics::default(),
        &mainstay_net::Environment::system(),
    )
    .unwrap();
    let alert = |number| Alert { sinks: names.clone(), notice: page(&format!("k{number}")) };
    let sent: Vec<_> = (0..alerts).map(|number| notifier.fire("test", alert(number))).collect();
    futures::future::join_all(sent).await.into_iter().map(Result::unwrap).collect()
}

/// Each alert arrives once at each service, although every first request is answered with 429.
#[tokio::test]
async fn nothing_is_lost_and_nothing_is_sent_twice() {
    let server = Server::start(|n| {
        if n <= 4 {
            (429.into_code(), Json(json!({"retry_after": 0.1}))).into_response()
        } else {
            200.into_status()
        }
    })
    .await;
    let (secret, hook) = (file("secret"), file(&format!("{}/hook", server.base)));
    let sinks = services_at(&server, &secret, &hook).map(|(name, sink)| (name, for_all(sink)));
    assert_eq!(deliver(&sinks, 3).await, vec![Delivery::Delivered; 3]);
    tokio::time::sleep(Duration::from_secs(4)).await;
    let asked = server.asked();
    let keys: Vec<_> = asked.iter().skip(4).filter_map(|(.., body)| body["dedup_key"].as_str()).collect();
    assert_eq!(keys.len(), 3, "{keys:?}");
    assert_eq!(keys.iter().collect::<BTreeSet<_>>().len(), 3);
    let count = |field: &str| -> usize {
        let accepted = asked.iter().skip(4).map(|(.., body)| body[field].to_string().matches("Alert").count());
        accepted.sum()
    };
    assert_eq!((count("blocks"), count("embeds")), (3, 3));
    let telegram = asked.iter().skip(4).filter(|(path, ..)| path.contains("/bot"));
    assert_eq!(telegram.map(|(.., body)| body["text"].to_string().matches("Alert").count()).sum::<usize>(), 3);
}

#[tokio::test]
async fn sink_gets_only_notices_of_its_severity() {
    let server = Server::start(|_| 200.into_status()).await;
    let hook = file(&format!("{}/hook", server.base));
    let sink = NamedSink { min_severity: Severity::Page, ..for_all(Sink::Slack(hook.path().into())) };
    let config = Config { sinks: [("chat".to_owned(), sink)].into(), ..Config::default() };
    let notifier = Notifier::new(&config, Metrics::default(), &mainstay_net::Environment::system()).unwrap();
    let notify = Notice { severity: Severity::Notify, ..page("n") };
    assert_eq!(notifier.send(&["chat".into()], notify).await, Ok(Delivery::NoSink));
    assert_eq!(notifier.send(&["chat".into()], page("p")).await, Ok(Delivery::Delivered));
    assert_eq!(server.asked().len(), 1);
}

#[tokio::test]
async fn sink_selects_by_whether_a_page_can_wait() {
    let server = Server::start(|_| 200.into_status()).await;
    let hook = file(&format!("{}/hook", server.base));
    let sink = NamedSink { can_wait: Some(false), ..for_all(Sink::Slack(hook.path().into())) };
    let config = Config { sinks: [("night".to_owned(), sink)].into(), ..Config::default() };
    let notifier = Notifier::new(&config, Metrics::default(), &mainstay_net::Environment::system()).unwrap();
    for (key, can_wait, delivery) in [("later", true, Delivery::NoSink), ("now", false, Delivery::Delivered)] {
        assert_eq!(notifier.send(&["night".into()], Notice { can_wait, ..page(key) }).await, Ok(delivery));
    }
    assert_eq!(server.asked().len(), 1);
}
