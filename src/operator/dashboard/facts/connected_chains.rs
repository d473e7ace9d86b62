//! PURE. Connected chains: each relayer or oracle with the networks that it needs, and why it is late.

use mainstay_resources::{NodeHealthPolicy, policy::Role, reported::ConditionType};
use serde::Serialize;

use super::{RelayerValues, ShownHealth, State, names, networks::outdated_since};

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Path {
    pub namespace: String,
    pub policy: String,
    pub role: Role,
    pub networks: Vec<End>,
    pub state: PathState,
    pub cause: String,
    #[serde(flatten)]
    pub values: RelayerValues,
}

#[derive(Clone, Debug, Serialize)]
pub struct End {
    pub name: String,
    /// `None`: its head is unknown.
    pub halted: Option<bool>,
}

/// The first that applies: a relayer looks unhealthy whenever one of its chains halts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum PathState {
    ChainHalted,
    ClientExpired,
    Unknown,
    TargetUnhealthy,
    Degraded,
    Working,
}

impl PathState {
    pub const fn shown(self) -> (ShownHealth, &'static str) {
        match self {
            Self::ChainHalted => (ShownHealth::Unknown, "Waits for a chain"),
            Self::ClientExpired => (ShownHealth::Unhealthy, "Client expired"),
            Self::Unknown => (ShownHealth::Unknown, "Unknown"),
            Self::TargetUnhealthy => (ShownHealth::Unhealthy, "Unhealthy"),
            Self::Degraded => (ShownHealth::Suspect, "Degraded"),
            Self::Working => (ShownHealth::Healthy, "Working"),
        }
    }
}

/// Those with this network, or all for an empty name; the worst first.
pub fn paths(state: &State, network: &str) -> Vec<Path> {
    let joining = state
        .policies
        .iter()
        .filter(|policy| !policy.spec.joins.is_empty() && !state.is_canary(policy))
        .map(|policy| path(state, policy));
    let mut paths: Vec<_> =
        joining.filter(|path| network.is_empty() || path.networks.iter().any(|end| end.name == network)).collect();
    paths.sort_by_key(|path| path.state);
    paths
}

fn path(state: &State, policy: &NodeHealthPolicy) -> Path {
    let halted = |name: &String| {
        let network = state.find_network(name).filter(|network| outdated_since(state, network).is_none())?;
        let stalled = ConditionType::ChainStalled.find(&network.status.as_ref()?.conditions)?;
        (stalled.status != "Unknown").then_some(stalled.status == "True")
    };
    let others = policy.spec.joins.iter().filter(|name| **name != policy.spec.network);
    let networks: Vec<_> = [&policy.spec.network]
        .into_iter()
        .chain(others)
        .map(|name| End { name: name.clone(), halted: halted(name) })
        .collect();
    let (namespace, name) = names(&policy.metadata);
    let key = (namespace.to_owned(), name.to_owned());
    let values = state.relayers.get(&key).copied().unwrap_or_default();
    let (state, cause) = cause(policy, &networks, values);
    Path { namespace: key.0, policy: key.1, role: policy.spec.role, networks, state, cause, values }
}

fn cause(policy: &NodeHealthPolicy, networks: &[End], values: RelayerValues) -> (PathState, String) {
    let status = policy.status.clone().unwrap_or_default();
    let named = |halted| {
        networks
            .iter()
            .filter(|end| end.halted == halted)
            .map(|end| end.name.as_str())
            .collect::<Vec<_>>()
            .join(" and ")
    };
    let (halted, unknown) = (named(Some(true)), named(None));
    let mut guards = status.targets.iter().flat_map(|target| &target.holding);
    if !halted.is_empty() {
        (PathState::ChainHalted, format!("No new blocks on {halted}. A restart would not help, and is blocked."))
    } else if values.client_expiry_seconds.is_some_and(|left| left <= 0) {
        (PathState::ClientExpired, "A light client has expired: only governance can recover it.".into())
    } else if !unknown.is_empty() {
        (PathState::Unknown, format!("The height of {unknown} is unknown: check the Network and its references."))
    } else if let Some(held) = guards.find(|held| held.guard == "NetworkStalled") {
        (PathState::Unknown, held.message.clone())
    } else if let Some(target) = status.targets.iter().min_by_key(|target| ShownHealth::of(&target.verdict)) {
        let state = match ShownHealth::of(&target.verdict) {
            ShownHealth::Unhealthy if status.counts.healthy == 0 => PathState::TargetUnhealthy,
            ShownHealth::Unknown if status.counts.healthy == 0 => PathState::Unknown,
            _ => PathState::Degraded,
        };
        (state, format!("{}: {}", target.pod, target.evidence))
    } else if status.counts.targets == 0 {
        (PathState::Unknown, "The policy has no target.".into())
    } else {
        (PathState::Working, String::new())
    }
}
