//! What is known of each client. The fields are those of the files in `clients/`.
//!
//! A setting is named by its words in lower case, joined by dashes, whether it is a flag, a variable or a key in a file. Those
//! about keys, archives and data are looked for in every container, because an image may have any name.

use std::{collections::BTreeMap, sync::LazyLock};

use derive_more::Deref;
use mainstay_resources::ClientSpec;
use serde::Deserialize;
use serde_yaml::Mapping;

/// In one pod, each needs those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Software {
    CometBft,
    Substrate,
    Solana,
    Execution,
    /// A node of no family, with `requests` in its file.
    OtherNode,
    OpNode,
    Beacon,
    ValidatorClient,
    Web3Signer,
    /// Horcrux and tmkms.
    CometBftSigner,
    /// Charon and SSV.
    DistributedValidator,
    Hermes,
    Rly,
    HyperlaneRelayer,
    HyperlaneValidator,
    Chainlink,
    Pyth,
}

#[derive(Debug, Default, Deref, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a file")]
pub struct Client {
    /// The name of its file, by which Networks and policies name it.
    pub id: String,
    /// The fields that a Network or a policy may have too.
    #[deref]
    #[serde(flatten)]
    pub spec: ClientSpec,
    /// The id of the client whose fields it has, unless its own file has them.
    pub like: Option<String>,
    pub tried_on: Trial,
    /// The repository and the version that its program, port and signing settings were checked against.
    pub read_from: String,
    /// `None` if it gets no policy.
    pub kind: Option<Software>,
    /// Why it gets none, or what its policy lacks.
    pub remark: Option<String>,

    /// The names of the clients whose program or image it may have as well, as a fork does.
    pub refines: Vec<String>,
    pub namesakes: Option<Namesakes>,

    pub port_settings: Vec<String>,
    /// Of a beacon node that is built in.
    pub beacon_api_port: Option<u16>,

    /// The settings without which it listens only on loopback.
    pub api_address: Option<String>,
    pub metrics_address: Option<String>,
    /// The id or the well-known name of the chain that it joins by default; empty if it has none.
    pub chain: String,
    /// Its own settings for that, which come before the usual ones.
    pub chain_settings: Vec<String>,
    /// For a client of no family: the ids of its chains, by the names that its settings have for them.
    pub chain_ids: BTreeMap<String, String>,
    pub signs: Signs,
    /// Settings that make it sign when they are on.
    pub signing_settings: Vec<String>,
    /// The ends of the names of settings, with the words in their values that make it sign, or make it an archive.
    pub signing_values: BTreeMap<String, Vec<String>>,
    pub archive_values: BTreeMap<String, Vec<String>>,
    pub archive_switches: Vec<String>,
    /// It is an archive by default, unless it has one of these flags.
    pub archive_unless: Vec<String>,
    /// Whether it is known to keep no more than new data have, by default or with one of these settings. Otherwise it is not reset.
    pub prunes_by_default: bool,
    pub pruned_with: Vec<String>,
    /// The ends of the names of settings about history, with the values that keep no more than new data have: a word, `any`, or
    /// a range such as `1..128`. Every other value is a doubt.
    pub pruned_values: BTreeMap<String, Vec<String>>,
    /// The same for a file, into which the client writes its defaults. In a flag they would show a wish.
    pub written_defaults: BTreeMap<String, Vec<String>>,
    /// The place in its source which shows that a kill loses nothing. For a beacon node, that of its validator client.
    pub kill_is_safe: Option<String>,
    /// The settings with which a kill can lose something, in any container.
    pub kill_harms_with: Vec<String>,
    /// Whether it waits for doppelgangers unless a setting turns that off.
    pub doppelgangers_by_default: bool,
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
    /// The files that have all of its signing state; a `*` stands for any text. Without one, no validator of it gets new data.
    pub signing_state_files: Vec<String>,
    /// For a signer or a validator client: the settings that name the record of its signatures. Without one, that is at
    /// `record_in_home` of the folder that the others name.
    pub record_settings: Vec<String>,
    pub record_home_settings: Vec<String>,
    pub record_in_home: Option<String>,
    /// The settings with which it leaves that record to its remote signer.
    pub no_record_settings: Vec<String>,
    /// The settings with the address of a remote signer, which then has its key and its signing state.
    pub remote_signer_settings: Vec<String>,
    /// For a validator client of Ethereum: the settings with which it uses Web3Signer and loads no key from its data, and those
    /// that can give it a key all the same.
    pub web3signer_settings: Vec<String>,
    pub key_store_settings: Vec<String>,
    /// The same for Dirk, whose slashing protection cannot be turned off.
    pub dirk_settings: Vec<String>,
    /// Whether no further setting can give it a key then.
    pub uses_only_its_signer: bool,
}

/// What its judgement was tried on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub enum Trial {
    RealProgram,
    RecordedAnswers,
    /// A simulation from its source, with real programs around it.
    Simulation,
    /// It was only read from its source or its manual.
    #[default]
    Nothing,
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
        let files: Vec<_> =
            files.map(|file| Mapping::deserialize(file).expect("YAML in client/clients")).collect();
        let read = |file: &Mapping| {
            let mut fields =
                files.iter().find(|base| base.get("id") == file.get("like")).cloned().unwrap_or_default();
            fields.extend(file.clone());
            serde_yaml::from_value(fields.into()).expect("a valid file in client/clients")
        };
        files.iter().map(read).collect()
    });
    &ALL
}

/// By its id, its name or one of its programs, in any spelling.
pub fn find_client(name: &str) -> Option<&'static Client> {
    let (name, all) = (super::slug(name), list_clients());
    all.iter()
        .find(|client| client.id == name)
        .or_else(|| all.iter().find(|client| super::slug(&client.name) == name || client.programs.contains(&name)))
}

/// The names that any client has in one field.
pub type Names = LazyLock<Vec<&'static str>>;

pub fn collect_names(field: fn(&Client) -> &Vec<String>) -> Vec<&'static str> {
    list_clients().iter().flat_map(field).map(String::as_str).collect()
}
