//! The genesis files of a rollup and its L1. There are no contracts: L1 only stores who signs the rollup's blocks.
use super::commands::SEQUENCER_ADDRESS;
use crate::run::{Context, Result, command, output, write};
use crate::tools::rollup_programs;
use serde_json::{Value, json};
use std::path::Path;
use std::time::UNIX_EPOCH;

const CHAIN_ID: u64 = 90_190;
const GAS_LIMIT: u64 = 30_000_000;
const SYSTEM_CONFIG: &str = "0x0000000000000000000000000000000000001000";
/// Where op-node looks for the signer in the storage of that account.
const SIGNER_SLOT: &str = "0x65a7ed542fb37fe237fdfbdd70b31598523fe5b32879e307bae27a0bd9581c08";
/// For addresses that only must not be zero.
const UNUSED: &str = "0x0000000000000000000000000000000000002000";
const FORKS: &str = "homesteadBlock eip150Block eip155Block eip158Block byzantiumBlock constantinopleBlock petersburgBlock \
                     istanbulBlock berlinBlock londonBlock bedrockBlock regolithTime shanghaiTime canyonTime";

/// Writes the files that the command lines name. Both chains begin now, because the sequencer fills all time since with blocks.
pub fn create(folder: &Path) -> Result<()> {
    let now = UNIX_EPOCH.elapsed().context("reading the clock")?.as_secs();
    let mut l1: Value =
        serde_json::from_str(&run_geth(folder, "--dev dumpgenesis")?).context("reading a genesis")?;
    l1["timestamp"] = json!(format!("{now:#x}"));
    l1["alloc"][SYSTEM_CONFIG] =
        json!({"balance": "0x1", "storage": {SIGNER_SLOT: format!("0x{SEQUENCER_ADDRESS:0>64}")}});

    let fees = json!({"eip1559Elasticity": 6, "eip1559Denominator": 50, "eip1559DenominatorCanyon": 250});
    let mut l2 = json!({"config": {"chainId": CHAIN_ID, "terminalTotalDifficulty": 0, "optimism": fees},
        "timestamp": l1["timestamp"], "difficulty": "0", "gasLimit": GAS_LIMIT.to_string(), "alloc": {}});
    for fork in FORKS.split(' ') {
        l2["config"][fork] = json!(0);
    }

    let word = |number: u32| format!("{number:#066x}");
    let rollup = json!({
        "genesis": {"l1": write_genesis(folder, "l1.json", &l1)?, "l2": write_genesis(folder, "l2.json", &l2)?, "l2_time": now,
            "system_config": {"batcherAddr": UNUSED, "overhead": word(0), "scalar": word(1_000_000), "gasLimit": GAS_LIMIT}},
        "block_time": 2, "max_sequencer_drift": 600, "seq_window_size": 3600, "channel_timeout": 300,
        "l1_chain_id": l1["config"]["chainId"], "l2_chain_id": CHAIN_ID, "regolith_time": 0, "canyon_time": 0,
        "batch_inbox_address": UNUSED, "deposit_contract_address": UNUSED, "l1_system_config_address": SYSTEM_CONFIG,
        "chain_op_config": fees,
    });
    write(&folder.join("rollup.json"), rollup.to_string())?;
    write(&folder.join("l1-chain.json"), l1["config"].to_string())?;
    write(&folder.join("jwt"), word(1))
}

/// Returns the number and the hash of its block.
fn write_genesis(folder: &Path, file: &str, genesis: &Value) -> Result<Value> {
    write(&folder.join(file), genesis.to_string())?;
    let data = std::env::temp_dir().join(format!("mainstay-genesis-{}", std::process::id()));
    let log = run_init(folder, file, &data);
    let _ = std::fs::remove_dir_all(&data);
    let hash = log?.lines().rev().find_map(|line| serde_json::from_str::<Value>(line).ok()?.get("hash").cloned());
    Ok(json!({"number": 0, "hash": hash.ok_or("op-geth has logged no hash of the genesis")?}))
}

/// Returns its log in JSON, the format in which hashes are not shortened.
fn run_init(folder: &Path, file: &str, data: &Path) -> Result<String> {
    let (shown, log) = (data.display(), data.join("log"));
    run_geth(folder, &format!("--log.format=json --log.file={} --datadir={shown} init {file}", log.display()))?;
    std::fs::read_to_string(log).context("reading the log of op-geth")
}

fn run_geth(folder: &Path, args: &str) -> Result<String> {
    let [(_, geth), _] = rollup_programs()?;
    output(command(geth, args.split(' ')).current_dir(folder))
}
