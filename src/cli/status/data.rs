//! The status as JSON and YAML have it.

use kube::ResourceExt;
use mainstay_analysis::incidents::signer::{describe_signer, describe_sites, find_next_step};
use mainstay_operator::dashboard::{Filter, Overview, Problem, State, Subject};
use mainstay_resources::reported::Activity;
use serde_json::{Value, json};

pub fn describe(state: &State, filter: &Filter, overview: &Overview, is_well: bool) -> Value {
    let groups = state.groups.iter().filter(|of| filter.network.is_empty() || filter.network == of.spec.network);
    let groups = groups.map(|group| {
        json!({"namespace": group.namespace(), "name": group.name_any(), "network": group.spec.network,
            "signer": describe_signer(group), "next": find_next_step(group), "sites": describe_sites(group)})
    });
    json!({
        "time": format!("{:.0}", state.now),
        "ok": is_well,
        "summary": overview.headline(),
        "targets": overview.targets,
        "warnings": state.banners,
        "notes": state.list_notes(),
        "paused": overview.paused,
        "attention": overview.problems.iter().map(describe_problem).collect::<Vec<_>>(),
        "attentionNotListed": overview.more,
        "failoverGroups": groups.collect::<Vec<_>>(),
        "networks": overview.networks,
        "protection": mainstay_operator::dashboard::ProtectedPolicies::list(state, filter),
    })
}

/// Without what changes all the time in a healthy fleet.
pub fn without_progress(status: &Value) -> Value {
    let mut status = status.clone();
    status["time"] = Value::Null;
    for network in status["networks"].as_array_mut().into_iter().flatten() {
        network["height"] = Value::Null;
    }
    status
}

fn describe_problem(problem: &Problem) -> Value {
    let (kind, namespace, policy) = match &problem.subject {
        Subject::Target { namespace, policy, .. } => ("Pod", Some(namespace), Some(policy)),
        Subject::Policy { namespace, policy } => ("NodeHealthPolicy", Some(namespace), Some(policy)),
        Subject::Group { namespace, .. } => ("FailoverGroup", Some(namespace), None),
        Subject::Network => ("Network", None, None),
    };
    let account = &problem.account;
    let activity = match account.activity {
        Activity::Repairing => "active",
        Activity::Blocked => "blocked",
        Activity::Waiting | Activity::None => "none",
    };
    json!({
        "kind": kind, "namespace": namespace, "name": problem.name(), "policy": policy, "network": problem.network,
        "state": problem.state, "since": account.since, "why": account.describe_cause(),
        "action": {"state": activity, "message": account.next}, "pods": problem.pods, "account": account,
    })
}
