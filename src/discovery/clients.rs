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
    client(&["price-pusher", "xc-price-pusher"], Pyth, 9090, ""),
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
/// Other products have these names in their images too, and the first two also as their programs.
const WITH_NAMESAKES: [&str; 5] = ["hermes", "lighthouse", "agave-validator", "nitro", "polkadot-parachain"];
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
            // A fork may keep the name of its original's program.
            let mut alike = CLIENTS.iter().filter(|other| other.software == client.software);
            is_named.then(|| (client, alike.any(|other| other.names.iter().any(runs))))
        })
    }

    pub fn is_no_node(&self) -> bool {
        let is_named = |words: &&str| has_words(&self.image[1], words) || has_words(&self.name, words);
        let runs_a_client = self.find_client().is_some_and(|(_, is_by_program)| is_by_program);
        (NO_NODES.iter().any(is_named) && !runs_a_client)
            || self.settings.programs.iter().any(|program| ["scraper", "bootnode"].contains(&program.as_str()))
            || self.settings.has_subcommand(&["boot_node", "bootnode"])
    }

    /// Such as Clef and `EthSigner`, whose API looks like that of a node.
    pub fn is_named_like_a_signer(&self) -> bool {
        let mut names = self.settings.programs.iter().chain([&self.image[1], &self.name]);
        self.find_client().is_none_or(|(_, is_by_program)| !is_by_program)
            && names.any(|name| ["signer", "clef", "kms", "dirk", "vault"].iter().any(|part| name.contains(part)))
    }

    pub fn may_be_relevant(&self) -> bool {
        !self.is_no_node()
            && (self.find_client().is_some()
                || self.settings.has_subcommand(&["start"])
                || self.has_peer_port()
                || !self.guess().is_empty())
    }

    /// Erigon runs two kinds of software in one container.
    pub fn guess(&self) -> Vec<Guess> {
        let guess = self.guess_by_client().or_else(|| self.guess_by_settings()).or_else(|| self.guess_by_port());
        let guess = guess
            .filter(|guess| !(self.is_no_node() || (guess.software.is_node() && self.is_named_like_a_signer())));
        let has_beacon_api = self.settings.find_enabled(&["beacon-api", "beacon-api-port"]).is_some();
        let beacon = guess.clone().filter(|guess| guess.is_client("erigon") && has_beacon_api);
        guess.into_iter().chain(beacon.map(|erigon| Guess { software: Beacon, ..erigon })).collect()
    }

    fn guess_by_client(&self) -> Option<Guess> {
        let ((client, is_by_program), settings) = (self.find_client()?, &self.settings);
        let runs_validator = settings.programs.iter().any(|program| program == "validator");
        let relays = settings.programs.iter().any(|program| program == "relayer")
            || settings.has_any(&["hyp-relaychains", "relaychains"]);
        let software = match client.software {
            Beacon if runs_validator || settings.has_subcommand(&VALIDATOR_COMMANDS) => ValidatorClient,
            Beacon if settings.find_enabled(&["beacon-nodes", "beacon-node", "beacon-rpc-provider"]).is_some() => {
                ValidatorClient
            }
            // One image has all agents.
            HyperlaneRelayer if runs_validator || !relays => HyperlaneValidator,
            software => software,
        };
        let has_namesakes = WITH_NAMESAKES.contains(&client.names[0]);
        let is_by_program = is_by_program
            && (!WITH_NAMESAKES[..2].contains(&client.names[0])
                || software == ValidatorClient
                || settings.has_subcommand(&NODE_COMMANDS));
        let usual = software.source(false).usual_ports();
        let is_plausible = is_by_program
            || !(software.is_node() || software == Hermes)
            || self.has_peer_port()
            || self.ports.iter().any(|(_, number)| *number == client.port || usual.contains(number))
            || settings.has_subcommand(&NODE_COMMANDS)
            || settings.has_any(&["datadir", "data-dir", "base-path", "ledger", "home"])
            || (!has_namesakes
                && self.ports.iter().filter_map(|port| port.0.as_ref()).any(|name| name.contains("rpc")))
            || (!has_namesakes && self.ports.is_empty());
        let is_its = |name: &&&str| {
            has_words(&self.image[1], name) || settings.programs.iter().any(|program| program == *name)
        };
        let from = format!("it seems to run {}", client.names.iter().find(is_its).unwrap_or(&client.names[0]));
        is_plausible.then_some(Guess { software, client: Some(client), from, is_by_program })
    }

    /// By flags that only one kind of software has.
    fn guess_by_settings(&self) -> Option<Guess> {
        let kinds: [(&[&str], Software); 5] = [
            (&["priv-validator-laddr", "rpc-laddr", "p2p-laddr", "minimum-gas-prices", "p2p-seeds"], CometBft),
            (&["collator", "unsafe-rpc-external", "rpc-external", "prometheus-external"], Substrate),
            (&["authrpc-jwtsecret", "syncmode", "gcmode", "http-vhosts"], Execution),
            (&["beacon-nodes", "beacon-rpc-provider", "beacon-node-api-endpoint"], ValidatorClient),
            (&["vote-account", "no-voting", "known-validator"], Solana),
        ];
        kinds.into_iter().find_map(|(names, software)| {
            let from = self.settings.find_all(names).next()?.describe();
            // Monitors name beacon nodes, too.
            let fits = software != ValidatorClient || self.settings.has_subcommand(&VALIDATOR_COMMANDS);
            fits.then_some(Guess { software, client: None, from, is_by_program: false })
        })
    }

    fn guess_by_port(&self) -> Option<Guess> {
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
        Some(Guess { software, client: None, from: format!("it has the port {number}"), is_by_program: false })
    }
}
