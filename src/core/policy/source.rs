//! Sources of telemetry, and the signals that each one provides.

use mainstay_resources::policy::{Combine, Exporter, IbcChain, PortName};
use serde::{Deserialize, Serialize};

use crate::signal::{Signal, metrics};

/// A source, polled for each target.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Source {
    pub name: String,
    pub kind: SourceKind,
    #[serde(default, skip_serializing_if = "is_default")]
    pub options: Options,
    /// Polling interval (milliseconds).
    pub every: u64,
    /// Timeout of a whole poll (milliseconds).
    pub timeout: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SourceKind {
    /// The RPC of a `CometBFT` node.
    CometBft {
        /// The container port of the RPC.
        port: PortName,
        /// The container port of the Cosmos REST API, if that is polled too.
        rest: Option<PortName>,
    },
    /// The JSON-RPC of an Ethereum execution client.
    Execution(PortName),
    /// The Beacon API of an Ethereum consensus client.
    Consensus(PortName),
    /// The JSON-RPC of op-node.
    OpNode(PortName),
    /// The JSON-RPC of a Substrate node.
    Substrate(PortName),
    /// The JSON-RPC of a Solana validator.
    Solana {
        /// The container port of the RPC.
        port: PortName,
        /// The vote account, for a validator's own signals.
        vote_account: Option<String>,
    },
    /// The HTTP API of a Web3Signer.
    Web3Signer(PortName),
    /// The REST API of a Hermes relayer.
    Hermes(PortName),
    /// The HTTP API of a Chainlink node.
    Chainlink(PortName),
    /// A price feed on an EVM chain, through the network's references.
    Feed {
        /// The contract: `0x` and 40 digits.
        contract: String,
        /// It publishes at least this often (milliseconds).
        heartbeat: u64,
    },
    /// The balance of a wallet, through the network's references.
    Wallet {
        address: String,
        /// The smallest unit of the coin, on Cosmos chains.
        denom: String,
        /// Decimal places of the coin.
        decimals: u32,
    },
    /// A metrics endpoint.
    Scrape {
        port: PortName,
        path: String,
        /// The exporter whose well-known metrics are read.
        reads: Option<Exporter>,
        /// Further metrics to read, by name.
        picks: Vec<Pick>,
    },
    HttpJson {
        port: PortName,
        path: String,
        /// The values to read, by JSON pointer.
        picks: Vec<Pick>,
    },
    /// The requests of a client.
    Api { port: PortName, requests: Vec<super::Request> },
    /// The metrics that show its work.
    Work { port: PortName, metrics: Box<super::WorkMetrics> },
    /// A query to the Prometheus server in the operator's configuration, sent once for all targets.
    Prometheus {
        query: String,
        /// The label that contains the pod's name.
        target_label: String,
        /// The signal that the query's value is.
        signal: Signal,
        /// The highest age of a sample (milliseconds); 0 in decisions recorded by older versions.
        #[serde(default)]
        max_age: u64,
    },
    /// The chains of a relayer, read once for all targets.
    Ibc(Vec<IbcChain>),
}

/// A signal, and its location in an answer.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Pick {
    pub signal: Signal,
    /// The name of a metric, or a JSON pointer.
    pub at: String,
    /// Labels that a series must have.
    pub labels: Vec<(String, String)>,
    /// How to combine several series; `None`: more than one is an error.
    pub combine: Option<Combine>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub conversion: Conversion,
}

/// Not a part of `SourceKind`, whose form is fixed by recorded decisions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Options {
    /// The path of a known API, without a trailing slash.
    pub path: String,
    /// Indices or public keys of Ethereum validators.
    pub validators: Vec<String>,
    pub call: Option<Call>,
    /// A JSON pointer to the chain id.
    pub chain_id: Option<String>,
}

/// A JSON-RPC call.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Call {
    pub method: String,
    /// A JSON list or object.
    pub params: String,
}

/// How a value in an answer becomes that of a signal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Conversion {
    #[default]
    AsIs,
    /// Divided by ten to this power.
    Decimals(u32),
    /// The time since then.
    Timestamp,
    Length,
    Equals(String),
    NotEquals(String),
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Signals from the RPC of a `CometBFT` node.
pub const COMETBFT: &[Signal] = &[
    Signal::Reachable,
    Signal::RpcLatency,
    Signal::Head,
    Signal::BlockTimeSkew,
    Signal::Syncing,
    Signal::Peers,
    Signal::Signing,
    Signal::BlockHash,
    Signal::AppHash,
    Signal::Round,
    Signal::RoundAge,
    Signal::Mempool,
    Signal::BlockInterval,
    Signal::TxThroughput,
    Signal::SignerAnswers,
    Signal::MissedBlocks,
    Signal::MissedRatio,
    Signal::Jailed,
    Signal::Tombstoned,
];

