//! Whether a file or folder shows that its node signs. Several clients make their key stores and slashing databases also
//! without a key, so the content counts.

use std::{fs, io, path::Path};

use mainstay_core::{client::is_signing_state_file, decode::decode};
use mainstay_signer::solana::memory::read_last_vote;
use serde_json::Value;

use super::{
    files,
    names::{self, IDENTITIES, KEYSTORE, SIGNING_FOLDERS, SIGNING_STATE, extension_of, name_of},
    sqlite,
};

/// In bytes.
const LARGEST_KEY_FILE: u64 = 64 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shows {
    Nothing,
    /// A key or signing state as every node has it.
    Identity,
    Signing,
}

/// An error is a doubt.
pub(super) fn examine(path: &Path) -> io::Result<Shows> {
    let signs = match name_of(path) {
        name if is_signing_state_file(name) && fs::metadata(path)?.len() == 0 => {
            return Err(io::Error::other("it is no signing state"));
        }
        _ if names::is_signing_file(path) => true,
        SIGNING_STATE => read_json(path)?
            .and_then(|state| has_signed(&state))
            .ok_or_else(|| io::Error::other("it is no signing state"))?,
        KEYSTORE => has_keys(path)?,
        name if SIGNING_FOLDERS.contains(&name) => fs::read_dir(path)?.next().is_some(),
        // Teku's keys that were imported through its API.
        "key-manager" => files::has_files(&path.join("local"))? || files::has_files(&path.join("remote"))?,
        "slashing_protection.sqlite" | "slashing_protection.sqlite3" => {
            sqlite::has_rows(path, |table| table == "validators" || table.starts_with("signed_"))?
        }
        "validator_definitions.yml" => files::read_text(path)?.contains("voting_public_key"),
        _ if extension_of(path) == "json" && path.is_file() => {
            return Ok(read_json(path)?.map_or(Shows::Nothing, |content| examine_json(&content)));
        }
        _ => false,
    };
    Ok(if signs { Shows::Signing } else { Shows::Nothing })
}

fn read_json(path: &Path) -> io::Result<Option<Value>> {
    if fs::metadata(path)?.len() > LARGEST_KEY_FILE {
        return Ok(None);
    }
    Ok(decode(fs::read(path)?).and_then(|text| serde_json::from_str(&text).ok()))
}

/// Every `CometBFT` node has a signing state, at height 0 unless it has signed.
fn has_signed(state: &Value) -> Option<bool> {
    let height = &state["height"];
    Some(height.as_u64().or_else(|| height.as_str()?.parse().ok())? > 0)
}

/// How far a validator has signed: the height, the round and the step of `CometBFT`, or the slot of Solana and two zeros.
pub(super) fn read_position(path: &Path) -> Option<[u64; 3]> {
    if names::find_solana_identity(path).is_some() {
        return Some([read_last_vote(path)?, 0, 0]);
    }
    let state = read_json(path).ok()??;
    let read = |field: &str| state[field].as_u64().or_else(|| state[field].as_str()?.parse().ok());
    Some([read("height")?, read("round").unwrap_or(0), read("step").unwrap_or(0)])
}

/// The owner chooses the names of these files.
fn examine_json(content: &Value) -> Shows {
    let has = |fields: &[&str]| fields.iter().all(|field| content.get(field).is_some());
    let is_state = has(&["height", "round", "step"]);
    // EIP-2335. Nimbus keeps its network key in the same form, and that is shorter than a BLS key.
    let is_validator_key = has(&["crypto"]) && content["pubkey"].as_str().is_some_and(|key| key.len() >= 96);
    // EIP-3076.
    let is_history =
        content["metadata"].get("interchange_format_version").is_some() && content["data"][0].is_object();
    let is_solana_key =
        content.as_array().is_some_and(|bytes| bytes.len() == 64 && bytes.iter().all(Value::is_u64));
    if is_validator_key || is_history || (is_state && has_signed(content) != Some(false)) {
        Shows::Signing
    } else if is_state || is_solana_key || ["crypto", "priv_key", "privKey"].iter().any(|field| has(&[field])) {
        Shows::Identity
    } else {
        Shows::Nothing
    }
}

/// Nethermind stores its node key twice: plain, and as an account (`NodeKeyManager.cs`).
fn has_keys(keystore: &Path) -> io::Result<bool> {
    let mut entries = fs::read_dir(keystore)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    entries.retain(|entry| !IDENTITIES.contains(&name_of(entry)));
    Ok(match &entries[..] {
        [] => false,
        [only] => !(name_of(only).starts_with("UTC--") && keystore.join("node.key.plain").exists()),
        _ => true,
    })
}
