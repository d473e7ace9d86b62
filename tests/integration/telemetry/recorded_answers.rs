//! Valid answers for every kind of source: recorded, or transcribed where the software is not available here. Each file
//! names its source and version.

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};

use mainstay_core::{
    policy::{Pick, Reference, Source as Asked, SourceKind},
    signal::{Hash, Poll, Signal, Unknown, Value, Wall},
};
use mainstay_net::{Client, Clock, SystemClock};
use mainstay_resources::{Family, policy::PortName};
use mainstay_telemetry::{AnySource, Expected, Source};
use mainstay_test_support::wait::PATIENCE;
use serde::Deserialize;

use crate::telemetry::{
    NET_INFO, STATUS, client,
    fake_node::{Reaction, Server, answer, ok},
    value_of,
};

pub const PORT: PortName = PortName::Number(1);

/// The answers of one program, by path or method.
#[derive(Deserialize)]
pub struct Recording {
    #[expect(dead_code, reason = "documentation")]
    source: String,
    answers: BTreeMap<String, serde_json::Value>,
}

/// The real monotonic clock with a fixed wall time.
struct At(SystemClock, Wall);

impl Clock for At {
    fn mono(&self) -> mainstay_core::signal::Mono {
        self.0.mono()
    }

    fn wall(&self) -> Wall {
        self.1
    }
}

/// Every kind of source that polls a target and needs only one endpoint.
pub fn kinds() -> Vec<SourceKind> {
    vec![
        SourceKind::CometBft { port: PORT, rest: None },
        SourceKind::Execution(PORT),
        SourceKind::Consensus(PORT),
        SourceKind::OpNode(PORT),
        SourceKind::Substrate(PORT),
        SourceKind::Solana {
            port: PORT,
            vote_account: Some("3ZT31jkAGhUaw8jsy4bTknwBMP8i4Eueh52By4zXcsVw".into()),
        },
        SourceKind::Web3Signer(PORT),
        SourceKind::Hermes(PORT),
        SourceKind::Chainlink(PORT),
        SourceKind::Scrape {
            port: PORT,
            path: "/metrics".into(),
            reads: Some(mainstay_resources::policy::Exporter::Hermes),
            picks: Vec::new(),
        },
        SourceKind::HttpJson { port: PORT, path: "/x".into(), picks: vec![Pick::new(Signal::Head, "/height")] },
    ]
}

/// A source at an address, for any chain if none is given.
pub fn source(kind: &SourceKind, address: SocketAddr, timeout: Duration, chain: Option<&str>) -> AnySource {
    source_with_client(&client(), kind, address, timeout, chain)
}

pub fn source_with_client(
    client: &Client,
    kind: &SourceKind,
    address: SocketAddr,
    timeout: Duration,
    chain: Option<&str>,
) -> AnySource {
    let millis = u64::try_from(timeout.as_millis()).unwrap();
    let asked = Asked::new("x", kind.clone(), 5_000, millis);
    let chain = chain.map_or_else(Expected::any, Expected::exactly);
    let base = |_: &PortName| Ok(format!("http://{address}"));
    AnySource::with(&asked, client, Family::Other, &[], chain, &base).unwrap()
}

pub fn recording(text: &str) -> Arc<Recording> {
    Arc::new(serde_json::from_str(text).unwrap())
}

impl Recording {
    /// The recorded answer to a request.
    pub fn answer(&self, question: &str) -> Option<String> {
        let path = question.split('?').next().unwrap_or_default();
        let method = question.split(' ').next().unwrap_or_default();
        let found = self.answers.get(question).or(self.answers.get(path)).or(self.answers.get(method));
        found.map(|found| found.as_str().map_or_else(|| found.to_string(), str::to_owned))
    }

    pub fn reaction(&self, question: &str) -> Reaction {
        match self.answer(question) {
            Some(body) => Reaction::Send(ok(body)),
            None if question.starts_with('/') => Reaction::Send(answer(404, "{\"code\":404}")),
            None => Reaction::Send(ok(
                r#"{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"Method not found"}}"#,
            )),
        }
    }
}

