//! PURE. A drill as its file has it.

use mainstay_resources::{Duration, Family, MethodReport, ResyncReport, Size, policy::Role, reported::Cause};
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use serde_json::{Map, Value, json};

use super::{
    SECOND,
    fault::{Fault, Scope},
};
use crate::chain::{Software, ValidatorClient};

/// The name of all references as a target.
pub(super) const REFERENCES: &str = "references";
/// Begins the names of the execution clients' Network and of its references.
const EXECUTION: &str = "execution-";

/// A fleet, what happens to it, and what is right.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", expecting = "a drill")]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct Drill {
    pub name: String,
    pub about: String,
    pub source: Option<String>,
    #[serde(default)]
    pub(super) network: Network,
    pub(super) workloads: Vec<Workload>,
    pub(crate) events: Vec<Event>,
    pub(super) expect: Expectation,
    /// Whether a repair is as right as the expected alert, for a policy that has a step or a spare for it.
    #[serde(default)]
    pub(super) may_repair: bool,
    #[serde(default, deserialize_with = "known_causes")]
    pub(super) causes: Vec<Cause>,
    #[serde(default)]
    pub(super) within: Goals,
    #[serde(rename = "for", default = "seconds::<2400>")]
    pub(super) length: Duration,
    /// Whether the pods have a default liveness probe beside Mainstay. The fleet then has to do as well as with that alone.
    #[serde(default)]
    pub(super) keeps_probes: bool,
    #[serde(skip)]
    pub(super) has_default_rights: bool,
    #[serde(skip)]
    pub(super) is_compared: bool,
    #[serde(skip)]
    pub(super) has_follower: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default, expecting = "a network")]
pub(super) struct Network {
    pub family: Option<Family>,
    pub block_time: Option<Duration>,
    pub client: Option<mainstay_resources::ClientSpec>,
    #[serde(skip)]
    pub client_plan: std::sync::OnceLock<Option<std::sync::Arc<mainstay_core::policy::ClientPlan>>>,
    pub blocks: Option<mainstay_resources::BlockTiming>,
    pub references: usize,
    pub upgrades: Vec<DeclaredUpgrade>,
    /// Fields of the spec of the user's own Network.
    #[serde(skip)]
    pub own_spec: Map<String, Value>,
    /// Begins its name and those of its references.
    #[serde(skip)]
    pub prefix: String,
}

/// An entry of the Network's `declaredUpgrades`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an upgrade")]
pub(super) struct DeclaredUpgrade {
    pub name: String,
    pub image: Option<String>,
    /// For a fork, its time in the drill (milliseconds).
    #[serde(default, deserialize_with = "some_time")]
    pub at: Option<u64>,
}

