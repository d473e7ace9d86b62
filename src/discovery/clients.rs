//! Recognises the software in a container by its program, its image and its ports.

use mainstay_core::client::{
    Client, Namesakes,
    Software::{
        self, Beacon, CometBft, Execution, Hermes, HyperlaneRelayer, HyperlaneValidator, Solana, Substrate,
        ValidatorClient,
    },
    list_clients,
};

use super::{container::Container, has_words};

/// Words in the images and names of containers that work beside nodes, and may have their ports or answer like them.
const NO_NODES: [&str; 35] = [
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
    "loadbalancer",
    "lb",
    "openresty",
    "caddy",
    "varnish",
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
    /// A node of no family is known by its client.
    pub fn name_software(&self) -> &'static str {
        self.client
            .filter(|_| self.software == Software::OtherNode)
            .map_or(self.software.name(), |client| &client.id)
    }
}

impl Container {
    /// With whether its program shows it. That counts more than its image, and that more than its name.
    pub fn find_client(&self, own: &[&'static Client]) -> Option<(&'static Client, bool)> {
        let image = self.image.join("-");
        let runs = |client: &Client| client.programs.iter().any(|name| self.settings.programs.contains(name));
        // The publisher alone says nothing.
        let is_in_image = |name: &String| {
            image.contains(name)
                && (has_words(&self.image[1], name) || image.ends_with(&format!("-{name}")) || image == *name)
        };
        let weigh = |client: &Client| {
            [runs(client), client.programs.iter().any(is_in_image), client.programs.contains(&self.name)]
        };
        let named: Vec<_> = list_clients()
            .iter()
            .chain(own.iter().copied())
            .filter(|client| weigh(client).contains(&true))
            .collect();
        let best = *named.iter().max_by_key(|client| (weigh(client), client.kind))?;
        // A fork may keep the name of its original's program.
        let fork = named.iter().filter(|fork| fork.refines.contains(&best.name)).max_by_key(|fork| weigh(fork));
        Some((fork.copied().unwrap_or(best), runs(best)))
    }

    pub fn is_no_node(&self) -> bool {
        let is_named = |words: &&str| has_words(&self.image[1], words) || has_words(&self.name, words);
        let runs_a_client = self.client.is_some_and(|(_, is_by_program)| is_by_program);
        self.client.is_some_and(|(client, _)| client.kind.is_none())
            || (NO_NODES.iter().any(is_named) && !runs_a_client)
            || self.settings.programs.iter().any(|program| ["scraper", "bootnode"].contains(&program.as_str()))
            || self.settings.has_subcommand(&["boot_node", "bootnode"])
    }

    /// Such as Clef and `EthSigner`, whose API looks like that of a node.
    pub fn is_named_like_a_signer(&self) -> bool {
        let mut names = self.settings.programs.iter().chain([&self.image[1], &self.name]);
        self.client.is_none_or(|(_, is_by_program)| !is_by_program)
            && names.any(|name| ["signer", "clef", "kms", "dirk", "vault"].iter().any(|part| name.contains(part)))
    }

    pub fn may_be_relevant(&self) -> bool {
        !self.is_no_node()
            && (self.client.is_some()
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
        let beacon = guess
            .clone()
            .filter(|guess| guess.client.is_some_and(|client| client.beacon_api_port.is_some()) && has_beacon_api);
        guess.into_iter().chain(beacon.map(|erigon| Guess { software: Beacon, ..erigon })).collect()
    }

    fn guess_by_client(&self) -> Option<Guess> {
        let ((client, is_by_program), settings) = (self.client?, &self.settings);
        let runs_validator = settings.programs.iter().any(|program| program == "validator");
        let relays = settings.programs.iter().any(|program| program == "relayer")
            || settings.has_any(&["hyp-relaychains", "relaychains"]);
        let software = match client.kind? {
            Beacon if runs_validator || settings.has_subcommand(&VALIDATOR_COMMANDS) => ValidatorClient,
            Beacon if settings.find_enabled(&["beacon-nodes", "beacon-node", "beacon-rpc-provider"]).is_some() => {
                ValidatorClient
            }
            // One image has all agents.
            HyperlaneRelayer if runs_validator || !relays => HyperlaneValidator,
            software => software,
        };
        let has_namesakes = client.namesakes.is_some();
        let is_by_program = is_by_program
            && (client.namesakes != Some(Namesakes::Programs)
                || software == ValidatorClient
                || settings.has_subcommand(&NODE_COMMANDS));
        let usual = software.source(false).usual_ports();
        let is_plausible = is_by_program
            || !(software.is_node() || software == Hermes)
            || self.has_peer_port()
            || self.ports.iter().any(|(_, number)| Some(*number) == client.port || usual.contains(number))
            || settings.has_subcommand(&NODE_COMMANDS)
            || settings.has_any(&["datadir", "data-dir", "base-path", "ledger", "home"])
            || (!has_namesakes
                && self.ports.iter().filter_map(|port| port.0.as_ref()).any(|name| name.contains("rpc")))
            || (!has_namesakes && self.ports.is_empty());
        let is_its = |name: &&String| {
            has_words(&self.image[1], name) || settings.programs.iter().any(|program| program == *name)
        };
        let from = format!("it seems to run {}", client.programs.iter().find(is_its).or(client.programs.first())?);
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
        let (number, software) = numbers.into_iter().find(|(number, _)| self.find_port(*number).is_some())?;
        Some(Guess { software, client: None, from: format!("it has the port {number}"), is_by_program: false })
    }
}
