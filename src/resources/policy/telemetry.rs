//! Telemetry sources. Policies name ports and paths, never hosts.

use derive_more::Display;
use kube::KubeSchema;
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::SignalSource;
use crate::{Duration, schema::inline_schema};

/// Fields of a source, of which exactly one is set.
const KINDS: [&str; 17] = [
    "cometbft",
    "execution",
    "consensus",
    "opNode",
    "substrate",
    "solana",
    "web3signer",
    "hermes",
    "chainlink",
    "feed",
    "wallet",
    "scrape",
    "httpJson",
    "prometheus",
    "api",
    "work",
    "ibc",
];

/// One endpoint of each target, or one query. The pod's own status needs no source: it is always observed.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new(exactly_one()).message(format!("exactly one of {}, such as cometbft: {{port: rpc}}", KINDS.join(", ")).as_str()))]
#[x_kube(validation = Rule::new("!has(self.every) || !self.every.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.every) >= duration('500ms') && duration(self.every) <= duration('5m'))").message("every: between 500ms and 5m").field_path(".every"))]
#[x_kube(validation = Rule::new("!has(self.timeout) || !self.timeout.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.timeout) >= duration('100ms') && duration(self.timeout) <= duration('30s'))").message("timeout: between 100ms and 30s").field_path(".timeout"))]
#[x_kube(validation = Rule::new("has(self.scrape) || has(self.httpJson) || has(self.prometheus) || !has(self.signals) || size(self.signals) == 0").message("signals goes with scrape, httpJson and prometheus: the other sources have fixed signals").field_path(".signals"))]
#[x_kube(validation = Rule::new("!has(self.httpJson) || (has(self.signals) && size(self.signals) > 0 && self.signals.all(s, has(s.pointer) && !has(s.metric)))").message("httpJson needs signals, each with a pointer: {signal: syncing, pointer: /syncing}").field_path(".signals"))]
#[x_kube(validation = Rule::new("!has(self.prometheus) || (has(self.signals) && size(self.signals) == 1 && self.signals.all(s, !has(s.pointer) && !has(s.metric)))").message("prometheus needs one signal for the query's value: signals: [{signal: missed_blocks}]").field_path(".signals"))]
#[x_kube(validation = Rule::new("!has(self.scrape) || !has(self.signals) || self.signals.all(s, has(s.metric) && !has(s.pointer))").message("each signal of scrape needs a metric: {signal: peers, metric: cometbft_p2p_peers}").field_path(".signals"))]
pub struct TelemetrySource {
    /// Name of the source; it replaces a source of the preset with the same name.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')").message("a lower-case name such as rpc or rpc-2"))]
    pub name: String,
    /// The RPC of a `CometBFT` node, and optionally its Cosmos REST API.
    pub cometbft: Option<CometBftSource>,
    /// The JSON-RPC of an Ethereum execution client.
    pub execution: Option<PortSource>,
    /// The Beacon API of an Ethereum consensus client.
    pub consensus: Option<PortSource>,
    /// The JSON-RPC of op-node, the consensus client of an OP Stack rollup.
    pub op_node: Option<PortSource>,
    /// The JSON-RPC of a Substrate node.
    pub substrate: Option<PortSource>,
    /// The JSON-RPC of a Solana validator.
    pub solana: Option<SolanaSource>,
    /// The HTTP API of a Web3Signer.
    pub web3signer: Option<PortSource>,
    /// The REST API of a Hermes relayer.
    pub hermes: Option<PortSource>,
    /// The HTTP API of a Chainlink node.
    pub chainlink: Option<PortSource>,
    /// A price feed on an EVM chain, read from the network's references.
    pub feed: Option<FeedSource>,
    /// The balance of a wallet, read from the network's references.
    pub wallet: Option<WalletSource>,
    /// A page of metrics in the Prometheus or `OpenMetrics` text format.
    pub scrape: Option<ScrapeSource>,
    /// A JSON document, or the answer to a JSON-RPC call.
    pub http_json: Option<HttpJsonSource>,
    /// A query from the operator's configuration, executed once for all targets.
    pub prometheus: Option<PrometheusSource>,
    /// The `requests` of the client. The preset's source of this kind is named `rpc`.
    pub api: Option<PortSource>,
    /// The metrics in the `work` of the client. The preset's source of this kind is named `work`.
    pub work: Option<PortSource>,
    /// The channels, light clients and accounts of an IBC relayer, read from its chains.
    pub ibc: Option<IbcSource>,
    /// The signals to read, for sources without fixed signals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub signals: Vec<SignalSource>,
    /// Indices or public keys of Ethereum validators, for `consensus` or a `scrape` that reads `EthereumValidator`. The first
    /// reads their status. A validator client is judged by their liveness; of many keys, name a sample.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 98)))]
    pub validators: Vec<String>,
    /// Interval between queries; 500ms to 5m. Default: the preset's.
    pub every: Option<Duration>,
    /// Timeout of a query, from the first byte sent to the last received; 100ms to 30s. Default: the preset's.
    pub timeout: Option<Duration>,
}

