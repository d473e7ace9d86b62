//! Nodes that join a chain which runs in another namespace.
use crate::chain::call_rpc;
use crate::client::get;
use crate::run::{Context, Result, wait_for, write};
use crate::state_dir::{State, StateDir};
use serde_json::Value;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

/// Beside the homes of validators that have joined: the address of a node of their chain.
const JOINED_AT: &str = "joined-at";

/// Known by its first validator.
pub struct RunningChain {
    pub address: IpAddr,
    /// For `persistent_peers`.
    pub peer: String,
    pub genesis: PathBuf,
}

impl RunningChain {
    pub fn find(folder: &StateDir, state: &State, namespace: &str) -> Result<Self> {
        let service = get(state, &["service", "val-0", "-n", namespace])?;
        let address = service["spec"]["clusterIP"].as_str().unwrap_or_default().parse().context(namespace)?;
        let status = wait_for("the chain to join", || call_rpc(address, "/status"))?;
        let peer = format!("{}@{address}:26656", status["result"]["node_info"]["id"].as_str().unwrap_or_default());
        Ok(Self { address, peer, genesis: folder.at("chains").join(namespace).join("val-0/config/genesis.json") })
    }

    pub fn add_validators(&self, homes: &Path) -> Result<()> {
        set_power(self.address, homes, 1)?;
        write(&homes.join(JOINED_AT), self.address.to_string())
    }
}

/// At most once: the chain would halt on the removal of a validator that it does not have.
pub fn remove_validators(homes: &Path) -> Result<()> {
    let Ok(address) = fs::read_to_string(homes.join(JOINED_AT)) else { return Ok(()) };
    fs::remove_file(homes.join(JOINED_AT)).context(JOINED_AT)?;
    set_power(address.parse().context(JOINED_AT)?, homes, 0)
}

/// By a transaction of the key-value store (`CometBFT` 0.38, `parseValidatorTx`).
fn set_power(address: IpAddr, homes: &Path, power: u8) -> Result<()> {
    let read_key = |index: u32| fs::read(homes.join(format!("val-{index}/config/priv_validator_key.json"))).ok();
    for file in (0..).map_while(read_key) {
        let file: Value = serde_json::from_slice(&file).context("a validator's key")?;
        let key = file["pub_key"]["value"].as_str().unwrap_or_default();
        let request = format!("/broadcast_tx_sync?tx=%22val=ed25519!{}!{power}%22", key.replace('+', "%2B"));
        call_rpc(address, &request)?;
        wait_for("the change of the validator set", || {
            let set = call_rpc(address, "/validators")?.to_string();
            if set.contains(key) == (power > 0) { Ok(()) } else { Err(set.into()) }
        })?;
    }
    Ok(())
}