async fn polled(text: &str, kind: SourceKind, chain: &str, wall: i64, asks: &[u64]) -> (Poll, usize) {
    let recording = recording(text);
    let server = Server::start(move |question| recording.reaction(question)).await;
    let mut source = source(&kind, server.address, PATIENCE, Some(chain));
    let clock = At(SystemClock::start(), Wall(wall));
    source.poll(&clock, asks).await;
    let before = server.requests.lock().unwrap().len();
    let poll = source.poll(&clock, asks).await;
    let cost = server.requests.lock().unwrap().len() - before;
    (poll, cost)
}

fn whole(poll: &Poll, signal: Signal) -> u64 {
    value_of(poll, signal).as_ref().unwrap_or_else(|why| panic!("{signal:?}: {why}")).whole().unwrap()
}

fn micros(poll: &Poll, signal: Signal) -> i64 {
    match value_of(poll, signal) {
        Ok(Value::Micros(micros)) => *micros,
        other => panic!("{signal:?}: {other:?}"),
    }
}

#[tokio::test]
async fn geth_answers_are_decoded() {
    let text = include_str!("execution/geth.json");
    let (poll, cost) = polled(text, SourceKind::Execution(PORT), "1337", 1_900_000_000_000, &[2]).await;
    assert!(whole(&poll, Signal::Head) > 90);
    assert_eq!((whole(&poll, Signal::Syncing), whole(&poll, Signal::Peers)), (0, 0));
    assert!(micros(&poll, Signal::FinalityLag) >= 0);
    assert_eq!(poll.reported.identity.unwrap().version, "Geth/v1.15.11-stable/linux-amd64/go1.26.8");
    assert_eq!(cost, 6, "requests in a poll");
}

#[tokio::test]
async fn unsupported_method_is_called_only_once() {
    let recording = recording(include_str!("execution/anvil.json"));
    let server = Server::start(move |question| recording.reaction(question)).await;
    let mut source = source(&SourceKind::Execution(PORT), server.address, PATIENCE, Some("31337"));
    for _ in 0..3 {
        let poll = source.poll(&At(SystemClock::start(), Wall(1_900_000_000_000)), &[]).await;
        assert_eq!(value_of(&poll, Signal::Peers), &Err(Unknown::Unsupported));
        assert_eq!(whole(&poll, Signal::Reachable), 1);
    }
    let requests = server.requests.lock().unwrap();
    assert_eq!(requests.iter().filter(|request| request.contains("net_peerCount")).count(), 1);
}

#[tokio::test]
async fn requested_block_is_reported_once() {
    let recording = recording(include_str!("execution/anvil.json"));
    let server = Server::start(move |question| recording.reaction(question)).await;
    let mut source = source(&SourceKind::Execution(PORT), server.address, PATIENCE, None);
    let clock = At(SystemClock::start(), Wall(1_900_000_000_000));
    let first = source.poll(&clock, &[2, 999_999_999]).await;
    assert_eq!(first.reported.blocks.iter().map(|block| block.height).collect::<Vec<_>>(), [2]);
    assert_eq!(source.poll(&clock, &[2]).await.reported.blocks, []);
}

#[tokio::test]
async fn beacon_api_answers_are_decoded() {
    let text = include_str!("consensus/lighthouse.json");
    // Twelve seconds after the head's slot.
    let wall = (1_606_824_023 + 9_000_001 * 12) * 1000;
    for chain in ["mainnet", "0x4b363db94e286120d76eb905340fdd4e54bfe9f06bf33ff6cf5ad27f511bfe95"] {
        let (poll, cost) = polled(text, SourceKind::Consensus(PORT), chain, wall, &[]).await;
        assert_eq!((whole(&poll, Signal::Head), whole(&poll, Signal::Peers)), (9_000_000, 56));
        assert_eq!(micros(&poll, Signal::BlockTimeSkew), 12_000_000);
        assert_eq!((whole(&poll, Signal::Finalized), micros(&poll, Signal::FinalityLag)), (281_248, 2_000_000));
        assert_eq!(poll.reported.blocks[0].height, 281_248);
        assert_eq!(cost, 4, "requests in a poll");
    }
    let (poll, _) = polled(text, SourceKind::Consensus(PORT), "hoodi", wall, &[]).await;
    assert_eq!(value_of(&poll, Signal::Head), &Err(Unknown::WrongChain("mainnet".into())));
}

