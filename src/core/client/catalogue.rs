//! What is known of each client. The fields are those of the files in `clients/`.
//!
//! A setting is named by its words in lower case, joined by dashes, whether it is a flag, a variable or a key in a file. Those
//! about keys, archives and data are looked for in every container, because an image may have any name.

use std::{collections::BTreeMap, sync::LazyLock};

use serde::Deserialize;

/// In one pod, each needs those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Software {
    CometBft,
    Substrate,
    Solana,
    Execution,
    OpNode,
    Beacon,
    ValidatorClient,
    Web3Signer,
    /// Horcrux and tmkms.
    CometBftSigner,
    Hermes,
    Rly,
    HyperlaneRelayer,
    HyperlaneValidator,
    Chainlink,
    Pyth,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Client {
    pub name: String,
    /// The repository and the version that its program, port and signing settings were checked against.
    pub read_from: String,
    /// `None` if it gets no policy.
    pub kind: Option<Software>,
    /// Why it gets none, or what its policy lacks.
    pub remark: Option<String>,
    /// Names of its program, which are also words in the name of its image.
    pub programs: Vec<String>,
    /// The names of the clients whose program or image it may have as well, as a fork does.
    pub refines: Vec<String>,
    pub namesakes: Option<Namesakes>,
    /// Of its API, or else of its metrics.
    pub port: Option<u16>,
    pub port_settings: Vec<String>,
    /// Of a beacon node that is built in.
    pub beacon_api_port: Option<u16>,
    /// Empty for the usual ones.
    pub api_path: String,
    pub metrics_path: String,
    /// The settings without which it listens only on loopback.
    pub api_address: Option<String>,
    pub metrics_address: Option<String>,
    /// The id or the well-known name of the chain that it joins by default; empty if it has none.
    pub chain: String,
    /// Its own settings for that, which come before the usual ones.
    pub chain_settings: Vec<String>,
    pub signs: Signs,
    /// Settings that make it sign when they are on.
    pub signing_settings: Vec<String>,
    /// The ends of the names of settings, with the words in their values that make it sign, or make it an archive.
    pub signing_values: BTreeMap<String, Vec<String>>,
    pub archive_values: BTreeMap<String, Vec<String>>,
    pub archive_switches: Vec<String>,
    pub is_archive_by_default: bool,
    /// Whether its state is in another process.
    pub has_no_data: bool,
    /// Settings that name its folder, that put a part of its data elsewhere, and that let it fetch recent data.
    pub home_settings: Vec<String>,
    pub part_settings: Vec<String>,
    pub fetch_settings: Vec<String>,
    /// Files that outlast a reset of its data.
    pub identity_files: Vec<String>,
    /// Files that it has, and folders that are not empty, only if it signs.
    pub signing_files: Vec<String>,
    pub signing_folders: Vec<String>,
}

/// What unrelated products have in common with a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Namesakes {
    Images,
    /// Their images and their programs.
    Programs,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub enum Signs {
    Always,
    /// Also without a setting, if the chain knows its key.
    #[default]
    Possibly,
    ByKeysInItsData,
    /// Only by a flag, a variable or a key in a file.
    BySetting,
    /// No file makes it sign.
    OnlyByFlag,
}

/// In the order of their files.
#[expect(clippy::expect_used, reason = "the files are built in, and every test reads them")]
pub fn list_clients() -> &'static [Client] {
    static ALL: LazyLock<Vec<Client>> = LazyLock::new(|| {
        let files = serde_yaml::Deserializer::from_str(include_str!(concat!(env!("OUT_DIR"), "/clients.yaml")));
        files.map(|file| Client::deserialize(file).expect("a valid file in client/clients")).collect()
    });
    &ALL
}

/// The names that any client has in one field.
pub type Names = LazyLock<Vec<&'static str>>;

pub fn collect_names(field: fn(&Client) -> &Vec<String>) -> Vec<&'static str> {
    list_clients().iter().flat_map(field).map(String::as_str).collect()
}
