//! One network: its chain, its next upgrade, who signs, and the targets of each policy.

use futures::future::join_all;
use mainstay_analysis::incidents::{
    Incident,
    signer::{Signing, describe_signer, find_signer},
};
use mainstay_resources::{FailoverGroup, Network, ReferenceStatus, reported::ConditionType};
use serde::Serialize;

use super::{incidents, policies::PolicySummary};
use crate::dashboard::facts::{
    Filter, NetworkRow, Overview, PolicyDetails, Problem, Source, State, UpgradeDetails,
    connected_chains::{Path, paths},
    describe_network, names,
};

const MOST_MATTERS: usize = 30;
const MOST_POLICIES: usize = 20;
const MOST_INCIDENTS: usize = 10;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkView {
    pub network: NetworkRow,
    pub attention: Vec<Problem>,
    pub attention_not_listed: usize,
    /// With the pods of all its policies.
    pub upgrade: Option<UpgradeDetails>,
    pub references: Vec<ReferenceStatus>,
    pub failover_groups: Vec<Group>,
    pub policies: Vec<PolicyTargets>,
    pub policies_not_listed: usize,
    pub paths: Vec<Path>,
    /// What governance and witnesses say, each under its heading.
    pub news: Vec<(&'static str, String)>,
    pub incidents: Vec<Incident>,
}

#[derive(Debug, Serialize)]
pub struct PolicyTargets {
    #[serde(flatten)]
    pub summary: PolicySummary,
    #[serde(flatten)]
    pub details: PolicyDetails,
}

#[derive(Debug, Serialize)]
pub struct Group {
    pub namespace: String,
    pub name: String,
    /// Who signs, as a sentence.
    pub signer: String,
    pub members: Vec<Member>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    pub name: String,
    pub pod: Option<String>,
    /// Only for the one that was the active signer last.
    pub signing: Option<Signing>,
    pub can_take_over: bool,
    pub message: String,
}

impl NetworkView {
    pub async fn of(source: &dyn Source, state: &State, name: &str) -> Result<Self, String> {
        let network = state.find_network(name).ok_or_else(|| format!("There is no network {name}."))?;
        let filter = Filter { network: name.to_owned(), ..Filter::default() };
        let mut overview = Overview::of(state, &filter);
        overview.truncate(MOST_MATTERS);
        let policies: Vec<_> =
            state.policies.iter().filter(|of| filter.accepts(of) && !state.is_canary(of)).collect();
        let mut listed = Vec::new();
        // In small groups, as each may read the blocks that the others need too.
        for some in policies[..policies.len().min(MOST_POLICIES)].chunks(4) {
            let read = some.iter().map(|policy| async {
                let (namespace, name) = names(&policy.metadata);
                PolicyTargets {
                    summary: PolicySummary::of(state, policy),
                    details: source.policy(namespace, name).await,
                }
            });
            listed.extend(join_all(read).await);
        }
        let row = describe_network(state, network);
        Ok(Self {
            upgrade: sum_up_upgrade(&listed, &row),
            network: row,
            attention: overview.problems,
            attention_not_listed: overview.more,
            references: network.status.iter().flat_map(|status| status.references.clone()).collect(),
            failover_groups: state
                .groups
                .iter()
                .filter(|of| of.spec.network == name)
                .map(|of| Group::of(of))
                .collect(),
            policies_not_listed: policies.len() - listed.len(),
            policies: listed,
            paths: paths(state, name),
            news: list_news(network),
            incidents: incidents::list_newest(state, &filter).take(MOST_INCIDENTS).cloned().collect(),
        })
    }
}

impl Group {
    fn of(group: &FailoverGroup) -> Self {
        let ((namespace, name), signer) = (names(&group.metadata), find_signer(group));
        let members = group.spec.members.iter().map(|member| {
            let status = group.status.iter().flat_map(|status| &status.members).find(|of| of.name == member.name);
            Member {
                name: member.name.clone(),
                pod: member.pod_name(),
                signing: signer.filter(|(holder, _)| *holder == member.name).map(|(_, signing)| signing),
                can_take_over: status.is_some_and(|of| of.fit),
                message: status.map_or_default(|of| of.message.clone()),
            }
        });
        Self {
            namespace: namespace.into(),
            name: name.into(),
            signer: describe_signer(group),
            members: members.collect(),
        }
    }
}

/// Without the operator's memory, only what the status has.
fn sum_up_upgrade(policies: &[PolicyTargets], row: &NetworkRow) -> Option<UpgradeDetails> {
    let all = policies.iter().filter_map(|policy| policy.details.upgrade.clone());
    all.reduce(|sum, of| UpgradeDetails { pods: sum.pods + of.pods, ready: sum.ready + of.ready, ..sum }).or_else(
        || {
            let upgrade = row.upgrade.as_ref()?;
            let height = u64::try_from(upgrade.height).ok();
            Some(UpgradeDetails { name: upgrade.name.clone(), height, due_at: upgrade.due_at, pods: 0, ready: 0 })
        },
    )
}

fn list_news(network: &Network) -> Vec<(&'static str, String)> {
    let conditions = network.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let sections = [
        (ConditionType::Proposals, "Open proposals"),
        (ConditionType::Slashing, "Slashing"),
        (ConditionType::Witnessed, "Witnesses"),
        (ConditionType::BlockTimeMismatch, "Block time"),
    ];
    let news =
        sections.into_iter().filter_map(|(kind, heading)| Some((heading, kind.find(conditions)?.message.clone())));
    news.filter(|(_, message)| !message.is_empty()).collect()
}
