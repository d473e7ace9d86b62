//! A whole state sync: the operator's choice of a block, `mainstay prepare`, and wasmd.

use std::{fs, path::Path};

use mainstay_net::{Client, address::Reach};
use mainstay_resources::{RESET, ResyncOrder, ResyncReport};
use mainstay_telemetry::cometbft::common_block;
use serde_json::{Value, json};

use super::chain::{Chain, get};
use crate::chains::process::{Process, free_port, program, wait_for};

const SNAPSHOT_EVERY: u64 = 10;

fn prepare(folder: &Path, home: &str, order: &ResyncOrder) -> ResyncReport {
    fs::write(folder.join("pod"), json!(order).to_string()).unwrap();
    let line = format!(
        "prepare --home={home} --orders=. --pod=pod --report=report --reset=data --reset=wasm --state-sync=config/config.toml"
    );
    Process::run(Path::new(env!("CARGO_BIN_EXE_mainstay")), &line.split(' ').collect::<Vec<_>>(), folder);
    serde_json::from_slice(&fs::read(folder.join("report")).unwrap()).unwrap()
}

/// Runs the full node until it has a new block of the chain. Returns its id and its earliest block.
async fn follow(chain: &Chain) -> (Value, u64) {
    let peer = get(chain.nodes[0].rpc, "/status").await.unwrap()["result"]["node_info"].take();
    let address = peer["listen_addr"].as_str().unwrap().trim_start_matches("tcp://");
    let (rpc, goal) = (free_port(), chain.height().await + 3);
    let line = format!(
        "start --home=full --rpc.laddr=tcp://127.0.0.1:{rpc} --p2p.laddr=tcp://127.0.0.1:{} --rpc.pprof_laddr= \
         --grpc.enable=false --minimum-gas-prices=0stake --p2p.persistent_peers={}@{address}",
        free_port(),
        peer["id"].as_str().unwrap()
    );
    let _node = Process::start(&program("wasmd"), &line.split(' ').collect::<Vec<_>>(), chain.dir.path());
    let status = async || get(rpc, "/status").await.unwrap_or_default()["result"].take();
    let height = |status: &Value, field: &str| status["sync_info"][field].as_str()?.parse::<u64>().ok();
    wait_for("a full node at the head", async || {
        let status = status().await;
        height(&status, "latest_block_height") >= Some(goal) && status["sync_info"]["catching_up"] == false
    })
    .await;
    let status = status().await;
    (status["node_info"]["id"].clone(), height(&status, "earliest_block_height").unwrap())
}

#[tokio::test]
#[ignore = "needs wasmd"]
async fn node_that_is_reset_syncs_from_a_snapshot_and_also_runs_on_its_old_data() {
    let snapshots =
        [&format!("--state-sync.snapshot-interval={SNAPSHOT_EVERY}"), "--state-sync.snapshot-keep-recent=0"];
    let chain = Chain::start_with_flags("sync-1", 1, &snapshots, |_| ()).await;
    let (folder, validator) = (chain.dir.path(), &chain.nodes[0]);
    Process::run(&program("wasmd"), &["init", "full", "--home=full", "--chain-id", chain.id], folder);
    let genesis = |home: &str| folder.join(home).join("config/genesis.json");
    fs::copy(genesis(&validator.home), genesis("full")).unwrap();
    let (id, _) = follow(&chain).await;
    wait_for("a snapshot", async || chain.height().await > SNAPSHOT_EVERY + 2).await;

    let client = Client::new(Reach::Anywhere, &[]).unwrap();
    let block = common_block(&client, &[format!("http://127.0.0.1:{}", validator.rpc)]).await.unwrap();
    assert!(block.height <= SNAPSHOT_EVERY, "{block:?} is above a snapshot");
    let order = ResyncOrder { trusted_block: Some(block), ..ResyncOrder::new("a".into(), RESET.into(), i64::MAX) };
    assert!(prepare(folder, &validator.home, &order).failure.unwrap().contains("shows that this node signs"));
    assert_eq!(prepare(folder, "full", &order).failure, None);
    let (synced_id, earliest) = follow(&chain).await;
    assert_eq!(synced_id, id);
    assert!(earliest > SNAPSHOT_EVERY, "it has replayed the chain from block {earliest}");

    assert_eq!(prepare(folder, "full", &ResyncOrder::to_put_back("b".into(), "a".into(), i64::MAX)).failure, None);
    assert_eq!(follow(&chain).await, (id, 1));
}