#[expect(clippy::struct_excessive_bools, reason = "the fields of a file")]
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", expecting = "a workload")]
pub(super) struct Workload {
    pub name: String,
    #[serde(default = "usual_namespace")]
    pub namespace: String,
    #[serde(default = "full_node")]
    pub role: Role,
    #[serde(default = "one")]
    pub pods: usize,
    #[serde(default)]
    pub owner: Owner,
    pub client: Option<Client>,
    /// Those of each validator client.
    #[serde(default = "one")]
    pub keys: usize,
    #[serde(default = "seconds::<10>")]
    pub starts_in: Duration,
    #[serde(default)]
    pub new: bool,
    pub service: Option<bool>,
    pub watched: Option<bool>,
    /// The workload without which its pods do not work.
    pub uses: Option<String>,
    /// How many members a signature needs, and how many sound ones run elsewhere.
    pub threshold: Option<usize>,
    #[serde(default)]
    pub outside: usize,
    /// The beacon nodes whose execution clients its pods are.
    pub execution_of: Option<String>,
    /// Whether it is a second container in their pods.
    #[serde(default)]
    pub same_pod: bool,
    /// Whether its nodes have voting power, whatever their role.
    #[serde(default)]
    pub signs: bool,
    /// Whether its nodes have every block, which only their answers show.
    #[serde(default)]
    pub archive: bool,
    /// Fields in which the spec of its first claims differs from their template.
    #[serde(default)]
    pub claim: Map<String, Value>,
    /// The flags of its container, which Mainstay reads. They do not change the simulated program.
    #[serde(default)]
    pub args: Vec<String>,
    /// The images of further containers in its pods.
    #[serde(default)]
    pub sidecars: Vec<String>,
    /// The methods that its init container refuses.
    #[serde(default)]
    pub refuses: Vec<String>,
    #[serde(default = "gibibytes::<100>")]
    pub disk: Size,
    #[serde(default = "gibibytes::<8>")]
    pub memory: Size,
    #[serde(default)]
    pub policy: Map<String, Value>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub(super) enum Owner {
    #[default]
    StatefulSet,
    Deployment,
    Operator,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Client {
    Besu,
    OpNode,
    Lighthouse,
    Prysm,
    Teku,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", expecting = "an event")]
pub(crate) struct Event {
    #[serde(deserialize_with = "name_or_parameters")]
    pub fault: Fault,
    #[serde(default)]
    pub targets: Vec<String>,
    /// Milliseconds.
    #[serde(default, deserialize_with = "zero_or_duration")]
    pub at: u64,
    #[serde(default)]
    pub after_restart: bool,
    /// The fault is present whenever its target runs this image.
    pub with_image: Option<String>,
    pub lasts: Option<Duration>,
    pub every: Option<Duration>,
    #[serde(default)]
    pub ended_by: Vec<Repair>,
    /// Whether it leaves the data useless, although new data alone do not end it.
    #[serde(default)]
    pub damages_data: bool,
    #[serde(default)]
    pub restart_of: Vec<String>,
    pub returns_after: Option<Duration>,
    pub requests: Option<u8>,
    pub log: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Repair {
    Restart,
    Restore,
    Rewind,
    Image,
    Rollback,
    Move,
    Upstream,
    Peers,
    Clear,
    /// Of the blocks above the head of an execution client.
    Truncate,
    Resize,
    Failover,
    Configuration,
    Patch,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Expectation {
    #[default]
    Repair,
    Wait,
    Alert,
}

/// `Cause` itself reads a word that it does not know as `Unknown`, which would hide a typing error.
fn known_causes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Cause>, D::Error> {
    let unknown = |word: &str| {
        let known: Vec<_> = Cause::ALL.iter().map(|cause| cause.name()).collect();
        D::Error::custom(format!("unknown cause `{word}`, expected one of {}", known.join(", ")))
    };
    Vec::<String>::deserialize(deserializer)?
        .iter()
        .map(|word| Cause::parse(word).ok_or_else(|| unknown(word)))
        .collect()
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "goals for times")]
pub(super) struct Goals {
    pub reroute: Option<Duration>,
    pub restart: Option<Duration>,
    pub page: Option<Duration>,
    pub recovery: Option<Duration>,
}

impl Drill {
    /// As the chart installs Mainstay by default: it has no optional right, and so reads no line that a node logs.
    #[must_use]
    pub fn with_default_rights(&self) -> Self {
        Self { has_default_rights: true, ..self.clone() }
    }

    /// It also runs without Mainstay, with only the default probes of Kubernetes.
    #[must_use]
    pub fn with_comparison(&self) -> Self {
        Self { is_compared: true, ..self.clone() }
    }

    /// Mainstay runs as two processes, as with the chart. `operatorDown` then ends only the leader.
    #[must_use]
    pub fn with_follower(&self) -> Self {
        Self { has_follower: true, ..self.clone() }
    }

    /// The pods and references that an event happens to.
    pub(crate) fn targets_of(&self, event: &Event) -> Vec<String> {
        let first = self.workloads.first();
        let mut targets = match event.fault.scope() {
            Scope::Chain | Scope::ControlPlane => Vec::new(),
            _ if !event.targets.is_empty() => self.expand(&event.targets),
            Scope::Workload => first.map_or_default(Workload::pod_names),
            Scope::Pod | Scope::PodOrReference => first.iter().map(|first| format!("{}-0", first.name)).collect(),
        };
        if event.fault.hits_all_containers() {
            for sidecar in self.workloads.iter().filter(|workload| workload.same_pod) {
                let is_hit = |index: &usize| targets.contains(&format!("{}-{index}", sidecar.owner_name()));
                let hit: Vec<_> = (0..sidecar.pods).filter(is_hit).collect();
                targets.extend(hit.iter().map(|index| format!("{}-{index}", sidecar.name)));
            }
        }
        targets
    }

    /// The network of the execution clients of beacon nodes. Those of op-node share the rollup's.
    pub(super) fn execution_network(&self) -> Option<Network> {
        let has_pairs = self.workloads.iter().any(|workload| workload.execution_of.is_some());
        (has_pairs && self.network.family() == Family::EthereumConsensus).then(|| Network {
            family: Some(Family::EthereumExecution),
            block_time: Some(self.network.block_time()),
            references: self.network.references,
            prefix: EXECUTION.into(),
            ..Network::default()
        })
    }

    pub(super) fn networks(&self) -> impl Iterator<Item = Network> {
        std::iter::once(self.network.clone()).chain(self.execution_network())
    }

    pub(super) fn network_of(&self, workload: &Workload) -> Network {
        self.execution_network()
            .filter(|_| workload.execution_of.is_some())
            .unwrap_or_else(|| self.network.clone())
    }

    /// What the init container of a workload's pods reports without an order. It has every method that a policy names.
    pub(super) fn report_of(&self, workload: &Workload) -> ResyncReport {
        let containers = self.workloads.iter().filter(|other| other.owner_name() == workload.owner_name());
        let names = containers.flat_map(Workload::data_sources).filter_map(|source| source["prepare"].as_str());
        let methods = names.map(|name| MethodReport {
            name: name.into(),
            refusal: workload.refuses.iter().any(|refused| refused == name).then(|| "it is set up wrongly".into()),
            doubles: name != "rollback",
            ..MethodReport::default()
        });
        ResyncReport {
            methods: Some(methods.collect()),
            signing_state: Some(mainstay_resources::SigningState::File),
            ..ResyncReport::default()
        }
    }

    pub(super) fn plans_an_upgrade(&self) -> bool {
        self.events.iter().any(|event| matches!(event.fault, Fault::Upgrade(_)))
    }

    /// Replaces the names of groups by those of their members.
    pub(super) fn expand(&self, names: &[String]) -> Vec<String> {
        let members = |name: &String| match self.workloads.iter().find(|workload| workload.name == *name) {
            Some(workload) => workload.pod_names(),
            None if name == REFERENCES => self.network.reference_names(),
            None => vec![name.clone()],
        };
        let mut all: Vec<_> = names.iter().flat_map(members).collect();
        all.sort();
        all.dedup();
        all
    }
}

impl Network {
    pub fn family(&self) -> Family {
        self.family.unwrap_or(if self.client.is_some() { Family::Other } else { Family::CometBFT })
    }

    pub fn block_time(&self) -> Duration {
        self.block_time.or_else(|| self.find_client()?.spec.block_time).unwrap_or(Duration::from_millis(
            match self.family() {
                Family::EthereumExecution | Family::EthereumConsensus => 12 * SECOND,
                Family::Solana => 400,
                Family::CometBFT | Family::Substrate | Family::Other => 6 * SECOND,
            },
        ))
    }

    pub fn chain_id(&self) -> &str {
        self.own_spec.get("chainId").and_then(Value::as_str).unwrap_or(match self.family() {
            Family::EthereumExecution => "1337",
            Family::Solana => "11111111111111111111111111111111",
            _ => "drill-1",
        })
    }

    pub fn reference_names(&self) -> Vec<String> {
        (0..self.references).map(|index| format!("{}reference-{index}", self.prefix)).collect()
    }

    pub fn software(&self, role: Role) -> Software {
        match (role, self.family()) {
            (Role::Signer, _) => Software::Web3Signer,
            (Role::Relayer, Family::CometBFT) => Software::Hermes,
            (Role::Relayer, _) => Software::Hyperlane,
            (Role::Oracle, Family::EthereumExecution) => Software::Chainlink,
            (Role::Oracle, _) => Software::Pyth,
            (_, Family::EthereumExecution) => Software::Geth,
            (_, Family::EthereumConsensus) => Software::Lighthouse,
            (_, Family::Substrate) => Software::Polkadot,
            (_, Family::Solana) => Software::Agave,
            (_, Family::Other) => Software::Described,
            (_, Family::CometBFT) => Software::CometBft { signs: role == Role::Validator },
        }
    }
}

impl Workload {
    pub fn pod_names(&self) -> Vec<String> {
        (0..self.pods).map(|index| format!("{}-{index}", self.name)).collect()
    }

    /// The workload whose pods it runs in.
    pub fn owner_name(&self) -> &str {
        self.execution_of.as_ref().filter(|_| self.same_pod).unwrap_or(&self.name)
    }

    pub fn has_service(&self) -> bool {
        self.service.unwrap_or(!self.same_pod && matches!(self.role, Role::FullNode | Role::Sentry))
    }

    pub fn step(&self, name: &str) -> Option<&Value> {
        self.policy.get("remediation")?.get(name)
    }

    pub fn is_sequencer(&self) -> bool {
        self.client == Some(Client::OpNode)
            && (self.role == Role::Validator
                || self.policy.contains_key("onlySequencer")
                || self.args.iter().any(|flag| flag.contains("sequencer.enabled")))
    }

    fn find_need(&self, other: &Self) -> Option<&Value> {
        self.policy.get("needs")?.as_array()?.iter().find(|need| need["policy"] == other.name)
    }

    pub fn needs(&self, other: &Self) -> bool {
        self.find_need(other).is_some()
    }

    pub fn pairs_by_ordinal_with(&self, other: &Self) -> bool {
        self.find_need(other).is_some_and(|need| need["match"] == "SameOrdinal")
    }

    pub fn data_sources(&self) -> impl Iterator<Item = &Value> {
        self.step("resync").and_then(|step| step["from"].as_array()).into_iter().flatten()
    }

    /// Whether its clients reach it through a Service that selects one pod.
    pub fn has_upstream(&self) -> bool {
        self.step("switchUpstream").is_some()
    }

    /// The name of its standby workload.
    pub fn standby(&self) -> Option<&str> {
        self.step("standby")?["secondary"].as_str()
    }

    pub fn is_validator_client(&self) -> bool {
        self.client.is_some_and(|client| !matches!(client, Client::Besu | Client::OpNode))
    }

    pub fn is_watched(&self) -> bool {
        self.watched.unwrap_or(true)
    }

    pub fn software(&self, network: &Network) -> Software {
        match self.client {
            None if self.execution_of.is_some() => Software::Geth,
            None if self.signs => network.software(Role::Validator),
            None => network.software(self.role),
            Some(Client::Besu) => Software::Besu,
            Some(Client::OpNode) => Software::OpNode,
            Some(Client::Lighthouse) => Software::ValidatorClient(ValidatorClient::Lighthouse),
            Some(Client::Prysm) => Software::ValidatorClient(ValidatorClient::Prysm),
            Some(Client::Teku) => Software::ValidatorClient(ValidatorClient::Teku),
        }
    }
}

impl Event {
    /// A fault that a node has from another, for as long as that one fails.
    pub(super) const fn induced(fault: Fault) -> Self {
        Self {
            fault,
            targets: Vec::new(),
            at: 0,
            after_restart: false,
            with_image: None,
            lasts: None,
            every: None,
            ended_by: Vec::new(),
            damages_data: false,
            restart_of: Vec::new(),
            returns_after: None,
            requests: None,
            log: None,
        }
    }

    pub(super) fn is_of_the_data(&self) -> bool {
        self.damages_data
            || matches!(self.fault, Fault::Forked {} | Fault::WrongState {})
            || self.ended_by.iter().any(|repair| matches!(repair, Repair::Restore | Repair::Rewind))
    }

    pub fn is_ended_by_restart(&self) -> bool {
        self.ended_by.contains(&Repair::Restart)
    }
}

const fn seconds<const SECONDS: u64>() -> Duration {
    Duration::from_secs(SECONDS)
}

const fn gibibytes<const COUNT: u64>() -> Size {
    Size(COUNT * Size::GIB)
}

fn usual_namespace() -> String {
    "chain".into()
}

const fn full_node() -> Role {
    Role::FullNode
}

const fn one() -> usize {
    1
}

fn zero_or_duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    match String::deserialize(deserializer)?.as_str() {
        "0" | "0ms" | "0s" | "0m" | "0h" => Ok(0),
        text => text.parse().map(Duration::as_millis).map_err(D::Error::custom),
    }
}

fn some_time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    zero_or_duration(deserializer).map(Some)
}

fn name_or_parameters<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Fault, D::Error> {
    let fault = match Value::deserialize(deserializer)? {
        Value::String(name) => json!({name: {}}),
        fault => fault,
    };
    serde_json::from_value(fault).map_err(|error| D::Error::custom(format!("fault: {error}")))
}
