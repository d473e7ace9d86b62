//! A network after validation.

use std::sync::Arc;

use mainstay_resources::{
    BlockTiming, ClientSpec, DEFAULT_BLOCK_TIME, DEFAULT_STALLED_AFTER, Family, Network, Upgrades, Witnesses,
};
use serde::{Deserialize, Serialize};

use super::{BudgetLimit, ClientPlan, validate_sources::is_hex};
use crate::policy::upgrade::Declared;

/// A gap of so many average block times comes by chance once in 500 million blocks.
const LONGEST_RANDOM_GAP: u64 = 20;
/// Ten years (milliseconds).
const NEVER: u64 = 3_650 * 86_400_000;

/// A validated network. All times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkPlan {
    pub name: String,
    pub uid: String,
    pub family: Family,
    /// The chain id that its nodes report.
    pub chain_id: String,
    /// Expected time between two blocks.
    pub block_time: u64,
    /// Whether blocks come at random or on demand, so that a pause says little.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_irregular: bool,
    #[serde(skip)]
    pub client: Option<Arc<ClientPlan>>,
    /// Namespaces whose policies may use it.
    pub allowed_namespaces: Vec<String>,
    /// Namespaces whose pods on the host's network are polled and acted on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub host_network_namespaces: Vec<String>,
    /// Nodes outside the cluster.
    pub references: Vec<Reference>,
    /// Time without a block after which it counts as stalled.
    pub stalled_after: u64,
    /// Maximum number of disruptive actions at the same time, over all policies.
    pub max_concurrent: u32,
    /// Whether its author has chosen that number, which then also holds for pods that do no work.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_own_max_concurrent: bool,
    /// Maximum numbers of actions per period, over all policies.
    #[serde(default)]
    pub budget: Vec<BudgetLimit>,
    /// Whether planned upgrades are read from the chain.
    pub upgrades: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub declared: Vec<Declared>,
}

impl NetworkPlan {
    #[must_use]
    pub fn with_block_time(self, block_time: u64) -> Self {
        // Whatever is declared, one ordinary block is no halt.
        let least = if block_time > 12_000 { block_time.saturating_mul(5) } else { 0 };
        Self { block_time, stalled_after: self.stalled_after.max(least), ..self }
    }

    pub fn allows_host_network(&self, namespace: &str) -> bool {
        self.host_network_namespaces.iter().any(|allowed| allowed == namespace)
    }
}

/// A node outside the cluster whose head is polled.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Reference {
    pub name: String,
    /// Base address of its RPC.
    pub url: String,
    /// Base address of its Cosmos REST API.
    pub rest: Option<String>,
}

/// Why a network is invalid, and what to write instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NetworkProblem {
    /// An empty chain id would match nothing.
    #[error("spec.chainId is empty: write the chain id that its nodes report, such as cosmoshub-4")]
    NoChainId,
    /// The address of a reference is not allowed.
    #[error("spec.references[{0}].url: write http:// or https:// and a host, without credentials")]
    Url(String),
    #[error("spec.maxConcurrent is negative: write 0 for none, or how many at once")]
    MaxConcurrent,
    #[error("spec.budget[].actions is negative: write 0 for none, or how many")]
    Budget,
    #[error("spec.witnesses: {0}")]
    Witnesses(String),
    #[error("spec.governance needs the family CometBFT, and a reference with a `rest` address")]
    Governance,
    #[error(transparent)]
    Client(#[from] super::Problem),
}

fn check_witnesses(Witnesses { parties, endpoints, heartbeats }: &Witnesses) -> Result<(), String> {
    if !parties.iter().map(|party| &party.url).chain(endpoints).chain(heartbeats).all(|url| is_plain(url)) {
        return Err(
            "write each address with http:// or https:// and a host, without credentials or a query".into()
        );
    }
    let mut seen = std::collections::BTreeSet::new();
    for (name, key) in parties.iter().flat_map(|party| party.keys.iter().map(|key| (&party.name, key))) {
        if !is_hex(key, 64) {
            return Err(format!(
                "a key of {name} is not 64 hexadecimal digits, as `mainstay witness --print-key` prints it"
            ));
        }
        if !seen.insert(key.to_uppercase()) {
            return Err(format!("a key of {name} is listed twice, and would have two votes"));
        }
    }
    Ok(())
}

fn validate_client(written: &ClientSpec, family: Family) -> Result<Arc<ClientPlan>, super::Problem> {
    let client = ClientPlan::validate(written, None)?;
    if family == Family::Other && client.requests.is_empty() {
        return Err(super::Problem::new(
            "spec.client",
            "it has no requests: name a signer in its policy, and give a node of a known family that family",
        ));
    }
    Ok(client)
}

/// Until schema 11, the API server stored a 1 in every Network without this field. The applied manifest tells that from a
/// written one: in the annotation of `kubectl apply` and Argo CD, or in the fields that a server-side apply owns.
fn has_own_max_concurrent(network: &Network) -> bool {
    const APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
    if network.spec.max_concurrent != Some(1) {
        return network.spec.max_concurrent.is_some();
    }
    let applied = network.metadata.annotations.as_ref().and_then(|all| all.get(APPLIED));
    let applied = applied.and_then(|text| serde_json::from_str::<serde_json::Value>(text).ok());
    let is_applied = applied.map(|applied| !applied["spec"]["maxConcurrent"].is_null());
    let managers =
        network.metadata.managed_fields.iter().flatten().filter_map(|entry| Some(&entry.fields_v1.as_ref()?.0));
    let mut writers = managers.filter(|fields| fields["f:spec"].is_object()).peekable();
    if is_applied == Some(true) || writers.peek().is_none() {
        return is_applied != Some(false);
    }
    writers.any(|fields| {
        fields["f:spec"]["f:maxConcurrent"].is_object()
            && fields["f:metadata"]["f:annotations"][format!("f:{APPLIED}")].is_null()
    })
}

