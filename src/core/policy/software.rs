//! The family, the role and the source of each kind of software.

use mainstay_resources::{
    Family, RestartCost,
    policy::{Exporter, PortName, Role},
};
use serde_json::{Value, json};

use crate::{
    client::{Software, list_clients},
    policy::{Policy, SourceKind},
};

impl SourceKind {
    /// The software that it reads; `None` if that may be any.
    pub const fn software(&self) -> Option<Software> {
        Some(match self {
            Self::CometBft { .. } => Software::CometBft,
            Self::Substrate(_) => Software::Substrate,
            Self::Solana { .. } => Software::Solana,
            Self::Execution(_) => Software::Execution,
            Self::Consensus(_) => Software::Beacon,
            Self::OpNode(_) => Software::OpNode,
            Self::Api { .. } => Software::OtherNode,
            Self::Web3Signer(_) => Software::Web3Signer,
            Self::Hermes(_) => Software::Hermes,
            Self::Chainlink(_) => Software::Chainlink,
            Self::Scrape { reads: Some(exporter), .. } => match exporter {
                Exporter::CometBFT => Software::CometBft,
                Exporter::Substrate => Software::Substrate,
                Exporter::Solana => Software::Solana,
                Exporter::EthereumExecution => Software::Execution,
                Exporter::EthereumConsensus => Software::Beacon,
                Exporter::EthereumValidator => Software::ValidatorClient,
                Exporter::Hermes => Software::Hermes,
                Exporter::Rly => Software::Rly,
                Exporter::Hyperlane => Software::HyperlaneRelayer,
                Exporter::Chainlink => Software::Chainlink,
                Exporter::Pyth => Software::Pyth,
                Exporter::Machine => return None,
            },
            _ => return None,
        })
    }
}

impl Policy {
    fn list_software(&self) -> impl Iterator<Item = Software> {
        self.sources.iter().filter_map(|source| source.kind.software())
    }

    pub fn restart_cost(&self) -> RestartCost {
        let of_client = self.client.as_ref().and_then(|client| client.spec.restart_cost);
        of_client.or_else(|| self.list_software().map(Software::restart_cost).max()).unwrap_or(RestartCost::High)
    }

    /// Whether its sources read only software of which some client loses nothing by a kill. Each pod may show another client.
    pub fn is_kill_safe(&self) -> bool {
        let is_safe = |software| {
            list_clients().iter().any(|client| client.kind == Some(software) && client.kill_is_safe.is_some())
        };
        self.list_software().map(is_safe).min() == Some(true)
    }

    /// The seconds in which its nodes can end without damage to their database; `None` if they have none.
    pub fn find_needed_grace(&self) -> Option<u64> {
        let has_database = |software: Software| software.is_node() && software != Software::OpNode;
        let is_node = matches!(self.role, Role::FullNode | Role::Sentry | Role::Validator)
            && self.list_software().map(has_database).max().unwrap_or(true);
        is_node.then(|| super::preset(self, self.role).least_grace)
    }
}

impl Software {
    pub const fn restart_cost(self) -> RestartCost {
        match self {
            Self::CometBft | Self::Substrate => RestartCost::Medium,
            _ if self.is_node() => RestartCost::High,
            _ => RestartCost::Low,
        }
    }

    pub const fn family(self) -> Family {
        match self {
            Self::CometBft | Self::CometBftSigner | Self::Hermes | Self::Rly => Family::CometBFT,
            Self::Substrate => Family::Substrate,
            Self::Solana => Family::Solana,
            Self::OtherNode => Family::Other,
            Self::DistributedValidator | Self::Beacon | Self::ValidatorClient | Self::Web3Signer => {
                Family::EthereumConsensus
            }
            Self::Execution
            | Self::OpNode
            | Self::HyperlaneRelayer
            | Self::HyperlaneValidator
            | Self::Chainlink
            | Self::Pyth => Family::EthereumExecution,
        }
    }

