//! Whether a node signs. A full node gets bolder steps than a validator, so that role needs evidence.

use mainstay_core::fleet::PodView;
use mainstay_resources::policy::Role;
use serde_json::{Value, json};

use super::{Fact, Workload, clients::Guess, container::Container, has_words, items, slug, software::Software};

/// Words in the name and the labels of a workload.
const VALIDATOR_WORDS: [&str; 9] =
    ["validator", "validators", "val", "authority", "collator", "sequencer", "signer", "signers", "producer"];
const SENTRY_WORDS: [&str; 2] = ["sentry", "sentries"];
const FULL_NODE_WORDS: [&str; 8] =
    ["full", "fullnode", "fullnodes", "rpc", "archive", "seed", "seeds", "snapshot"];
/// The keys of labels that say what a pod is, without their prefix.
const ROLE_LABELS: [&str; 6] = ["role", "type", "node-type", "mode", "component", "group"];
/// These make no blocks without a flag or a consensus client. Besu and Nethermind may, on a chain of authorities.
const FOLLOWING_CLIENTS: [&str; 7] = ["geth", "reth", "erigon", "op-geth", "bsc", "bor", "nitro"];

/// No file makes these sign: they have a validator client of their own, or a consensus client that decides.
const WITHOUT_KEYS: [&str; 7] = ["geth", "reth", "erigon", "op-geth", "lighthouse", "beacon-chain", "lodestar"];

const fn list_signing_settings(software: Software) -> &'static [&'static str] {
    match software {
        Software::CometBft => &["priv-validator-laddr"],
        Software::Substrate => {
            &["validator", "collator", "dev", "alice", "bob", "charlie", "dave", "eve", "ferdie"]
        }
        Software::Solana => &["vote-account"],
        Software::OpNode => &["sequencer-enabled"],
        Software::Beacon => &[
            "validator-keys",
            "validators-dir",
            "keystore-dir",
            "validators-external-signer-url",
            "web3-signer-url",
            "validator-api-enabled",
            "keymanager",
        ],
        _ => &[
            "mine",
            "miner-enabled",
            "miner-mine",
            "init-ismining",
            "keystore-blockauthoraccount",
            "mining-enabled",
            "dev",
            "node-sequencer",
            "node-staker-enable",
        ],
    }
}

/// What is known of a node besides its manifest.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Heard<'a> {
    /// True if one signs, and false if all have said that they do not.
    pub signs: Option<bool>,
    pub version: &'a str,
    /// Whether it is on a chain of Ethereum itself, where only validator clients sign.
    pub is_on_ethereum: bool,
}

