//! Lodestar 1.5.1: a beacon node without peers on loopback, and its validator clients.

mod handover;
mod key_sets;
mod pod;
mod surround;

use std::{path::Path, time::Duration};

use mainstay_core::signal::Signal;
use mainstay_net::{Client, address::Reach};
use mainstay_signing::{LaunchedSigner, watermark::BeaconClock};
use mainstay_telemetry::key_activity::read_beacon_spec;
use mainstay_test_support::{
    signing_records::{LONG_HOLD, Records},
    wait::PATIENCE,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::chains::{
    monitor::Monitor,
    process::{Process, free_port, http, program, wait_for},
};

/// Eight slots of two seconds.
const EPOCH: Duration = Duration::from_secs(16);

/// Starts Lodestar with this Node.js. Arguments are separated by spaces.
fn lodestar(node: &Path, args: &str, dir: &Path) -> Process {
    let script = program("lodestar");
    // With this variable bcrypto needs no native module.
    let mut all = vec!["NODE_BACKEND=js"];
    // An attestation has a third of a slot, so it should not wait behind a compiler. Without the right, `nice` only warns.
    all.extend(["nice", "-n", "-10", node.to_str().unwrap(), script.to_str().unwrap()]);
    all.extend(args.split(' ').chain(["--network", "dev", "--dataDir", "data", "--params.SECONDS_PER_SLOT", "2"]));
    Process::start(Path::new("env"), &all, dir)
}

/// Whether an entry of an exported history is a signature, and no imported watermark.
fn is_signed(entry: &Value) -> bool {
    entry["signing_root"].as_str().is_some_and(|root| !root.trim_start_matches(['0', 'x']).is_empty())
}

/// A chain of eight validators, unless its arguments say otherwise.
struct Beacon {
    port: u16,
    _node: Process,
    dir: TempDir,
}

impl Beacon {
    async fn start(more: &str) -> Self {
        let (port, p2p, dir) = (free_port(), free_port(), tempfile::tempdir().unwrap());
        let args = format!(
            "dev --discv5=false --listenAddress 127.0.0.1 --port {p2p} --rest.port {port} \
             --beaconNodes http://127.0.0.1:{port} {more}"
        );
        let this = Self { port, _node: lodestar(&program("node"), &args, dir.path()), dir };
        wait_for("the beacon API", async || this.get("v1/beacon/genesis").await.is_some()).await;
        this
    }

    async fn get(&self, path: &str) -> Option<Value> {
        let request = http().get(format!("http://127.0.0.1:{}/eth/{path}", self.port)).timeout(PATIENCE);
        request.send().await.ok()?.json::<Value>().await.ok()?.get("data").cloned()
    }

    /// A signing record that gets the clock of this chain, and has no active signer yet.
    async fn records(&self) -> Records {
        let url = format!("http://127.0.0.1:{}", self.port);
        let client = Client::new(Reach::Anywhere, &[]).unwrap();
        let root = self.get("v1/beacon/genesis").await.unwrap()["genesis_validators_root"].take();
        let spec = read_beacon_spec(&client, &url, root.as_str().unwrap()).await.unwrap();
        let records = Records::adopted_for(LaunchedSigner::Key, LONG_HOLD);
        records.set_beacon_clock(Some(BeaconClock {
            genesis_validators_root: spec.genesis_validators_root,
            genesis_time: spec.genesis_time,
            slot_millis: spec.slot_millis,
            slots_per_epoch: spec.slots_per_epoch,
        }));
        records
    }
}

fn validator_client(beacon_port: u16, node: &Path, more: &str, dir: &Path) -> Process {
    lodestar(node, &format!("validator --beaconNodes http://127.0.0.1:{beacon_port} {more}"), dir)
}

#[ignore = "needs Lodestar"]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn beacon_api_and_metrics_agree() {
    let metrics = free_port();
    // The validators must run by then: after an epoch without blocks the node counts as syncing, and serves no duties.
    let genesis = jiff::Timestamp::now().as_second() + 70;
    let args = format!("--genesisTime {genesis} --metrics --metrics.address 127.0.0.1 --metrics.port {metrics}");
    let beacon = Beacon::start(&args).await;
    // In a process of their own: those of `dev` would open the same metrics port again.
    let _validators = validator_client(beacon.port, &program("node"), "--interopIndexes 0..7", beacon.dir.path());
    let root = &beacon.get("v1/beacon/genesis").await.unwrap()["genesis_validators_root"];
    let network = json!({"family": "EthereumConsensus", "chainId": root, "blockTime": "2s"});
    let policy = json!({"role": "FullNode", "telemetry": [
        {"name": "api", "consensus": {"port": "api"}},
        {"name": "metrics", "scrape": {"port": "metrics", "reads": "EthereumConsensus"}},
    ]});
    let mut monitor =
        Monitor::new(&network, &policy, &[("beacon-0", &[("api", beacon.port), ("metrics", metrics)])]);
    let whole = |monitor: &Monitor, source, signal| {
        monitor.reported("beacon-0", source, signal).map(|micros| micros / 1_000_000)
    };
    monitor
        .until("finality in both sources", |monitor| {
            ["api", "metrics"]
                .iter()
                .all(|source| whole(monitor, source, Signal::Finalized).is_ok_and(|epoch| epoch > 0))
        })
        .await;
    for (signal, tolerance) in
        [(Signal::Head, 2), (Signal::Finalized, 1), (Signal::Peers, 0), (Signal::Syncing, 0)]
    {
        let [api, page] = ["api", "metrics"].map(|source| {
            whole(&monitor, source, signal).unwrap_or_else(|why| panic!("{source} {signal:?}: {why}"))
        });
        assert!(api.abs_diff(page) <= tolerance, "{signal:?}: {api} and {page}");
    }
    assert_eq!((whole(&monitor, "api", Signal::Syncing), whole(&monitor, "api", Signal::Peers)), (Ok(0), Ok(0)));
    assert!((1..=4).contains(&whole(&monitor, "api", Signal::FinalityLag).unwrap()));
    let version = monitor.polls["beacon-0/api"].reported.identity.clone().unwrap().version;
    assert!(version.starts_with("Lodestar/v1.5.1"), "{version}");
}
