//! PURE. Policies and networks after validation: all defaults and presets are filled in, and no `Option` means "default".

mod client;
mod duties;
mod escalation;
mod key;
mod network;
mod ports;
mod preset;
mod right;
mod selector;
mod share;
mod software;
mod source;
mod step;
mod step_settings;
pub mod upgrade;
mod validate;
mod validate_ibc;
mod validate_sources;
mod window;
pub mod words;
mod written;

pub use client::{ClientPlan, Counter, LabelValue, MetricQuery, Request, Term, WorkMetrics, fill_in_height};
pub use duties::DutyLimits;
pub use escalation::*;
pub use key::Key;
pub use network::{NetworkPlan, NetworkProblem, Reference, validate_network};
pub use ports::{DeclaredPort, is_api_name, is_metrics_name, is_private_port, name_port};
pub use preset::{ChainKind, DERIVES_WITHIN, EPOCH, Preset, preset, two_epochs};
pub use right::Right;
pub use selector::Selector;
pub use share::required_healthy;
pub use source::{
    CHAINLINK, COMETBFT, CONSENSUS, Call, Conversion, EXECUTION, FAILING_CHECKS, FEED, HERMES, IBC, OP_NODE,
    Options, PACKET_IS_LATE_AFTER, Pick, SOLANA, SUBSTRATE, SYNC_PROGRESS, Source, SourceKind, WALLET, WEB3SIGNER,
    reads_ibc, reads_op_node,
};
pub use step::Step;
pub use step_settings::{
    ClearPacketsStep, DialPeersStep, FAILED_FOR, GrowStep, LONGEST, MEASURED_WITHIN, MemoryStep, MoveStep,
    ResyncStep, RolloutStep, UpgradeStep, UpstreamStep,
};
pub use validate::{Problem, validate};
pub use validate_ibc::is_channel;
pub use window::{Window, closed};

use mainstay_resources::{
    Family, HealthyShare, PolicyIdentity, PolicyRef,
    policy::{Anomalies, Exporter, Mode, Need, Role, Severity},
    reported::Cause,
};
use serde::{Deserialize, Serialize};

use crate::signal::Signal;

/// A validated policy. All times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Policy {
    /// The object that it was created from.
    pub id: PolicyRef,
    pub generation: i64,
    pub network: String,
    /// Other networks that it depends on.
    pub joins: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<Need>,
    /// The family of its network.
    pub family: Family,
    /// It only leads to sources, rules and limits.
    #[serde(skip)]
    pub client: Option<std::sync::Arc<ClientPlan>>,
    pub role: Role,
    pub mode: Mode,
    /// If several policies select a pod, the one with the highest priority acts.
    pub priority: i32,
    pub selector: Selector,
    /// What is polled for each target.
    pub sources: Vec<Source>,
    /// When a target is not healthy.
    pub rules: Vec<Rule>,
    /// The name of the volume that holds the chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disposable_volumes: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_keys: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared_slashing_protection: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_sequencer: bool,
    /// They only lead to the cause, which is recorded.
    #[serde(skip)]
    pub log_lines: Vec<OwnLine>,
    /// No decision depends on it, so it is not recorded.
    #[serde(skip)]
    pub anomalies: Anomalies,
    #[serde(default)]
    pub written: Written,
    /// The allowed steps, gentlest first.
    #[serde(rename = "ladder")]
    pub escalation: Escalation,
    pub limits: Limits,
    /// Notification sinks for remediations and pages.
    pub sinks: Vec<String>,
}

