//! Well-known chains, and the chain that the settings and labels of a workload name.

use mainstay_core::client::{Setting, Software, has_words};
use mainstay_resources::Family::{self, CometBFT, EthereumConsensus, EthereumExecution, Solana, Substrate};
use mainstay_telemetry::identify::is_chain_id;

use super::{Fact, Workload, clients::Guess, container::Container, slug};

/// Family, chain id, block time in milliseconds, and names: first that of its Network, then those that clients use.
/// The lag of Hyperlane is known only if the Network has its name for the chain.
type Known = (Family, &'static str, u64, &'static [&'static str]);

/// A block time of 0 is one that has changed lately, and is left to be measured.
const KNOWN: &[Known] = &[
    (EthereumExecution, "1", 12_000, &["ethereum", "mainnet"]),
    (EthereumExecution, "11155111", 12_000, &["sepolia"]),
    (EthereumExecution, "17000", 12_000, &["holesky"]),
    (EthereumExecution, "560048", 12_000, &["hoodi"]),
    (EthereumExecution, "100", 5_000, &["gnosis"]),
    (EthereumExecution, "10", 2_000, &["optimism", "op-mainnet", "optimism-mainnet"]),
    (EthereumExecution, "11155420", 2_000, &["op-sepolia", "optimism-sepolia"]),
    (EthereumExecution, "8453", 2_000, &["base", "base-mainnet"]),
    (EthereumExecution, "84532", 2_000, &["base-sepolia", "basesepolia"]),
    (EthereumExecution, "42161", 250, &["arbitrum", "arb1"]),
    (EthereumExecution, "56", 0, &["bsc"]),
    (EthereumExecution, "137", 0, &["polygon", "bor-mainnet"]),
    (EthereumExecution, "43114", 0, &["avalanche"]),
    (EthereumConsensus, "mainnet", 12_000, &["ethereum-beacon"]),
    (EthereumConsensus, "sepolia", 12_000, &["sepolia-beacon"]),
    (EthereumConsensus, "holesky", 12_000, &["holesky-beacon"]),
    (EthereumConsensus, "hoodi", 12_000, &["hoodi-beacon"]),
    (EthereumConsensus, "gnosis", 5_000, &["gnosis-beacon"]),
    (Substrate, "Polkadot", 6_000, &["polkadot"]),
    (Substrate, "Kusama", 6_000, &["kusama"]),
    (Substrate, "Westend", 6_000, &["westend"]),
    (Solana, "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d", 400, &["solana-mainnet", "mainnet-beta", "mainnet"]),
    (Solana, "4uhcVJyU9pJkvQyS88uRDiswHXSCkY3zQawwpjk2NsNY", 400, &["solana-testnet", "testnet"]),
    (Solana, "EtWTRABZaYq6iMfeYKouRu166VU2xqa1wcaWoxPkrZBG", 400, &["solana-devnet", "devnet"]),
    (CometBFT, "cosmoshub-4", 6_000, &["cosmoshub-4"]),
];

/// Settings whose value is the id of a chain, and those whose value is its name.
const ID_SETTINGS: &[&str] =
    &["chain-id", "chains-id", "chainid", "evm-chainid", "networkid", "network-id", "expected-genesis-hash"];
const NAME_SETTINGS: &[&str] =
    &["op-network", "op-node-network", "network", "chain", "chain-name", "config", "eth-network"];
const LISTS: &[&str] = &["hyp-relaychains", "relaychains", "hyp-originchainname", "originchainname"];
/// With one of these, a client does not join its default chain.
const OWN_GENESIS: &[&str] = &[
    "testnet-dir",
    "genesis-file",
    "chain-config-file",
    "paramsfile",
    "rollup-config",
    "init-chainspecpath",
    "dev",
    "override-genesis",
    "network",
    "chain",
    "chain-name",
    "chain-info-json",
    "chain-info-files",
];

/// Names of test networks, which many clients take as a flag.
#[rustfmt::skip]
const TEST_NETWORKS: [&str; 16] = [
    "goerli", "prater", "ropsten", "rinkeby", "kovan", "kiln", "pyrmont", "ephemery", "chiado", "mordor", "chapel", "amoy", "mumbai",
    "sepolia", "holesky", "hoodi",
];

fn find(family: Family, name: &str) -> Option<&'static Known> {
    let is_named = |known: &&Known| known.1 == name || known.3.contains(&slug(name).as_str());
    KNOWN.iter().filter(|known| known.0 == family).find(is_named)
}

/// The id of a chain that is given by its id or by a well-known name.
pub(crate) fn resolve(family: Family, name: &str) -> Option<String> {
    let is_id = match family {
        EthereumExecution => name.parse::<u64>().is_ok(),
        CometBFT => is_chain_id(name) && !name.contains(['$', '{', ' ']),
        Solana => (32..=44).contains(&name.len()) && name.bytes().all(|byte| byte.is_ascii_alphanumeric()),
        _ => false,
    };
    find(family, name).map(|known| known.1.to_owned()).or_else(|| is_id.then(|| name.to_owned()))
}

/// The chain of the other layer of Ethereum, or the same one.
pub(crate) fn translate(from: Family, id: &str, to: Family) -> Option<String> {
    match (from, to) {
        _ if from == to => Some(id.to_owned()),
        (EthereumConsensus, EthereumExecution) => find(to, id).map(|known| known.1.to_owned()),
        (EthereumExecution, EthereumConsensus) => resolve(to, find(from, id)?.3.last()?),
        _ => None,
    }
}

pub(crate) fn find_block_time(family: Family, id: &str) -> Option<u64> {
    find(family, id).map(|known| known.2).filter(|time| *time > 0)
}

pub(crate) fn name_network(family: Family, id: &str) -> String {
    let prefix = match family {
        EthereumExecution => "evm",
        EthereumConsensus => "beacon",
        Solana => "solana",
        _ => "",
    };
    find(family, id).map_or_else(|| slug(&format!("{prefix}-{id}")), |known| known.3[0].to_owned())
}

/// The chains that a workload names. Only relayers and oracles have several.
pub(crate) fn read_chains(
    workload: &Workload,
    container: &Container,
    software: Software,
) -> Option<Fact<Vec<String>>> {
    let (family, settings) = (software.family(), &container.settings);
    if family == Family::Other {
        return crate::described::read_chain(container, container.client?.0);
    }
    let several = if software.is_node() { 1 } else { usize::MAX };
    // A Cosmos node has no names for chains, and `mainnet` is another one for each fork of geth.
    let is_fork = container
        .guess()
        .iter()
        .any(|guess| guess.client.is_some_and(|of| !["1", ""].contains(&of.chain.as_str())));
    let by_name = |name: &str| {
        let is_ambiguous =
            family == CometBFT || (family == EthereumExecution && is_fork && slug(name) == "mainnet");
        find(family, name).filter(|_| !is_ambiguous).map(|known| known.1.to_owned())
    };
    let client = container.client.map(|(client, _)| client);
    let own: Vec<_> = client.iter().flat_map(|client| &client.chain_settings).map(String::as_str).collect();
    let is_of_its_chain = |setting: &&Setting| {
        // A private chain may have any network id, and a public one is mined only by its own client.
        let is_private = setting.name.contains("network")
            && family == EthereumExecution
            && settings.has_any(&["mine"])
            && find(family, &setting.value).is_some()
            && client.is_none_or(|client| client.chain != setting.value);
        !is_private && !["l1", "parent"].iter().any(|word| has_words(&setting.name, word))
    };
    for (names, are_ids) in [(&own[..], true), (ID_SETTINGS, true), (NAME_SETTINGS, false), (LISTS, false)] {
        let mut chains = Vec::new();
        for name in settings.find_all(names).filter(is_of_its_chain).flat_map(|setting| setting.value.split(',')) {
            let chain = match client.filter(|client| !client.chain_ids.is_empty()) {
                // Network 1 of Avalanche is not Ethereum.
                Some(client) => client.chain_ids.get(&slug(name)).cloned(),
                None if are_ids => resolve(family, name),
                None => by_name(name),
            };
            chains.extend(chain.filter(|chain| !chains.contains(chain) && chains.len() < several));
        }
        if let Some(setting) = settings.find(names).filter(|_| !chains.is_empty()) {
            return Some(Fact::guessed(chains, setting.describe()));
        }
    }
    let by_flag = settings.all.iter().find_map(|setting| {
        let entrypoint =
            setting.value.split('.').nth(1).filter(|_| family == Solana && setting.name == "entrypoint");
        let is_switch = setting.value.is_empty() || setting.value == "true";
        let name = entrypoint.or((is_switch && family != Solana).then_some(setting.name.as_str()))?;
        Some((by_name(name)?, setting.describe()))
    });
    let by_label = || {
        // The label of a parachain's node may name its relay chain.
        workload.labels.iter().filter(|_| settings.find(&["chain"]).is_none()).find_map(|(key, value)| {
            let chain = match slug(key.rsplit('/').next()?).as_str() {
                "chain-id" | "chainid" => resolve(family, value),
                "chain" | "network" => by_name(value),
                _ => None,
            };
            Some((chain?, format!("the label {key}")))
        })
    };
    by_flag.or_else(by_label).map(|(chain, from)| Fact::guessed(vec![chain], from))
}

/// Whether anything says that a client does not join its default chain.
pub(crate) fn has_other_chain(workload: &Workload, container: &Container, guess: &Guess) -> bool {
    let settings = &container.settings;
    let is_test = |name: &str| {
        slug(name).split('-').any(|word| TEST_NETWORKS.contains(&word))
            || name.contains("testnet")
            || name.contains("devnet")
    };
    let switches = settings.all.iter().filter(|of| of.is_flag() && ["", "true"].contains(&of.value.as_str()));
    let mut names =
        workload.labels.values().chain([&workload.name, &workload.namespace]).chain(switches.map(|of| &of.name));
    // The `--config` of Nethermind is a chain, and that of others a file.
    let has_own_config = settings.find(&["config"]).is_some_and(|of| !of.value.contains(['/', '.']));
    // Forks keep the name of the program, and a genesis is imported before the start.
    let is_fork = guess.software == Software::Execution
        && guess.client.is_some_and(|client| {
            let image = container.image.join("-");
            let mut names = client.programs.iter().cloned().chain(client.refines.iter().map(|name| slug(name)));
            !names.any(|name| has_words(&image, &name)) || is_fork_of(client, &container.image[1])
        });
    let imports_genesis = guess.software == Software::Execution && {
        let pod = workload.pod_spec.to_string();
        pod.contains("genesis")
            && pod.split(|letter: char| !letter.is_ascii_alphabetic()).any(|word| word == "init")
    };
    names.any(|name| is_test(name))
        || has_own_config
        || is_fork
        || imports_genesis
        || settings.has_any(ID_SETTINGS)
        || settings.find_all(OWN_GENESIS).any(|setting| slug(&setting.value) != "mainnet")
}

/// Such as `core-geth` and `l2geth`.
fn is_fork_of(client: &mainstay_core::client::Client, repository: &str) -> bool {
    client.id == "geth" && repository.contains("geth") && repository != "geth"
}

/// The chain that a client joins unless it is given another.
pub(crate) fn find_default(guess: &Guess) -> Option<Fact<Vec<String>>> {
    let client = guess.client?;
    let family = client.kind?.family();
    let chain = if family == Family::Other {
        crate::described::qualify_chain(client, &client.chain)
    } else {
        translate(family, &resolve(family, &client.chain)?, guess.software.family())?
    };
    Some(Fact::guessed(vec![chain], format!("the default of {}", client.name)))
}