#[tokio::test]
async fn op_node_answers_are_decoded() {
    let (text, wall) = (include_str!("consensus/op-node.json"), 1_766_000_000_000);
    let (poll, cost) = polled(text, SourceKind::OpNode(PORT), "10", wall, &[]).await;
    assert_eq!((whole(&poll, Signal::Head), whole(&poll, Signal::Peers), cost), (145_000_000, 24, 2));
    let ages = [Signal::BlockTimeSkew, Signal::L1HeadAge, Signal::DerivationAge].map(|age| micros(&poll, age));
    assert_eq!(ages, [1_000_000, 8_000_000, 0]);

    let far_behind = text.replace("1765999944", "1765990000");
    let (poll, _) = polled(&far_behind, SourceKind::OpNode(PORT), "10", wall, &[]).await;
    assert_eq!(value_of(&poll, Signal::DerivationAge), &Err(Unknown::NotYet));

    let (poll, _) = polled(text, SourceKind::OpNode(PORT), "8453", wall, &[]).await;
    assert_eq!(value_of(&poll, Signal::Head), &Err(Unknown::WrongChain("10".into())));
}

#[tokio::test]
async fn op_node_that_reports_only_its_head_answers() {
    let unknown = r#"{"jsonrpc": "2.0", "id": 1, "error": {"code": -32601, "message": "method not found"}}"#;
    let status = r#"{"jsonrpc": "2.0", "id": 1, "result": {"unsafe_l2": {"number": 7}}}"#;
    let answers = format!(r#"{{"optimism_rollupConfig": {unknown}, "optimism_syncStatus": {status}}}"#);
    let text = format!(r#"{{"source": "made up", "answers": {answers}}}"#);
    let (poll, _) = polled(&text, SourceKind::OpNode(PORT), "10", 0, &[]).await;
    assert_eq!((whole(&poll, Signal::Reachable), whole(&poll, Signal::Head)), (1, 7));
    assert_eq!(value_of(&poll, Signal::DerivationAge), &Err(Unknown::Unsupported));
}

#[tokio::test]
async fn substrate_answers_are_decoded() {
    let text = include_str!("substrate/polkadot.json");
    let genesis = "0x91b171bb158e2d3848fa23a9f1c25182fb8e20313b2c1eb49219da7a70ce90c3";
    for chain in ["Polkadot", genesis] {
        let (poll, cost) = polled(text, SourceKind::Substrate(PORT), chain, 0, &[21_999_990]).await;
        assert_eq!((whole(&poll, Signal::Head), whole(&poll, Signal::Finalized)), (22_000_000, 21_999_997));
        assert_eq!((whole(&poll, Signal::Peers), whole(&poll, Signal::Mempool)), (42, 2));
        assert_eq!(micros(&poll, Signal::FinalityLag), 3_000_000);
        assert_eq!(cost, 6, "requests in a poll");
    }
}

#[tokio::test]
async fn solana_answers_are_decoded() {
    let kind = SourceKind::Solana {
        port: PORT,
        vote_account: Some("3ZT31jkAGhUaw8jsy4bTknwBMP8i4Eueh52By4zXcsVw".into()),
    };
    let chain = "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d";
    let text = include_str!("solana/agave.json");
    let (poll, cost) = polled(text, kind.clone(), chain, 1_714_560_342_000, &[]).await;
    assert_eq!((whole(&poll, Signal::Head), whole(&poll, Signal::Finalized)), (302_000_100, 302_000_068));
    assert_eq!(
        (whole(&poll, Signal::Syncing), whole(&poll, Signal::Jailed), whole(&poll, Signal::Signing)),
        (0, 0, 1)
    );
    assert_eq!(
        (micros(&poll, Signal::TxThroughput), micros(&poll, Signal::BlockTimeSkew)),
        (2_100_000_000, 12_000_000)
    );
    assert_eq!(cost, 6, "requests in a poll");
    let behind = text.replace(
        r#"{"jsonrpc": "2.0", "id": 1, "result": "ok"}"#,
        r#"{"jsonrpc": "2.0", "id": 1, "error": {"code": -32005, "message": "Node is behind by 42 slots", "data": {"numSlotsBehind": 42}}}"#,
    );
    let (poll, _) = polled(&behind, kind, chain, 1_714_560_342_000, &[]).await;
    assert_eq!(whole(&poll, Signal::Syncing), 1);
}

#[tokio::test]
async fn recorded_agave_validator_votes() {
    let vote_account = Some("HJWTJUFLbeLE8ybGqSYWHSunhdsTgzk9voKh8u8Aqe69".into());
    let (kind, chain) =
        (SourceKind::Solana { port: PORT, vote_account }, "3wpoF3ceNTvzjBRzqhpPmjb7hQy36NRtpmBAtw5nBJoc");
    let (poll, _) = polled(include_str!("solana/agave-3.json"), kind, chain, 1_798_942_200_000, &[]).await;
    let signals = [Signal::Head, Signal::Finalized, Signal::Syncing, Signal::Jailed, Signal::Signing];
    assert_eq!(signals.map(|signal| whole(&poll, signal)), [50, 18, 0, 0, 1]);
    assert_eq!(micros(&poll, Signal::BlockTimeSkew), 25_000_000);
}

#[tokio::test]
async fn service_answers_are_decoded() {
    let (poll, _) = polled(include_str!("services/hermes.json"), SourceKind::Hermes(PORT), "", 0, &[]).await;
    assert_eq!((whole(&poll, Signal::Reachable), whole(&poll, Signal::RelayWorkers)), (1, 2));
    let (poll, _) =
        polled(include_str!("services/web3signer.json"), SourceKind::Web3Signer(PORT), "", 0, &[]).await;
    assert_eq!((whole(&poll, Signal::Reachable), whole(&poll, Signal::SignerAnswers)), (1, 1));
    let (poll, _) = polled(include_str!("services/chainlink.json"), SourceKind::Chainlink(PORT), "", 0, &[]).await;
    assert_eq!(whole(&poll, mainstay_core::policy::FAILING_CHECKS), 1);
}

/// The recorded node as a validator, with its REST API at the same address.
#[tokio::test]
async fn cosmos_validator_has_its_slashing_state() {
    let recording = recording(include_str!("cometbft/cosmos.json"));
    let signing = STATUS.replace("\"voting_power\":\"0\"", "\"voting_power\":\"12\"");
    let server = Server::start(move |question| match question {
        "/status" => Reaction::Send(ok(&signing)),
        "/net_info" => Reaction::Send(ok(NET_INFO)),
        of if of.starts_with("/cosmos/slashing/v1beta1/signing_infos/cosmosvalcons1") => Reaction::Send(ok(
            r#"{"val_signing_info":{"address":"x","start_height":"0","index_offset":"2068","jailed_until":"2019-08-01T12:00:00Z","tombstoned":false,"missed_blocks_counter":"4750"}}"#,
        )),
        other => recording.reaction(other),
    })
    .await;
    let kind = SourceKind::CometBft { port: PORT, rest: Some(PORT) };
    let mut source = source(&kind, server.address, PATIENCE, Some("cosmoshub-2"));
    let clock = At(SystemClock::start(), crate::telemetry::WALL);
    let poll = source.poll(&clock, &[1_262_195]).await;
    assert_eq!((whole(&poll, Signal::MissedBlocks), micros(&poll, Signal::MissedRatio)), (4750, 500_000));
    assert_eq!((whole(&poll, Signal::Jailed), whole(&poll, Signal::Tombstoned)), (1, 0));
    assert_eq!((whole(&poll, Signal::Mempool), whole(&poll, Signal::Round)), (82, 2));
    assert_eq!(
        (micros(&poll, Signal::BlockInterval), micros(&poll, Signal::TxThroughput)),
        (6_000_000, 9_000_000)
    );
    assert_eq!(whole(&poll, Signal::SignerAnswers), 1);
    let reported = &poll.reported;
    assert_eq!(reported.upgrade.clone().unwrap().unwrap().height, 1_262_300);
    assert_eq!((reported.blocks[0].height, reported.state.unwrap().height), (1_262_195, 1_262_196));
    assert_eq!(reported.state.unwrap().hash.short().to_string(), "c871483c…");
    assert_eq!(
        reported.blocks[0].hash,
        Hash::of_hex("112BC173FD838FB68EB43476816CD7B4C6661B6884A9E357B417EE957E1CF8F7").unwrap()
    );
}

/// A node whose remote signer does not answer: the RPC works, but `/consensus_state` hangs.
#[tokio::test]
async fn silent_signer_is_distinguished_from_a_silent_node() {
    let signing = STATUS.replace("\"voting_power\":\"0\"", "\"voting_power\":\"12\"");
    let server = Server::start(move |question| match question {
        "/status" => Reaction::Send(ok(&signing)),
        "/consensus_state" => Reaction::Hang,
        other => crate::telemetry::fake_node::healthy(other),
    })
    .await;
    crate::telemetry::with_growing_timeout(async |timeout| {
        let poll = crate::telemetry::node(server.address, timeout).poll(&crate::telemetry::clock(), &[]).await;
        match [Signal::Reachable, Signal::SignerAnswers].map(|signal| value_of(&poll, signal)) {
            [Ok(Value::Whole(1)), Ok(Value::Whole(0))] => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

/// The head takes so much of the time for which it is valid that no other request is sent.
#[tokio::test]
async fn signer_that_was_not_asked_for_lack_of_time_is_unknown() {
    crate::telemetry::with_growing_timeout(async |timeout| {
        let signing = STATUS.replace("\"voting_power\":\"0\"", "\"voting_power\":\"12\"");
        let server = Server::start(move |_| {
            std::thread::sleep(timeout * 7 / 20);
            Reaction::Send(ok(&signing))
        })
        .await;
        let kind = SourceKind::CometBft { port: PORT, rest: None };
        let asked = Asked::new("x", kind, 1, u64::try_from(timeout.as_millis()).unwrap());
        let base = |_: &PortName| Ok(format!("http://{}", server.address));
        let mut source = AnySource::with(&asked, &client(), Family::Other, &[], Expected::any(), &base).unwrap();
        let poll = source.poll(&crate::telemetry::clock(), &[]).await;
        assert_eq!(poll.whole(Signal::SignerAnswers), None, "{poll:?}");
        if poll.whole(Signal::Signing) == Some(1) { Ok(()) } else { Err(format!("{poll:?}")) }
    })
    .await;
}

/// The network's references are tried in their order.
#[tokio::test]
async fn feed_and_wallet_are_read_through_references() {
    let words = |updated: u64| format!("0x{:064x}{:064x}{:064x}{updated:064x}{:064x}", 7, 123, 1, 7);
    let feed = format!(r#"{{"jsonrpc":"2.0","id":1,"result":"{}"}}"#, words(1_714_560_000));
    let latest = r#"{"jsonrpc":"2.0","id":1,"result":{"number":"0x10","hash":"0xaa","timestamp":"0x66321af8","gasLimit":"0x1","gasUsed":"0x0","transactions":[]}}"#;
    let server = Server::start(move |question| {
        Reaction::Send(ok(match question.split(' ').next().unwrap() {
            "eth_chainId" => r#"{"jsonrpc":"2.0","id":1,"result":"0x1"}"#.to_owned(),
            "eth_getBlockByNumber" => latest.to_owned(),
            "eth_call" => feed.clone(),
            "eth_getBalance" => r#"{"jsonrpc":"2.0","id":1,"result":"0x14d1120d7b160000"}"#.to_owned(),
            other => panic!("{other}"),
        }))
    })
    .await;
    let reference = |name: &str, url: String| Reference { name: name.into(), url, rest: None };
    let references = [reference("dead", "http://127.0.0.1:1".into()), reference("good", server.url(""))];
    let of_kind = |kind| {
        let asked = Asked::new("x", kind, 20_000, 5_000);
        let base = |_: &PortName| panic!("no target is polled");
        let family = Family::EthereumExecution;
        AnySource::with(&asked, &client(), family, &references, Expected::exactly("1"), &base).unwrap()
    };
    let clock = At(SystemClock::start(), Wall(0));
    let contract = format!("0x{}", "5".repeat(40));
    let poll = of_kind(SourceKind::Feed { contract, heartbeat: 3_600_000 }).poll(&clock, &[]).await;
    // 0x66321af8 is 1714559736, before the update, so the age is 0.
    assert_eq!((micros(&poll, Signal::FeedAge), micros(&poll, Signal::FeedOverdue)), (0, 0));
    let wallet = SourceKind::Wallet { address: "0x1".into(), denom: String::new(), decimals: 18 };
    let poll = of_kind(wallet).poll(&clock, &[]).await;
    assert_eq!(micros(&poll, Signal::WalletBalance), 1_500_000);
    assert_eq!(value_of(&poll, Signal::WalletRunway), &Err(Unknown::NotYet));
}