pub(crate) fn choose_role(
    workload: &Workload,
    container: &Container,
    guess: &Guess,
    heard: Heard<'_>,
) -> Fact<Role> {
    let (software, settings) = (guess.software, &container.settings);
    if let Some(role) = software.role() {
        return Fact::answered(role);
    }
    if heard.signs == Some(true) {
        return Fact::answered(Role::Validator);
    }
    if let Some(flag) = settings.find_enabled(&["no-voting"]).filter(|_| software == Software::Solana) {
        return Fact::guessed(Role::FullNode, flag.describe());
    }
    // A jailed validator and a standby have no voting power either, so these count against such an answer.
    if let Some(setting) = settings.find_enabled(list_signing_settings(software)) {
        return Fact::guessed(Role::Validator, setting.describe());
    }
    if let Some(volume) = container.key_volume.as_ref().filter(|_| software != Software::Execution) {
        return Fact::guessed(Role::Validator, format!("its volume {volume} seems to hold keys"));
    }
    if shows_keys(workload) {
        return Fact::guessed(Role::Validator, "its pod has the arguments or mounts of one that signs");
    }
    let cannot_sign = WITHOUT_KEYS.iter().any(|name| guess.is_client(name));
    if container.has_unread_settings && !cannot_sign && heard.signs.is_none() && software != Software::CometBft {
        return Fact::guessed(
            Role::Validator,
            "one of its ConfigMaps was not read, and in doubt a node is a validator",
        );
    }
    let never_signs = match software {
        Software::Beacon | Software::OpNode => true,
        Software::Execution => {
            FOLLOWING_CLIENTS
                .iter()
                .any(|name| guess.is_client(name) || (guess.client.is_none() && heard.version.starts_with(name)))
                || heard.is_on_ethereum
                || container.ports.iter().any(|port| port.1 == 8551)
                || settings.all.iter().any(|setting| {
                    ["jwtsecret", "jwt-secret", "engine-jwt"].iter().any(|part| setting.name.contains(part))
                })
        }
        _ => false,
    };
    let named = read_role_from_names(workload);
    // geth in a release named `validator` holds no keys, and Nimbus may have them in its data.
    if never_signs && (cannot_sign || named.as_ref().is_none_or(|named| named.value != Role::Validator)) {
        return Fact::guessed(Role::FullNode, "none of its settings makes it sign");
    }
    match (named, heard.signs) {
        (Some(Fact { value: Role::FullNode, .. }) | None, Some(false)) => Fact::answered(Role::FullNode),
        (Some(named), _) => named,
        (None, _) if software != Software::CometBft && software != Software::Execution && settings.has_flags() => {
            Fact::guessed(Role::FullNode, "none of its flags makes it sign")
        }
        (None, _) if software == Software::Solana && !can_get_keys(workload) => {
            Fact::guessed(Role::FullNode, "it has no volume or Secret that could hold the key of a vote account")
        }
        (None, _) => {
            Fact::guessed(Role::Validator, "in doubt a node is a validator; write FullNode if it has no such key")
        }
    }
}

/// A label about the role counts more than the name, which may be that of a whole release.
fn read_role_from_names(workload: &Workload) -> Option<Fact<Role>> {
    let read = |name: &str| {
        let roles = [
            (&["with-sentry", "with-sentries"][..], Role::Validator),
            (&SENTRY_WORDS, Role::Sentry),
            (&VALIDATOR_WORDS, Role::Validator),
            (&FULL_NODE_WORDS, Role::FullNode),
        ];
        // `CosmosFullNode` is also the kind of sentries.
        roles
            .into_iter()
            .find(|(words, _)| words.iter().any(|word| has_words(&slug(name), word)))
            .map(|(_, role)| role)
    };
    let by_labels = workload.labels.iter().filter_map(|(key, value)| {
        let role = match (key.rsplit('/').next()?, value.as_str()) {
            ("validator", "true") => Role::Validator,
            ("validator", "false") => Role::FullNode,
            (name, value) => read(value).filter(|_| ROLE_LABELS.contains(&name))?,
        };
        Some(Fact::guessed(role, format!("the label {key}")))
    });
    let by_name = read(&workload.name).map(|role| Fact::guessed(role, "its name"));
    let by_label = by_labels.max_by_key(|fact| fact.value);
    // `FullNode` is the default type of cosmos-operator, also for a node that was given a validator's key.
    let is_named_validator = by_name.as_ref().is_some_and(|fact| fact.value == Role::Validator);
    by_label.filter(|fact| !(is_named_validator && fact.value == Role::FullNode)).or(by_name)
}

/// As the operator sees it, which moves and resyncs no such pod whatever its role.
fn shows_keys(workload: &Workload) -> bool {
    let metadata =
        json!({"name": workload.name, "namespace": workload.namespace, "uid": "", "labels": workload.labels});
    let pod = json!({"metadata": metadata, "spec": workload.pod_spec, "status": {}});
    serde_json::from_value(pod).is_ok_and(|pod: PodView| pod.details.shows_keys)
}

fn can_get_keys(workload: &Workload) -> bool {
    let is_own = |volume: &Value| !super::text(&volume["name"]).starts_with("kube-api-access-");
    workload.has_claims
        || items(&workload.pod_spec["volumes"]).iter().any(is_own)
        || ["secretKeyRef", "secretRef"].iter().any(|field| workload.pod_spec.to_string().contains(field))
}
