//! `Network`: one chain, as a quorum observes it. Administrators write it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{DeclaredUpgrade, Duration, Governance, Witnesses, policy::Budget};

/// One chain: its identity, the namespaces that may use it, and external reference nodes.
#[skip_serializing_none]
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "Network",
    plural = "networks",
    shortname = "net",
    category = "mainstay",
    doc = "One chain as a quorum observes it: identity, block time, namespaces that may use it, and external references.",
    status = "NetworkStatus",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Chain", type_ = "string", json_path = ".spec.chainId"),
    printcolumn(name = "Head", type_ = "integer", json_path = ".status.referenceHead.height"),
    printcolumn(name = "Votes", type_ = "integer", json_path = ".status.referenceHead.of"),
    printcolumn(
        name = "Stalled",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"ChainStalled\")].status"
    ),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct NetworkSpec {
    /// The family of software that the nodes run. Presets and available sources follow from it.
    pub family: Family,
    /// The software of its nodes, for a chain that no family describes: `{name: bitcoin}`, or all of your own.
    pub client: Option<Box<crate::ClientSpec>>,
    /// The chain's own identifier, verified on every node and reference. A node of another chain is a
    /// configuration error and never restarted. `CometBFT`: the chain id; Ethereum execution: the chain id in decimal
    /// digits; Ethereum consensus: the name of the configuration (`mainnet`) or the genesis validators root; Substrate:
    /// the chain's name or its genesis hash; Solana: the genesis hash.
    #[schemars(length(min = 1, max = 80))]
    pub chain_id: String,
    /// Expected time between two blocks. While the network's head does not rise for much longer, it is no evidence against a
    /// node. While it has its default, the measured time counts.
    #[serde(default = "default_block_time")]
    pub block_time: Duration,
    /// When the chain makes blocks. Default: as its `client` says, or else `Regular`.
    pub blocks: Option<crate::BlockTiming>,
    /// Namespaces whose policies may use this network and act on its nodes, and whose nodes vote on its head. Empty: none.
    #[serde(default)]
    #[schemars(length(max = 64), inner(length(min = 1, max = 63)))]
    pub allowed_namespaces: Vec<String>,
    /// Those of `allowedNamespaces` whose pods with `hostNetwork: true` are polled and acted on, at the ports that they
    /// declare. The address of such a pod is that of its Kubernetes node, where another process may answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 63)))]
    pub host_network_namespaces: Vec<String>,
    /// Nodes outside the cluster that vote on the head. Three or more outvote the nodes in the cluster.
    #[serde(default)]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub references: Vec<NetworkReference>,
    /// Time without a new block after which the network is reported as `ChainStalled`.
    #[serde(default = "default_stalled_after")]
    pub stalled_after: Duration,
    /// Whether planned upgrades are read from the chain, so that no action is taken around their height. It has no effect on
    /// chains without readable upgrade plans.
    #[serde(default)]
    pub upgrades: Upgrades,
    /// The images for upgrades, and the heights or times of those that the chain does not announce.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub declared_upgrades: Vec<DeclaredUpgrade>,
    /// Maximum number of concurrent disruptive actions on this chain, over all policies and namespaces. 0: none. Default: 1,
    /// but failovers do not wait, nor do pods that do no work and follow a successful trial restart.
    #[schemars(range(min = 0, max = 1000))]
    pub max_concurrent: Option<i32>,
    /// Maximum number of actions per time on this chain, over all policies and namespaces, in addition to their own budgets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4))]
    pub budget: Vec<Budget>,
    /// Independent observers outside the cluster.
    pub witnesses: Option<Witnesses>,
    /// Follows proposals, upgrades and slashing parameters. It needs the family `CometBFT` and a reference with `rest`.
    pub governance: Option<Governance>,
}

/// Source of planned upgrades.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
pub enum Upgrades {
    /// The chain's own plan, as reported by most of the nodes that can read it.
    #[default]
    FromChain,
    /// Planned upgrades are ignored.
    Ignore,
}

