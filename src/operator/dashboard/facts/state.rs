//! What the pages are made of.

use std::{collections::BTreeMap, sync::Arc};

use futures::future::BoxFuture;
use jiff::Timestamp;
use mainstay_resources::{FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, policy::Mode};
use serde::{Deserialize, Serialize};

use super::Filter;

/// Where the pages get their data from. Every method must be quick.
pub trait Source: Send + Sync + 'static {
    fn state(&self) -> BoxFuture<'_, Arc<State>>;

    /// The targets that match, at most `most`, and how many there are. `None`: only the objects are known, which list the
    /// targets that are not healthy.
    fn targets(&self, filter: &Filter, most: usize) -> Option<(Vec<TargetRow>, usize)>;

    /// The latest values of a target, if they are known.
    fn details<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Option<Details>>;
}

/// The objects at one moment.
#[derive(Clone, Debug, Default)]
pub struct State {
    pub now: Timestamp,
    pub networks: Vec<Arc<Network>>,
    pub policies: Vec<Arc<NodeHealthPolicy>>,
    pub remediations: Vec<Arc<NodeRemediation>>,
    pub groups: Vec<Arc<FailoverGroup>>,
    /// Newer values than in the status of the networks, which is written once a minute.
    pub live: BTreeMap<String, LiveNetwork>,
    /// By namespace and name of the policy.
    pub relayers: BTreeMap<(String, String), RelayerValues>,
    /// What everyone must know: an emergency stop, a missing leader, missing permissions.
    pub banners: Vec<String>,
    /// What the visitor may not read.
    pub notes: Vec<String>,
}

impl State {
    /// Whether it is a dry run on the pods of a policy that acts, which counts them already.
    pub(super) fn is_canary(&self, policy: &NodeHealthPolicy) -> bool {
        self.original_of(policy).is_some()
    }

    /// The acting policy beside which this one runs as a canary.
    pub(super) fn original_of(&self, policy: &NodeHealthPolicy) -> Option<&NodeHealthPolicy> {
        if policy.spec.mode != Mode::DryRun {
            return None;
        }
        self.policies.iter().map(AsRef::as_ref).find(|other: &&NodeHealthPolicy| {
            matches!(other.spec.mode, Mode::Enforce | Mode::Approve)
                && other.metadata.namespace == policy.metadata.namespace
                && other.spec.network == policy.spec.network
                && other.spec.joins == policy.spec.joins
                && other.spec.selector == policy.spec.selector
        })
    }
}

#[derive(Clone, Copy, Debug)]
pub struct LiveNetwork {
    pub height: u64,
    /// When it last rose; unknown at the start.
    pub risen_at: Option<Timestamp>,
}

/// The worst values among the targets of a policy.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RelayerValues {
    pub backlog: Option<i64>,
    pub backlog_age_seconds: Option<i64>,
    pub client_expiry_seconds: Option<i64>,
}

/// A target in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetRow {
    pub namespace: String,
    pub policy: String,
    pub pod: String,
    /// The name of its health state.
    pub health: String,
    /// Blocks behind, peers, and used share of the disk, as far as they are known.
    pub behind: Option<String>,
    pub peers: Option<String>,
    pub disk: Option<String>,
}

/// The latest values of a target.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Details {
    pub health: String,
    pub signals: Vec<SignalValue>,
    /// Since when the operator process observes the policy.
    pub observed_since: Option<Timestamp>,
    /// Its changes of health in the last hour, with the new state of each.
    pub changes: Vec<(Timestamp, String)>,
    /// What a validator did in the last blocks, oldest first.
    pub blocks: Vec<Mark>,
    /// Height of the last one.
    pub height: u64,
    /// Each event with its time.
    pub forecasts: Vec<(String, mainstay_core::signal::Arrival)>,
    pub anomalies: Vec<(Timestamp, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SignalValue {
    pub name: String,
    /// With its unit, or why it is unknown.
    pub value: Result<String, String>,
    /// The rules about it, in words.
    pub rules: Vec<String>,
}

/// What a validator did in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Mark {
    Proposed,
    Signed,
    /// Most others signed.
    MissedAlone,
    /// Many others did not sign either.
    MissedWithMany,
}