fn is_plain(url: &str) -> bool {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    rest.is_some_and(|rest| !rest.is_empty() && !rest.starts_with('/') && !rest.contains(['@', '?', '#']))
}

/// Validates a network. A stored object may be older than the validation rules of the API server.
pub fn validate_network(network: &Network) -> Result<NetworkPlan, NetworkProblem> {
    let spec = &network.spec;
    if spec.chain_id.is_empty() {
        return Err(NetworkProblem::NoChainId);
    }
    let mut references = Vec::new();
    for reference in &spec.references {
        if ![Some(&reference.url), reference.rest.as_ref()].into_iter().flatten().all(|url| is_plain(url)) {
            return Err(NetworkProblem::Url(reference.name.clone()));
        }
        let base = |url: &String| url.trim_end_matches('/').to_owned();
        references.push(Reference {
            name: reference.name.clone(),
            url: base(&reference.url),
            rest: reference.rest.as_ref().map(base),
        });
    }
    spec.witnesses.iter().try_for_each(check_witnesses).map_err(NetworkProblem::Witnesses)?;
    if spec.governance.is_some()
        && (spec.family != Family::CometBFT || references.iter().all(|of| of.rest.is_none()))
    {
        return Err(NetworkProblem::Governance);
    }
    let budget = spec.budget.iter().map(|budget| {
        let actions = u32::try_from(budget.actions).map_err(|_| NetworkProblem::Budget)?;
        Ok(BudgetLimit { actions, per: budget.per.as_millis() })
    });
    let client = spec.client.as_ref().map(|client| validate_client(client, spec.family)).transpose()?;
    let usual = client.as_ref().map(|client| &client.spec);
    let block_time = usual
        .and_then(|usual| usual.block_time)
        .filter(|_| spec.block_time == DEFAULT_BLOCK_TIME)
        .unwrap_or(spec.block_time)
        .as_millis();
    let timing = spec.blocks.or_else(|| usual?.blocks).unwrap_or_default();
    let shortest_halt = match timing {
        BlockTiming::Random => block_time.saturating_mul(LONGEST_RANDOM_GAP),
        BlockTiming::OnDemand if spec.stalled_after == DEFAULT_STALLED_AFTER => NEVER,
        BlockTiming::OnDemand | BlockTiming::Regular => 0,
    };
    let plan = NetworkPlan {
        name: network.metadata.name.clone().unwrap_or_default(),
        uid: network.metadata.uid.clone().unwrap_or_default(),
        family: spec.family,
        chain_id: spec.chain_id.clone(),
        block_time,
        is_irregular: timing != BlockTiming::Regular,
        client,
        allowed_namespaces: spec.allowed_namespaces.clone(),
        host_network_namespaces: spec.host_network_namespaces.clone(),
        references,
        stalled_after: spec.stalled_after.as_millis().max(shortest_halt),
        budget: budget.collect::<Result<_, NetworkProblem>>()?,
        upgrades: spec.upgrades == Upgrades::FromChain,
        declared: Declared::all_of(spec),
        has_own_max_concurrent: has_own_max_concurrent(network),
        max_concurrent: u32::try_from(spec.max_concurrent.unwrap_or(1))
            .map_err(|_| NetworkProblem::MaxConcurrent)?,
    };
    Ok(plan.with_block_time(block_time))
}

#[cfg(test)]
mod tests {
    use mainstay_resources::DecodeStrictly;
    use serde_json::json;

    use super::*;

    #[test]
    fn max_concurrent_is_written_unless_the_api_server_has_filled_it_in() {
        const APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
        let owner = json!({"fieldsV1": {"f:spec": {"f:maxConcurrent": {}}}});
        let other = json!({"fieldsV1": {"f:spec": {"f:family": {}}}});
        let mut kubectl = owner.clone();
        kubectl["fieldsV1"]["f:metadata"] = json!({"f:annotations": {format!("f:{APPLIED}"): {}}});
        for (stored, applied, managers, is_written) in [
            (None, None, json!([]), false),
            (Some(1), None, json!([]), true),
            (Some(1), None, json!([owner]), true),
            (Some(1), None, json!([other]), false),
            (Some(1), Some(json!({})), json!([]), false),
            (Some(1), Some(json!({})), json!([kubectl]), false),
            (Some(1), Some(json!({})), json!([other, owner]), true),
            (Some(1), Some(json!({"maxConcurrent": 1})), json!([kubectl]), true),
            (Some(0), Some(json!({})), json!([]), true),
            (Some(2), Some(json!({})), json!([]), true),
        ] {
            let annotations = applied.as_ref().map(|spec| json!({APPLIED: json!({"spec": spec}).to_string()}));
            let network = json!({"apiVersion": "", "kind": "Network",
                "metadata": {"name": "a", "annotations": annotations, "managedFields": managers},
                "spec": {"family": "CometBFT", "chainId": "x", "allowedNamespaces": ["n"], "maxConcurrent": stored}});
            let network = Network::decode_strictly(network).unwrap();
            assert_eq!(has_own_max_concurrent(&network), is_written, "{stored:?} {applied:?} {managers}");
        }
    }
}
