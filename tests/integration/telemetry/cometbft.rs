//! Complete polls of a node.

use std::{sync::atomic::Ordering::SeqCst, time::Duration};

use mainstay_core::{
    policy::{self, COMETBFT, SourceKind},
    signal::{Signal, Unknown, Value},
};
use mainstay_resources::{Family, policy::PortName};
use mainstay_telemetry::{AnySource, Source, Target};
use mainstay_test_support::wait::PATIENCE;

use crate::telemetry::{
    CHAIN, ERROR, STATUS, client, clock,
    fake_node::{Reaction, Server, answer, healthy, ok},
    node, value_of, with_growing_timeout,
};

#[tokio::test]
async fn healthy_node_has_all_signals_over_one_connection() {
    let server = Server::healthy().await;
    let poll = node(server.address, PATIENCE).poll(&clock(), &[]).await;
    assert_eq!(poll.values.iter().map(|(signal, _)| *signal).collect::<Vec<_>>(), COMETBFT);
    assert_eq!(value_of(&poll, Signal::Reachable), &Ok(Value::Whole(1)));
    assert!(matches!(value_of(&poll, Signal::RpcLatency), Ok(Value::Micros(1..))));
    assert_eq!(value_of(&poll, Signal::Head), &Ok(Value::Whole(1_262_196)));
    assert_eq!(value_of(&poll, Signal::BlockTimeSkew), &Ok(Value::Micros(2_499_238)));
    assert_eq!(value_of(&poll, Signal::Syncing), &Ok(Value::Whole(0)));
    assert_eq!(value_of(&poll, Signal::Peers), &Ok(Value::Whole(1)));
    assert_eq!(value_of(&poll, Signal::Signing), &Ok(Value::Whole(0)));
    assert!(poll.asked_at <= poll.observed_at);
    assert_eq!(server.connections.load(SeqCst), 1);
}

/// A hanging `/net_info` affects only the peers. The other values are dated by the arrival of the first answer.
#[tokio::test]
async fn hanging_peers_do_not_affect_the_head_or_its_date() {
    let server = Server::start(|path| if path == "/net_info" { Reaction::Hang } else { healthy(path) }).await;
    with_growing_timeout(async |timeout| {
        let poll = node(server.address, timeout).poll(&clock(), &[]).await;
        assert_eq!(value_of(&poll, Signal::Peers), &Err(Unknown::NoAnswer));
        let dated_early = Duration::from_millis(poll.observed_at.since(poll.asked_at)) < timeout / 2;
        let has_head = value_of(&poll, Signal::Head) == &Ok(Value::Whole(1_262_196));
        if has_head && dated_early { Ok(()) } else { Err(format!("{poll:?}")) }
    })
    .await;
}

#[tokio::test]
async fn invalid_peers_do_not_affect_other_signals() {
    for peers in [ok("{}"), ok("{\"result\":{\"n_peers\":\"-1\"}}"), answer(500, ERROR), ok("<html>")] {
        let reaction = Reaction::Send(peers);
        let server =
            Server::start(move |path| if path == "/net_info" { reaction.clone() } else { healthy(path) }).await;
        let poll = node(server.address, PATIENCE).poll(&clock(), &[]).await;
        assert_eq!(value_of(&poll, Signal::Reachable), &Ok(Value::Whole(1)));
        assert!(matches!(value_of(&poll, Signal::Peers), Err(Unknown::Invalid(_))), "{poll:?}");
    }
}

#[tokio::test]
async fn node_of_another_chain_has_no_values() {
    let server = Server::start(|_| Reaction::Send(ok(STATUS.replace(CHAIN, "osmosis-1")))).await;
    let poll = node(server.address, PATIENCE).poll(&clock(), &[]).await;
    for signal in COMETBFT.iter().copied() {
        assert_eq!(value_of(&poll, signal), &Err(Unknown::WrongChain("osmosis-1".into())));
    }
}

#[tokio::test]
async fn source_polls_the_declared_port_or_gives_a_reason() {
    let server = Server::healthy().await;
    let ports = [(Some("rpc".to_owned()), server.address.port())];
    let target = Target {
        ip: server.address.ip(),
        ports: &ports,
        chain_id: CHAIN,
        family: Family::CometBFT,
        references: &[],
    };
    let source = |port: &str| {
        policy::Source::new(
            "rpc",
            SourceKind::CometBft { port: PortName::Name(port.into()), rest: None },
            5_000,
            PATIENCE.as_millis().try_into().unwrap(),
        )
    };
    let poll = AnySource::at(target, &source("rpc"), &client()).unwrap().poll(&clock(), &[]).await;
    assert_eq!(value_of(&poll, Signal::Head), &Ok(Value::Whole(1_262_196)));
    let poll = AnySource::at(target, &source("http"), &client()).unwrap().poll(&clock(), &[]).await;
    for signal in COMETBFT.iter().copied() {
        assert!(
            matches!(value_of(&poll, signal), Err(Unknown::OurSide(why)) if why.contains("no container port \"http\""))
        );
    }
}
