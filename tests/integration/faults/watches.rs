//! Watches: forwarded event by event, or frozen and thawed.

use std::time::Duration;

use futures::FutureExt;
use http::Method;

use crate::faults::proxy::{Fault, Lists, request};
use crate::faults::rig::{POD, PODS, Rig, SOON, WATCH};

const NODES: &str = "/api/v1/nodes?watch=true";

async fn line(watch: &mut reqwest::Response) -> Option<String> {
    watch.chunk().await.expect("an open stream").map(|chunk| String::from_utf8_lossy(&chunk).into_owned())
}

/// Whether a watch delivers nothing for a while.
async fn silence(watch: &mut reqwest::Response) -> bool {
    tokio::time::sleep(Duration::from_millis(50)).await;
    watch.chunk().now_or_never().is_none()
}

#[tokio::test]
async fn events_are_forwarded_one_by_one() {
    let rig = Rig::start().await;
    for stream in [WATCH, "/api/v1/namespaces/chain/pods/node-0/log?follow=true"] {
        let mut watch = rig.open(Method::GET, stream).await.expect("a stream");
        for event in ["one\n", "two\n", "three\n"] {
            rig.mock.emit("pods", event);
            assert_eq!(line(&mut watch).await.as_deref(), Some(event));
        }
        rig.mock.end("pods");
        assert_eq!(line(&mut watch).await, None);
    }
}

#[tokio::test]
async fn frozen_watch_delivers_nothing_until_the_thaw() {
    let rig = Rig::start().await;
    let mut pods = rig.open(Method::GET, WATCH).await.expect("a watch");
    let mut nodes = rig.open(Method::GET, NODES).await.expect("a watch");
    rig.mock.emit("pods", "before\n");
    assert_eq!(line(&mut pods).await.as_deref(), Some("before\n"));

    rig.proxy.freeze("pods", Lists::Live);
    let mut late = rig.open(Method::GET, WATCH).await.expect("a new watch still opens");
    rig.mock.emit("pods", "one\n");
    rig.mock.emit("pods", "two\n");
    rig.mock.end("pods");
    rig.mock.emit("nodes", "other\n");
    assert_eq!(line(&mut nodes).await.as_deref(), Some("other\n"), "other resources are not frozen");
    assert!(silence(&mut pods).await && silence(&mut late).await, "neither an event nor the end");

    rig.proxy.thaw("pods");
    for watch in [&mut pods, &mut late] {
        let mut withheld = String::new();
        while let Some(line) = line(watch).await {
            withheld += &line;
        }
        assert_eq!(withheld, "one\ntwo\n");
    }
}

#[tokio::test]
async fn frozen_resource_can_have_stale_lists() {
    let rig = Rig::start().await;
    let first = rig.get(PODS).await;
    rig.proxy.freeze("pods", Lists::Stale);
    rig.send(Method::DELETE, POD).await.expect("an answer");
    assert_eq!(rig.get(PODS).await, first);
    assert_eq!(rig.send(Method::GET, POD).await.expect("an answer").0, 404, "reads of one object are live");

    rig.proxy.freeze("pods", Lists::Live);
    assert!(!rig.get(PODS).await.contains("node-0"));
    rig.proxy.clear();
    assert!(!rig.get(PODS).await.contains("node-0"));
}

#[tokio::test]
async fn freeze_can_start_at_a_request_and_end_with_clear() {
    let rig = Rig::start().await;
    let freeze = Fault::FreezeWatch { resource: "pods".into(), lists: Lists::Live };
    rig.proxy.on(request().watch().resource("pods").nth(1), freeze);
    let mut watch = rig.open(Method::GET, WATCH).await.expect("a watch");
    rig.mock.emit("pods", "one\n");
    assert!(silence(&mut watch).await);
    assert_eq!(rig.proxy.log()[0].fault, Some("freeze-watch"));
    rig.proxy.clear();
    assert_eq!(line(&mut watch).await.as_deref(), Some("one\n"));
}

#[tokio::test]
async fn freeze_is_invisible_to_the_server() {
    let rig = Rig::start().await;
    let mut watch = rig.open(Method::GET, WATCH).await.expect("a watch");
    rig.proxy.freeze("pods", Lists::Live);
    // More than the sockets buffer, so the server can finish only if the proxy reads on.
    let much = "x".repeat(16 << 20);
    rig.mock.emit("pods", &much);
    rig.mock.end("pods");
    unwatched(&rig).await;
    rig.proxy.thaw("pods");
    let mut withheld = 0;
    while let Some(line) = line(&mut watch).await {
        withheld += line.len();
    }
    assert_eq!(withheld, much.len());
}

#[tokio::test]
async fn watch_closed_by_the_client_is_closed_upstream() {
    let rig = Rig::start().await;
    drop(rig.open(Method::GET, WATCH).await.expect("a watch"));
    unwatched(&rig).await;
}

/// Waits until the last watch at the server has ended.
async fn unwatched(rig: &Rig) {
    let ended = async {
        while rig.mock.is_watched() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(SOON, ended).await.expect("the watch ended");
}
