//! Which ports of a pod may be asked for an API that no manifest has named.
//!
//! A request to the wrong port can do harm: a node takes any connection to its signer port for its signer, and bans peers
//! that speak HTTP. So a port has to look like an API by its name or its usual number, and like nothing else.

use std::{cmp::Reverse, collections::BTreeMap, sync::LazyLock};

use mainstay_resources::{
    Family,
    policy::{Exporter, PortName, Role},
};

use super::{Policy, SourceKind};
use crate::client::{Software, list_clients};

/// The name and the number of a container port.
pub type DeclaredPort = (Option<String>, u16);

/// Parts of the names of signer, peer, engine and key manager ports, and of those that speak no plain HTTP.
const PRIVATE_NAMES: [&str; 19] = [
    "p2p", "peer", "gossip", "disc", "quic", "udp", "priv", "sign", "kms", "key", "valid", "auth", "engine",
    "admin", "raft", "grpc", "socket", "pprof", "debug",
];
/// The same by number: `CometBFT`'s peers, application and signer, Horcrux, Clef, engine APIs, the peers of execution clients,
/// Substrate, op-node and Prysm, and the key managers of Lighthouse and Prysm.
const PRIVATE_NUMBERS: [u16; 17] = [
    26656, 26658, 26659, 1234, 2222, 8550, 8551, 9551, 30303, 30304, 30333, 30334, 9222, 12000, 13000, 5062, 7500,
];
/// The peer port of beacon nodes, and the API of Web3Signer.
const PEERS_OR_SIGNER: u16 = 9000;
const API_NAMES: [&str; 6] = ["rpc", "http", "api", "json", "rest", "gateway"];
const METRICS_NAMES: [&str; 4] = ["metric", "prom", "telemetry", "monitor"];

pub fn is_private_port(name: Option<&str>, number: u16) -> bool {
    let by_name = |name: &str| {
        PRIVATE_NAMES.iter().any(|part| name.contains(part)) || name.split('-').any(|word| word == "ws")
    };
    PRIVATE_NUMBERS.contains(&number)
        || [26656, 26658, 26659, 8551].iter().any(|usual| is_shifted(number, *usual))
        || (number == PEERS_OR_SIGNER && !name.is_some_and(is_metrics_name))
        || name.is_some_and(by_name)
}

/// Several nodes on one machine often differ only in the first digit of their ports: 26657 and 36657, 8545 and 18545.
const fn is_shifted(number: u16, usual: u16) -> bool {
    number % 10_000 == usual % 10_000
}

pub fn is_metrics_name(name: &str) -> bool {
    METRICS_NAMES.iter().any(|part| name.contains(part))
}

pub fn is_api_name(name: &str) -> bool {
    !is_metrics_name(name) && API_NAMES.iter().any(|part| name.contains(part))
}

/// The most common first.
fn list_api_ports(software: Software) -> &'static [u16] {
    static PORTS: LazyLock<BTreeMap<Software, Vec<u16>>> = LazyLock::new(|| {
        let ports = list_clients()
            .iter()
            .flat_map(|client| [client.kind.zip(client.port), Some(Software::Beacon).zip(client.beacon_api_port)]);
        let mut all: Vec<_> = ports.flatten().collect();
        all.sort_unstable();
        let mut alike: Vec<_> = all.chunk_by(PartialEq::eq).collect();
        alike.sort_by_key(|clients| Reverse(clients.len()));
        let mut by_software = BTreeMap::<_, Vec<_>>::new();
        for (software, port) in alike.into_iter().map(|clients| clients[0]) {
            by_software.entry(software).or_default().push(port);
        }
        by_software
    });
    PORTS.get(&software).map_or(&[], Vec::as_slice)
}

impl SourceKind {
    /// The same source at another port.
    #[must_use]
    pub fn at_port(mut self, other: PortName) -> Self {
        match &mut self {
            Self::CometBft { port, .. }
            | Self::Execution(port)
            | Self::Consensus(port)
            | Self::OpNode(port)
            | Self::Substrate(port)
            | Self::Solana { port, .. }
            | Self::Web3Signer(port)
            | Self::Hermes(port)
            | Self::Chainlink(port)
            | Self::Scrape { port, .. }
            | Self::Api { port, .. }
            | Self::Work { port, .. }
            | Self::HttpJson { port, .. } => *port = other,
            Self::Feed { .. } | Self::Wallet { .. } | Self::Prometheus { .. } | Self::Ibc(_) => {}
        }
        self
    }