/// The family of software that the nodes of a network run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Family {
    /// `CometBFT`, Tendermint and the Cosmos SDK.
    CometBFT,
    /// Execution clients: geth, reth, Besu, Nethermind, Erigon, and other EVM chains.
    EthereumExecution,
    /// Consensus clients: Lighthouse, Prysm, Teku, Nimbus, Lodestar.
    EthereumConsensus,
    /// Polkadot, Kusama and other Substrate chains.
    Substrate,
    /// Solana (Agave).
    Solana,
    /// Anything else: the Network's `client` says how nodes and references are asked. Without one, policies define the sources.
    Other,
}

impl Family {
    pub const ALL: [Self; 6] = [
        Self::CometBFT,
        Self::EthereumExecution,
        Self::EthereumConsensus,
        Self::Substrate,
        Self::Solana,
        Self::Other,
    ];
}

/// A node outside the cluster that votes on the head.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NetworkReference {
    /// Name of the reference, unique in the network.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Base address of its RPC: `http://` or `https://`, without credentials.
    #[schemars(length(min = 8, max = 256))]
    #[x_kube(validation = Rule::new("self.matches('^https?://[^@/?#]+(/[^@?#]*)?$')").message("write http:// or https://, a host and perhaps a path; credentials belong into the operator's configuration"))]
    pub url: String,
    /// Base address of its Cosmos REST API, for wallets and planned upgrades.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 8, max = 256))]
    #[x_kube(validation = Rule::new("self.matches('^https?://[^@/?#]+(/[^@?#]*)?$')").message("write http:// or https://, a host and perhaps a path; credentials belong into the operator's configuration"))]
    pub rest: Option<String>,
}

/// Observed state of the network. Updated at most once a minute, and whenever a condition changes.
#[skip_serializing_none]
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NetworkStatus {
    /// The generation of the spec that this status describes.
    pub observed_generation: Option<i64>,
    /// The network's height by a quorum of votes; absent without a quorum.
    pub reference_head: Option<ReferenceHeadStatus>,
    /// The measured time between two blocks; absent for the first seven blocks, and at least 45 s.
    pub block_time: Option<Duration>,
    /// The upgrade that the chain has planned.
    pub upgrade: Option<UpgradeStatus>,
    /// The last planned upgrade that the chain has reached.
    pub last_upgrade: Option<UpgradeStatus>,
    /// The last response of each reference.
    pub references: Vec<ReferenceStatus>,
    /// What is wrong with the chain now, the most urgent first.
    pub incidents: Vec<crate::IncidentStatus>,
    /// `Ready`, `HeadKnown`, `ChainStalled`, `Diverged`, `Upgrading`, `ClockSkew`;
    /// `BlockTimeMismatch` and those of upgrades, forecasts, witnesses and governance exist only while they are true.
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
}

/// The reference head at the time the status was written.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReferenceHeadStatus {
    /// Lower median of the recent votes by nodes whose chain was verified.
    pub height: i64,
    /// When it last rose.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risen_at: Option<Time>,
    /// Votes at or above that height.
    pub agree: i32,
    /// Votes that were counted.
    pub of: i32,
}

/// An upgrade that the chain has planned.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UpgradeStatus {
    /// Its name.
    pub name: String,
    /// The height at which nodes of the old version halt.
    pub height: i64,
    /// Whether the new release runs ahead of that height, and the chain does not halt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_halt: bool,
    /// When it is due at the measured block time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub due_at: Option<Time>,
}

/// The last response of a reference.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReferenceStatus {
    /// Name of the reference.
    pub name: String,
    /// Its head, if it responded and is on this chain.
    pub height: Option<i64>,
    /// Why it has no vote.
    pub problem: Option<String>,
}

/// The API server fills it in, so a Network that has it counts as one without a `blockTime`.
pub const DEFAULT_BLOCK_TIME: Duration = Duration::from_secs(6);

pub const DEFAULT_STALLED_AFTER: Duration = Duration::from_secs(120);

const fn default_block_time() -> Duration {
    DEFAULT_BLOCK_TIME
}

const fn default_stalled_after() -> Duration {
    DEFAULT_STALLED_AFTER
}