/// Signals from the JSON-RPC of an Ethereum execution client.
pub const EXECUTION: &[Signal] = &[
    Signal::Reachable,
    Signal::RpcLatency,
    Signal::Head,
    Signal::BlockTimeSkew,
    Signal::BlockHash,
    Signal::Finalized,
    Signal::FinalityLag,
    Signal::Syncing,
    Signal::Peers,
    Signal::Mempool,
    Signal::BlockInterval,
    Signal::TxThroughput,
    Signal::GasThroughput,
    Signal::GasUtilisation,
    Signal::ClientReady,
    Signal::ScheduledFork,
    SYNC_PROGRESS,
];

/// Signals from the Beacon API.
pub const CONSENSUS: &[Signal] = &[
    Signal::Reachable,
    Signal::RpcLatency,
    Signal::Head,
    Signal::BlockTimeSkew,
    Signal::BlockHash,
    Signal::Finalized,
    Signal::FinalityLag,
    Signal::Syncing,
    Signal::Peers,
    Signal::ExecutionOffline,
    Signal::ScheduledFork,
    Signal::Signing,
    Signal::Tombstoned,
];

/// Signals from the JSON-RPC of op-node.
pub const OP_NODE: &[Signal] = &[
    Signal::Reachable,
    Signal::RpcLatency,
    Signal::Head,
    Signal::BlockTimeSkew,
    Signal::Finalized,
    Signal::FinalityLag,
    Signal::Peers,
    Signal::L1HeadAge,
    Signal::DerivationAge,
];

/// Signals from the JSON-RPC of a Substrate node.
pub const SUBSTRATE: &[Signal] = &[
    Signal::Reachable,
    Signal::RpcLatency,
    Signal::Head,
    Signal::BlockHash,
    Signal::Finalized,
    Signal::FinalityLag,
    Signal::Syncing,
    Signal::Peers,
    Signal::Mempool,
];

/// Signals from the JSON-RPC of a Solana validator.
pub const SOLANA: &[Signal] = &[
    Signal::Reachable,
    Signal::RpcLatency,
    Signal::Head,
    Signal::BlockTimeSkew,
    Signal::BlockHash,
    Signal::Finalized,
    Signal::FinalityLag,
    Signal::Syncing,
    Signal::TxThroughput,
    Signal::Signing,
    Signal::Jailed,
    Signal::LastSignedAge,
];

/// Signals from a Web3Signer.
pub const WEB3SIGNER: &[Signal] = &[Signal::Reachable, Signal::RpcLatency, Signal::SignerAnswers];

/// Signals from the REST API of Hermes.
pub const HERMES: &[Signal] = &[Signal::Reachable, Signal::RpcLatency, Signal::RelayWorkers];

/// Signals from a Chainlink node.
pub const CHAINLINK: &[Signal] = &[Signal::Reachable, Signal::RpcLatency, FAILING_CHECKS, Signal::RelayLag];

/// Signals from a price feed.
pub const FEED: &[Signal] = &[Signal::FeedAge, Signal::FeedOverdue];

/// Signals from a wallet.
pub const WALLET: &[Signal] = &[Signal::WalletBalance, Signal::WalletRunway];

/// Signals from the chains of a relayer.
pub const IBC: &[Signal] = &[
    Signal::RelayBacklog,
    Signal::RelayBacklogAge,
    Signal::ClientExpiry,
    Signal::TrustingPeriodUsed,
    Signal::WalletBalance,
    Signal::WalletRunway,
];

/// A packet or an acknowledgement that has waited longer (milliseconds) is late: each takes a few blocks.
pub const PACKET_IS_LATE_AFTER: u64 = 45_000;

/// The number of failing checks of a Chainlink node.
pub const FAILING_CHECKS: Signal = metrics::FAILING_CHECKS;

/// The progress of a node's sync, in numbers of its own.
pub const SYNC_PROGRESS: Signal = metrics::SYNC_PROGRESS;

impl Pick {
    /// One value, without a conversion.
    pub fn new(signal: Signal, at: &str) -> Self {
        Self { signal, at: at.into(), labels: Vec::new(), combine: None, conversion: Conversion::AsIs }
    }
}

impl Source {
    pub fn new(name: &str, kind: SourceKind, every: u64, timeout: u64) -> Self {
        Self { name: name.into(), kind, options: Options::default(), every, timeout }
    }

    /// How long a sample is valid (milliseconds): three intervals, and at least one whole poll. The samples of a query are
    /// older, because another program took them.
    pub fn stale_after(&self) -> u64 {
        let scraped = match self.kind {
            SourceKind::Prometheus { max_age, .. } => max_age,
            _ => 0,
        };
        (3 * self.every).max(self.every + self.timeout).max(scraped)
    }

