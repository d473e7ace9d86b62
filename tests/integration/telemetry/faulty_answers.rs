//! A table of faulty answers. Each gives one reason per signal and poll, and only silence sets `reachable` to 0.

use std::time::Duration;

use mainstay_core::signal::{Signal, Unknown, Value};
use mainstay_net::Client;
use mainstay_telemetry::Source;
use mainstay_test_support::wait::PATIENCE;

use crate::telemetry::{
    ERROR, STATUS, client, clock,
    fake_node::{Reaction, Server, answer, ok},
    recorded_answers, value_of, with_growing_timeout,
};

/// The name of a fault, what the server does, and whether that counts against the node.
pub fn table() -> Vec<(&'static str, Reaction, bool)> {
    let body = |text: &str| Reaction::Send(ok(text));
    let head = |text: &str| text.as_bytes().to_vec();
    vec![
        ("reset", Reaction::SendAndReset(Vec::new()), false),
        ("hang", Reaction::Hang, true),
        ("drip", Reaction::Drip(head("HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n{")), false),
        ("negative height", body(&STATUS.replace("\"1262196\"", "\"-1\"")), false),
        ("height beyond 64 bits", body(&STATUS.replace("1262196", "99999999999999999999")), false),
        ("endless", Reaction::Flood(head("HTTP/1.1 200 OK\r\n\r\n")), false),
        ("announced", Reaction::Flood(head("HTTP/1.1 200 OK\r\nContent-Length: 1073741824\r\n\r\n")), false),
        ("gzip", Reaction::Send(gzip()), false),
        (
            "redirect",
            Reaction::Send(head("HTTP/1.1 307 X\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n")),
            false,
        ),
        ("not UTF-8", Reaction::Send(ok([STATUS.as_bytes(), b"\xff"].concat())), false),
        ("NUL", Reaction::Send(ok([0; 100])), false),
        ("a label of 10 MB", Reaction::Flood(ok("")[..17].to_vec()), false),
        ("deep", body(&"[".repeat(100_000)), false),
        ("deep objects", body(&"{\"result\":".repeat(100_000)), false),
        ("HTML", body("<html>502</html>"), false),
        ("error with 200", body(ERROR), false),
        ("error with 500", Reaction::Send(answer(500, ERROR)), false),
        ("answer with 503", Reaction::Send(answer(503, STATUS)), false),
        ("truncated", Reaction::SendAndClose(ok(STATUS)[..300].to_vec()), false),
        ("reset in the middle", Reaction::SendAndReset(ok(STATUS)[..300].to_vec()), false),
        ("closed without an answer", Reaction::SendAndClose(Vec::new()), false),
        ("not HTTP", Reaction::SendAndClose(head("\x16\x03\x01\x02\x00")), false),
        ("no fields", body("{\"result\":{}}"), false),
        ("nothing", body(""), false),
    ]
}

fn gzip() -> Vec<u8> {
    let mut bytes = b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 10\r\n\r\n".to_vec();
    bytes.extend_from_slice(&[0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]);
    bytes
}

/// Tests every fault with every kind of source that polls a target.
#[tokio::test]
async fn only_refusal_and_silence_make_a_node_unreachable() {
    // Building a client parses all certificate authorities, which would block the servers while deadlines run.
    let client = client();
    for (fault, reaction, unreachable) in table() {
        let check = async |timeout| {
            poll_all_kinds(&client, &reaction, timeout, unreachable)
                .await
                .map_err(|error| format!("{fault}, {error}"))
        };
        if matches!(reaction, Reaction::Hang | Reaction::Drip(_)) {
            with_growing_timeout(check).await;
        } else {
            check(PATIENCE).await.unwrap();
        }
    }
}

/// Returns the first signal that is not as expected.
async fn poll_all_kinds(
    client: &Client,
    reaction: &Reaction,
    timeout: Duration,
    unreachable: bool,
) -> Result<(), String> {
    let polls = recorded_answers::kinds().into_iter().map(async |kind| {
        let reaction = reaction.clone();
        let server = Server::start(move |_| reaction.clone()).await;
        let mut source = recorded_answers::source_with_client(client, &kind, server.address, timeout, None);
        let signals = source.signals().to_vec();
        (kind.name(), signals, source.poll(&clock(), &[1, 2]).await)
    });
    for (kind, signals, poll) in futures::future::join_all(polls).await {
        assert_eq!(poll.values.len(), signals.len(), "{kind}");
        for signal in signals {
            match value_of(&poll, signal) {
                Ok(Value::Whole(0)) if unreachable && signal == Signal::Reachable => {}
                // This source accepts any JSON document; the requested field is missing.
                Ok(_) if kind == "httpJson" && !unreachable && signal != Signal::Head => {}
                Err(Unknown::NoAnswer) if unreachable && signal != Signal::Reachable => {}
                Err(Unknown::Invalid(why)) if !unreachable => {
                    assert!(why.chars().count() <= 230 && !why.contains(char::is_control), "{kind}: {why}");
                }
                Err(Unknown::OurSide(_)) if matches!(reaction, Reaction::SendAndReset(sent) if sent.is_empty()) => {
                }
                other => return Err(format!("{kind}: {signal:?} is {other:?}")),
            }
        }
    }
    Ok(())
}
