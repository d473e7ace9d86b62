//! Recognises the software in a container by its program, its image and its ports.

use super::{
    container::Container,
    has_words,
    software::Software::{
        self, Beacon, Chainlink, CometBft, CometBftSigner, Execution, Hermes, HyperlaneRelayer,
        HyperlaneValidator, OpNode, Pyth, Rly, Solana, Substrate, ValidatorClient, Web3Signer,
    },
};

/// A client with its defaults.
#[derive(Debug)]
pub(crate) struct Client {
    /// Names of its program, which are also words in the name of its image.
    pub names: &'static [&'static str],
    pub software: Software,
    /// Of its API, or else of its metrics.
    pub port: u16,
    /// A name or id of `chains.rs`; empty if it serves many chains.
    pub chain: &'static str,
}

const fn client(names: &'static [&'static str], software: Software, port: u16, chain: &'static str) -> Client {
    Client { names, software, port, chain }
}

/// A fork comes before its original, whose program it may keep.
const CLIENTS: &[Client] = &[
    client(&["op-node", "kona-node"], OpNode, 9545, "10"),
    client(&["op-geth", "op-reth", "op-erigon"], Execution, 8545, "10"),
    client(&["bsc"], Execution, 8545, "56"),
    client(&["bor"], Execution, 8545, "137"),
    client(&["nitro", "nitro-node"], Execution, 8547, "42161"),
    client(&["avalanchego"], Execution, 9650, "43114"),
    client(&["geth", "client-go", "go-ethereum"], Execution, 8545, "1"),
    client(&["reth"], Execution, 8545, "1"),
    client(&["erigon", "rpcdaemon"], Execution, 8545, "1"),
    client(&["besu"], Execution, 8545, "1"),
    client(&["nethermind", "nethermind.runner"], Execution, 8545, "1"),
    client(&["nimbus_validator_client", "nimbus-validator-client"], ValidatorClient, 8108, "mainnet"),
    client(&["prysm-validator"], ValidatorClient, 8081, "mainnet"),
    client(&["vouch", "vero"], ValidatorClient, 8081, "mainnet"),
    client(&["lighthouse"], Beacon, 5052, "mainnet"),
    client(&["teku"], Beacon, 5051, "mainnet"),
    client(&["beacon-chain", "prysm"], Beacon, 3500, "mainnet"),
    client(&["nimbus_beacon_node", "nimbus-eth2"], Beacon, 5052, "mainnet"),
    client(&["lodestar"], Beacon, 9596, "mainnet"),
    client(&["grandine"], Beacon, 5052, "mainnet"),
    client(&["web3signer"], Web3Signer, 9000, "mainnet"),
    client(&["polkadot-parachain", "polkadot-omni-node", "substrate", "moonbeam", "astar"], Substrate, 9944, ""),
    client(&["polkadot"], Substrate, 9944, "Polkadot"),
    client(&["agave-validator", "solana-validator", "agave", "solana", "fdctl"], Solana, 8899, "solana-mainnet"),
    client(&["horcrux", "tmkms"], CometBftSigner, 6001, ""),
    client(&["hermes"], Hermes, 3001, ""),
    client(&["rly", "cosmos-relayer"], Rly, 5184, ""),
    client(&["hyperlane-agent"], HyperlaneRelayer, 9090, "1"),
    client(&["chainlink"], Chainlink, 6688, "1"),
    client(&["price-pusher", "xc-price-pusher"], Pyth, 9090, "1"),
    client(&["gaiad", "gaia"], CometBft, 26657, "cosmoshub-4"),
    client(&["osmosisd", "osmosis"], CometBft, 26657, "osmosis-1"),
    client(&["celestia-appd", "celestia-app"], CometBft, 26657, "celestia"),
    client(&["injectived"], CometBft, 26657, "injective-1"),
    client(&["cometbft", "tendermint", "cosmovisor", "heimdalld", "simd", "wasmd"], CometBft, 26657, ""),
];

/// Words in the images and names of containers that work beside nodes, and may have their ports or answer like them.
const NO_NODES: [&str; 31] = [
    "exporter",
    "proxy",
    "proxyd",
    "proxyv2",
    "erpc",
    "dshackle",
    "nginx",
    "haproxy",
    "envoy",
    "traefik",
    "balancer",
    "sidecar",
    "healthcheck",
    "telemetry",
    "explorer",
    "blockscout",
    "indexer",
    "faucet",
    "checkpointz",
    "mev-boost",
    "batcher",
    "proposer",
    "challenger",
    "scraper",
    "bootnode",
    "charon",
    "operator",
    "mainstay",
    "dugtrio",
    "snooper",
    "bls",
];
const VALIDATOR_COMMANDS: [&str; 4] = ["validator_client", "validator-client", "validator", "vc"];
const NODE_COMMANDS: [&str; 6] = ["beacon_node", "beacon", "bn", "start", "eth2", "node"];

