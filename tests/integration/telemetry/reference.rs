//! Reference nodes outside the cluster.

use mainstay_core::{policy::Reference, signal::Unknown};
use mainstay_net::{Client, address::Reach};
use mainstay_resources::Family;
use mainstay_telemetry::{AnySource, Source};
use mainstay_test_support::wait::PATIENCE;

use crate::telemetry::{
    CHAIN, STATUS, client, clock,
    fake_node::{Reaction, Server, ok},
};

async fn head(client: &Client, url: String) -> Result<u64, Unknown> {
    let reference = Reference { name: "outside".into(), url, rest: None };

    let mut source = AnySource::of_reference(Family::CometBFT, CHAIN, &reference, client, PATIENCE).unwrap();
    source.poll(&clock(), &[]).await.reference_head()
}

#[tokio::test]
async fn reference_with_a_path_reports_its_head() {
    let server =
        Server::start(|path| Reaction::Send(if path == "/cosmos/status" { ok(STATUS) } else { ok("") })).await;
    assert_eq!(head(&client(), server.url("/cosmos")).await, Ok(1_262_196));
}

#[tokio::test]
async fn unusable_reference_gives_a_reason() {
    let wrong = Server::start(|_| Reaction::Send(ok(STATUS.replace(CHAIN, "osmosis-1")))).await;
    assert_eq!(head(&client(), wrong.url("")).await, Err(Unknown::WrongChain("osmosis-1".into())));
    let behind = Server::start(|_| Reaction::Send(ok(STATUS.replace(":false", ":true")))).await;
    assert!(matches!(head(&client(), behind.url("")).await, Err(Unknown::Invalid(_))));
    assert_eq!(head(&client(), "http://127.0.0.1:1".into()).await, Err(Unknown::NoAnswer));
}

#[tokio::test]
async fn reference_with_a_forbidden_address_is_refused() {
    let guarded = Client::new(Reach::PodsOnly, &[]).unwrap();
    for url in ["http://127.0.0.1:1/latest", "http://localhost:1", "https://[::1]:1", "http://[::1]:1"] {
        assert!(matches!(head(&guarded, url.into()).await, Err(Unknown::OurSide(_))), "{url}");
    }
}
