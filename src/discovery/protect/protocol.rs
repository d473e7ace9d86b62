//! Whether a node needs only what the remote signer can do. A fork of `CometBFT` may report a stock version, vote as usual,
//! and never get a block signed. So one sign of such a fork is enough to refuse, and a node needs a sign that it is none.

use mainstay_core::client::{has_words, slug, text};

use super::{
    Choices, Keys, Statement, Validator, cometbft::SUBCOMMANDS, command::CommandLine, group::find_network,
};
use crate::objects::read_image_tag;

/// These have the same requests, sign-bytes and flags (0.34.35, 0.37.15, 0.38.17, 0.39.4 and 0.40.0, `proto/tendermint`).
const VERSIONS: [&str; 5] = ["0.34", "0.37", "0.38", "0.39", "0.40"];

/// `CometBFT` with its sample applications, and programs for which cosmos/chain-registry (August 2026) names one of those
/// versions and no fork. The forks of `osmosisd` (0.38.12) and `dydxprotocold` (0.38.5) leave the protocol as it is.
#[rustfmt::skip]
const STOCK_PROGRAMS: &[&str] = &[
    "cometbft", "tendermint", "simd", "wasmd",
    "allorad", "archwayd", "atomoned", "axelard", "axoned", "bandd", "cheqd-noded", "chihuahuad", "desmos",
    "dydxprotocold", "exrpd", "gaiad", "haqqd", "junod", "kujirad", "lavad", "lumerad", "mantrachaind", "neutrond",
    "nibid", "nobled", "nolusd", "osmosisd", "persistencecore", "pocketd", "provenanced", "quicksilverd", "regen",
    "strided", "terrad", "wardend", "xiond", "xplad", "zetacored",
];

struct Fork {
    name: &'static str,
    /// Words in the name of its program or its image.
    programs: &'static [&'static str],
    /// Without their numbers.
    chain_ids: &'static [&'static str],
    difference: &'static str,
}

const FORKS: [Fork; 5] = [
    // celestia-core 0.40.8, `SignRawBytes`.
    Fork {
        name: "Celestia",
        programs: &["celestia", "celestia-appd"],
        chain_ids: &["celestia", "mocha", "arabica"],
        difference: "it signs raw bytes with each proposal, which the signer refuses, so a member would never propose a block",
    },
    // sei-tendermint 0.6.5, `commands/run_node.go`.
    Fork {
        name: "Sei",
        programs: &["sei", "seid"],
        chain_ids: &["pacific", "atlantic", "sei-devnet"],
        difference: "it has other flags for a remote signer, so a member would not start",
    },
    // greenfield-cometbft 1.3.2, `SignReveal`.
    Fork {
        name: "Greenfield",
        programs: &["greenfield", "gnfd"],
        chain_ids: &["greenfield"],
        difference: "it signs a random value for each proposal, which the signer cannot, so a member would never propose a block",
    },
    // 0xPolygon/cometbft 4541739, `privval/file.go`.
    Fork {
        name: "Heimdall",
        programs: &["heimdall", "heimdalld"],
        chain_ids: &["heimdall", "heimdallv2"],
        difference: "its keys are of secp256k1, and the signer has only ed25519",
    },
    // berachain/cometbft, branch bera-v1.x, `privval/file.go`.
    Fork {
        name: "BeaconKit",
        programs: &["beacon-kit", "beacond"],
        chain_ids: &[],
        difference: "its keys are of BLS12-381, and the signer has only ed25519",
    },
];

/// Tendermint 0.35 and its forks spell them so, and do not know the flags that members get.
const FLAGS_OF_FORKS: [&str; 3] =
    ["--proxy-app", "--consensus.double-sign-check-height", "--p2p.persistent-peers"];

pub(super) fn find_obstacle(validator: &Validator<'_>, keys: &Keys, choices: &Choices) -> Option<String> {
    let setup = validator.read_setup(validator.container());
    let (line, image) = (CommandLine::read(validator, &SUBCOMMANDS).ok(), &setup.image[1]);
    let program = line.as_ref().and_then(|line| line.find_program(&SUBCOMMANDS)).map(slug);
    let daemon = setup.settings.find(&["daemon-name"]).map(|setting| slug(&setting.value));
    let program = program.filter(|program| program != "cosmovisor").or(daemon);
    let configured = setup.settings.find(&["chain-id"]).map(|setting| setting.value.as_str());
    let network = find_network(validator, keys, choices.network.as_deref()).ok();
    let chain_ids =
        [configured, keys.chain_id.as_deref(), network.map(|network| text(&network["spec"]["chainId"]))];
    for fork in &FORKS {
        let is_named = |name: &&String| fork.programs.iter().any(|words| has_words(name, words));
        let is_its_chain = |id: &&str| {
            let words: Vec<_> = id.split(['-', '_']).filter(|word| word.parse::<u64>().is_err()).collect();
            fork.chain_ids.contains(&words.join("-").as_str())
        };
        let evidence = (program.iter().find(is_named).map(|name| format!("program {name}")))
            .or_else(|| is_named(&image).then(|| format!("image {image}")))
            .or_else(|| Some(format!("chain id {}", chain_ids.into_iter().flatten().find(is_its_chain)?)));
        if let Some(evidence) = evidence {
            return Some(format!(
                "by its {evidence} it runs {}, which cannot use Mainstay's remote signer: {}. Keep it under a Validator policy, or use a signer that supports it: docs/failover/handovers.md#a-label",
                fork.name, fork.difference
            ));
        }
    }
    // Only CometBFT's own image has its version as the tag.
    let tag = read_image_tag(validator.container())
        .filter(|tag| ["cometbft", "tendermint"].contains(&image.as_str()) && read_minor_version(tag).is_some());
    let version = keys.version.as_deref().or(tag);
    let flag = line.iter().flat_map(CommandLine::list_flags).find(|(flag, _)| FLAGS_OF_FORKS.contains(flag));
    let doubt = match (version, flag, &program) {
        (Some(version), ..)
            if read_minor_version(version).is_none_or(|minor| !VERSIONS.contains(&minor.as_str())) =>
        {
            format!("version {version} of CometBFT")
        }
        (_, Some((flag, _)), _) => format!("a node with the flag {flag}, which CometBFT spells otherwise"),
        (.., Some(program)) if !STOCK_PROGRAMS.contains(&program.as_str()) => format!("the program {program}"),
        // An image is often named after its program, without the `d` of a daemon.
        (.., None)
            if !STOCK_PROGRAMS.iter().any(|name| name == image || name.strip_suffix('d') == Some(image)) =>
        {
            format!("the program of image {image}")
        }
        _ => return None,
    };
    choices.ask_for(
        Statement::StockCometBft,
        &format!(
            "the remote signer has not been checked with {doubt}, and a fork of CometBFT may vote and yet never propose. If the chain's go.mod has CometBFT {} to {} without changes to privval, and the node signs with no second key from its volume",
            VERSIONS[0], VERSIONS[VERSIONS.len() - 1]
        ),
    )
}

/// `0.38` of `v0.38.17`.
fn read_minor_version(version: &str) -> Option<String> {
    let mut numbers = version.trim_start_matches('v').split(['.', '-']).map(|part| part.parse::<u32>().ok());
    Some(format!("{}.{}", numbers.next()??, numbers.next()??))
}
