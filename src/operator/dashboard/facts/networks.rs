//! PURE. A network in one line.

use jiff::Timestamp;
use mainstay_analysis::incidents::Account;
use mainstay_core::policy::validate_network;
use mainstay_resources::{
    Network, NodeHealthPolicy,
    reported::{Attention, ConditionType},
};
use serde::{Serialize, Serializer};

use super::{Problem, ShownHealth, State, Subject};

/// A leader reports a new head or a stall well within this time (milliseconds).
const REPORTED_WITHIN: u64 = 120_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkRow {
    pub name: String,
    #[serde(rename = "chainId")]
    pub chain: String,
    /// The number of targets with each look.
    #[serde(serialize_with = "write_as_map")]
    pub targets: Vec<(ShownHealth, usize)>,
    pub height: Option<i64>,
    /// When it last rose; without the operator's memory, known only while it does not.
    #[serde(rename = "noBlockSince")]
    pub risen_at: Option<Timestamp>,
    pub references: References,
    #[serde(rename = "nextUpgrade")]
    pub upgrade: Option<NextUpgrade>,
    pub stalled: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct References {
    pub answering: usize,
    pub declared: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NextUpgrade {
    pub name: String,
    pub height: i64,
    pub due_at: Option<Timestamp>,
}

fn write_as_map<S: Serializer>(targets: &[(ShownHealth, usize)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(targets.iter().copied())
}

/// The number of their targets with each look.
pub fn count_by_health<'a>(policies: impl IntoIterator<Item = &'a NodeHealthPolicy>) -> Vec<(ShownHealth, usize)> {
    let mut looks = [
        ShownHealth::Unhealthy,
        ShownHealth::Suspect,
        ShownHealth::Unknown,
        ShownHealth::Repairing,
        ShownHealth::Healthy,
    ]
    .map(|look| (look, 0));
    for counts in policies.into_iter().filter_map(|policy| Some(policy.status.as_ref()?.counts)) {
        // A target that is being repaired is unhealthy, or healthy since a moment ago.
        let ill = size(counts.acting).min(size(counts.unhealthy));
        let well = (size(counts.acting) - ill).min(size(counts.healthy));
        let values = [
            size(counts.unhealthy) - ill,
            size(counts.suspect),
            size(counts.unknown),
            ill + well,
            size(counts.healthy) - well,
        ];
        looks.iter_mut().zip(values).for_each(|((_, sum), value)| *sum += value);
    }
    looks.into()
}

pub fn row(state: &State, network: &Network) -> NetworkRow {
    let name = network.metadata.name.clone().unwrap_or_default();
    let policies = state.policies.iter().filter(|policy| policy.spec.network == name && !state.is_canary(policy));
    let status = network.status.clone().unwrap_or_default();
    let (live, head) = (state.live.get(&name), status.reference_head);
    let stalled = ConditionType::ChainStalled.find_true(&status.conditions).is_some();
    let stall = status.incidents.iter().find(|of| of.condition == ConditionType::ChainStalled.name());
    let risen_at = match live {
        Some(live) => live.risen_at,
        // The status is written once a minute: of a chain that makes blocks it says nothing newer.
        None if stalled => head.as_ref().and_then(|head| Some(head.risen_at.as_ref()?.0)),
        None => outdated_since(state, network),
    };
    NetworkRow {
        chain: network.spec.chain_id.clone(),
        targets: count_by_health(policies.map(AsRef::as_ref)),
        height: live.and_then(|live| i64::try_from(live.height).ok()).or(head.map(|head| head.height)),
        risen_at: risen_at.or_else(|| Some(stall?.since.as_ref()?.0)),
        references: References {
            answering: status.references.iter().filter(|of| of.height.is_some()).count(),
            declared: network.spec.references.len(),
        },
        upgrade: status.upgrade.map(|of| NextUpgrade {
            name: of.name,
            height: of.height,
            due_at: of.due_at.map(|at| at.0),
        }),
        stalled,
        name,
    }
}

/// The last block in the status, if a leader would have reported a newer one or a stall by now.
pub fn outdated_since(state: &State, network: &Network) -> Option<Timestamp> {
    let status = network.status.as_ref()?;
    status.conditions.iter().find(|of| of.type_ == "ChainStalled" && of.status == "False")?;
    // With fewer votes, one stuck node holds the head back without a stall.
    let risen_at = status.reference_head.as_ref().filter(|head| head.of >= 3)?.risen_at.as_ref()?.0;
    let age = u64::try_from(state.now.as_millisecond() - risen_at.as_millisecond()).ok()?;
    (age.checked_sub(REPORTED_WITHIN)? > validate_network(network).ok()?.stalled_after).then_some(risen_at)
}

pub fn outdated(state: &State, network: &Network) -> Option<Problem> {
    let name = network.metadata.name.as_ref()?;
    let account = Account {
        since: Some(outdated_since(state, network)?),
        evidence: "its status is no longer updated, so the health of its targets may have changed".into(),
        next: "perhaps nothing: Mainstay may not be running".into(),
        attention: Attention::Now,
        advice: "check that Mainstay, or the shard of this network, has a leader".into(),
        ..Account::new(format!("network {name} is not known to be watched"))
    };
    Some(Problem::new((ShownHealth::Unknown, "Outdated"), Subject::Network, name, account))
}

/// A count of a status, which is never negative.
pub fn size(count: i32) -> usize {
    usize::try_from(count).unwrap_or(0)
}
