//! The objects that the pages are made of, and where they come from.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use futures::future::BoxFuture;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use mainstay_analysis::incidents::{History, Incident};
use mainstay_resources::{
    FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, policy::Mode, reported::ConditionType,
};
use parking_lot::Mutex;
use serde::Serialize;

use super::{Filter, FoundTargets, Lookup, PolicyDetails};

/// Where the pages get their data from. Every method must be quick.
pub trait Source: Send + Sync + 'static {
    fn state(&self) -> BoxFuture<'_, Arc<State>>;

    /// The targets that match, also healthy ones: at most `most`, the worst first.
    fn find<'a>(&'a self, filter: &'a Filter, most: usize) -> BoxFuture<'a, FoundTargets>;

    fn policy<'a>(&'a self, namespace: &'a str, name: &'a str) -> BoxFuture<'a, PolicyDetails>;

    fn target<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Lookup>;
}

/// The objects at one moment.
#[derive(Clone, Debug, Default)]
pub struct State {
    pub now: Timestamp,
    /// Whether the clock stands still, as in a drill.
    pub is_paused: bool,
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
    /// Whether the first of them needs a person, whatever the statuses say.
    pub has_alarm: bool,
    /// What the visitor may not read.
    pub notes: Vec<String>,
    /// Shared by the states of a source, so that each decision is read once.
    pub history: Arc<Mutex<History>>,
    /// Filled by the first page that needs them.
    pub incidents: OnceLock<Vec<Incident>>,
}

impl State {
    /// `notes`, and the warning of each installation whose permissions lack bounds.
    pub fn list_notes(&self) -> Vec<&String> {
        let statuses = self.networks.iter().filter_map(|network| network.status.as_ref());
        let warnings: BTreeSet<_> = statuses
            .filter_map(|status| Some(&ConditionType::Unbounded.find_true(&status.conditions)?.message))
            .collect();
        self.notes.iter().chain(warnings).collect()
    }

    /// Past and present ones, oldest first.
    pub fn incidents(&self) -> &[Incident] {
        self.incidents.get_or_init(|| {
            let mut history = self.history.lock();
            history.group(self.remediations.iter().map(AsRef::as_ref), self.policies.iter().map(AsRef::as_ref))
        })
    }

    /// The remediations that have not ended.
    pub fn list_open_steps(&self) -> Vec<&NodeRemediation> {
        self.remediations.iter().filter(|of| !of.phase().is_final()).map(AsRef::as_ref).collect()
    }

    pub fn find_policy(&self, namespace: &str, name: &str) -> Option<&NodeHealthPolicy> {
        self.policies
            .iter()
            .map(AsRef::as_ref)
            .find(|of: &&NodeHealthPolicy| names(&of.metadata) == (namespace, name))
    }

    pub fn find_network(&self, name: &str) -> Option<&Network> {
        self.networks.iter().map(AsRef::as_ref).find(|of: &&Network| names(&of.metadata).1 == name)
    }

    /// Whether it is a dry run on the pods of a policy that acts, which counts them already.
    pub fn is_canary(&self, policy: &NodeHealthPolicy) -> bool {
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

/// The namespace and the name.
pub fn names(meta: &ObjectMeta) -> (&str, &str) {
    (meta.namespace.as_deref().unwrap_or_default(), meta.name.as_deref().unwrap_or_default())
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