impl TelemetrySource {
    /// The port as it is written.
    pub fn port(&self) -> Option<&PortName> {
        let ports = self.list_apis().map(|(port, _)| port).chain(self.scrape.iter().map(|of| of.port.as_ref()));
        ports.flatten().chain(self.http_json.iter().map(|of| &of.port)).next()
    }

    /// The path of a known API as it is written.
    pub fn api_path(&self) -> Option<&str> {
        self.list_apis().find_map(|(_, path)| path)
    }

    /// The port and the path of each known API that it names.
    fn list_apis(&self) -> impl Iterator<Item = (Option<&PortName>, Option<&str>)> {
        let Self { execution, consensus, op_node, substrate, web3signer, hermes, chainlink, api, work, .. } = self;
        let plain = [execution, consensus, op_node, substrate, web3signer, hermes, chainlink, api, work];
        let plain = plain.into_iter().flatten().map(|of| (of.port.as_ref(), of.path.as_deref()));
        let cometbft = self.cometbft.iter().map(|of| (of.port.as_ref(), of.path.as_deref()));
        plain.chain(cometbft).chain(self.solana.iter().map(|of| (of.port.as_ref(), of.path.as_deref())))
    }
}

/// An endpoint that needs only a port.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PortSource {
    /// A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.
    pub port: Option<PortName>,
    /// Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
    #[schemars(length(max = 256), pattern(r"^/[^#? ]*$"))]
    pub path: Option<String>,
}

/// The RPC of a `CometBFT` node: `/status`, `/net_info` and more.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CometBftSource {
    /// A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.
    pub port: Option<PortName>,
    /// Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
    #[schemars(length(max = 256), pattern(r"^/[^#? ]*$"))]
    pub path: Option<String>,
    /// The container port of the Cosmos REST API, for missed blocks, jail and planned upgrades.
    pub rest: Option<PortName>,
}

/// The JSON-RPC of a Solana validator.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SolanaSource {
    /// A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.
    pub port: Option<PortName>,
    /// Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
    #[schemars(length(max = 256), pattern(r"^/[^#? ]*$"))]
    pub path: Option<String>,
    /// The vote account of a validator, for its last vote and delinquency.
    #[schemars(length(min = 32, max = 44))]
    #[x_kube(validation = Rule::new("self.matches('^[1-9A-HJ-NP-Za-km-z]+$')").message("a Solana address: 32 to 44 letters and digits in base 58"))]
    pub vote_account: Option<String>,
}

/// A price feed on an EVM chain (`latestRoundData`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct FeedSource {
    /// Address of the feed's contract.
    #[schemars(length(min = 42, max = 42))]
    #[x_kube(validation = Rule::new("self.matches('^0x[0-9a-fA-F]{40}$')").message("a contract's address: 0x and 40 hexadecimal digits"))]
    pub contract: String,
    /// Longest interval between two updates of the feed.
    pub heartbeat: Duration,
}

/// The balance of a wallet.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct WalletSource {
    /// The wallet's address.
    #[schemars(length(min = 8, max = 128))]
    #[x_kube(validation = Rule::new("self.matches('^[0-9a-zA-Z]+$')").message("an address: letters and digits only"))]
    pub address: String,
    /// Cosmos: the smallest unit of the coin, such as `uatom`.
    #[schemars(length(min = 1, max = 128))]
    #[x_kube(validation = Rule::new("self.matches('^[a-zA-Z][a-zA-Z0-9/:._-]*$')").message("a denomination such as uatom"))]
    pub denom: Option<String>,
    /// Number of decimal places of the coin. Default: that of the family (6, 18 or 9).
    #[schemars(range(min = 0, max = 30))]
    pub decimals: Option<i32>,
}

/// What a relayer serves. It is read at the RPC of the networks' references, and of watched nodes of this namespace.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IbcSource {
    /// Its chains.
    #[schemars(length(min = 1, max = 9))]
    pub chains: Vec<IbcChain>,
}

/// One chain of a relayer.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IbcChain {
    /// The policy's `network`, or one of its `joins`.
    #[schemars(length(min = 1, max = 253))]
    pub network: String,
    /// Its channels on this chain, such as `transfer/channel-0`. A channel counts if both of its ends are listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 160), pattern(r"^[^/ ]+/channel-[0-9]+$")))]
    pub channels: Vec<String>,
    /// The account that pays its fees.
    #[schemars(length(min = 8, max = 128), pattern(r"^[0-9a-zA-Z]+$"))]
    pub account: Option<String>,
    /// The denomination of its fees, such as `uatom`.
    #[schemars(length(min = 1, max = 128), pattern(r"^[a-zA-Z][a-zA-Z0-9/:._-]*$"))]
    pub denom: Option<String>,
    /// With less of `denom`, the account counts as empty. Hermes needs `max_gas` times its gas price. Default: 1.
    #[schemars(range(min = 0))]
    pub min_balance: Option<i64>,
}