/// The parts of its preset that a policy has replaced. They mean exactly what was written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "each is about other fields")]
pub struct Written {
    pub silence_rule: bool,
    pub head_rules: bool,
    pub signature_rule: bool,
    /// Whether it has spelled out the rule on answers, signatures, events or packets, if only with the preset's numbers.
    #[serde(skip)]
    pub silence_wait: bool,
    #[serde(skip)]
    pub signature_wait: bool,
    #[serde(skip)]
    pub event_wait: bool,
    #[serde(skip)]
    pub packet_wait: bool,
    /// `attempts`, `onlyIfHelped` or `newIncidentAfter`.
    pub attempts: bool,
    /// `cooldown` or `backoff`.
    pub cooldown: bool,
    pub budget: bool,
    pub budget_per_target: bool,
    pub storm: bool,
    pub max_concurrent: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub min_healthy: bool,
    pub warm_up: bool,
}

impl Written {
    pub const fn has_no_restart_limit(self) -> bool {
        !self.counts_steps()
    }
}

/// A line by which the policy recognises a cause.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OwnLine {
    /// In lower case.
    pub contains: String,
    pub cause: Cause,
}

/// A condition on a signal, and how long it must last.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Rule {
    /// Its name; `preset/NAME` for a rule of the preset.
    pub name: String,
    pub signal: Signal,
    pub condition: Condition,
    pub trigger: Trigger,
    /// Clears only if the reading is at most (`Above`) or at least (`Below`) this, in millionths.
    pub clear_at: Option<i64>,
    /// Clears only after that has lasted this long.
    pub clear_for: u64,
    pub severity: Severity,
}

/// When a rule breaches. Thresholds in millionths of the signal's unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Condition {
    /// The reading is greater.
    Above(i64),
    /// The reading is less.
    Below(i64),
    /// The head does not rise although the network's head is ahead.
    Stalled,
    /// The node's block or state differs from the network's.
    Diverged,
    /// There is no reading.
    Absent,
    /// The reading is expected to reach a value soon.
    Forecast(Limit),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Limit {
    pub reaches: i64,
    pub falling: bool,
    pub within: u64,
}

impl Limit {
    /// Later than `within`, so that a forecast near it does not fire and clear by turns.
    pub const fn clears_beyond(self) -> u64 {
        self.within + self.within / 4
    }
}

/// When a breach fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Trigger {
    /// After it has lasted this long without interruption; 0: at once.
    For(u64),
    /// When `samples` of the last `of` known samples breached.
    Samples {
        /// 1 to 64.
        samples: u32,
        /// 1 to 64.
        of: u32,
    },
}

/// When Mainstay must not act.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Limits {
    /// How many of the other targets must be healthy.
    pub min_healthy: HealthyShare,
    /// Maximum number of disruptive actions at the same time.
    pub max_concurrent: u32,
    /// After this long in health, the next breach is a new incident.
    pub new_incident_after: u64,
    /// A sync whose head rose within this time makes progress, and is not interrupted.
    pub progress_within: u64,
    /// For validators whose proposals can be known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duties: Option<DutyLimits>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<mainstay_resources::policy::QuorumGuard>,
    /// Maximum numbers of actions per period.
    pub budget: Vec<BudgetLimit>,
    /// The same for one target.
    #[serde(default)]
    pub budget_per_target: Vec<BudgetLimit>,
    /// Pause after many actions in a short time.
    #[serde(default)]
    pub storm: Option<StormLimit>,
    /// Recurring times at which actions are allowed or denied.
    #[serde(default)]
    pub windows: Vec<Window>,
    /// No action on a pod younger than this.
    pub warm_up: u64,
    /// Older evidence is ignored.
    pub evidence_max_age: u64,
    /// Reasons for which no new action is started.
    pub pause: Vec<String>,
    /// Number of approvals that a step needs in mode `Approve`.
    #[serde(default = "one")]
    pub approvals: u32,
}

/// The value for records of earlier versions.
const fn one() -> u32 {
    1
}

/// A maximum number of actions per period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BudgetLimit {
    /// 0: none.
    pub actions: u32,
    pub per: u64,
}

/// Many actions in a short time usually have one common cause, which they do not repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StormLimit {
    pub targets: u32,
    pub per: u64,
    /// No action is started for this long afterwards.
    pub cooldown: u64,
}

