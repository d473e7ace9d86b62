//! PURE. A network in one line.

use jiff::Timestamp;
use mainstay_core::policy::validate_network;
use mainstay_resources::Network;

use super::{Action, Look, Matter, State, Subject};

/// A leader reports a new head or a stall well within this time (milliseconds).
const REPORTED_WITHIN: u64 = 120_000;

/// A network in one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkRow {
    pub name: String,
    pub chain: String,
    /// The number of targets with each look.
    pub targets: Vec<(Look, usize)>,
    pub height: Option<i64>,
    /// When it last rose; without the operator's memory, known only while it does not.
    pub risen_at: Option<Timestamp>,
    /// How many references answer, and how many there are.
    pub references: (usize, usize),
    /// The name of the next upgrade, and when it is due.
    pub upgrade: Option<(String, i64, Option<i64>)>,
    pub stalled: bool,
}

pub fn row(state: &State, network: &Network) -> NetworkRow {
    let name = network.metadata.name.clone().unwrap_or_default();
    let mut looks =
        [Look::Unhealthy, Look::Suspect, Look::Unknown, Look::Repairing, Look::Healthy].map(|look| (look, 0));
    for policy in state.policies.iter().filter(|policy| policy.spec.network == name && !state.is_canary(policy)) {
        let Some(counts) = policy.status.as_ref().map(|status| status.counts) else { continue };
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
    let status = network.status.clone().unwrap_or_default();
    let live = state.live.get(&name);
    let head = status.reference_head;
    let height = live.and_then(|live| i64::try_from(live.height).ok()).or(head.as_ref().map(|head| head.height));
    let stalled = status.conditions.iter().any(|of| of.type_ == "ChainStalled" && of.status == "True");
    let block_time = i64::try_from(status.block_time.unwrap_or(network.spec.block_time).as_millis()).unwrap_or(0);
    NetworkRow {
        chain: network.spec.chain_id.clone(),
        targets: looks.into(),
        height,
        risen_at: match live {
            Some(live) => live.risen_at,
            // The status is written once a minute: of a chain that makes blocks it says nothing newer.
            None => head
                .filter(|_| stalled)
                .and_then(|head| head.risen_at)
                .map(|time| time.0)
                .or_else(|| outdated_since(state, network)),
        },
        references: (
            status.references.iter().filter(|of| of.height.is_some()).count(),
            network.spec.references.len(),
        ),
        upgrade: status.upgrade.map(|upgrade| {
            let left = height.map(|height| (upgrade.height - height).max(0).saturating_mul(block_time) / 1000);
            let left = upgrade.due_at.map(|at| (at.0.as_second() - state.now.as_second()).max(0)).or(left);
            (upgrade.name, upgrade.height, left)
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

pub fn outdated(state: &State, network: &Network) -> Option<Matter> {
    Some(Matter {
        since: Some(outdated_since(state, network)?),
        look: Look::Unknown,
        word: "Outdated".into(),
        subject: Subject::Network,
        network: network.metadata.name.clone()?,
        evidence: "its status is no longer updated, so the health of its targets may have changed".into(),
        action: Action::None("check that the operator, or the shard of this network, has a leader".into()),
    })
}

/// A count of a status, which is never negative.
pub fn size(count: i32) -> usize {
    usize::try_from(count).unwrap_or(0)
}
