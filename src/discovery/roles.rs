//! Whether a node signs. A full node gets bolder steps than a validator, so that role needs evidence.

use mainstay_core::{
    client::{Signs, Software, list_clients},
    pod::is_labelled_as_signer,
};
use mainstay_resources::policy::Role;
use serde_json::Value;

use super::{
    Fact, Workload, clients::Guess, container::Container, examine::Component, has_words, items, pairs::Pair, slug,
};

/// Words in the name and the labels of a workload.
const VALIDATOR_WORDS: [&str; 9] =
    ["validator", "validators", "val", "authority", "collator", "sequencer", "signer", "signers", "producer"];
const SENTRY_WORDS: [&str; 2] = ["sentry", "sentries"];
const FULL_NODE_WORDS: [&str; 8] =
    ["full", "fullnode", "fullnodes", "rpc", "archive", "seed", "seeds", "snapshot"];
/// The keys of labels that say what a pod is, without their prefix.
const ROLE_LABELS: [&str; 6] = ["role", "type", "node-type", "mode", "component", "group"];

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
    if let Some(evidence) = workload.containers.iter().find_map(|container| container.signing.as_ref()) {
        return Fact::guessed(Role::Validator, evidence);
    }
    if is_labelled_as_signer(&workload.labels) {
        return Fact::guessed(Role::Validator, "it has the label of a member of a failover group");
    }
    let cannot_sign = container.signs_only_by_flag;
    if let Some(place) = &container.unread
        && !cannot_sign
        && heard.signs.is_none()
        && software != Software::CometBft
    {
        return Fact::guessed(
            Role::Validator,
            format!("{place} was not read, and in doubt a node is a validator"),
        );
    }
    let never_signs = match software {
        Software::Beacon | Software::OpNode => true,
        Software::OtherNode => {
            guess.client.is_some_and(|client| client.work.is_none() && client.signs == Signs::OnlyByFlag)
        }
        Software::Execution => {
            let by_version = || {
                list_clients()
                    .iter()
                    .find(|client| client.programs.first().is_some_and(|name| heard.version.starts_with(name)))
            };
            guess
                .client
                .or_else(by_version)
                .is_some_and(|client| matches!(client.signs, Signs::BySetting | Signs::OnlyByFlag))
                || heard.is_on_ethereum
                || container.find_port(8551).is_some()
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
        (None, _)
            if (software != Software::OtherNode
                || guess.client.is_some_and(|client| client.signs == Signs::BySetting))
                && software != Software::CometBft
                && software != Software::Execution
                && settings.has_flags() =>
        {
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

/// A node that a remote signer works for signs, whatever its name and its own settings say.
pub(crate) fn note_remote_signers(components: &mut [Component<'_>], pairs: &[Pair]) {
    for pair in pairs {
        let signer = &components[pair.needed];
        if signer.role.value == Role::Signer && components[pair.user].role.value == Role::FullNode {
            components[pair.user].role =
                Fact::guessed(Role::Validator, format!("{} signs for it", signer.workload.name));
        }
    }
}

fn can_get_keys(workload: &Workload) -> bool {
    let is_own = |volume: &Value| !super::text(&volume["name"]).starts_with("kube-api-access-");
    workload.has_claims
        || items(&workload.pod_spec["volumes"]).iter().any(is_own)
        || ["secretKeyRef", "secretRef"].iter().any(|field| workload.pod_spec.to_string().contains(field))
}
