//! wasmd, a Cosmos SDK chain with slashing and upgrades, and Hermes between two of them.

mod chain;
mod governance;
mod state_sync;

use std::fs;

use mainstay_core::{
    chain::ReferenceHead,
    health::HealthState,
    policy::{Reference, Source as Asked, SourceKind},
    signal::{Signal, Value as Reported},
};
use mainstay_net::{Client, SystemClock, address::Reach};
use mainstay_telemetry::{AnySource, Expected, Source};
use serde_json::{Value, json};

use crate::chains::{
    hermes,
    monitor::Monitor,
    process::{Process, free_port, program},
};
use chain::{Chain, get};

fn quick(role: &str) -> Value {
    json!({
        "role": role,
        "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc", "rest": "rest"}, "every": "1s", "timeout": "2s"}],
        "rules": [
            {"name": "preset/silent", "signal": "reachable", "below": 1, "for": "5s"},
            {"name": "preset/stalled", "signal": "head", "stalled": {}, "for": "5s"},
        ],
        "guard": {"warmUp": "1s", "progress": {"within": "15s"}, "minHealthy": 0},
    })
}

fn share(monitor: &Monitor, target: &str) -> u64 {
    monitor.reported(target, "rpc", Signal::MissedRatio).unwrap_or(0)
}

/// Ten of 20 blocks may be missed. The eleventh missed block leads to jail.
#[ignore = "needs wasmd"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_validator_misses_the_allowed_blocks_and_is_jailed() {
    let mut chain = Chain::start("slashing-1", 4, |genesis| {
        let params = &mut genesis["app_state"]["slashing"]["params"];
        params["signed_blocks_window"] = json!("20");
        params["min_signed_per_window"] = json!("0.500000000000000000");
    })
    .await;
    let ports: Vec<[(&str, u16); 2]> =
        chain.nodes.iter().map(|node| [("rpc", node.rpc), ("rest", node.rest)]).collect();
    let targets: [(&str, &[(&str, u16)]); 2] = [("val-0", &ports[0]), ("val-3", &ports[3])];
    let mut monitor = Monitor::new(&chain.network(1), &quick("Validator"), &targets);
    monitor
        .until("the first signatures", |monitor| monitor.reported("val-3", "rpc", Signal::MissedBlocks).is_ok())
        .await;
    assert_eq!(monitor.reported("val-3", "rpc", Signal::Signing), Ok(1_000_000));
    assert_eq!(monitor.reported("val-3", "rpc", Signal::SignerAnswers), Ok(1_000_000));
    assert!(share(&monitor, "val-3") <= 200_000, "{}", share(&monitor, "val-3"));

    chain.nodes[3].process = None;
    let mut seen = Vec::new();
    for _ in 0..60 {
        monitor.rounds(1).await;
        seen.push(share(&monitor, "val-3"));
        if monitor.reported("val-3", "rpc", Signal::Jailed) == Ok(1_000_000) {
            break;
        }
    }
    println!("missed_ratio in millionths: {seen:?}");
    let rise: std::collections::BTreeSet<_> = seen.iter().filter(|share| **share <= 1_000_000).collect();
    assert!(rise.len() >= 5, "it rises with every block: {seen:?}");
    assert!(rise.iter().all(|share| **share % 100_000 == 0), "in tenths: the allowance is ten blocks: {seen:?}");
    assert_eq!(monitor.reported("val-3", "rpc", Signal::Jailed), Ok(1_000_000), "{seen:?}");
    assert_eq!(monitor.reported("val-3", "rpc", Signal::Tombstoned), Ok(0));
    assert_eq!(monitor.reported("val-0", "rpc", Signal::Jailed), Ok(0), "the other is not jailed");
    // Missed blocks lead to a quarantine, and not to a restart.
    assert!(monitor.health("val-3").quarantined(), "{:?}", monitor.health("val-3"));
}

/// An upgrade whose software is not installed: the nodes halt at its height on purpose.
#[ignore = "needs wasmd"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgrade_plan_blocks_restarts_around_its_height() {
    let mut chain = Chain::start("upgrade-1", 3, |genesis| {
        let params = &mut genesis["app_state"]["gov"]["params"];
        params["voting_period"] = json!("12s");
        params["expedited_voting_period"] = json!("8s");
        params["min_deposit"] = json!([{"denom": "stake", "amount": "1"}]);
        params["expedited_min_deposit"] = json!([{"denom": "stake", "amount": "2"}]);
    })
    .await;
    let height = chain.height().await + 45;
    let proposal = json!({
        "messages": [{
            "@type": "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade",
            "authority": chain.authority().await,
            "plan": {"name": "v2", "height": height.to_string(), "info": ""},
        }],
        "metadata": "", "deposit": "10stake", "title": "v2", "summary": "an upgrade", "expedited": false,
    });
    fs::write(chain.dir.path().join("proposal.json"), proposal.to_string()).unwrap();

    let ports: Vec<[(&str, u16); 2]> =
        chain.nodes.iter().map(|node| [("rpc", node.rpc), ("rest", node.rest)]).collect();
    let targets: [(&str, &[(&str, u16)]); 3] = [("n-0", &ports[0]), ("n-1", &ports[1]), ("n-2", &ports[2])];
    let mut monitor = Monitor::new(&chain.network(0), &quick("FullNode"), &targets);
    monitor.rounds(2).await;
    assert_eq!(monitor.network().upgrade, None);
    chain.transact(0, &["gov", "submit-proposal", "proposal.json"]).await;
    for voter in 0..3 {
        chain.transact(voter, &["gov", "vote", "1", "yes"]).await;
    }
    monitor.until("the plan", |monitor| monitor.network().upgrade.is_some()).await;
    let (plan, _) = monitor.network().upgrade.unwrap();
    assert_eq!((plan.name.as_str(), plan.height), ("v2", height));
    let at = |monitor: &Monitor| monitor.network().head.map_or(0, |head: ReferenceHead| head.height);
    monitor.until("the halt", |monitor| at(monitor) >= height - 1).await;
    monitor.rounds(6).await;
    let head = at(&monitor);
    assert!(head <= height, "it halts at {height}, not at {head}");
    assert!(monitor.network().upgrade.unwrap().1, "the height is near");
    // One node even ends. Mainstay does not restart it, and says why.
    chain.nodes[2].process = None;
    monitor.until("it to be unhealthy", |monitor| monitor.kind("n-2") == HealthState::Unhealthy).await;
    monitor.rounds(4).await;
    let why = monitor.blocked_by("n-2");
    println!("blocked by {why}");
    assert!(why.starts_with("Upgrading: ") && why.contains("v2") && why.contains(&height.to_string()), "{why}");
    assert_eq!(monitor.restarts(), 0, "{:?}", monitor.proposed);
}

