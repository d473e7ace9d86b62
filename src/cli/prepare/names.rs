//! What the name of a file or folder says about it.

use std::path::Path;

use mainstay_core::client::{Names, collect_names, is_signing_state_file};

/// What a reset leaves in place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kept {
    /// It also returns after a command that has overwritten it: public snapshots often have a signing state.
    Key,
    /// A command may change it on purpose.
    Setting,
}

pub(super) const SIGNING_STATE: &str = "priv_validator_state.json";
pub(super) static IDENTITIES: Names = Names::new(|| collect_names(|client| &client.identity_files));
pub(super) static SIGNING_FOLDERS: Names = Names::new(|| collect_names(|client| &client.signing_folders));
static SIGNING_FILES: Names = Names::new(|| collect_names(|client| &client.signing_files));
/// Substrate has its session keys in it, and geth the keys of accounts.
pub(super) const KEYSTORE: &str = "keystore";
/// They look like settings, and describe a database: of Teku, Erigon and Besu.
const OF_DATABASES: [&str; 5] =
    ["metadata.yml", "network.yml", "preverified.toml", "DATABASE_METADATA.json", "VERSION_METADATA.json"];
/// Parts of the names of files that describe the chain or its peers.
const OF_THE_CHAIN: [&str; 5] = ["genesis", "spec", "rollup", "addrbook", "-nodes"];

pub(super) fn name_of(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

pub(super) fn extension_of(path: &Path) -> String {
    name_of(path).rsplit_once('.').map_or_default(|(_, extension)| extension.to_ascii_lowercase())
}

/// Whether only a node that signs has it.
pub(super) fn is_signing_file(path: &Path) -> bool {
    let name = name_of(path);
    SIGNING_FILES.contains(&name) || (is_signing_state_file(name) && name != SIGNING_STATE)
}

/// The key in the name of a tower or a vote history, with the extension.
pub(super) fn find_solana_identity(path: &Path) -> Option<&str> {
    Some(name_of(path).rsplit_once('-').filter(|_| is_signing_state_file(name_of(path)))?.1)
}

fn describes_the_chain(path: &Path) -> bool {
    OF_THE_CHAIN.iter().any(|part| name_of(path).contains(part))
}

/// Whether it may have the settings of a client. `path` is relative to the volume.
pub(super) fn is_configuration(path: &Path) -> bool {
    let name = name_of(path);
    let is_at_the_top = path == Path::new(name);
    match &*extension_of(path) {
        "toml" | "yaml" | "yml" | "cfg" | "ini" | "env" => !OF_DATABASES.contains(&name),
        "json" if OF_DATABASES.contains(&name) || describes_the_chain(path) => false,
        // Deeper down, reth has a `.conf` beside each static file.
        "json" | "conf" => is_at_the_top || path.to_string_lossy().contains("config") || name.contains("settings"),
        _ => false,
    }
}

/// `None` for data. `more`: the names of `--keep`.
pub(super) fn classify(path: &Path, more: &[String]) -> Option<Kept> {
    let (name, extension) = (name_of(path), extension_of(path));
    let is_key = IDENTITIES.contains(&name)
        || SIGNING_FOLDERS.contains(&name)
        || [SIGNING_STATE, KEYSTORE, "key-manager", "secrets"].contains(&name)
        || is_signing_file(path)
        || name.starts_with("slashing_protection.")
        || matches!(&*extension, "key" | "pem" | "crt" | "p12" | "hex")
        || more.iter().any(|kept| kept == name);
    let is_setting = is_configuration(path)
        || matches!(name, "config" | "cosmovisor")
        || extension == "sh"
        || (matches!(&*extension, "json" | "ssz") && describes_the_chain(path));
    is_key.then_some(Kept::Key).or(is_setting.then_some(Kept::Setting))
}