impl Rule {
    /// Also one that the policy has replaced by its name.
    pub fn is_of_the_preset(&self) -> bool {
        self.name.starts_with("preset/")
    }
}

impl Policy {
    /// Whether it alerts about single targets.
    pub fn pages(&self) -> bool {
        self.escalation.page
    }

    pub fn identity(&self) -> PolicyIdentity {
        PolicyIdentity { name: self.id.name.clone(), uid: self.id.uid.clone(), generation: self.generation }
    }

    /// The rank of a source within the policy, from 1; rank 0 is the pod's status from the kubelet.
    pub fn rank(&self, source: &str) -> Option<u8> {
        let place = self.sources.iter().position(|known| known.name == source)?;
        u8::try_from(place + 1).ok()
    }

    pub fn source(&self, name: &str) -> Option<&Source> {
        self.sources.iter().find(|source| source.name == name)
    }

    /// The rank of the source with the votes of its targets on the network's head. It is the first one with a head,
    /// if the targets follow the chain themselves.
    pub fn voting_rank(&self) -> Option<u8> {
        let knows = |source: &&Source| source.kind.signals().contains(&Signal::Head);
        self.rank(&self.sources.iter().find(knows).filter(|_| self.follows_the_chain())?.name)
    }

    /// Whether its targets vote on the network's head.
    pub fn votes(&self) -> bool {
        self.voting_rank().is_some()
    }

    /// The highest age (milliseconds) of evidence from this signal: a query has older samples than a poll.
    pub fn evidence_max_age(&self, signal: Option<Signal>) -> u64 {
        let queries = self.sources.iter().filter(|source| source.kind.is_a_query());
        let known = queries.filter(|source| signal.is_some_and(|signal| source.kind.signals().contains(&signal)));
        known.map(Source::stale_after).max().unwrap_or(0).max(self.limits.evidence_max_age)
    }

    /// Whether its targets follow the chain, and so have a head of their own.
    pub const fn follows_the_chain(&self) -> bool {
        matches!(self.role, Role::FullNode | Role::Sentry | Role::Validator)
    }

    /// Whether its targets are Ethereum validator clients without a beacon node of their own, and so without a head.
    pub fn has_only_validator_clients(&self) -> bool {
        self.counts_attestations() && !self.votes()
    }

    /// Whether it reads the metrics of an Ethereum validator client.
    pub fn counts_attestations(&self) -> bool {
        counts_attestations(self.role, &self.sources)
    }

    /// Whether answering clients is the work of its targets.
    pub const fn serves_clients(&self) -> bool {
        matches!(self.role, Role::FullNode | Role::Sentry)
    }

    /// How long a target must have been healthy to count as recovered: the longest such time of its critical rules.
    pub fn clear_for(&self) -> u64 {
        let longest = self.rules.iter().filter(|rule| rule.severity >= Severity::Critical);
        longest.map(|rule| rule.clear_for).max().unwrap_or(0).max(MIN_CLEAR)
    }

    /// For how long past actions count towards a limit (milliseconds).
    pub fn longest_budget(&self) -> u64 {
        let limits = &self.limits;
        let budgets = limits.budget.iter().chain(&limits.budget_per_target).map(|limit| limit.per);
        let storm = limits.storm.map(|storm| storm.per + storm.cooldown);
        budgets.chain(storm).max().unwrap_or(0)
    }
}

fn counts_attestations(role: Role, sources: &[Source]) -> bool {
    let reads_a_client = |source: &Source| {
        matches!(source.kind, SourceKind::Scrape { reads: Some(Exporter::EthereumValidator), .. })
    };
    role == Role::Validator && sources.iter().any(reads_a_client)
}

/// The kubelet's data is valid for as long as the pod watch is fresh (milliseconds).
pub const POD_STALE_AFTER: u64 = 90_000;

/// A recovered target must have been healthy for at least this long (milliseconds): one good sample is not enough.
const MIN_CLEAR: u64 = 5_000;
