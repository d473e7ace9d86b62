//! References that answer correctly from the state of an old height, or not at all.

use mainstay_core::{
    policy::{Reference, Source as Asked, SourceKind, validate_network},
    signal::{Poll, Signal, Unknown, Value, Wall},
};
use mainstay_resources::{
    Family,
    policy::{Exporter, PortName},
};
use mainstay_telemetry::{AnySource, Expected, Source, cometbft::governance};
use mainstay_test_support::wait::PATIENCE;
use serde_json::json;

use crate::telemetry::{
    NET_INFO, STATUS, client,
    fake_node::{Reaction, Server, answer, ok},
    recorded_answers::{self, PORT},
    value_of,
};

const DAYS: i64 = 2 * 86_400;

/// A node whose newest block is so many seconds old, and whose count of misses and balance are `number`.
async fn node(age: i64, number: u64) -> Server {
    let recording = recorded_answers::recording(include_str!("cometbft/cosmos.json"));
    let time = jiff::Timestamp::now() - jiff::SignedDuration::from_secs(age);
    let info = json!({"jailed_until": "1970-01-01T00:00:00Z", "tombstoned": false, "missed_blocks_counter": number.to_string()});
    Server::start(move |path| {
        Reaction::Send(ok(match path {
            "/status" => STATUS.to_owned(),
            "/net_info" => NET_INFO.to_owned(),
            of if of.ends_with("/blocks/latest") => json!({"block": {"header": {"time": time}}}).to_string(),
            of if of.contains("/signing_infos/") => json!({"val_signing_info": info}).to_string(),
            of if of.contains("/balances/") => json!({"balance": {"amount": number.to_string()}}).to_string(),
            other => return recording.reaction(other),
        }))
    })
    .await
}

async fn poll(kind: SourceKind, servers: &[&Server]) -> Poll {
    let reference = |of: &&Server| Reference { name: of.url(""), url: of.url(""), rest: Some(of.url("")) };
    let references: Vec<_> = servers.iter().map(reference).collect();
    let asked = Asked::new("x", kind, 5_000, PATIENCE.as_millis().try_into().unwrap());
    let (base, chain) = (|_: &PortName| Ok(servers[0].url("")), Expected::exactly("cosmoshub-2"));
    let mut source = AnySource::with(&asked, &client(), Family::CometBFT, &references, chain, &base).unwrap();
    source.poll(&mainstay_net::SystemClock::start(), &[]).await
}

#[tokio::test]
async fn misses_and_balance_come_from_the_newest_state() {
    let (older, old, current) = (node(2 * DAYS, 1).await, node(DAYS, 2).await, node(0, 3).await);
    let limited = Server::start(|path| {
        Reaction::Send(if path == "/status" { ok(STATUS) } else { answer(429, "too many requests") })
    })
    .await;
    for (servers, expected) in
        [([&old, &current], 3), ([&limited, &current], 3), ([&older, &old], 2), ([&old, &older], 2)]
    {
        let node = poll(SourceKind::CometBft { port: PORT, rest: None }, &servers).await;
        assert_eq!(value_of(&node, Signal::MissedBlocks), &Ok(Value::Whole(expected)));
        let wallet =
            poll(SourceKind::Wallet { address: "a".into(), denom: "uatom".into(), decimals: 6 }, &servers).await;
        assert_eq!(value_of(&wallet, Signal::WalletBalance), &Ok(Value::Micros(expected.cast_signed())));
    }
}

#[tokio::test]
async fn governance_of_a_single_old_reference_is_in_doubt() {
    for (age, is_in_doubt) in [(0, false), (DAYS, true)] {
        let server = node(age, 0).await;
        let references = json!([{"name": "a", "url": server.url(""), "rest": server.url("")}]);
        let network = json!({"metadata": {}, "spec": {"family": "CometBFT", "chainId": "cosmoshub-2", "references": references}});
        let network = validate_network(&serde_json::from_value(network).unwrap()).unwrap();
        let read = governance(&client(), &network, &[], Wall(jiff::Timestamp::now().as_millisecond())).await;
        assert_eq!(read.errors.iter().any(|why| why.starts_with("no reference has a block after")), is_in_doubt);
    }
}

#[tokio::test]
async fn metrics_of_another_chain_are_not_believed() {
    let server =
        Server::start(|_| Reaction::Send(ok("cometbft_consensus_height{chain_id=\"testnet\"} 77\n"))).await;
    let kind = SourceKind::Scrape {
        port: PORT,
        path: "/metrics".into(),
        reads: Some(Exporter::CometBFT),
        picks: Vec::new(),
    };
    assert_eq!(value_of(&poll(kind, &[&server]).await, Signal::Head), &Err(Unknown::WrongChain("testnet".into())));
}
