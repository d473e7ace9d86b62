//! The files by which a node is itself, and those that show that it signs.

use std::{
    fs::{self, Metadata},
    io,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{files, record};

const SIGNING_STATE: &str = "priv_validator_state.json";
/// Of `CometBFT` and the Cosmos SDK, Ethereum's clients, op-node, Substrate and Agave. docs/repairs.md lists them.
#[rustfmt::skip]
const IDENTITIES: [&str; 18] = [
    "node_key.json", "priv_validator_key.json", "nodekey", "jwtsecret", "key", "enr.dat", "discovery-secret", "jwt.hex",
    "node.key.plain", "jwt-secret", "network-keys", "secret_ed25519", "jwt.txt", "generated-node-key.dat",
    "opnode_p2p_priv.txt", "validator-keypair.json", "keyring-file", "keyring-test",
];
/// The slashing protection and the keys of Lighthouse, Nimbus, Prysm and Teku.
#[rustfmt::skip]
const OF_VALIDATOR_CLIENTS: [&str; 6] = [
    "slashing_protection.sqlite", "slashing_protection.sqlite3", "validator.db", "slashprotection",
    "voting-keystore.json", "all-accounts.keystore.json",
];
/// Substrate has its session keys in it, and geth the keys of accounts.
const KEYSTORE: &str = "keystore";
/// In bytes.
const LARGEST_KEY: u64 = 1 << 20;
/// So many folders deep are searched, also through links.
const DEPTH: usize = 6;

fn name_of(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// Solana's record of its votes.
fn is_tower(name: &str) -> bool {
    name.starts_with("tower-") && Path::new(name).extension().is_some_and(|extension| extension == "bin")
}

/// Those below `home`, relative to it, and all with one of the names `more`.
pub(super) fn find(home: &Path, more: &[String]) -> io::Result<Vec<PathBuf>> {
    let (mut found, mut folders) = (Vec::new(), vec![PathBuf::new()]);
    while let Some(folder) = folders.pop() {
        for path in files::list(home, &folder)?.into_iter().filter(|path| !record::is_no_data(path)) {
            let name = name_of(&path);
            let mut known = IDENTITIES.iter().chain(&OF_VALIDATOR_CLIENTS).chain(&[SIGNING_STATE, KEYSTORE]);
            if known.any(|of| *of == name) || is_tower(name) || more.iter().any(|of| of == name) {
                found.push(path);
            } else if path.components().count() <= DEPTH && home.join(&path).is_dir() {
                folders.push(path);
            }
        }
    }
    found.sort();
    Ok(found)
}

/// Every `CometBFT` node has a signing state, at height 0 unless it has signed. One that cannot be read may have.
pub(super) fn shows_signing(path: &Path) -> bool {
    match name_of(path) {
        SIGNING_STATE => {
            let state = fs::read(path).ok().and_then(|bytes| serde_json::from_slice::<Value>(&bytes).ok());
            !state.is_some_and(|state| state["height"] == "0" || state["height"] == 0)
        }
        // Nethermind keeps its node key there.
        KEYSTORE => !files::list(path, Path::new(""))
            .is_ok_and(|entries| entries.iter().all(|entry| IDENTITIES.contains(&name_of(entry)))),
        name => OF_VALIDATOR_CLIENTS.contains(&name) || is_tower(name),
    }
}

/// Files with their content, by their path below a folder. A command may overwrite keys: public snapshots often have a
/// signing state.
pub(super) struct Copies(Vec<(PathBuf, Vec<u8>, Metadata)>);

impl Copies {
    pub fn read(root: &Path, kept: &[PathBuf]) -> io::Result<Self> {
        let (mut found, mut open) = (Vec::new(), kept.to_vec());
        while let Some(path) = open.pop() {
            let full = root.join(&path);
            match files::ignore_absence(fs::metadata(&full))? {
                Some(_) if files::is_folder(&full) => open.extend(files::list(root, &path)?),
                Some(file) if file.is_file() && file.len() <= LARGEST_KEY => {
                    found.push((path, fs::read(full)?, file));
                }
                _ => {}
            }
        }
        Ok(Self(found))
    }

    /// Writes those that differ.
    pub fn write(&self, root: &Path) -> io::Result<()> {
        let mut changed =
            self.0.iter().filter(|(path, bytes, _)| fs::read(root.join(path)).ok().as_ref() != Some(bytes));
        changed.try_for_each(|(path, bytes, like)| files::write(&root.join(path), bytes, Some(like)))
    }
}