    /// `None` for a node, whose role depends on its keys.
    pub const fn role(self) -> Option<Role> {
        match self {
            Self::CometBft
            | Self::Substrate
            | Self::Solana
            | Self::Execution
            | Self::OtherNode
            | Self::OpNode
            | Self::Beacon => None,
            Self::ValidatorClient | Self::HyperlaneValidator => Some(Role::Validator),
            Self::Web3Signer | Self::DistributedValidator | Self::CometBftSigner => Some(Role::Signer),
            Self::Hermes | Self::Rly | Self::HyperlaneRelayer => Some(Role::Relayer),
            Self::Chainlink | Self::Pyth => Some(Role::Oracle),
        }
    }

    pub const fn is_node(self) -> bool {
        self.role().is_none()
    }

    /// The source at its API or, if it has none or `is_metrics`, at its metrics. Its port is to be replaced.
    pub fn source(self, is_metrics: bool) -> SourceKind {
        let port = PortName::Number(0);
        let metrics =
            |port| SourceKind::Scrape { port, path: String::new(), reads: self.exporter(), picks: Vec::new() };
        match self {
            _ if is_metrics => metrics(port),
            Self::CometBft => SourceKind::CometBft { port, rest: None },
            Self::OtherNode => SourceKind::Api { port, requests: Vec::new() },
            Self::Substrate => SourceKind::Substrate(port),
            Self::Solana => SourceKind::Solana { port, vote_account: None },
            Self::Execution => SourceKind::Execution(port),
            Self::OpNode => SourceKind::OpNode(port),
            Self::Beacon => SourceKind::Consensus(port),
            Self::Web3Signer => SourceKind::Web3Signer(port),
            Self::Chainlink => SourceKind::Chainlink(port),
            _ => metrics(port),
        }
    }

    pub const fn exporter(self) -> Option<Exporter> {
        Some(match self {
            Self::CometBft | Self::CometBftSigner => Exporter::CometBFT,
            Self::Substrate => Exporter::Substrate,
            Self::Execution => Exporter::EthereumExecution,
            Self::Beacon => Exporter::EthereumConsensus,
            Self::ValidatorClient | Self::Web3Signer => Exporter::EthereumValidator,
            Self::Hermes => Exporter::Hermes,
            Self::Rly => Exporter::Rly,
            Self::HyperlaneRelayer | Self::HyperlaneValidator => Exporter::Hyperlane,
            Self::Pyth => Exporter::Pyth,
            Self::Solana | Self::OpNode | Self::OtherNode | Self::DistributedValidator | Self::Chainlink => {
                return None;
            }
        })
    }

    pub fn has_api(self) -> bool {
        !matches!(self.source(false), SourceKind::Scrape { .. })
    }

    /// The source as a policy has it.
    pub fn write_source(self, name: &str, port: &PortName, is_metrics: bool, path: &str) -> Value {
        let (source, mut fields) = (self.source(is_metrics), json!({"port": port}));
        if !path.is_empty() {
            fields["path"] = path.into();
        }
        if let SourceKind::Scrape { reads: Some(exporter), .. } = source {
            fields["reads"] = json!(exporter);
        }
        json!({"name": name, source.name(): fields})
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::CometBft => "CometBFT",
            Self::Substrate => "Substrate",
            Self::Solana => "Solana",
            Self::Execution => "execution client",
            Self::OpNode => "op-node",
            Self::Beacon => "beacon node",
            Self::ValidatorClient => "validator client",
            Self::Web3Signer => "Web3Signer",
            Self::CometBftSigner => "remote signer",
            Self::OtherNode => "node",
            Self::DistributedValidator => "distributed validator",
            Self::Hermes => "Hermes",
            Self::Rly => "rly",
            Self::HyperlaneRelayer => "Hyperlane relayer",
            Self::HyperlaneValidator => "Hyperlane validator",
            Self::Chainlink => "Chainlink",
            Self::Pyth => "Pyth",
        }
    }
}