/// A page of metrics.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScrapeSource {
    /// A container port of the target, by name or number. Default: `metrics`, or else the declared one that has the metrics
    /// of `reads`.
    pub port: Option<PortName>,
    /// Path of the page. Default: `/metrics`.
    #[schemars(length(max = 256))]
    #[x_kube(validation = Rule::new("self.matches('^/[^# ]*$')").message("a path begins with a slash, such as /metrics"))]
    pub path: Option<String>,
    /// The software that exports these metrics: its metrics are read as standard signals, in addition to `signals`. If
    /// `signals` is empty, it defaults to the software of the network's family and the policy's role.
    pub reads: Option<Exporter>,
}

/// Software whose metrics are known by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Exporter {
    /// `CometBFT` and Tendermint nodes.
    CometBFT,
    /// geth, reth, Besu, Nethermind and Erigon.
    EthereumExecution,
    /// Lighthouse, Prysm, Teku, Nimbus and Lodestar.
    EthereumConsensus,
    /// Their validator clients, and Web3Signer.
    EthereumValidator,
    /// Polkadot and other Substrate nodes.
    Substrate,
    /// solana-exporter.
    Solana,
    /// The Hermes relayer.
    Hermes,
    /// The Go relayer, rly.
    Rly,
    /// Hyperlane agents.
    Hyperlane,
    /// Chainlink nodes.
    Chainlink,
    /// The Pyth price pusher.
    Pyth,
    /// `node_exporter`, for the machine of the pod.
    Machine,
}

/// A JSON document, or the answer to a JSON-RPC call.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HttpJsonSource {
    /// A container port of the target, by name or number.
    pub port: PortName,
    /// Path of the document.
    #[schemars(length(max = 256))]
    #[x_kube(validation = Rule::new("self.matches('^/[^# ]*$')").message("a path begins with a slash, such as /status"))]
    pub path: String,
    /// A JSON-RPC method to call at the path, instead of a GET. Pointers then begin with `/result`.
    #[schemars(length(min = 1, max = 128))]
    pub method: Option<String>,
    /// The parameters of the method: a JSON list or object in a string. Default: `"[]"`.
    #[schemars(length(max = 1024))]
    pub params: Option<String>,
    /// A JSON pointer to the chain id. The values of a node of another chain are ignored.
    #[schemars(length(max = 200))]
    pub chain_id: Option<String>,
}

/// A named query.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PrometheusSource {
    /// Name of a query in the operator's configuration.
    #[schemars(length(min = 1, max = 63))]
    pub query: String,
    /// The label of its series that contains the pod's name. Default: `pod`.
    #[schemars(length(min = 1, max = 63))]
    pub target_label: Option<String>,
    /// The highest age of a sample; 10s to 1h. Default: 150s, because Prometheus scrapes once a minute by default. Write at
    /// least two scrape intervals, and 30s more for `VictoriaMetrics`, which delays samples. For `head` the default is
    /// three times `every`: an older height would seem to lag.
    pub max_age: Option<Duration>,
}

/// A container port, by name or number.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Display, Serialize)]
#[serde(untagged)]
pub enum PortName {
    /// By number.
    Number(u16),
    /// By the name in the container's ports.
    Name(String),
}

/// The name of a port has a letter, so digits in quotes are a number.
impl<'de> Deserialize<'de> for PortName {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "write the name of a port, or a number up to 65535")]
        enum Written {
            Number(u16),
            Name(String),
        }
        Ok(match Written::deserialize(deserializer)? {
            Written::Number(number) => Self::Number(number),
            Written::Name(name) => name.parse().map_or(Self::Name(name), Self::Number),
        })
    }
}

impl PortName {
    /// Whether it means a container port with this name and number.
    pub fn means(&self, (name, number): &(Option<String>, u16)) -> bool {
        match self {
            Self::Number(wanted) => wanted == number,
            Self::Name(wanted) => Some(wanted) == name.as_ref(),
        }
    }
}

inline_schema!(
    PortName,
    json_schema!({
        "x-kubernetes-int-or-string": true,
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "minimum": 1,
        "maximum": 65535,
        "maxLength": 15,
        "pattern": "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$",
    })
);

/// CEL: exactly one kind of source.
fn exactly_one() -> String {
    let has: Vec<_> = KINDS.iter().map(|kind| format!("has(self.{kind})")).collect();
    format!("[{}].filter(x, x).size() == 1", has.join(", "))
}
