//! The configuration, the keys and the channel of a Hermes between two chains of wasmd.

use std::{
    fmt::Write,
    fs,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::process::{Process, program};

/// A chain, and the node that Hermes uses.
pub struct Upstream {
    pub chain: String,
    pub host: String,
    pub rpc: u16,
    pub grpc: u16,
    /// The folder with `key_seed.json`, of the account that pays the fees.
    pub home: PathBuf,
}

/// Writes `config.toml` into a folder, in which Hermes has to run.
pub fn configure(dir: &Path, upstreams: &[Upstream; 2], host: &str, rest: u16, metrics: u16) {
    let mut config = format!(
        "[global]\nlog_level = 'info'\n[mode.clients]\nenabled = true\nrefresh = true\nmisbehaviour = false\n\
         [mode.connections]\nenabled = false\n[mode.channels]\nenabled = false\n[mode.packets]\nenabled = true\n\
         clear_interval = 100\nclear_on_start = true\ntx_confirmation = true\n\
         [rest]\nenabled = true\nhost = '{host}'\nport = {rest}\n\
         [telemetry]\nenabled = true\nhost = '{host}'\nport = {metrics}\n"
    );
    for Upstream { chain, host, rpc, grpc, .. } in upstreams {
        writeln!(
            config,
            "[[chains]]\nid = '{chain}'\ntype = 'CosmosSdk'\nrpc_addr = 'http://{host}:{rpc}'\n\
             grpc_addr = 'http://{host}:{grpc}'\n\
             event_source = {{ mode = 'push', url = 'ws://{host}:{rpc}/websocket', batch_delay = '200ms' }}\n\
             rpc_timeout = '10s'\naccount_prefix = 'wasm'\nkey_name = 'relayer'\nkey_store_folder = 'keys'\nstore_prefix = 'ibc'\n\
             default_gas = 1000000\nmax_gas = 10000000\ngas_multiplier = 1.5\ngas_price = {{ price = 0.0, denom = 'stake' }}\n\
             clock_drift = '15s'\ntrusting_period = '10days'\ntrust_threshold = '1/3'"
        )
        .unwrap();
    }
    fs::write(dir.join("config.toml"), config).unwrap();
}

/// Imports the keys, and opens a channel for transfers. Returns its id on each chain.
pub fn open_channel(dir: &Path, upstreams: &[Upstream; 2]) -> [String; 2] {
    for Upstream { chain, home, .. } in upstreams {
        let seed: Value = serde_json::from_slice(&fs::read(home.join("key_seed.json")).unwrap()).unwrap();
        fs::write(dir.join("mnemonic"), seed["secret"].as_str().unwrap()).unwrap();
        run(dir, &format!("keys add --chain {chain} --key-name relayer --mnemonic-file mnemonic"));
    }
    let ends = format!("--a-chain {} --b-chain {}", upstreams[0].chain, upstreams[1].chain);
    let printed = run(
        dir,
        &format!("--json create channel {ends} --a-port transfer --b-port transfer --new-client-connection --yes"),
    );
    let last: Value = serde_json::from_str(printed.lines().last().unwrap()).unwrap();
    ["a_side", "b_side"].map(|side| last["result"][side]["channel_id"].as_str().expect(&printed).to_owned())
}

/// Arguments are separated by spaces.
pub fn run(dir: &Path, args: &str) -> String {
    let args: Vec<_> = ["--config", "config.toml"].into_iter().chain(args.split(' ')).collect();
    Process::run(&program("hermes"), &args, dir)
}