    /// The timeout after one that has run out, if that is the preset's. These clients are restarted soon after a
    /// hang, so a throttled CPU or a large page must not look like one.
    pub fn patient_timeout(&self) -> Option<u64> {
        let has_short_wait = self.kind.software().is_some_and(|of| !of.is_node());
        Some((2 * self.every).min(10_000))
            .filter(|patient| has_short_wait && self.timeout == 2_000 && *patient > self.timeout)
    }
}

impl SourceKind {
    /// The port of the pod that it asks.
    pub const fn port(&self) -> Option<&PortName> {
        match self {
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
            | Self::HttpJson { port, .. } => Some(port),
            Self::Feed { .. } | Self::Wallet { .. } | Self::Prometheus { .. } | Self::Ibc(_) => None,
        }
    }

    /// The signals that it provides: a poll has a value or an error for each of them.
    pub fn signals(&self) -> Vec<Signal> {
        match self {
            Self::CometBft { .. } => COMETBFT.into(),
            Self::Execution(_) => EXECUTION.into(),
            Self::Consensus(_) => CONSENSUS.into(),
            Self::OpNode(_) => OP_NODE.into(),
            Self::Substrate(_) => SUBSTRATE.into(),
            Self::Solana { .. } => SOLANA.into(),
            Self::Web3Signer(_) => WEB3SIGNER.into(),
            Self::Hermes(_) => HERMES.into(),
            Self::Chainlink(_) => CHAINLINK.into(),
            Self::Feed { .. } => FEED.into(),
            Self::Wallet { .. } => WALLET.into(),
            Self::Ibc(_) => IBC.into(),
            Self::Scrape { reads, picks, .. } => {
                let known = reads.map_or(&[][..], metrics::known).iter().map(|metric| metric.signal);
                signals_of_endpoint(known.chain(picks.iter().map(|pick| pick.signal)))
            }
            Self::HttpJson { picks, .. } => signals_of_endpoint(picks.iter().map(|pick| pick.signal)),
            Self::Api { requests, .. } => {
                let hash = requests.iter().find_map(|request| request.hash.as_ref().map(|_| Signal::BlockHash));
                signals_of_endpoint(self.picks().into_iter().map(|pick| pick.signal).chain(hash))
            }
            Self::Work { metrics, .. } => signals_of_endpoint(metrics.list_signals()),
            Self::Prometheus { signal, .. } => vec![*signal],
        }
    }

    /// The values that the policy names itself.
    pub fn picks(&self) -> Vec<&Pick> {
        match self {
            Self::Scrape { picks, .. } | Self::HttpJson { picks, .. } => picks.iter().collect(),
            Self::Api { requests, .. } => requests.iter().flat_map(|request| &request.picks).collect(),
            _ => Vec::new(),
        }
    }

    /// Whether it is queried once for all targets of a policy instead of polled per target.
    pub const fn is_a_query(&self) -> bool {
        matches!(self, Self::Prometheus { .. } | Self::Ibc(_))
    }

    /// Its name in manifests, metrics and on the command line.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::CometBft { .. } => "cometbft",
            Self::Execution(_) => "execution",
            Self::Consensus(_) => "consensus",
            Self::OpNode(_) => "opNode",
            Self::Substrate(_) => "substrate",
            Self::Solana { .. } => "solana",
            Self::Web3Signer(_) => "web3signer",
            Self::Hermes(_) => "hermes",
            Self::Chainlink(_) => "chainlink",
            Self::Feed { .. } => "feed",
            Self::Wallet { .. } => "wallet",
            Self::Ibc(_) => "ibc",
            Self::Scrape { .. } => "scrape",
            Self::HttpJson { .. } => "httpJson",
            Self::Api { .. } => "api",
            Self::Work { .. } => "work",
            Self::Prometheus { .. } => "prometheus",
        }
    }
}

pub fn reads_op_node(sources: &[Source]) -> bool {
    sources.iter().any(|source| matches!(source.kind, SourceKind::OpNode(_)))
}

/// That source is the first of a policy, so that what the chains show outranks the relayer's own metrics.
pub fn reads_ibc(sources: &[Source]) -> bool {
    sources.first().is_some_and(|source| matches!(source.kind, SourceKind::Ibc(_)))
}

/// Those that every answer gives, then those that are read from it. Each is listed once, where it first appears.
fn signals_of_endpoint(read: impl Iterator<Item = Signal>) -> Vec<Signal> {
    let mut seen = vec![Signal::Reachable, Signal::RpcLatency];
    for signal in read {
        if !seen.contains(&signal) {
            seen.push(signal);
        }
    }
    seen
}