/// Reads the balance of a wallet from the REST API of the network's reference.
#[ignore = "needs wasmd"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wallet_balance_is_read_from_the_chain() {
    let chain = Chain::start("wallet-1", 1, |_| {}).await;
    let address = chain.address(0);
    let kind = SourceKind::Wallet { address, denom: "stake".into(), decimals: 6 };
    let asked = Asked::new("wallet", kind, 10_000, 5_000);
    let node = &chain.nodes[0];
    let references = [Reference {
        name: "outside".into(),
        url: format!("http://127.0.0.1:{}", node.rpc),
        rest: Some(format!("http://127.0.0.1:{}", node.rest)),
    }];
    let client = Client::new(Reach::Anywhere, &[]).unwrap();
    let family = mainstay_resources::Family::CometBFT;
    let base = |_: &mainstay_resources::policy::PortName| panic!("no target is polled");
    let mut source =
        AnySource::with(&asked, &client, family, &references, Expected::exactly("wallet-1"), &base).unwrap();
    let poll = source.poll(&SystemClock::start(), &[]).await;
    // 500 stake, of which the validator has bonded 100.
    assert_eq!(poll.values[0], (Signal::WalletBalance, Ok(Reported::Micros(400_000_000))));
}

/// A real Hermes between two chains: its metrics and its REST API.
#[ignore = "needs wasmd and hermes"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hermes_reports_workers_and_events() {
    let (one, two) = (Chain::start("ibc-0", 1, |_| {}).await, Chain::start("ibc-1", 1, |_| {}).await);
    let dir = tempfile::tempdir().unwrap();
    let (metrics, rest) = (free_port(), free_port());
    let upstreams = [&one, &two].map(|of| hermes::Upstream {
        chain: of.id.into(),
        host: "127.0.0.1".into(),
        rpc: of.nodes[0].rpc,
        grpc: of.nodes[0].grpc,
        home: of.dir.path().join(&of.nodes[0].home),
    });
    hermes::configure(dir.path(), &upstreams, "127.0.0.1", rest, metrics);
    hermes::open_channel(dir.path(), &upstreams);
    // Hermes starts a worker for packets with the first one, so there is one in each direction.
    for (from, to) in [("ibc-0", "ibc-1"), ("ibc-1", "ibc-0")] {
        let route = format!("--src-chain {from} --dst-chain {to} --src-port transfer --src-channel channel-0");
        hermes::run(
            dir.path(),
            &format!("tx ft-transfer {route} --amount 10 --denom stake --timeout-seconds 600"),
        );
    }
    let _hermes = Process::start(&program("hermes"), &["--config", "config.toml", "start"], dir.path());
    let policy = json!({
        "role": "Relayer",
        "telemetry": [
            {"name": "metrics", "scrape": {"port": "metrics"}, "every": "1s", "timeout": "2s"},
            {"name": "rest", "hermes": {"port": "rest"}, "every": "1s", "timeout": "2s"},
        ],
        "guard": {"warmUp": "1s"},
    });
    let ports = [("metrics", metrics), ("rest", rest)];
    let mut monitor = Monitor::new(&one.network(0), &policy, &[("hermes-0", &ports)]);
    monitor
        .until("workers", |monitor| {
            monitor.reported("hermes-0", "rest", Signal::RelayWorkers).is_ok_and(|workers| workers >= 2_000_000)
                && monitor
                    .reported("hermes-0", "metrics", Signal::RelayWorkers)
                    .is_ok_and(|workers| workers >= 2_000_000)
        })
        .await;
    // That it keeps up with its chain shows only over several polls.
    monitor.until("health", |monitor| monitor.health("hermes-0").kind == HealthState::Healthy).await;
    for signal in [Signal::WalletBalance, Signal::RelayEventsAge] {
        monitor.reported("hermes-0", "metrics", signal).unwrap_or_else(|why| panic!("{signal:?}: {why}"));
    }
    // New blocks bring new events. Hermes 1.10 renews its page every 10 s.
    let mut ages = Vec::new();
    for _ in 0..25 {
        monitor.rounds(1).await;
        ages.push(monitor.reported("hermes-0", "metrics", Signal::RelayEventsAge).unwrap() / 1_000_000);
    }
    assert!(ages.iter().all(|age| *age < 12), "{ages:?}");
}
