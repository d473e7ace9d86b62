//! The family, the role and the source of each kind of software.

use mainstay_resources::{
    Family,
    policy::{Exporter, PortName, Role},
};
use serde_json::{Value, json};

use crate::{client::Software, policy::SourceKind};

impl Software {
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