/// What a container seems to run.
#[derive(Clone, Debug)]
pub(crate) struct Guess {
    pub software: Software,
    pub client: Option<&'static Client>,
    pub from: String,
    /// Whether it stands even if the port answers like other software.
    pub is_by_program: bool,
}

impl Guess {
    pub fn is_client(&self, name: &str) -> bool {
        self.client.is_some_and(|client| client.names[0] == name)
    }
}

impl Container {
    fn find_client(&self) -> Option<(&'static Client, bool)> {
        let image = self.image.join("-");
        CLIENTS.iter().find_map(|client| {
            let runs = |name: &&str| self.settings.programs.iter().any(|program| program == name);
            // The publisher alone says nothing.
            let in_image = |name: &&str| {
                has_words(&self.image[1], name) || image.ends_with(&format!("-{name}")) || image == *name
            };
            let is_named = client.names.iter().any(|name| runs(name) || in_image(name) || self.name == *name);
            is_named.then(|| (client, client.names.iter().any(runs)))
        })
    }

    pub fn is_no_node(&self) -> bool {
        let is_named = |words: &&str| has_words(&self.image[1], words) || has_words(&self.name, words);
        let runs_a_client = self.find_client().is_some_and(|(_, is_by_program)| is_by_program);
        (NO_NODES.iter().any(is_named) && !runs_a_client)
            || self.settings.programs.iter().any(|program| ["scraper", "bootnode"].contains(&program.as_str()))
            || self.settings.has_subcommand(&["boot_node", "bootnode"])
    }

    pub fn may_be_relevant(&self) -> bool {
        !self.is_no_node() && (self.find_client().is_some() || self.has_peer_port() || !self.guess().is_empty())
    }

    /// Erigon runs two kinds of software in one container.
    pub fn guess(&self) -> Vec<Guess> {
        let guess = if self.is_no_node() { None } else { self.guess_by_client().or_else(|| self.guess_by_port()) };
        let has_beacon_api = self.settings.find_enabled(&["beacon-api", "beacon-api-port"]).is_some();
        let beacon = guess.clone().filter(|guess| guess.is_client("erigon") && has_beacon_api);
        guess.into_iter().chain(beacon.map(|erigon| Guess { software: Beacon, ..erigon })).collect()
    }

    fn guess_by_client(&self) -> Option<Guess> {
        let ((client, is_by_program), settings) = (self.find_client()?, &self.settings);
        let runs_validator = settings.programs.iter().any(|program| program == "validator");
        let software = match client.software {
            Beacon if runs_validator || settings.has_subcommand(&VALIDATOR_COMMANDS) => ValidatorClient,
            Beacon if settings.find_enabled(&["beacon-nodes", "beacon-node", "beacon-rpc-provider"]).is_some() => {
                ValidatorClient
            }
            HyperlaneRelayer if runs_validator => HyperlaneValidator,
            software => software,
        };
        // Other products have the names Hermes, Lighthouse and Solana in their images, too.
        let usual = software.source(false).usual_ports();
        let is_plausible = is_by_program
            || !(software.is_node() || software == Hermes)
            || self.has_peer_port()
            || self.ports.iter().any(|(_, number)| *number == client.port || usual.contains(number))
            || settings.has_subcommand(&NODE_COMMANDS)
            || settings.find_all(&["datadir", "data-dir", "base-path", "ledger"]).next().is_some()
            || (self.ports.is_empty() && settings.has_flags());
        let from = format!("its {} is {}", if is_by_program { "program" } else { "image" }, client.names[0]);
        is_plausible.then_some(Guess { software, client: Some(client), from, is_by_program })
    }

    fn guess_by_port(&self) -> Option<Guess> {
        let guess = |software, from| Guess { software, client: None, from, is_by_program: false };
        if let Some(flag) =
            self.settings.find_enabled(&["beacon-nodes", "beacon-rpc-provider", "beacon-node-api-endpoint"])
        {
            return self
                .settings
                .has_subcommand(&VALIDATOR_COMMANDS)
                .then(|| guess(ValidatorClient, flag.describe()));
        }
        let numbers = [
            (26657, CometBft),
            (26656, CometBft),
            (9944, Substrate),
            (8899, Solana),
            (8545, Execution),
            (5052, Beacon),
        ];
        let (number, software) =
            numbers.into_iter().find(|(number, _)| self.ports.iter().any(|port| port.1 == *number))?;
        Some(guess(software, format!("it has the port {number}")))
    }
}