    /// The default ports of its clients. None for a source whose answer would not show that the port is the right one.
    pub fn usual_ports(&self) -> &'static [u16] {
        match self {
            Self::CometBft { .. } => list_api_ports(Software::CometBft),
            Self::Execution(_) => list_api_ports(Software::Execution),
            Self::Consensus(_) => list_api_ports(Software::Beacon),
            Self::OpNode(_) => list_api_ports(Software::OpNode),
            Self::Substrate(_) => &[9944, 9933],
            Self::Solana { .. } => list_api_ports(Software::Solana),
            Self::Web3Signer(_) => &[PEERS_OR_SIGNER],
            Self::Hermes(_) => &[3000],
            Self::Chainlink(_) => &[6688],
            Self::Scrape { reads: Some(exporter), .. } => match exporter {
                Exporter::CometBFT => &[26660],
                Exporter::EthereumExecution => &[6060, 9001, 9545],
                Exporter::EthereumConsensus => &[5054, 8008, 8080],
                Exporter::EthereumValidator => &[5064, 8008, 8081, 8108],
                Exporter::Substrate => &[9615],
                Exporter::Solana => &[8080],
                Exporter::Hermes => &[3001],
                Exporter::Rly => &[5184, 5183],
                Exporter::Hyperlane | Exporter::Pyth => &[9090],
                Exporter::Chainlink => &[6688],
                Exporter::Machine => &[9100],
            },
            Self::Scrape { .. }
            | Self::Api { .. }
            | Self::Work { .. }
            | Self::HttpJson { .. }
            | Self::Feed { .. }
            | Self::Wallet { .. }
            | Self::Prometheus { .. }
            | Self::Ibc(_) => &[],
        }
    }

    /// The declared ports at which this source may be tried: first the usual ones, and last those with only a fitting name.
    pub fn list_likely_ports<'a>(&self, declared: &'a [DeclaredPort]) -> Vec<&'a DeclaredPort> {
        let usual = self.usual_ports();
        let fits =
            if matches!(self, Self::Scrape { .. } | Self::Work { .. }) { is_metrics_name } else { is_api_name };
        let has_number = |number: u16| usual.iter().any(|usual| is_shifted(number, *usual));
        let is_likely = |(name, number): &&DeclaredPort| {
            (!usual.is_empty() || matches!(self, Self::Api { .. } | Self::Work { .. }))
                && !is_private_port(name.as_deref(), *number)
                && (has_number(*number) || name.as_deref().is_some_and(fits))
        };
        let mut likely: Vec<_> = declared.iter().filter(is_likely).collect();
        likely.sort_by_key(|(_, number)| (!usual.contains(number), !has_number(*number)));
        likely
    }
}

impl Policy {
    /// The `http-api` of a validator client is its key manager.
    pub fn may_learn_port(&self, source: &SourceKind) -> bool {
        (self.family, self.role) != (Family::EthereumConsensus, Role::Validator)
            || matches!(source, SourceKind::Scrape { .. })
    }
}

/// By name, since the pods of a policy may differ in their numbers; unless another container has a port of that name.
pub fn name_port((name, number): &DeclaredPort, declared: &[DeclaredPort]) -> PortName {
    let is_unique = |name: &&String| declared.iter().filter(|port| port.0.as_ref() == Some(name)).count() == 1;
    name.as_ref().filter(is_unique).cloned().map_or(PortName::Number(*number), PortName::Name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(kind: &SourceKind, declared: &[(&str, u16)]) -> String {
        let named = |(name, number): &(&str, u16)| ((!name.is_empty()).then(|| (*name).to_owned()), *number);
        let declared: Vec<_> = declared.iter().map(named).collect();
        let likely = kind.list_likely_ports(&declared).into_iter().map(|port| name_port(port, &declared));
        serde_json::json!(likely.collect::<Vec<_>>()).to_string()
    }

    #[test]
    fn signer_peer_engine_and_key_manager_ports_are_never_tried() {
        let private = [
            ("privvalidator", 36659),
            ("rpc", 26659),
            ("auth-rpc", 18551),
            ("http-engineapi", 1),
            ("http", 8551),
            ("http", 9000),
            ("keymanager-api", 2),
            ("validator-api", 3),
            ("p2p-rpc", 4),
            ("ws-rpc", 8546),
            ("rpc", 36659),
        ];
        assert_eq!(list(&SourceKind::Execution(PortName::Number(1)), &private), "[]");
    }

    #[test]
    fn name_that_a_signer_has_too_is_not_used() {
        assert_eq!(
            list(&SourceKind::Execution(PortName::Number(1)), &[("http", 9000), ("http", 18545)]),
            "[18545]"
        );
    }

    #[test]
    fn usual_port_comes_first_and_metrics_are_no_api() {
        let declared = [("http-metrics", 6060), ("api", 1), ("", 5051), ("", 15052), ("", 7)];
        assert_eq!(list(&SourceKind::Consensus(PortName::Number(5052)), &declared), r#"[5051,15052,"api"]"#);
    }
}
