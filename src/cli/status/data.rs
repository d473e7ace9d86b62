//! The status as JSON and YAML have it.

use kube::ResourceExt;
use mainstay_operator::dashboard::{
    Action, Filter, Matter, NetworkRow, Overview, State, Subject, describe_signer,
};
use serde_json::{Map, Value, json};

pub fn describe(state: &State, filter: &Filter, overview: &Overview, is_well: bool) -> Value {
    let groups = state.groups.iter().filter(|of| filter.network.is_empty() || filter.network == of.spec.network);
    let groups = groups.map(|group| {
        json!({"namespace": group.namespace(), "name": group.name_any(), "network": group.spec.network,
            "signer": describe_signer(group)})
    });
    json!({
        "time": format!("{:.0}", state.now),
        "ok": is_well,
        "summary": overview.headline(),
        "targets": overview.targets,
        "warnings": state.banners,
        "notes": state.notes,
        "paused": overview.paused,
        "attention": overview.matters.iter().map(describe_matter).collect::<Vec<_>>(),
        "attentionNotListed": overview.more,
        "failoverGroups": groups.collect::<Vec<_>>(),
        "networks": overview.networks.iter().map(describe_network).collect::<Vec<_>>(),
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

fn describe_matter(matter: &Matter) -> Value {
    let (kind, namespace, policy) = match &matter.subject {
        Subject::Target { namespace, policy, .. } => ("Pod", Some(namespace), Some(policy)),
        Subject::Policy { namespace, policy } => ("NodeHealthPolicy", Some(namespace), Some(policy)),
        Subject::Group { namespace, .. } => ("FailoverGroup", Some(namespace), None),
        Subject::Network => ("Network", None, None),
    };
    let action = match &matter.action {
        Action::Active(label, text) => json!({"state": "active", "message": format!("{label}: {text}")}),
        Action::Blocked(text) => json!({"state": "blocked", "message": text}),
        Action::None(text) => json!({"state": "none", "message": text}),
    };
    json!({
        "kind": kind, "namespace": namespace, "name": matter.name(), "policy": policy, "network": matter.network,
        "state": matter.word, "since": matter.since, "why": matter.evidence, "action": action,
    })
}

fn describe_network(row: &NetworkRow) -> Value {
    let targets = row.targets.iter().map(|(look, count)| (look.class().to_owned(), json!(count)));
    json!({
        "name": row.name,
        "chainId": row.chain,
        "targets": targets.collect::<Map<_, _>>(),
        "height": row.height,
        "stalled": row.stalled,
        "noBlockSince": row.risen_at,
        "references": {"answering": row.references.0, "declared": row.references.1},
        "nextUpgrade": row.upgrade.as_ref().map(|(name, height, _)| json!({"name": name, "height": height})),
    })
}
